package restore

import (
	"testing"

	"raftkv/kv"
)

func TestProgressMovesWithinALargeCollection(t *testing.T) {
	run := new(Run)
	b := &buildTask{restore: &atomicRestore{run: run}}
	for i, want := range []string{
		"prepared 0 of 10 keys, 10 MiB sent", "prepared 0 of 10 keys, 20 MiB sent", "prepared 1 of 10 keys, 30 MiB sent",
	} {
		b.handleReplies(&Record{Key: []byte("big"), Value: make([]byte, 10<<20), Partial: i < 2}, []kv.Reply{kv.OK})
		if got := run.Progress(10); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
