package transport

import (
	"context"

	"raftkv/kv/platform/timing"
)

const (
	// maxIdleConns bounds the pool of idle dedicated connections to one peer.
	maxIdleConns = 128
	// maxDials bounds the dedicated connections to one peer that are being set up, for each CallKind. Thousands of handshakes at
	// once would delay the heartbeats of both nodes.
	maxDials = 16
)

// CallKind selects the queue in which a dedicated call waits for a connection.
type CallKind int

const (
	// ShortCall soon leaves its connection to the next call.
	ShortCall CallKind = iota
	// BlockingCall keeps its connection, so a queue of these advances only as fast as the peer can be dialed.
	BlockingCall
)

// dialQueue orders the calls of one kind that wait for a connection.
type dialQueue struct {
	dials    chan struct{}    // semaphore of maxDials
	freed    chan *link       // unbuffered: passes the link of a call that has ended
	throttle *timing.Throttle // of calls that have ended: one entry can end thousands
}

func newDialQueue() dialQueue {
	return dialQueue{make(chan struct{}, maxDials), make(chan *link), timing.NewThrottle()}
}

// CallDedicated is like Propose, but uses a connection that no other call shares. The call may therefore block
// indefinitely without head-of-line blocking, as a forwarded BLPOP does. Canceling ctx closes the connection, which
// cancels the context of the remote handler. begun is false only if the request was certainly not sent.
func (t *Transport) CallDedicated(
	ctx context.Context, addr string, kind CallKind, method uint8, payload []byte,
) (answer []byte, begun bool, err error) {
	p := t.peer(addr)
	l, connected, err := p.awaitLink(ctx, p.queues[kind])
	if err != nil {
		return nil, false, err
	}
	defer context.AfterFunc(t.ctx, l.close)()
	c, err := l.get(ctx)
	connected()
	if begun = err == nil; begun {
		answer, err = c.call(ctx, method, payload)
	}
	if ctx.Err() == nil { // a cancellation must reach the handler at once
		p.queues[kind].throttle.Wait()
	}
	if err != nil || !p.putIdle(l, p.queues[kind]) {
		l.close()
	}
	return answer, begun, err
}

// awaitLink returns a link that no call uses. The caller must call connected after its attempt to connect.
func (p *peer) awaitLink(ctx context.Context, q dialQueue) (l *link, connected func(), err error) {
	if l := p.takeIdle(); l != nil {
		return l, func() {}, nil
	}
	select {
	case l = <-q.freed:
		return l, func() {}, nil
	case q.dials <- struct{}{}:
		return &link{t: p.urgent.t, addr: p.urgent.addr, traffic: p.traffic}, func() { <-q.dials }, nil
	case <-ctx.Done():
		return nil, nil, ctx.Err()
	}
}

// takeIdle returns a pooled link, or nil.
func (p *peer) takeIdle() *link {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.spare) == 0 {
		return nil
	}
	l := p.spare[len(p.spare)-1]
	p.spare = p.spare[:len(p.spare)-1]
	return l
}

// putIdle gives l to a waiting call, or returns it to the pool. It returns false if the caller must close l instead.
func (p *peer) putIdle(l *link, q dialQueue) bool {
	select {
	case q.freed <- l:
		return true
	default:
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.spare) >= maxIdleConns {
		return false
	}
	p.spare = append(p.spare, l)
	return true
}

func (p *peer) closeIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, l := range p.spare {
		l.close()
	}
	p.spare, p.closed = nil, true
}
