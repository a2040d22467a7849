package group

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/shard/agreed"
)

// raftStub takes entries and answers when it is told to.
type raftStub struct {
	mu      sync.Mutex
	entries [][]byte
	arrived chan struct{}
	release chan error // one value an entry
}

func newStub() *raftStub {
	return &raftStub{arrived: make(chan struct{}, 1000), release: make(chan error, 1000)}
}

func (s *raftStub) send(_ uint64, batch []*Proposal) inflightBatch {
	entry, _ := encodeEntry(fsm.Entry{Kind: kindOf(batch), Clock: 1}, batch)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries = append(s.entries, entry)
	s.arrived <- struct{}{}
	index := uint64(len(s.entries))
	return inflightBatch{outcome: func() (any, error) { return s.outcome(entry, index) }, ended: func(any, error) {}}
}

// outcome waits for the entry's release, and answers each command with its name.
func (s *raftStub) outcome(entry []byte, index uint64) (any, error) {
	if err := <-s.release; err != nil {
		return nil, err
	}
	e, err := fsm.DecodeEntry(entry)
	if err != nil {
		return nil, err
	}
	r := &fsm.Result{Term: 1, Index: index}
	fsm.EachCommand(e.Payload, func(args [][]byte) { r.Replies = append(r.Replies, kv.BulkString(string(args[0]))) })
	return r, nil
}

func startProposer(t *testing.T, s *raftStub, timeout time.Duration) *proposer {
	q := newProposer(&proposer{to: s, timeout: timeout})
	go q.run()
	t.Cleanup(func() {
		q.close()
		for range 100 {
			s.release <- raft.ErrRaftShutdown
		}
		<-q.done
	})
	return q
}

func proposal(commands ...string) *Proposal {
	p := NewProposal()
	for _, c := range commands {
		p.Add(resp.AppendCommand(nil, c))
	}
	return p
}

// All that waits becomes one entry, one entry is in flight, and everybody gets
// the replies to their own commands.
func TestProposerCoalesces(t *testing.T) { synctest.Test(t, testProposerCoalesces) }

func testProposerCoalesces(t *testing.T) {
	s := newStub()
	q := startProposer(t, s, time.Minute)
	first := proposal("first")
	q.propose(first)
	<-s.arrived
	var waiting []*Proposal
	for i := range 50 {
		p := proposal(fmt.Sprintf("a%d", i), fmt.Sprintf("b%d", i))
		q.propose(p)
		waiting = append(waiting, p)
	}
	select {
	case <-s.arrived:
		t.Fatal("a second entry is in flight")
	default:
	}
	s.release <- nil
	first.Wait()
	<-s.arrived
	s.release <- nil
	for i, p := range waiting {
		p.Wait()
		if string(p.Replies[0].Str) != fmt.Sprintf("a%d", i) || string(p.Replies[1].Str) != fmt.Sprintf("b%d", i) {
			t.Fatalf("proposal %d got %s and %s", i, p.Replies[0].Str, p.Replies[1].Str)
		}
	}
	if len(s.entries) != 2 {
		t.Errorf("%d entries, want 2", len(s.entries))
	}
}

// startBusy starts a proposer whose first entry is on its way until it is released.
func startBusy(t *testing.T) (*raftStub, *proposer) {
	s := newStub()
	q := startProposer(t, s, time.Minute)
	q.propose(proposal("block"))
	<-s.arrived
	return s, q
}

func TestProposerCutsEntries(t *testing.T) { synctest.Test(t, testProposerCutsEntries) }

func testProposerCutsEntries(t *testing.T) {
	s, q := startBusy(t)
	var all []*Proposal
	for range 60 {
		p := NewProposal()
		p.Add(resp.AppendCommand(nil, "SET", "k", string(make([]byte, 100<<10))))
		all = append(all, p)
		q.propose(p)
	}
	huge := NewProposal() // larger than an entry should be: it travels alone
	huge.Add(resp.AppendCommand(nil, "SET", "k", string(make([]byte, 4<<20))))
	q.propose(huge)
	for range 70 {
		s.release <- nil
	}
	for _, p := range append(all, huge) {
		p.Wait()
	}
	for i, e := range s.entries[:len(s.entries)-1] {
		if len(e) > maxEntryBytes+64 {
			t.Errorf("entry %d has %d bytes", i, len(e))
		}
	}
	if last := s.entries[len(s.entries)-1]; len(last) < 4<<20 || len(last) > 4<<20+100 {
		t.Errorf("the last entry has %d bytes: the large command does not travel alone", len(last))
	}
}

// Many small commands are cut sooner: reads wait while an entry is executed.
func TestProposerCutsByCommands(t *testing.T) { synctest.Test(t, testProposerCutsByCommands) }

