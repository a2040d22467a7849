package fsm

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/shard/migrate"
)

func newParticipant(broken Rules) *machine {
	m := &machine{FSM: New(Options{Group: 1, Broken: broken})}
	m.apply(Admin, 0, OwnSlots(1, shard.All))
	m.apply(Raise, 0, RaiseLevel(agreed.TransactionsLevel))
	return m
}

func effects(lines ...string) (out [][][]byte) {
	for _, line := range lines {
		var args [][]byte
		for _, word := range strings.Fields(line) {
			args = append(args, []byte(word))
		}
		out = append(out, args)
	}
	return out
}

func (m *machine) step(clock int64, s Step) kv.Reply { return m.apply(TwoPhase, clock, s.Encode())[0] }

func (m *machine) watch(key string) (w command.Watch) {
	m.View(func(st *store.Store) { w = command.Watch{Key: []byte(key), Mark: st.ModRevision([]byte(key))} })
	return w
}

func isLocked(r kv.Reply) bool { return r.Kind == kv.Error && kv.ReplyError(r.Str) == kv.ErrLocked }

func TestLockedSlotsRefuseCommands(t *testing.T) {
	m := newParticipant(0)
	m.step(0, Step{ID: TxID{1, 1}, Prepare: true, Effects: effects("SET a 1")})
	exec := func(watch string, lines ...string) []byte {
		return command.AppendExec(nil, []command.Watch{m.watch(watch)}, effects(lines...))
	}
	for _, c := range [][]byte{
		cmd("GET", "a"), cmd("SET", "{a}other", "1"), cmd("MSET", "b", "1", "a", "2"), cmd("FLUSHALL"), cmd("SORT", "b", "BY", "w*"),
		cmd("RAFTKV.ONCE", "b", "client", "1", "INCR", "a"), cmd("RAFTKV.SHOW", "a", "restore", "replace"),
		exec("a", "SET b 1"), exec("b", "SET b 1", "GET a"),
	} {
		r := m.apply(Commands, 0, cmd("GET", "b"), c, cmd("SET", "b", "later"))
		if r[0].Kind != kv.Nil || !isLocked(r[1]) || !isLocked(r[2]) || !m.Locks().Blocks(Commands, c) {
			t.Errorf("%q: %v", c, r)
		}
	}
	if r := m.do(0, "SET", "b", "1"); r.Kind == kv.Error || m.Locks().Blocks(Commands, cmd("SET", "b", "1")) {
		t.Errorf("a write to another slot: %v", r)
	}
	resolve := Step{ID: TxID{1, 2}}
	if r := m.apply(Commands, 0, resolve.Encode())[0]; r.Kind != kv.Error || m.Locks() == nil {
		t.Errorf("a client has sent a step: %v", r)
	}
}

// The entry that resolves a transaction is small, however large its effects are.
func TestLargeEffectsGetMoreProcessors(t *testing.T) {
	m, hurried := newParticipant(0), 0
	m.step(0, Step{ID: TxID{1, 1}, Prepare: true, Effects: effects("SET a " + strings.Repeat("x", largeEntry))})
	m.opts.Hurry = func() func() { return func() { hurried++ } }
	m.do(0, "SET", "b", "1")
	m.step(0, Step{ID: TxID{1, 2}, Committed: Commit{ID: TxID{1, 1}}})
	if m.do(0, "SET", "b", "1"); hurried != 1 {
		t.Errorf("%d entries have hurried, want the one that resolves", hurried)
	}
}

func TestTwoPhaseNeedsItsLevel(t *testing.T) {
	m := newMachine()
	if r := m.step(0, Step{ID: TxID{1, 1}, Prepare: true, Effects: effects("SET a 1")}); r.Kind != kv.Error || m.Locks() != nil {
		t.Errorf("%v", r)
	}
}

// Effects run at the time of their prepare step, also on a replica that starts from a snapshot in between.
func TestLockedKeysDoNotExpire(t *testing.T) {
	run := func(broken Rules, restore bool) string {
		m := newParticipant(broken)
		for _, line := range []string{
			"RPUSH kept x", "PEXPIREAT kept 100", "RPUSH gone x", "PEXPIREAT gone 100", "HSET h f 1 g 2", "HPEXPIREAT h 100 FIELDS 2 f g",
		} {
			m.do(10, strings.Fields(line)...)
		}
		id := TxID{1, 1}
		m.step(50, Step{ID: id, Prepare: true, Effects: effects("PERSIST kept", "RPUSH gone y", "HPERSIST h FIELDS 1 f")})
		m.apply(Tick, 200)
		if restore {
			m = restored(t, m.snapshot(t), m.index)
		}
		m.step(300, Step{ID: TxID{1, 2}, Committed: Commit{ID: id}})
		return fmt.Sprint(m.do(300, "LLEN", "kept").Int, m.do(300, "LLEN", "gone").Int, m.do(300, "HLEN", "h").Int, m.Keys())
	}
	const want = "1 0 1 2"
	if plain, restored := run(0, false), run(0, true); plain != want || restored != want {
		t.Errorf("got %s, and %s after a snapshot; want %s", plain, restored, want)
	}
	if run(LockedExpiry, false) == want {
		t.Error("the test does not notice keys that expire while locked")
	}
}

