package budget

import (
	"container/list"
	"context"
	"sync/atomic"
	"time"
)

// Client is the connection of an Account.
type Client interface {
	// Expel closes the connection. It must not block, and must not use the budget.
	Expel()
}

// Account has the credits of one client. Amounts are totals, not increments. It is safe for concurrent use.
//
// A nil Account is for the node's own work: it gets everything, and counts nothing.
type Account struct {
	budget       *Budget
	client       Client
	held         [kinds]atomic.Int64 // changed under Budget.mu, except for Pushes
	stalledSince atomic.Int64        // Unix ns, or 0
	waits        atomic.Int64        // its requests that had to wait
	listed       atomic.Bool         // it is in Budget.holders
}

// Open returns an account without credit. client may be nil if Stall is never called.
func (b *Budget) Open(client Client) *Account { return &Account{budget: b, client: client} }

// Close returns all credit, except that of messages: see Dequeue. Afterwards the client is not expelled.
func (a *Account) Close() {
	if a == nil || !a.listed.Load() {
		return
	}
	a.Set(Input, 0)
	a.Set(Replies, 0)
	a.Set(Forwarded, 0)
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.budget.forget(a)
}

// Held returns the credit of a kind.
func (a *Account) Held(k Kind) int64 {
	if a == nil {
		return 0
	}
	return a.held[k].Load()
}

// Covers reports whether the account may use n bytes without further credit.
func (a *Account) Covers(k Kind, n int64) bool { return n <= Free || a == nil || n <= a.Held(k) }

// Set changes a credit without waiting. It is for memory that has been freed, or that exists already.
func (a *Account) Set(k Kind, n int64) {
	if n <= Free {
		n = 0
	}
	if a == nil || n == a.Held(k) {
		return
	}
	a.budget.mu.Lock()
	defer a.budget.mu.Unlock()
	a.budget.set(a, k, n)
	a.budget.admit(k)
}

// Raise is Set that never lowers a credit.
func (a *Account) Raise(k Kind, n int64) {
	if !a.Covers(k, n) {
		a.Set(k, n)
	}
}

// TrySpare raises a credit to n bytes if they fit into the share and nobody waits. It is for work that can do with less.
func (a *Account) TrySpare(k Kind, n int64) bool { return a.Covers(k, n) || a.try(k, n, false) }

// Try raises a credit to n bytes if Acquire would not have to wait.
func (a *Account) Try(k Kind, n int64) bool { return a.Covers(k, n) || a.try(k, n, true) }

func (a *Account) try(k Kind, n int64, needed bool) bool {
	b, s := a.budget, &a.budget.shares[k]
	b.mu.Lock()
	defer b.mu.Unlock()
	ok := s.queue.Len() == 0 && s.fits(a, k, n)
	if needed {
		ok = s.fits(a, k, n) || s.queue.Len() == 0 && s.overdrawn == nil || b.hasOverdraft(a, k)
	}
	if ok {
		b.set(a, k, n)
	}
	return ok
}

// Stall notes that the node waits for the client from now on, to read or to send. Resume ends that.
func (a *Account) Stall() {
	if a != nil {
		a.stalledSince.Store(time.Now().UnixNano())
	}
}

func (a *Account) stalledFor(now time.Time) time.Duration {
	since := a.stalledSince.Load()
	if since == 0 {
		return 0
	}
	return now.Sub(time.Unix(0, since))
}

// Progress restarts the time of a stall, if there is one.
func (a *Account) Progress() {
	if a != nil && a.stalledSince.Load() != 0 {
		a.Stall()
	}
}

// Resume ends Stall.
func (a *Account) Resume() {
	if a != nil && a.stalledSince.Load() != 0 {
		a.stalledSince.Store(0)
	}
}

// Request is a wait for credit. Budget.mu guards it.
type Request struct {
	account  *Account
	kind     Kind
	bytes    int64
	builds   bool
	wake     func()
	granted  bool
	position *list.Element // in the queue, or nil
}

// Request asks for a credit of n bytes. It returns nil if that is granted at once. Otherwise wake is called when it is granted, unless
// the request has ended before. wake must not block, and must not use the budget.
func (a *Account) Request(k Kind, n int64, wake func()) *Request {
	if a.Covers(k, n) {
		return nil
	}
	return a.submit(&Request{kind: k, bytes: n, wake: wake})
}

// RequestBuild is Request for a reply of at least n bytes, whose size is known only when it has been computed. Few accounts build at
// a time. That bounds both the excess over the share, and the time for which the state machine and Raft wait for readers. Once the
// request is granted the caller must compute without blocking, and call EndBuild.
func (a *Account) RequestBuild(k Kind, n int64, wake func()) *Request {
	if a == nil {
		return nil
	}
	return a.submit(&Request{kind: k, bytes: n, wake: wake, builds: true})
}

// EndBuild sets the credit to the n bytes that the reply has taken.
func (a *Account) EndBuild(k Kind, n int64) {
	if a == nil {
		return
	}
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.shares[k].builders--
	b.set(a, k, n)
	b.admit(k)
}

func (a *Account) submit(r *Request) *Request {
	b, s := a.budget, &a.budget.shares[r.kind]
	r.account = a
	b.mu.Lock()
	defer b.mu.Unlock()
	r.position = s.queue.PushBack(r)
	s.waiting.Add(1) // before the check: Dequeue frees memory without the lock, and then looks for waiters
	if b.mayGrant(r) || r.kind != Pushes && b.hasOverdraft(a, r.kind) {
		b.dequeue(r)
		b.grant(r)
		return nil
	}
	a.waits.Add(1)
	return r
}

// Waits returns how many of the account's requests had to wait.
func (a *Account) Waits() int64 {
	if a == nil {
		return 0
	}
	return a.waits.Load()
}

// End withdraws the request if it still waits, and reports whether it was granted. A nil Request was.
func (r *Request) End() (granted bool) {
	if r == nil {
		return true
	}
	b := r.account.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	if r.position != nil {
		b.dequeue(r)
		b.admit(r.kind)
	}
	return r.granted
}

// Acquire waits for a credit of n bytes. It returns false if ctx ends first.
func (a *Account) Acquire(ctx context.Context, k Kind, n int64) bool {
	return a.Try(k, n) || await(ctx, func(wake func()) *Request { return a.Request(k, n, wake) })
}

func await(ctx context.Context, submit func(wake func()) *Request) bool {
	granted := make(chan struct{})
	r := submit(func() { close(granted) })
	if r != nil {
		select {
		case <-granted:
		case <-ctx.Done():
		}
	}
	return r.End()
}

type accountKey struct{}

// NewContext returns a context for the work of one request, whose memory is counted in a.
func NewContext(ctx context.Context, a *Account) context.Context {
	return context.WithValue(ctx, accountKey{}, a)
}

// FromContext returns the account of NewContext, or nil.
func FromContext(ctx context.Context) *Account {
	a, _ := ctx.Value(accountKey{}).(*Account)
	return a
}
