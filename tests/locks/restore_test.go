package locks

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"raftkv/kv/client"
	"raftkv/tests/cluster"
)

func TestTokensGrowAfterRestoreAndFlush(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	own := c.GoClient(t)
	var tokens []int64
	grant := func() int64 {
		t.Helper()
		l, err := own.Lock(t.Context(), "job", time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		defer unlock(t, l)
		if _, err := l.Do(t.Context(), "SET", "{job}:state", "current"); err != nil {
			t.Error(err)
		}
		for _, old := range tokens {
			_, err := own.DoFenced(t.Context(), "job", old, "SET", "{job}:state", "stale")
			if l.Token() <= old || !errors.Is(err, client.ErrLockLost) {
				t.Errorf("token %d follows %d, whose write returns %v", l.Token(), old, err)
			}
		}
		tokens = append(tokens, l.Token())
		return l.Token()
	}
	file := filepath.Join(t.TempDir(), "night.backup")
	grant()
	cluster.Must(t, "backup", file, "--data", c.Dir())
	grant()
	grant()
	cluster.Must(t, "restore", file, "--replace", "--data", c.Dir())
	last := grant()

	if reply, err := cluster.DoAt(c.At("n1").Redis, "FLUSHALL"); err != nil || reply.Err() != nil {
		t.Fatal(reply, err)
	}
	time.Sleep(time.Until(time.UnixMilli(last + 1))) // tokens have a resolution of a millisecond
	grant()

	if err := own.Set(t.Context(), client.LockKey("job"), `{"token":9000000000000,"free":0}`); err != nil {
		t.Fatal(err)
	}
	if got := grant(); got != 9000000000001 {
		t.Errorf("a token that is ahead of the clock is followed by %d", got)
	}
}
