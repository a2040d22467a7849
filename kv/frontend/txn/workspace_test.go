package txn

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// bareGroup is a state machine without a log.
type bareGroup struct {
	routing.Group
	state *fsm.FSM
	now   int64 // its time, if that is later than its last entry
}

func newBareGroup() bareGroup {
	g := bareGroup{state: fsm.New(fsm.Options{Group: 1})}
	g.apply(fsm.Raise, 1000, fsm.RaiseLevel(agreed.NewestLevel))
	g.apply(fsm.Admin, 1000, fsm.OwnSlots(1, shard.All))
	return g
}

func (g bareGroup) Latest() time.Time                       { return time.Time{} }
func (g bareGroup) Now() time.Time                          { return time.UnixMilli(max(g.now, g.state.Clock())) }
func (g bareGroup) State() *fsm.FSM                         { return g.state }
func (g bareGroup) Level() int                              { return g.state.Level() }
func (g bareGroup) Serves(slot uint16) bool                 { return g.state.Serves(slot) }
func (g bareGroup) Locks() *fsm.Locks                       { return g.state.Locks() }
func (g bareGroup) ViewIgnoringLocks(fn func(*store.Store)) { g.state.View(fn) }

func (g bareGroup) Limits() execute.Usage {
	return execute.Usage{Data: agreed.DefaultBudget, Reply: agreed.MaxReplySize}
}

func (g bareGroup) apply(kind fsm.EntryKind, clock int64, raw []byte) kv.Reply {
	entry := append(fsm.AppendHeader(nil, kind, clock), raw...)
	g.state.Want(entry)
	return g.state.Apply(&raft.Log{Type: raft.LogCommand, Index: g.state.Applied() + 1, Term: 1, Data: entry}).(*fsm.Result).Replies[0]
}

func (g bareGroup) do(clock int64, line string) kv.Reply {
	return g.apply(fsm.Commands, clock, resp.AppendCommand(nil, words(line)...))
}

// workspace returns a workspace for keys of all slots.
func (g bareGroup) workspace() *Workspace { return newWorkspace(g, shard.Several, 1<<20) }

// commit closes a workspace and applies its entry at a time. It returns false if the state machine refuses the entry.
func (g bareGroup) commit(t *testing.T, p *Workspace, clock int64) bool {
	t.Helper()
	raw, err := p.encodeTransaction(1 << 20)
	if p.Close(); err != nil {
		t.Fatal(err)
	}
	return raw == nil || g.apply(fsm.Commands, clock, raw).Kind != kv.NilArray
}

func words(line string) [][]byte {
	args := bytes.Fields([]byte(line))
	for i, a := range args {
		if string(a) == dumpWord {
			args[i] = dumpPayload
		}
	}
	return args
}

func executeLine(p *Workspace, line string) (kv.Reply, error) {
	args := words(line)
	return p.Execute(command.Parse(args))
}

func mustExecute(t *testing.T, p *Workspace, line string) kv.Reply {
	t.Helper()
	reply, err := executeLine(p, line)
	if err != nil {
		t.Fatalf("%.50s: %v", line, err)
	}
	return reply
}

