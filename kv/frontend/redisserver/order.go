package redisserver

import (
	"slices"
	"strings"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/redis/command"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// At the standalone port the commands of a pipeline take effect in their order, even in different groups. So a turn
// with several groups does not run them side by side. It executes its steps as their replies become due:
//
//	a segment      consecutive steps of one group: one proposal, one read index or one proxied request
//	only reads     executed at once on the local replicas, and validated after a read index of each (reads_across.go)
//	many segments  one transaction across groups (across.go), which costs about as much as maxSegments of them
//
// Invariants:
//
//   - No step begins before all earlier ones have their final replies, unless it shares their segment or transaction.
//   - The transaction is an optimization. After a definite failure, as without group 0, the turn goes on by segments.

// maxSegments is the most segments that are executed one after the other.
const maxSegments = 3

// sequence is the state of a turn that keeps the order across groups.
type sequence struct {
	commands []command.Parsed // of each step but those with own; nil: the turn's groups run side by side
	begun    int              // the steps before this one have been executed, or are the reads of the current segment
	combined int              // the steps before this one need not be counted as load: a transaction has done that
	copies   bool             // readInPlace has failed
	segments bool             // a transaction has failed
}

// beginSequence takes the commands out of the turn's runs, which get them back segment by segment.
func (t *turn) beginSequence() {
	t.sequence.commands = make([]command.Parsed, len(t.steps))
	for i := range t.steps {
		switch s := &t.steps[i]; {
		case s.read:
			t.sequence.commands[i] = s.run.reads[s.at]
		case s.own == nil:
			t.sequence.commands[i] = s.spec.Parse(s.args(nil))
		}
	}
	for _, r := range t.runs {
		clear(r.reads)
		r.reads = r.reads[:0]
	}
}

// executeNext begins the step that is to be answered next, and as many later ones as may go with it.
func (t *turn) executeNext() {
	switch end, segments := t.combinable(); {
	case segments > 1 && t.readInPlace(end):
	case segments > maxSegments && t.combine(end):
	default:
		t.executeSegment()
	}
	t.conn.takeInvalidations()
}

// combinable returns the end of the next steps that a transaction could execute, and their number of segments.
func (t *turn) combinable() (end, segments int) {
	if t.sequence.segments || t.conn.author() != nil { // the effects of a transaction have no author
		return t.next, 0
	}
	var last *run
	for end = t.next; end < len(t.steps); end++ {
		s := &t.steps[end]
		if s.run == nil {
			continue
		}
		if s.own != nil || s.slot >= shard.Slots || !mayCombine(&t.sequence.commands[end]) {
			break
		}
		if s.run != last {
			last, segments = s.run, segments+1
		}
	}
	return end, segments
}

// mayCombine reports whether a command is cheap, and has the same reply in a workspace, which knows neither sessions nor
// the versions of its writes.
func mayCombine(cmd *command.Parsed) bool {
	namesVersion := func(arg []byte) bool {
		return command.IsOption(arg, "withversion") || command.IsOption(arg, "ifversion")
	}
	if cmd.Spec.Name == "set" && slices.ContainsFunc(cmd.Args[3:], namesVersion) {
		return false
	}
	return !strings.HasPrefix(cmd.Spec.Name, "raftkv.") && !limits.Long(*cmd)
}

// readInPlace executes the next steps, up to end, if they all read local replicas. It returns false if that has failed.
func (t *turn) readInPlace(end int) bool {
	q := &t.sequence
	if q.copies || slices.ContainsFunc(t.steps[t.next:end], func(s step) bool { return s.run != nil && !s.read }) {
		return false
	}
	for i := t.next; i < end; i++ {
		if r := t.steps[i].run; r != nil {
			r.reads = append(r.reads, q.commands[i])
		}
	}
	if readAcross(t.conn.server.ctx, t); t.hasAllReads() {
		q.begun = end
		return true
	}
	for _, r := range t.runs {
		r.reads = slices.Delete(r.reads, len(r.replies), len(r.reads))
	}
	q.copies = true
	return false
}

// commandsUpTo returns the data commands of the next steps.
func (t *turn) commandsUpTo(end int) []command.Parsed {
	commands := make([]command.Parsed, 0, end-t.next)
	for i := t.next; i < end; i++ {
		if t.steps[i].run != nil {
			commands = append(commands, t.sequence.commands[i])
		}
	}
	return commands
}

// setReplies gives the next data commands their replies.
func (t *turn) setReplies(replies []kv.Reply) {
	q := &t.sequence
	for q.begun = t.next; q.begun < len(t.steps) && len(replies) > 0; q.begun++ {
		switch s := &t.steps[q.begun]; {
		case s.run == nil:
			continue
		case s.read:
			s.run.reads, s.run.replies = append(s.run.reads, q.commands[q.begun]), append(s.run.replies, replies[0])
		default:
			s.run.proposal.Replies = append(s.run.proposal.Replies, replies[0])
		}
		replies = replies[1:]
	}
}

// combine executes a prefix of the next steps, up to end, as a transaction. It returns false if that has had no effect.
func (t *turn) combine(end int) bool {
	tx := t.conn.transactionOf(t.commandsUpTo(end)...)
	tx.pipelined = true
	switch all := t.conn.executeAcross(tx, tx.allKeys()); {
	case all.Kind == kv.Error && kv.ReplyError(all.Str).Uncertain(): // no later step may run: the transaction could follow it
		t.setReplies(slices.Repeat([]kv.Reply{all}, len(t.steps)))
	case len(all.Elems) > 0:
		t.setReplies(all.Elems[:min(len(all.Elems), len(tx.queue))])
	default:
		t.sequence.segments = true
		return false
	}
	t.sequence.combined = t.sequence.begun
	return true
}

// executeSegment executes the next steps of one group. Its reads run when they are answered: see reads.go.
func (t *turn) executeSegment() {
	q, r, part := &t.sequence, t.steps[t.next].run, group.NewProposal()
	for q.begun = t.next; q.begun < len(t.steps); q.begun++ {
		s := &t.steps[q.begun]
		if s.run != nil && s.run != r {
			break
		}
		if s.read {
			r.reads = append(r.reads, q.commands[q.begun])
		} else if s.run != nil {
			part.Add(s.raw())
		}
	}
	switch {
	case len(part.Ends) == 0:
	case r.remote != nil:
		t.callProxied(r, part, t.steps[t.next:q.begun])
	default:
		part.Weight, part.Author = r.proposal.Weight, r.proposal.Author
		r.group.Propose(part)
		part.Wait()
	}
	r.proposal.Replies = append(r.proposal.Replies, part.Replies...)
}