func TestPreparedTransactionHasNoTimeout(t *testing.T) {
	const yearMS = 365 * 24 * 3600 * 1000
	m, id := newParticipant(0), TxID{1, 1}
	m.step(0, Step{ID: id, Prepare: true, Effects: effects("SET a 1")})
	m.apply(Tick, yearMS)
	before := m.do(yearMS, "GET", "a")
	m.step(yearMS, Step{ID: TxID{1, 2}, Committed: Commit{ID: id}})
	if after := m.do(yearMS, "GET", "a"); !isLocked(before) || string(after.Str) != "1" {
		t.Errorf("a year later GET returns %v, and %v after the commit", before, after)
	}
}

func TestLockedSlotsDoNotMove(t *testing.T) {
	slot := shard.Slot([]byte("a"))
	for _, broken := range []Rules{0, LockedMoves} {
		m := newParticipant(broken)
		m.apply(Admin, 0, ExportSlots(shard.Migration{Epoch: 2, To: 2, Slots: []shard.Range{{slot, slot}}}))
		m.step(0, Step{ID: TxID{1, 1}, Prepare: true, Effects: effects("SET a 1")})
		if r := m.apply(Admin, 0, FreezeSlots(2, 1))[0]; isLocked(r) != (broken == 0) {
			t.Errorf("rules %b: freezing a locked slot: %v", broken, r)
		}
		m.step(0, Step{ID: TxID{1, 2}})
		m.apply(Admin, 0, FreezeSlots(2, 1))
		vote := m.step(0, Step{ID: TxID{1, 3}, Prepare: true, Effects: effects("SET a 1", "SET b 1")})
		if kv.ReplyError(vote.Str) != kv.ErrUnserved || m.Locks().Has(slot) {
			t.Errorf("rules %b: the vote on a frozen slot is %v", broken, vote)
		}
	}
}

func TestParallelReplayRespectsLocks(t *testing.T) {
	m := newParticipant(0)
	m.step(0, Step{ID: TxID{1, 1}, Prepare: true, Effects: effects("SET a 1")})
	replay := m.NewReplay()
	replay.SetWorkers(2)
	m.index++
	entry := append(AppendHeader(nil, Commands, 0), cmd("SET", "a", "2")...)
	replay.Apply(&raft.Log{Type: raft.LogCommand, Index: m.index, Term: 1, Data: entry})
	replay.Flush()
	if m.Keys() != 0 {
		t.Error("a replay has executed a write that was refused")
	}
}

// protocolRun drives two participants and group 0 by coordinators that are deposed at any moment and go on regardless,
// over a network that loses, repeats and delays messages. Each transaction appends its ID to a list in both groups.
type protocolRun struct {
	rng        *rand.Rand
	controller *machine
	groups     [2]*machine
	twins      [2]*machine // apply the same entries, and restart from snapshots
	term       uint64
	network    []func()
	committed  map[string][2]int64 // the lengths of the lists that a transaction has read
}

type testCoordinator struct {
	last    TxID
	decided [2]Commit // as far as it knows
	votes   *int      // for the transaction in progress, or nil
	lengths [2]int64
}

func (r *protocolRun) apply(g int, kind EntryKind, raw []byte) kv.Reply {
	r.twins[g].apply(kind, 0, raw)
	return r.groups[g].apply(kind, 0, raw)[0]
}

func (r *protocolRun) list(g int) (out []string) {
	m := r.groups[g]
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range m.state.command(effects("LRANGE list 0 -1")[0], true).Elems {
		out = append(out, string(e.Str))
	}
	return out
}