// A field expires between a script and its entry. The script is run again only if it has looked at that field: else it
// would never get through on a hash whose fields expire all the time.
func TestFieldExpiresBehindAScript(t *testing.T) {
	for _, c := range []struct {
		script    []string
		watches   bool
		meanwhile string
		want      string // the deadline of b; "": the transaction is refused
	}{
		{script: []string{"HINCRBY h b 1", "HPEXPIRE h 500 FIELDS 1 b"}, want: "[1500]"},
		{script: []string{"HPEXPIRE h 1 FIELDS 1 b", "HSET h c 1"}, want: "[-2]"},
		{script: []string{"HINCRBY h b 1"}, meanwhile: "HSET h c 1"},
		{script: []string{"HINCRBY h b 1"}, watches: true},
		{script: []string{"HINCRBY h a 1"}},
		{script: []string{"HGET h a", "HSET h b 1"}},
		{script: []string{"HLEN h", "HSET h b 1"}},
		{script: []string{"HDEL h b", "EXISTS h"}},
	} {
		g := newBareGroup()
		g.do(1000, "HSET h a 1 b 1")
		g.do(1000, "HPEXPIRE h 10 FIELDS 1 a")
		key := []byte("h")
		p := newWorkspace(g, shard.Slot(key), 1<<20)
		if c.watches {
			g.ViewIgnoringLocks(func(st *store.Store) { _, _ = p.Unchanged(command.Watch{Key: key, Mark: st.ModRevision(key)}) })
		}
		for _, line := range c.script {
			mustExecute(t, p, line)
		}
		raw, err := p.encodeTransaction(1 << 20)
		if p.Close(); err != nil {
			t.Fatal(err)
		}
		if c.meanwhile != "" {
			g.do(1000, c.meanwhile)
		}
		got := ""
		if g.apply(fsm.Commands, 1010, raw).Kind != kv.NilArray {
			got = g.do(1010, "HPEXPIRETIME h FIELDS 1 b").String()
		}
		if got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// A large collection has the number of the millisecond in which it became large. One that a script makes in that same
// millisecond must not take its B-tree nodes.
func TestScriptsCollectionIsItsOwn(t *testing.T) {
	g := newBareGroup()
	g.do(2000, "RPUSH {t}old"+strings.Repeat(" old", 2000))
	p := newWorkspace(g, shard.Slot([]byte("t")), 1<<20)
	defer p.Close()
	mustExecute(t, p, "RPUSH {t}new"+strings.Repeat(" new", 2000))
	if last := mustExecute(t, p, "LINDEX {t}old 0"); string(last.Str) != "old" {
		t.Errorf("the old list begins with %s", last)
	}
}

// A change of a key in a large read set is found before the reply is used, although not every fetch validates it.
func TestLargeReadSetIsValidated(t *testing.T) {
	g := newBareGroup()
	p := g.workspace()
	defer p.Close()
	for i := range 2 * smallReadSet {
		mustExecute(t, p, "GET k"+strconv.Itoa(i))
	}
	g.do(1000, "SET other 1")
	mustExecute(t, p, "GET a")
	g.do(1000, "SET k7 1")
	run := func(p *Workspace) (kv.Reply, error) { return mustExecute(t, p, "GET b"), nil }
	if _, err := p.runAll([]*job{{runs: []Job{run}}}); !errors.Is(err, errConflict) {
		t.Errorf("validation returns %v", err)
	}
}

func TestEveryUsedKeyIsAPrecondition(t *testing.T) {
	for _, changed := range []string{"written", "read", "missing", "unused"} {
		g := newBareGroup()
		g.do(1000, "SET read 1")
		p := g.workspace()
		mustExecute(t, p, "SET written 1")
		mustExecute(t, p, "MGET read missing")
		g.do(1000, "SET "+changed+" 2")
		if committed := g.commit(t, p, 1000); committed != (changed == "unused") {
			t.Errorf("after a change of the %s key: committed %v", changed, committed)
		}
	}
}

// A transaction that holds a lock may have committed already, so an earlier copy of its key may be stale too.
func TestFetchWaitsForLocksOfTheReadSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for locked, want := range map[string]error{"first": kv.ErrLocked, "second": kv.ErrLocked, "unused": nil} {
			g := newBareGroup()
			p := g.workspace()
			mustExecute(t, p, "GET first")
			step := fsm.Step{ID: fsm.TxID{Term: 1, Seq: 1}, Prepare: true, Effects: [][][]byte{words("SET " + locked + " 1")}}
			g.apply(fsm.TwoPhase, 1000, step.Encode())
			if _, err := executeLine(p, "GET second"); !errors.Is(err, want) {
				t.Errorf("with a lock on the %s key: %v", locked, err)
			}
			p.Close()
		}
	})
}

// A later job of the batch would read the old copy.
func TestCopiedKeyIsNotWrittenBlindly(t *testing.T) {
	p := newBareGroup().workspace()
	defer p.Close()
	mustExecute(t, p, "GET copied")
	p.groups = &groupSet{shardMap: new(shard.Map), synced: map[uint32]error{0: nil}}
	p.blind.keys = map[string]bool{}
	for line, want := range map[string]bool{"SET copied 1": false, "MSET other 1 copied 1": false, "SET other 1": true} {
		if got := p.mayWriteBlindly(command.Parse(words(line))); got != want {
			t.Errorf("%s is blind: %v", line, got)
		}
	}
}
