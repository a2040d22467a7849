// Package budget bounds the memory that all clients of a node cause together. Each client has an Account, and gets credit before
// the memory is allocated. When none is left it waits.
//
// The budget has a fixed share for each Kind. Invariants:
//
//   - Up to Free bytes of each kind need no credit, so small commands never wait.
//   - One account at a time may exceed a share, by any amount: it has the overdraft. So a request that is larger than the share
//     still runs. The others do not wait for its bytes.
//   - An account with an overdraft never waits, for that kind or a later one. The first waiter gets the overdraft when it is free.
//     So accounts that hold credit and need more, such as growing transactions, cannot deadlock.
//   - A request that fits passes those that do not, and an eighth of each share is only for modest ones. So slow clients with large
//     values do not hold up all others. Nobody starves, because the overdraft goes in the order of arrival.
//   - Kinds are awaited in the order of their constants. Requests of other nodes have the last kind, and their accounts wait for no
//     client and no other node's budget. So two nodes cannot deadlock either.
//   - Memory that exists already is counted without waiting (Account.Set), and delays later work. The state machine never waits.
//   - A client that stalls is closed only while others wait for a kind that it holds.
package budget

import (
	"container/list"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// Kind is a use of memory.
type Kind int

// The kinds, in the order in which they may be awaited.
const (
	Input     Kind = iota // commands that have not run yet: input buffers, MULTI queues and HTTP bodies
	Replies               // with the copies that computing them takes
	Pushes                // messages that subscribers have not read; see Message
	Forwarded             // Replies for the clients of other nodes
	kinds
)

// Kinds lists all kinds.
var Kinds = [kinds]Kind{Input, Replies, Pushes, Forwarded}

func (k Kind) String() string { return [kinds]string{"input", "replies", "pushes", "forwarded"}[k] }

// eighths has the share of each kind.
var eighths = [kinds]int64{Input: 2, Replies: 3, Pushes: 2, Forwarded: 1}

const (
	// Free is the memory of each kind that a client has without credit, in bytes.
	Free = 32 << 10
	// StallTimeout is how long a client may hold credit without reading or sending, while others wait for it.
	StallTimeout = 5 * time.Second
)

// Budget is the memory of one node for its clients. It is safe for concurrent use.
type Budget struct {
	limit       int64
	maxBuilders int

	mu      sync.Mutex
	shares  [kinds]share
	holders map[*Account]struct{} // all that have credit, and some that had
}

// share is the part of one kind. Budget.mu guards it, except that its atomic fields may be read at any time.
type share struct {
	limit     int64
	used      atomic.Int64 // without the overdraft
	modest    int64        // the part of used in credits for which isModest holds
	overdrawn *Account
	builders  int
	queue     list.List // of *Request
	waiting   atomic.Int64
}

// New returns a budget of limit bytes.
func New(limit int64) *Budget {
	b := &Budget{limit: limit, maxBuilders: max(2, runtime.GOMAXPROCS(0)/2), holders: make(map[*Account]struct{})}
	for k := range b.shares {
		b.shares[k].limit = limit / 8 * eighths[k]
	}
	return b
}

// Usage is the state of a budget at one moment.
type Usage struct {
	Limit   int64
	Used    [kinds]int64 // bytes, by Kind
	Waiting int64        // clients
}

// Total returns the bytes of all kinds. It exceeds the limit while a request has an overdraft.
func (u Usage) Total() (bytes int64) {
	for _, n := range u.Used {
		bytes += n
	}
	return bytes
}

// Usage returns the current state.
func (b *Budget) Usage() Usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	u := Usage{Limit: b.limit}
	for _, k := range Kinds {
		s := &b.shares[k]
		u.Used[k] = s.used.Load()
		u.Waiting += s.waiting.Load()
		if s.overdrawn != nil {
			u.Used[k] += s.overdrawn.Held(k)
		}
	}
	return u
}

// Contended reports whether a client waits for credit of a kind.
func (b *Budget) Contended(k Kind) bool { return b.shares[k].waiting.Load() > 0 }

