package txn

import (
	"fmt"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
)

// numbered returns n copies of a format, each with its number.
func numbered(format string, n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i)
	}
	return b.String()
}

// A write fails a WATCH even if it leaves the key's own record as it was: for later jobs on the same workspace, and for
// transactions that come after the entry.
func TestWatchSeesEveryWrite(t *testing.T) {
	for _, c := range []struct{ create, write string }{
		{"HSET k n 1" + numbered(" field%d value", 2000), "HSET k n 2"},
		{"RPUSH k" + numbered(" element%d", 2000), "LSET k 1000 element9999"},
		{"ZADD k" + numbered(" %[1]d member%[1]d", 2000), "ZADD k 1000.5 member1000"},
		{"HSET k n 1", "HSET k n 2"},
		{"HSET k n 1", "HSET k n 1"},
		{"SET k v", "SET k v"},
		{"SET k v PXAT 9000", "PEXPIREAT k 9000"},
	} {
		g := newBareGroup()
		g.do(1000, c.create)
		watch := command.Watch{Key: []byte("k")}
		g.ViewIgnoringLocks(func(st *store.Store) { watch.Mark = st.ModRevision(watch.Key) })
		p := g.workspace()
		unchanged := func() bool {
			same, err := p.Unchanged(watch)
			if err != nil {
				t.Fatal(err)
			}
			return same
		}
		_, _, _ = p.Attempt(func(p *Workspace) (kv.Reply, error) {
			mustExecute(t, p, c.write)
			return kv.Reply{}, kv.ReplyError("ERR undo it")
		})
		if !unchanged() {
			t.Errorf("%s: a write that was undone fails the WATCH", c.write)
		}
		if mustExecute(t, p, c.write); unchanged() {
			t.Errorf("%s: the next job does not see the write", c.write)
		}
		g.commit(t, p, 1000)
		g.ViewIgnoringLocks(func(st *store.Store) {
			if st.ModRevision(watch.Key) == watch.Mark {
				t.Errorf("%s: later transactions do not see the write", c.write)
			}
		})
	}
}

// Two jobs on one workspace name the same version of a key, which was written in the same millisecond.
// Only one may succeed.
func TestVersionIsUsedOnce(t *testing.T) {
	g := newBareGroup()
	version := g.do(7000, "SET once 0 WITHVERSION")
	p := g.workspace()
	defer p.Close()
	for _, want := range []string{"OK", "(nil)"} {
		if got := mustExecute(t, p, "SET once 1 IFVERSION "+version.String()); got.String() != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
