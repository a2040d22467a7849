package fsm

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"raftkv/kv"
)

// This file tells a node the outcome of a request that it has sent to a leader, in case the response is lost. The node looks for the
// request's tags while it applies the log. Invariants:
//
//   - A request of term T takes effect only in entries of term T (DecodeLog), and terms never fall along the log. So once an entry of a
//     later term is applied, the commands that were not seen have had no effect, and never will.
//   - That needs every entry since the request was sent. After a snapshot has replaced some, the outcome is unknown.
//   - An expectation learns of an entry before Applied shows that entry.

// Outcome is what the log says of a request. A command that has not been executed, and never will be, has kv.ErrNoLeader.
type Outcome struct {
	Result
	Reply []byte // of the last tag
}

// Expectation collects the outcome of one request from the local replica. Its methods may be called from any goroutine.
type Expectation struct {
	all        *expectations
	origin     Origin
	term       uint64
	commands   int
	superseded func()
	done       chan struct{}

	// Guarded by all.mu:
	outcome        Outcome
	seen           int // commands
	ended, unknown bool
}

// expectations are those of a replica. The zero value is ready.
type expectations struct {
	mu       sync.Mutex
	term     uint64 // of the last applied entry
	byOrigin map[Origin]*Expectation
}

// Expect must be called before a request with so many commands is sent to the leader of term, and Forget afterwards. superseded is
// called if the outcome is known and that leader has a successor, so that its response may never come. It must not block.
func (f *FSM) Expect(origin Origin, term uint64, commands int, superseded func()) *Expectation {
	all := &f.expected
	e := &Expectation{all: all, origin: origin, term: term, commands: commands, superseded: superseded, done: make(chan struct{})}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byOrigin == nil {
		all.byOrigin = make(map[Origin]*Expectation)
	}
	all.byOrigin[origin] = e
	e.checkTerm()
	return e
}

// Forget releases the expectation.
func (e *Expectation) Forget() {
	e.all.mu.Lock()
	defer e.all.mu.Unlock()
	delete(e.all.byOrigin, e.origin)
}

// Done returns a channel that closes when Outcome will not change any more.
func (e *Expectation) Done() <-chan struct{} { return e.done }

// End declares that no later entry can have a part of the request.
func (e *Expectation) End() {
	e.all.mu.Lock()
	defer e.all.mu.Unlock()
	e.end(false)
}

// Outcome returns nil while the outcome is unknown.
func (e *Expectation) Outcome() *Outcome {
	e.all.mu.Lock()
	defer e.all.mu.Unlock()
	if !e.ended || e.unknown {
		return nil
	}
	e.allocate()
	return &e.outcome
}

func (e *Expectation) allocate() {
	if e.outcome.Replies == nil {
		e.outcome.Replies = slices.Repeat([]kv.Reply{kv.ErrNoLeader.Reply()}, e.commands)
	}
}

func (e *Expectation) end(unknown bool) {
	if !e.ended {
		e.ended, e.unknown = true, unknown
		close(e.done)
	}
}

func (e *Expectation) checkTerm() {
	if e.all.term <= e.term {
		return
	}
	e.end(false)
	if !e.unknown {
		e.superseded()
	}
}

// add takes the replies that a tag names.
func (e *Expectation) add(log *raft.Log, t *Tag, replies []kv.Reply) {
	if t.Count == 0 || t.At+t.Count > len(replies) || t.First+t.Count > e.commands {
		e.end(true)
		return
	}
	e.allocate()
	copy(e.outcome.Replies[t.First:], replies[t.At:t.At+t.Count])
	e.outcome.Term, e.outcome.Index, e.outcome.Reply = log.Term, log.Index, t.Reply
	e.seen += t.Count
	if e.seen == e.commands {
		e.end(false)
	}
}

// tagsIn returns the tags of an entry that are expected here. Only then does a follower build the entry's replies.
func (all *expectations) tagsIn(entry Entry) (own []Tag) {
	if len(entry.Tags) == 0 {
		return nil
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	for rest := entry.Tags; len(rest) > 0 && len(all.byOrigin) > 0; {
		t, next, ok := readTag(rest)
		if !ok {
			all.endAll()
			return nil
		}
		if all.byOrigin[t.Origin] != nil {
			own = append(own, t)
		}
		rest = next
	}
	return own
}

// applied passes on the replies of an entry, whose expected tags are own.
func (all *expectations) applied(log *raft.Log, own []Tag, replies []kv.Reply) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for i := range own {
		if e := all.byOrigin[own[i].Origin]; e != nil && !e.ended {
			e.add(log, &own[i], replies)
		}
	}
	if log.Term == all.term {
		return
	}
	all.term = log.Term
	for _, e := range all.byOrigin {
		e.checkTerm()
	}
}

// giveUp is called when a snapshot takes the place of entries.
func (all *expectations) giveUp() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.endAll()
}

func (all *expectations) endAll() {
	for _, e := range all.byOrigin {
		e.end(true)
	}
}