// CloseStalled expels the clients that have stalled for StallTimeout while others wait for their memory, and returns their number.
// The owner of the budget must call it regularly.
func (b *Budget) CloseStalled(now time.Time) (closed int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for a := range b.holders {
		holds, wanted := false, false
		for _, k := range Kinds {
			if a.Held(k) > 0 && (k != Pushes || a.Held(k) > Free) {
				holds, wanted = true, wanted || b.Contended(k) || k == Pushes && b.pushesOverflow()
			}
		}
		switch {
		case !holds:
			b.forget(a)
		case wanted && a.stalledFor(now) > StallTimeout:
			a.stalledSince.Store(0)
			a.client.Expel()
			closed++
		}
	}
	return closed
}

// remember and forget maintain holders. b.mu must be held.
func (b *Budget) remember(a *Account) {
	if !a.listed.Swap(true) {
		b.holders[a] = struct{}{}
	}
}

func (b *Budget) forget(a *Account) {
	a.listed.Store(false)
	delete(b.holders, a)
}

func (s *share) isModest(n int64) bool { return n <= s.limit/32 }

// fits reports whether the share has room if a's credit becomes n bytes. Modest credits keep their eighth even while others, which
// were counted without waiting, exceed the rest.
func (s *share) fits(a *Account, k Kind, n int64) bool {
	others, modest := s.used.Load(), s.modest
	if held := a.Held(k); s.overdrawn != a {
		others -= held
		if s.isModest(held) {
			modest -= held
		}
	}
	return others+n <= s.limit-s.limit/8 || s.isModest(n) && modest+n <= s.limit/8
}

// hasOverdraft reports whether a has the overdraft of k or an earlier kind. b.mu must be held.
func (b *Budget) hasOverdraft(a *Account, k Kind) bool {
	for ; k >= Input; k-- {
		if b.shares[k].overdrawn == a {
			return true
		}
	}
	return false
}

// set changes a credit. It becomes the overdraft if it does not fit and that is free. b.mu must be held.
func (b *Budget) set(a *Account, k Kind, n int64) {
	s := &b.shares[k]
	fits := s.fits(a, k, n)
	if s.overdrawn == a {
		s.overdrawn = nil
	} else {
		s.count(a.Held(k), -1)
	}
	a.held[k].Store(n)
	if n == 0 {
		return
	}
	b.remember(a)
	if s.overdrawn == nil && !fits {
		s.overdrawn = a
	} else {
		s.count(n, 1)
	}
}

func (s *share) count(credit, sign int64) {
	s.used.Add(sign * credit)
	if s.isModest(credit) {
		s.modest += sign * credit
	}
}

// admit grants the requests of a kind for which there is room, the oldest first. b.mu must be held.
func (b *Budget) admit(k Kind) {
	for next := b.shares[k].queue.Front(); next != nil; {
		r := next.Value.(*Request)
		next = next.Next()
		if b.mayGrant(r) {
			b.dequeue(r)
			b.grant(r)
			r.wake()
		}
	}
}

func (b *Budget) mayGrant(r *Request) bool {
	s := &b.shares[r.kind]
	switch {
	case r.kind == Pushes:
		return s.used.Load() <= s.limit
	case r.builds && s.builders >= b.maxBuilders:
		return false
	}
	a, first := r.account, s.queue.Front() == r.position
	return first && s.overdrawn == nil || s.overdrawn == a || r.bytes <= a.Held(r.kind) || s.fits(a, r.kind, r.bytes)
}

func (b *Budget) grant(r *Request) {
	if r.builds {
		b.shares[r.kind].builders++
	}
	if r.kind != Pushes {
		b.set(r.account, r.kind, max(r.bytes, r.account.Held(r.kind)))
	}
	r.granted = true
}

func (b *Budget) dequeue(r *Request) {
	s := &b.shares[r.kind]
	s.queue.Remove(r.position)
	s.waiting.Add(-1)
	r.position = nil
}
