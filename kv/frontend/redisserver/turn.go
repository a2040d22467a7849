package redisserver

import (
	"slices"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// turn executes the commands of one connection that were in the socket
// together. Reads of a group share one read index and writes one proposal, and
// yet every command sees the effects of those before it, and none of those
// behind it:
//
//   - a read behind writes to its group rides in the log with them;
//   - a write behind reads first waits until they are executed;
//   - what needs no group, such as PING or a redirect, is done when the replies before it have come.
type turn struct {
	conn           *conn
	start          time.Time
	runs           []*run // the groups in use; few
	free           []*run
	steps          []step
	hasJobs        bool            // see pipeline.go
	batch          batch           // see together.go
	sequence       sequence        // see order.go
	next           int             // the step to be answered next
	homes          map[uint16]*run // where the slots of steps are, if there are several runs
	arena          [][]byte        // arguments of the turn's commands
	found, missing uint64          // values that the answered reads have returned, and have not found
	until          time.Time       // when steps are tried again no more; zero: none has been
	pop            *atomic.Int32   // if set, the only step is a blocking pop, which counts here: see blpop_ready.go
	awaited        bool            // see awaitSubscribers
	silent         []string        // nodes that have not answered a PUBSUB; a pipeline or script must not wait for them again
	// worker makes room for others between commands that take long.
	worker timing.Yielder
}

// step is one command whose reply is due.
type step struct {
	spec *command.Spec
	slot uint16
	read bool
	run  *run
	at   int          // index in the run's reads or proposal
	keep [][]byte     // keys of which the client keeps what it reads
	own  func()       // if set, it answers the step; then only a transaction has a run
	tx   *transaction // of EXEC or a job
}

// isJob reports whether the step cannot go into a log as it is: see pipeline.go.
func (s *step) isJob() bool { return s.tx != nil && s.run == nil }

// usesData reports whether a group takes part in the step.
func (s *step) usesData() bool { return s.tx != nil || s.run != nil }

func (s *step) mayWrite() bool {
	if s.tx != nil {
		return s.tx.mayWrite()
	}
	return s.spec.Write()
}

// raw returns the command of a write, as it entered the proposal.
func (s *step) raw() []byte {
	p, from := s.run.proposal, 0
	if s.at > 0 {
		from = p.Ends[s.at-1]
	}
	return p.Commands[from:p.Ends[s.at]]
}

// args returns the step's command, for which it may use space.
func (s *step) args(space [][]byte) [][]byte {
	if s.read {
		return s.run.reads[s.at].Args
	}
	raw := s.raw()
	args, _, _ := resp.ParseCommand(raw, space, len(raw))
	return args
}

// reply returns what the step was answered by its group.
func (s *step) reply() *kv.Reply {
	if s.read {
		return &s.run.replies[s.at]
	}
	return &s.run.proposal.Replies[s.at]
}

// overtaken reports whether a later command of the step's proposal has been executed.
func (s *step) overtaken() bool {
	return !s.read && slices.ContainsFunc(s.run.proposal.Replies[s.at+1:], func(r kv.Reply) bool { return r.Kind != kv.Error })
}

// run is what a turn does in one group.
type run struct {
	conn     *conn
	group    routing.Group
	remote   routing.RemoteGroup // instead of group: the proposal is a proxied request, and has the reads, too
	proposal *group.Proposal
	cost     limits.Cost // of the proposal
	reads    []command.Parsed
	replies  []kv.Reply // of reads
	batch    readBatch
	inPlace  inPlace
	answers  stats.Answers
}

// id returns the number of the run's group.
func (r *run) id() uint32 {
	if r.remote != nil {
		return r.remote.ID()
	}
	return r.group.ID()
}

func (t *turn) begin(now time.Time) {
	t.start, t.worker, t.awaited, t.batch, t.silent = now, timing.Yielder{}, false, batch{}, nil
	clear(t.arena) // they point into buffers that may have gone
	if t.arena = t.arena[:0]; cap(t.arena) > 4096 {
		t.arena = nil
	}
}

// space returns where the next command's arguments may be appended.
func (t *turn) space() [][]byte {
	const usual = 8
	if cap(t.arena)-len(t.arena) < usual {
		t.arena = make([][]byte, 0, 2*cap(t.arena)+usual) // earlier arguments stay where they are
	}
	return t.arena[len(t.arena):]
}

// taken notes that args were appended to space. If they were too many for it, they lie elsewhere.
func (t *turn) taken(args [][]byte) {
	t.arena = t.arena[:min(len(t.arena)+len(args), cap(t.arena))]
}

// pending tells whether commands wait to be executed.
func (t *turn) pending() bool { return len(t.steps) > 0 }

func (t *turn) runOf(g routing.Group, remote routing.RemoteGroup) *run {
	if t.hasJobs && !t.conn.anyKeys() { // see pipeline.go
		t.settle()
	}
	for _, r := range t.runs {
		if r.group == g && r.remote == remote {
			return r
		}
	}
	var r *run
	if n := len(t.free); n > 0 {
		r, t.free = t.free[n-1], t.free[:n-1]
	} else {
		r = &run{conn: t.conn, proposal: group.NewProposal()}
	}
	r.group, r.remote, r.proposal.Answered = g, remote, t.conn.answered
	t.runs = append(t.runs, r)
	return r
}

// runFor returns where a command on slot is added, or nil: see inline.
func (t *turn) runFor(slot uint16, g routing.Group) *run {
	if t.foreign(g) {
		return nil
	}
	r := t.runOf(g, nil)
	if t.hasMoved(slot, r) {
		if !t.settled() {
			return nil
		}
		r = t.runOf(g, nil)
	}
	return r
}

// runForRead is runFor for a read. A turn that only reads may have several groups on the event loop, too. It needs no
// check for moved slots, because it keeps the order of all its steps.
func (t *turn) runForRead(slot uint16, g routing.Group) *run {
	if t.conn.inline && len(t.runs) > 0 && len(t.runs[0].reads) > 0 && (len(t.runs) > 1 || t.runs[0].group == g || t.conn.spansGroups()) {
		return t.runOf(g, nil)
	}
	return t.runFor(slot, g)
}

// hasMoved tells whether commands on slot wait in another run than r, because the slot has
// changed hands since they came. The group that had it refuses them, and if the new one
// executed those behind them first, the earlier would overwrite the later.
func (t *turn) hasMoved(slot uint16, r *run) bool {
	if len(t.runs) < 2 {
		return false
	}
	if t.homes == nil {
		t.homes = make(map[uint16]*run)
	}
	if len(t.homes) == 0 {
		for i := range t.steps {
			if s := &t.steps[i]; s.run != nil {
				t.homes[min(s.slot, shard.Several)] = s.run
			}
		}
	}
	if _, several := t.homes[shard.Several]; several || slot >= shard.Slots {
		return true // any slot may be among them
	}
	if home, ok := t.homes[slot]; ok {
		return home != r
	}
	t.homes[slot] = r
	return false
}

// foreign tells whether g is another group than that of a turn which may have only one.
func (t *turn) foreign(g routing.Group) bool {
	return t.conn.inline && len(t.runs) > 0 && (len(t.runs) > 1 || t.runs[0].group != g)
}

func (t *turn) add(s step) {
	t.conn.noteWrite(s.usesData() && s.mayWrite())
	t.steps = append(t.steps, s)
}

// inOrder has the connection answer a command by itself, behind the pending ones. Those that follow need not wait for it,
// so a pipeline stays one proposal.
func (t *turn) inOrder(answer func()) {
	if t.pending() {
		t.add(step{own: answer})
	} else {
		answer()
	}
}

// settled sees that nothing is pending. False: that would have to be waited for, and
// the turn must not.
func (t *turn) settled() bool {
	if t.pending() && t.conn.inline {
		return false
	}
	t.settle()
	return true
}

// traceError writes what a client is told instead of a result.
func (t *turn) traceError(s *step, r *kv.Reply) {
	c, at := t.conn, eventlog.Place{Group: s.run.id()}
	c.server.opts.Trace.Line(eventlog.TopicClient, "error answered", at).Text("command", s.spec.Name).Uint("slot", uint64(shard.First(s.slot))).
		Text("error", string(r.Str)).Text("from", c.nc.RemoteAddr().String()).Took("took", time.Since(t.start)).Write()
}

// again executes a step that nothing came of because its slot was on its way to
// another group, or its group's leadership to another node. Steps of one slot are refused
// together, and come here in order.
func (t *turn) again(s *step) kv.Reply {
	server, cmd := t.conn.server, s.spec.Parse(s.args(nil))
	execute := func(g routing.Group) kv.Reply { return t.conn.readOne(server.ctx, g, cmd) }
	if !s.read {
		execute = func(g routing.Group) kv.Reply {
			if g == s.run.group && !t.conn.unfenced {
				return t.proposeRefused()
			}
			if err := tooEarly(g, cmd, s.spec.Write()); err != "" { // not yet checked for a proxied command
				return err.Reply()
			}
			return routing.Write(g, s.slot, t.conn.withSessionOwner(g, cmd, s.raw()))
		}
	}
	return t.retry(*s.reply(), func() kv.Reply {
		return t.conn.localOrProxied(s.slot, cmd.Args, func() kv.Reply { return t.conn.router.UntilServed(s.slot, execute) })
	})
}

// proposeRefused proposes the next step again, together with those behind it that its group has refused too: one entry for each would
// make a long pipeline take seconds. It returns the reply of the first, and stores the others.
func (t *turn) proposeRefused() kv.Reply {
	first, p := &t.steps[t.next], group.NewProposal()
	r, repeated := first.run, []*step{first}
	p.Weight, p.Author = r.proposal.Weight, r.proposal.Author
	p.Add(first.raw())
	for i := t.next + 1; i < len(t.steps) && len(p.Commands) < maxTurnBytes; i++ {
		s := &t.steps[i]
		if s.run != r || s.read || s.own != nil || s.at >= len(r.proposal.Replies) || !routing.Retryable(s.reply()) ||
			t.conn.node.Route(s.slot).Group != r.group {
			break
		}
		p.Add(s.raw())
		repeated = append(repeated, s)
	}
	r.group.Propose(p)
	p.Wait()
	for i, s := range repeated {
		*s.reply() = p.Replies[i]
	}
	routing.CountWrite(r.group, first.slot, len(first.raw()), &p.Replies[0]) // answer counts the others
	return p.Replies[0]
}

// retry returns the result of execute, or the refusal if the turn's retries have failed for routing.HandoverTimeout.
func (t *turn) retry(refusal kv.Reply, execute func() kv.Reply) kv.Reply {
	if now := time.Now(); t.until.IsZero() {
		t.until = now.Add(routing.HandoverTimeout)
	} else if now.After(t.until) { // a pipeline may have thousands
		return refusal
	}
	if t.steps[t.next].mayWrite() {
		if err := t.conn.fenceCoordinator(); err != "" {
			return err.Reply()
		}
	}
	r := execute()
	if r.Kind != kv.Error { // the timeout is for a group that does not answer, not for a long pipeline
		t.until = time.Time{}
	}
	return r
}

func (t *turn) clear() {
	if t.conn.tracked != nil {
		t.conn.tracked.reader.Answered()
	}
	for _, r := range t.runs {
		r.group, r.remote = nil, nil
		if r.proposal.Answered.After(t.conn.answered) {
			t.conn.answered = r.proposal.Answered
		}
		r.proposal.Reset()
		r.cost = limits.Cost{}
		clear(r.reads)
		clear(r.replies)
		r.reads, r.replies = r.reads[:0], r.replies[:0]
		r.batch, r.answers = readBatch{}, stats.Answers{}
	}
	t.free = append(t.free, t.runs...)
	t.runs = t.runs[:0]
	clear(t.steps)
	clear(t.homes)
	t.found, t.missing, t.hasJobs, t.sequence = 0, 0, false, sequence{}
	if t.pop != nil {
		t.pop.Add(-1)
	}
	t.steps, t.next, t.until, t.pop = t.steps[:0], 0, time.Time{}, nil
}