// advance prepares a transaction, or else decides it if it has all votes, and resolves it.
func (r *protocolRun) advance(c *testCoordinator) {
	if c.votes != nil && *c.votes == 0b11 {
		entry := append(AppendHeader(nil, TwoPhase, 0), DecideCommand(Commit{ID: c.last}, []uint32{0, 1})...)
		r.controller.index++
		r.controller.Want(entry)
		result := r.controller.Apply(&raft.Log{Type: raft.LogCommand, Index: r.controller.index, Term: r.term, Data: entry})
		if result.(*Result).Replies[0].Kind != kv.Error {
			r.committed[c.last.String()], c.decided = c.lengths, [2]Commit{{ID: c.last}, {ID: c.last}}
		}
	}
	c.last.Seq++
	prepare, votes := c.votes == nil, new(int)
	if c.votes = nil; prepare {
		c.votes = votes
	}
	for g := range r.groups {
		step := Step{ID: c.last, Committed: c.decided[g], Prepare: prepare}
		if prepare {
			step.Watches, step.Effects = []command.Watch{r.groups[g].watch("list")}, effects("RPUSH list "+c.last.String())
			c.lengths[g] = int64(len(r.list(g)))
		}
		r.network = append(r.network, func() {
			if r.apply(g, TwoPhase, step.Encode()).Kind == kv.Int {
				*votes |= 1 << g
			}
		})
	}
}

func (r *protocolRun) elect() *testCoordinator {
	r.term++
	return &testCoordinator{last: TxID{Term: r.term}, decided: [2]Commit{r.controller.Decided(0), r.controller.Decided(1)}}
}

// check verifies that a reader of an unlocked list sees exactly the committed transactions, each where it has read.
func (r *protocolRun) check(g int) error {
	if r.groups[g].Locks().Has(shard.Slot([]byte("list"))) {
		return nil
	}
	list, found := r.list(g), 0
	for i, id := range list {
		if id == "plain" {
			continue
		}
		if lengths, ok := r.committed[id]; !ok || lengths[g] != int64(i) {
			return fmt.Errorf("group %d has transaction %s at %d; committed: %v, read %v", g, id, i, ok, lengths)
		}
		found++
	}
	if found != len(r.committed) {
		return fmt.Errorf("group %d has %d of %d transactions", g, found, len(r.committed))
	}
	return nil
}

// runProtocol returns the number of commits, and the first violation.
func runProtocol(t *testing.T, seed uint64, broken Rules) (commits int, err error) {
	r := &protocolRun{rng: rand.New(rand.NewPCG(seed, 0)), committed: make(map[string][2]int64)}
	r.controller = &machine{FSM: New(Options{Group: shard.Controller, Broken: broken})}
	r.controller.apply(Raise, 0, RaiseLevel(agreed.TransactionsLevel))
	for g := range r.groups {
		r.groups[g], r.twins[g] = newParticipant(broken), newParticipant(broken)
	}
	coordinators := []*testCoordinator{r.elect()}
	const events = 1500
	for event := 0; event < events && err == nil; event++ {
		g := r.rng.IntN(2)
		switch n := r.rng.IntN(100); {
		case event == events/2 && broken == 0:
			r.twins[g] = restored(t, r.twins[g].snapshot(t), r.twins[g].index)
		case n < 3:
			coordinators = append(coordinators, r.elect())
		case n < 8:
			r.advance(coordinators[max(len(coordinators)-2, 0)])
		case n < 28:
			r.advance(coordinators[len(coordinators)-1])
		case n < 34:
			r.apply(g, Commands, cmd("RPUSH", "list", "plain"))
		case len(r.network) > 0:
			at := len(r.network) - 1 - r.rng.IntN(min(len(r.network), 2+n%2*4))
			if n%10 != 0 {
				r.network[at]()
			}
			if n%7 != 0 {
				r.network = slices.Delete(r.network, at, at+1)
			}
		}
		err = r.check(g)
	}
	last := r.elect()
	for g, m := range r.groups {
		resolve := Step{ID: TxID{last.last.Term, 1}, Committed: last.decided[g]}
		r.apply(g, TwoPhase, resolve.Encode())
		if err = errors.Join(err, r.check(g)); broken != 0 {
			continue
		}
		if m.Locks() != nil || !slices.Equal(m.snapshot(t), r.twins[g].snapshot(t)) {
			err = errors.Join(err, fmt.Errorf("group %d is still locked, or its replicas differ", g))
		}
	}
	return len(r.committed), err
}

func TestTwoPhaseCommitIsAtomic(t *testing.T) {
	for seed := range uint64(5) {
		if commits, err := runProtocol(t, seed, 0); err != nil || commits < 5 {
			t.Errorf("seed %d: %d commits, %v", seed, commits, err)
		}
	}
	for name, broken := range map[string]Rules{
		"validation": PrepareValidation, "write locks": WriteLocks, "read locks": ReadLocks, "order": StepOrder, "term": DecisionTerm,
	} {
		var err error
		for seed := uint64(0); seed < 20 && err == nil; seed++ {
			_, err = runProtocol(t, seed, broken)
		}
		if err == nil {
			t.Errorf("no seed fails without the rule %q", name)
		}
	}
}