func testProposerCutsByCommands(t *testing.T) {
	s, q := startBusy(t)
	var all []*Proposal
	for range 5 {
		p := NewProposal()
		for range maxEntryCommands / 2 {
			p.Add(resp.AppendCommand(nil, "DEL", "k"))
		}
		all = append(all, p)
	}
	q.propose(all...)
	for range 10 {
		s.release <- nil
	}
	for _, p := range all {
		p.Wait()
	}
	if n := len(s.entries); n != 4 { // the first, and two, two and one
		t.Errorf("%d entries", n)
	}
}

// What raft refuses before it touched its log is definite; all else is not.
func TestOutcomes(t *testing.T) { synctest.Test(t, testOutcomes) }

func testOutcomes(t *testing.T) {
	for err, want := range map[error]kv.ReplyError{
		raft.ErrNotLeader:                    kv.ErrNoLeader,
		raft.ErrEnqueueTimeout:               kv.ErrBusy,
		raft.ErrLeadershipTransferInProgress: kv.ErrNotReady,
		raft.ErrRaftShutdown:                 "UNCERTAIN",
		raft.ErrLeadershipLost:               "UNCERTAIN",
		raft.ErrAbortedByRestore:             "UNCERTAIN",
		errors.New("disk"):                   "UNCERTAIN",
	} {
		s := newStub()
		q := startProposer(t, s, time.Minute)
		p := proposal("x")
		q.propose(p)
		s.release <- err
		p.Wait()
		got := kv.ReplyError(p.Replies[0].Str)
		if got != want && got.Code() != string(want) {
			t.Errorf("%v is answered %q, want %q", err, got, want)
		}
	}
}

// When raft does not answer, clients are told so in time; those behind are
// refused, for nothing of theirs was done; and no second entry is in flight.
func TestProposerTimesOut(t *testing.T) { synctest.Test(t, proposerTimesOut) }

func proposerTimesOut(t *testing.T) {
	s := newStub()
	q := startProposer(t, s, 50*time.Millisecond)
	stuck := proposal("stuck")
	q.propose(stuck)
	<-s.arrived
	behind := proposal("behind")
	q.propose(behind)
	stuck.Wait()
	if e := kv.ReplyError(stuck.Replies[0].Str); !e.Uncertain() {
		t.Errorf("in flight: %s", e)
	}
	behind.Wait()
	if e := kv.ReplyError(behind.Replies[0].Str); e != kv.ErrBusy {
		t.Errorf("behind it: %s", e)
	}
	select {
	case <-s.arrived:
		t.Error("a second entry is in flight")
	default:
	}
	s.release <- nil
	again := proposal("again")
	q.propose(again)
	s.release <- nil
	again.Wait()
	if string(again.Replies[0].Str) != "again" {
		t.Errorf("afterwards: %s", again.Replies[0].Str)
	}
	if strings.Contains(string(s.entries[1]), "behind") {
		t.Error("a refused proposal is in the log")
	}
}

func TestLargeProposalGetsMoreTime(t *testing.T) { synctest.Test(t, testLargeProposalGetsMoreTime) }

func testLargeProposalGetsMoreTime(t *testing.T) {
	s := newStub()
	q := startProposer(t, s, proposeTimeout)
	large := proposal(strings.Repeat("x", maxEntryBytes+2<<20))
	q.propose(large)
	<-s.arrived
	time.Sleep(proposeTimeout + time.Second)
	s.release <- nil
	if large.Wait(); large.Replies[0].Kind == kv.Error {
		t.Errorf("%s", large.Replies[0].Str)
	}
}

func TestProposerRefusesWhenFullOrClosed(t *testing.T) {
	synctest.Test(t, testProposerRefusesWhenFullOrClosed)
}

func testProposerRefusesWhenFullOrClosed(t *testing.T) {
	s := newStub()
	q := startProposer(t, s, time.Minute)
	q.propose(proposal("in flight"))
	<-s.arrived
	for range maxQueued {
		q.propose(proposal("x"))
	}
	over := proposal("over")
	q.propose(over)
	over.Wait()
	if e := kv.ReplyError(over.Replies[0].Str); e != kv.ErrBusy {
		t.Errorf("a full queue: %s", e)
	}
	unreadable := proposal(string(make([]byte, MaxProposal)))
	q.propose(unreadable)
	unreadable.Wait()
	if e := kv.ReplyError(unreadable.Replies[0].Str); e != errTooLarge {
		t.Errorf("what the log cannot read again: %s", e)
	}
	q.close()
	late := proposal("late")
	q.propose(late)
	late.Wait()
	if e := kv.ReplyError(late.Replies[0].Str); e != kv.ErrClosing {
		t.Errorf("a closed proposer: %s", e)
	}
}

