package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// A command with more than agreed.MaxArgs arguments stays malformed in the logs of older levels.
func TestLongCommandsNeedTheirLevel(t *testing.T) {
	long := fmt.Sprintf("*%d\r\n$3\r\nGET\r\n", agreed.MaxArgs+1) + strings.Repeat("$0\r\n\r\n", agreed.MaxArgs)
	for level, want := range map[int]string{agreed.BoundsLevel - 1: "malformed entry", agreed.BoundsLevel: "wrong number of arguments"} {
		f := New(Options{Group: 1})
		apply := func(kind EntryKind, payload []byte) kv.Reply {
			entry := append(AppendHeader(nil, kind, 1), payload...)
			f.Want(entry)
			return f.Apply(&raft.Log{Type: raft.LogCommand, Index: f.Applied() + 1, Term: 1, Data: entry}).(*Result).Replies[0]
		}
		apply(Raise, RaiseLevel(level))
		apply(Admin, OwnSlots(1, shard.All))
		if r := apply(Commands, []byte(long)); !strings.Contains(string(r.Str), want) {
			t.Errorf("level %d: %q", level, r.Str)
		}
	}
}