func FuzzTwoPhase(f *testing.F) {
	prepare := Step{ID: TxID{1, 1}, Prepare: true, Slots: []shard.Range{{1, 2}}, Effects: effects("SET a 1")}
	f.Add(prepare.Encode())
	f.Add(cmd(command.PrepareName, "1.1", "0.0", "0", "", "0", "1", "FLUSHALL"))
	f.Add(cmd(command.PrepareName, "1.1", "0.0", "0", "99999", "0"))
	f.Add(cmd(command.PrepareName, "1.1", "0.0", "0", ""))
	f.Add(DecideCommand(Commit{}, nil))
	f.Fuzz(func(t *testing.T, payload []byte) {
		m := newParticipant(0)
		m.apply(TwoPhase, 0, payload)
		m.step(0, Step{ID: TxID{2, 1}, Committed: Commit{ID: TxID{1, 1}}})
		if m.Err() != nil {
			t.Fatal(m.Err())
		}
	})
}

// A slot outside the step could be on its way from or to a group that has been emptied already.
func TestFlushNeedsExactlyTheServedSlots(t *testing.T) {
	m := &machine{FSM: New(Options{Group: 1})}
	m.apply(Admin, 0, OwnSlots(1, shard.Range{0, 9999}))
	m.apply(Raise, 0, RaiseLevel(agreed.TransactionsLevel))
	m.do(0, "SET", "b", "1")
	for i, c := range []struct {
		last uint16
		keys int64
	}{{9998, 1}, {10000, 1}, {9999, 0}} {
		id := TxID{uint64(i + 1), 1}
		vote := m.step(0, Step{ID: id, Prepare: true, Slots: []shard.Range{{0, c.last}}, Effects: effects("FLUSHALL")})
		m.step(0, Step{ID: TxID{id.Term, 2}, Committed: Commit{ID: id}})
		if (vote.Kind == kv.Int) != (c.keys == 0) || m.Keys() != c.keys {
			t.Errorf("slots up to %d: the vote is %v, and %d keys are left", c.last, vote, m.Keys())
		}
	}
}

// A client cannot plant a reply, and a session keeps that of a transaction across a restart.
func TestSessionEffect(t *testing.T) {
	m, effect := newParticipant(0), SessionEffect(effects("RAFTKV.ONCE a me 3")[0], []byte(":7\r\n"))
	if r := m.do(0, "RAFTKV.ONCE", "a", "me", "3", "ECHO", ":7\r\n"); r.Kind != kv.Error {
		t.Errorf("a client's command: %v", r)
	}
	m.step(0, Step{ID: TxID{1, 1}, Prepare: true, Effects: [][][]byte{effect}})
	m = restored(t, m.snapshot(t), m.index)
	vote := m.step(0, Step{ID: TxID{1, 2}, Committed: Commit{ID: TxID{1, 1}}, Prepare: true, Effects: [][][]byte{effect}})
	m.step(0, Step{ID: TxID{1, 3}})
	if r := m.do(0, "RAFTKV.ONCE", "a", "me", "3", "INCR", "b"); r.Int != 7 || kv.ReplyError(vote.Str) != ErrSessionUsed {
		t.Errorf("a repetition gets the vote %v and the reply %v", vote, r)
	}
}

// The source may have applied the FLUSHALL already, and taken writes since, which this group's FLUSHALL would remove.
func TestNoSlotArrivesDuringAFlush(t *testing.T) {
	for effect, waits := range map[string]bool{"FLUSHALL": true, "SET b 1": false} {
		m, own := &machine{FSM: New(Options{Group: 1})}, []shard.Range{{0, 9999}}
		m.apply(Admin, 0, OwnSlots(1, own...))
		m.apply(Raise, 0, RaiseLevel(agreed.TransactionsLevel))
		m.apply(Admin, 0, InstallSlots(shard.Migration{Epoch: 2, From: 2, To: 1, Slots: []shard.Range{{10000, 16383}}}, 1, 1))
		m.step(0, Step{ID: TxID{1, 1}, Prepare: true, Slots: own, Effects: effects(effect)})
		m = restored(t, m.snapshot(t), m.index)
		activate := ActivateSlots(2, 1, 0, migrate.Digest{})
		if r := m.apply(Admin, 0, activate)[0]; isLocked(r) != waits || m.Serves(10000) == waits {
			t.Errorf("while %s is prepared: %v", effect, r)
		}
		m.step(0, Step{ID: TxID{1, 2}, Committed: Commit{ID: TxID{1, 1}}})
		if r := m.apply(Admin, 0, activate)[0]; !m.Serves(10000) {
			t.Errorf("after %s: %v", effect, r)
		}
	}
}
