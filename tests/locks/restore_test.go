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

func TestRestoreRevivesNoToken(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1})
	own, file := c.GoClient(t), filepath.Join(t.TempDir(), "night.backup")
	lock := func(name string) *client.Lock {
		t.Helper()
		l, err := own.Lock(t.Context(), name, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	wantWrite := func(name string, token int64, want error) {
		t.Helper()
		if _, err := own.DoFenced(t.Context(), name, token, "SET", "{"+name+"}:state", "written"); !errors.Is(err, want) {
			t.Errorf("a write with token %d of %s returns %v, want %v", token, name, err, want)
		}
	}
	const ahead = 9000000000000
	if err := own.Set(t.Context(), client.LockKey("ahead"), `{"token":9000000000000,"free":0}`); err != nil {
		t.Fatal(err)
	}
	const similar = `{"token":42,"free":3,"owner":"alice"}`
	if err := own.Set(t.Context(), "lock:{own}", similar); err != nil {
		t.Fatal(err)
	}
	first := lock("job")
	cluster.Must(t, "backup", file, "--data", c.Dir())
	unlock(t, first)
	second := lock("job")
	defer unlock(t, second)

	cluster.Must(t, "restore", file, "--replace", "--data", c.Dir())
	wantWrite("job", first.Token(), client.ErrLockLost)
	wantWrite("job", second.Token(), nil)
	if holder, err := own.LockHolder(t.Context(), "job"); err != nil || holder == "" {
		t.Errorf("the restore has freed a lock that is held: %q, %v", holder, err)
	}

	if reply, err := cluster.DoAt(c.At("n1").Redis, "FLUSHALL"); err != nil || reply.Err() != nil {
		t.Fatal(reply, err)
	}
	for range 2 { // a restore can be repeated
		cluster.Must(t, "restore", file, "--data", c.Dir())
	}
	wantWrite("job", first.Token(), client.ErrLockLost)
	wantWrite("job", second.Token(), client.ErrLockLost)
	if _, err := own.TryLock(t.Context(), "job", time.Minute); !errors.Is(err, client.ErrLocked) {
		t.Errorf("the lease in the backup has not ended, but TryLock returns %v", err)
	}
	if got, _, err := own.Get(t.Context(), "lock:{own}"); err != nil || got != similar {
		t.Errorf("a key that only resembles a lock is restored as %s, %v", got, err)
	}
	wantWrite("ahead", ahead, client.ErrLockLost)
	next := lock("ahead")
	defer unlock(t, next)
	if next.Token() != ahead+1 {
		t.Errorf("token %d follows %d", next.Token(), ahead)
	}
}