// Clients who come back as soon as they are answered travel with those that waited
// meanwhile: otherwise two halves take turns for ever.
func TestProposerGathersTheAnswered(t *testing.T) {
	synctest.Test(t, testProposerGathersTheAnswered)
}

func testProposerGathersTheAnswered(t *testing.T) {
	s := newStub()
	q := startProposer(t, s, time.Minute)
	prompt := NewProposal()
	ask := func() {
		prompt.Reset()
		prompt.Add(proposal("x").Commands)
		q.propose(prompt)
	}
	comeBack := func() {
		time.Sleep(10 * time.Millisecond) // no condition: it is what the round takes, so that the wait may take as long
		s.release <- nil
		prompt.Wait()
		ask()
	}
	ask()
	<-s.arrived
	comeBack()
	<-s.arrived
	var others []*Proposal
	for range 7 {
		others = append(others, proposal("x"))
	}
	q.propose(others...)
	comeBack()
	for range 2 { // it is answered alone if it came too late for the others
		s.release <- nil
	}
	for _, p := range append(others, prompt) {
		p.Wait()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	e, err := fsm.DecodeEntry(s.entries[2])
	if err != nil {
		t.Fatal(err)
	}
	commands := 0
	fsm.EachCommand(e.Payload, func([][]byte) { commands++ })
	if len(s.entries) != 3 || commands != 8 {
		t.Errorf("%d entries, the third with %d commands; want 3 and 8", len(s.entries), commands)
	}
}

// A nearly full disk takes what makes room, and what the cluster needs to go on: a slot that neither
// side of its move may serve would stay without both.
func TestWhatANearlyFullDiskTakes(t *testing.T) {
	order := func(kind fsm.EntryKind, size int) *Proposal {
		p := NewProposal()
		p.kind = kind
		p.Add(make([]byte, size))
		return p
	}
	said := func(args ...string) *Proposal {
		p := NewProposal()
		p.Add(resp.AppendCommand(nil, args...))
		return p
	}
	exec := func(args ...string) *Proposal {
		p := NewProposal()
		inner := [][]byte{}
		for _, a := range args {
			inner = append(inner, []byte(a))
		}
		p.Add(command.AppendExec(nil, nil, [][][]byte{inner}))
		return p
	}
	needed := said("SET", "k", "v")
	needed.Needed = true
	for i, c := range []struct {
		p    *Proposal
		want bool
	}{
		{said("DEL", "k"), true}, {said("SET", "k", "v"), false}, {needed, true},
		{said("RAFTKV.ONCE", "k", "me", "1", "DEL", "k"), true}, {said("RAFTKV.ONCE", "k", "me", "1", "SET", "k", "v"), false},
		{exec("DEL", "k"), true}, {exec("SET", "k", "v"), false},
		{order(fsm.Admin, 100), true}, {order(fsm.Admin, 1<<20), false}, {order(fsm.Raise, 1), true},
	} {
		if got := c.p.mayGoOn(); got != c.want {
			t.Errorf("%d: %t", i, got)
		}
	}
}

func TestClosingProposerRefusesItsQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, q := startBusy(t)
		time.Sleep(q.timeout + time.Second)
		p := proposal("queued")
		q.propose(p)
		q.close()
		synctest.Wait()
		if len(p.done) != 1 || p.failure != kv.ErrClosing {
			t.Errorf("it is finished %d times, with %q", len(p.done), p.failure)
		}
	})
}

func TestCommittedEntryWithoutRepliesIsUncertain(t *testing.T) {
	for _, response := range []any{errors.New("not applied"), &fsm.Result{Replies: []kv.Reply{kv.OK}}} {
		p, finished := proposal("a", "b"), 0
		p.Finished = func() { finished++ }
		answer([]*Proposal{p}, response)
		if finished != 1 || !kv.ReplyError(p.Replies[1].Str).Uncertain() {
			t.Errorf("%v: it is finished %d times, with %v", response, finished, p.Replies)
		}
	}
}

func TestEntryCarriesTimeAndLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits := execute.Usage{Data: 20 << 20, Reply: 30 << 20}
		g := openAloneIn(t, t.TempDir(), func(c *Config) { c.Limits = func() execute.Usage { return limits } })
		defer g.Close()
		if err := g.Raise(agreed.BoundsLevel); err != nil {
			t.Fatal(err)
		}
		for _, kind := range []fsm.EntryKind{fsm.Commands, fsm.TwoPhase} {
			p := proposal("x")
			p.kind = kind
			g.Propose(p)
			p.Wait()
			var stored raft.Log
			if err := g.log.GetLog(p.index, &stored); err != nil {
				t.Fatal(err)
			}
			if e, err := fsm.DecodeEntry(stored.Data); err != nil || e.Limit != limits || e.Clock != time.Now().UnixMilli() {
				t.Errorf("the entry is %+v, %v", e, err)
			}
		}
	})
}
