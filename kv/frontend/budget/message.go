package budget

import (
	"context"
	"sync/atomic"
	"time"
)

// Messages are queued without waiting, because the state machine sends some of them. Two rules bound them instead:
//
//   - Beyond the share, a publisher waits before its next command, if one of its receivers is behind.
//   - Beyond twice the share, a receiver gets no more and must be closed, if it has stalled or is far behind. Only senders that
//     cannot wait get so far: key events, invalidations, MONITOR, and publishers at other nodes.

const (
	// queueEntryBytes is the memory of a message in one more queue, with room for the queue's growth.
	queueEntryBytes = 10
	// overflowStall is StallTimeout beyond twice the share.
	overflowStall = 500 * time.Millisecond
	// farBehind is Redis's default limit on a subscriber's unread bytes. Twice the share applies if that is less.
	farBehind = 32 << 20
)

// Message is an encoded push. All its receivers share it, and it counts once.
type Message struct {
	Bytes []byte // must not change

	queues atomic.Int32
	// Delayed is set by Enqueue if a receiver is behind with earlier messages. Only the sender may use it.
	Delayed bool
}

func (m *Message) size() int64 { return int64(len(m.Bytes)) + queueEntryBytes }

// Enqueue counts a message that the client has not read. It returns false, and counts nothing, if the client must be closed instead.
func (a *Account) Enqueue(m *Message) bool {
	b, s := a.budget, &a.budget.shares[Pushes]
	if unread := a.Held(Pushes); unread > Free {
		if b.pushesOverflow() && (unread > min(farBehind, b.MaxPushes()) || a.stalledFor(time.Now()) > overflowStall) {
			return false
		}
		m.Delayed = true
	}
	added := int64(queueEntryBytes)
	if m.queues.Add(1) == 1 {
		added += m.size()
	}
	s.used.Add(added)
	if held := a.held[Pushes].Add(m.size()); held > Free && held-m.size() <= Free {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.remember(a)
	}
	return true
}

// Dequeue undoes Enqueue, when the message has been sent or dropped.
func (a *Account) Dequeue(m *Message) {
	b, s := a.budget, &a.budget.shares[Pushes]
	a.held[Pushes].Add(-m.size())
	freed := int64(queueEntryBytes)
	if m.queues.Add(-1) == 0 {
		freed += m.size()
	}
	if s.used.Add(-freed) <= s.limit && s.waiting.Load() > 0 {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.admit(Pushes)
	}
}

// RequestPublish is Request for a publisher of a Delayed message. It is granted when the messages fit into their share.
func (a *Account) RequestPublish(wake func()) *Request {
	if a == nil || a.budget.shares[Pushes].used.Load() <= a.budget.shares[Pushes].limit {
		return nil
	}
	return a.submit(&Request{kind: Pushes, wake: wake})
}

// AwaitPublish waits for RequestPublish, or for the end of ctx.
func (a *Account) AwaitPublish(ctx context.Context) { await(ctx, a.RequestPublish) }

func (b *Budget) pushesOverflow() bool { return b.shares[Pushes].used.Load() > b.MaxPushes() }

// MaxPushes returns the bytes of unread messages beyond which receivers are closed.
func (b *Budget) MaxPushes() int64 { return 2 * b.shares[Pushes].limit }
