package transport

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/rawio"
)

// Timeouts. None of them is part of raft's: they only end what is lost.
const (
	dialTimeout = time.Second
	// writeTimeout bounds a write that makes no progress (progress.go).
	writeTimeout = 10 * time.Second
	// urgentTimeout bounds heartbeats.
	urgentTimeout = 2 * time.Second
	// VoteTimeout bounds a request for a vote or pre-vote, which waits for the disk of the voter. No election lasts longer.
	VoteTimeout = 10 * time.Second
	// transferTimeout bounds the message that hands leadership over. The group stands
	// still meanwhile, so it is little more than a busy follower takes.
	transferTimeout = 500 * time.Millisecond
	// bulkTimeout bounds the wait for the answer to an append that has arrived: a follower may have to write much before it.
	bulkTimeout = 20 * time.Second
	// unconfirmed is how long what was sent may not have reached the other host before
	// its connection is given up. A host whose process hangs confirms all the same.
	unconfirmed = 2 * time.Second
	// redial is how long a failed dial stands for those who come next.
	redial = 50 * time.Millisecond
)

// peer is another node, by its address.
type peer struct {
	urgent  *link // heartbeats, votes, calls
	bulk    *link // entries
	control *link // what must get through whatever fault is injected
	spread  *link // messages of clients, which may be many
	// proposals are what clients write that are connected to a node which does not lead.
	proposals *link
	traffic   *traffic

	queues [2]dialQueue // by CallKind

	mu     sync.Mutex
	spare  []*link // of CallDedicated
	closed bool
}

// link is a connection that is dialed when it is needed.
type link struct {
	t       *Transport
	addr    string
	control bool // no fault is injected
	traffic *traffic

	mu       sync.Mutex
	conn     *clientConn
	dialed   chan struct{} // closed when the dial that is under way has ended; nil if none is
	err      error         // of the last dial
	lastDial time.Time     // when it ended
	closed   bool
}

func newPeer(t *Transport, addr string) *peer {
	f := new(traffic)
	return &peer{
		queues:    [2]dialQueue{newDialQueue(), newDialQueue()},
		urgent:    &link{t: t, addr: addr, traffic: f},
		bulk:      &link{t: t, addr: addr, traffic: f},
		control:   &link{t: t, addr: addr, traffic: new(traffic), control: true},
		spread:    &link{t: t, addr: addr, traffic: f},
		proposals: &link{t: t, addr: addr, traffic: f},
		traffic:   f,
	}
}

func (p *peer) close() {
	p.urgent.close()
	p.bulk.close()
	p.control.close()
	p.spread.close()
	p.proposals.close()
	p.closeIdle()
}

// live returns a live connection, or begins to dial and returns nil.
func (l *link) live() *clientConn {
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.current()
	if c == nil && time.Since(l.lastDial) >= redial {
		l.startDial()
	}
	return c
}

// startDial starts a dial unless one is under way. mu must be held.
func (l *link) startDial() {
	if !l.closed && l.t.ctx.Err() == nil && l.dialed == nil {
		l.dialed = make(chan struct{})
		l.t.wait.Go(l.dial)
	}
}

// get returns a live connection. All who wait share one dial. A dial that has failed
// stands for a moment for those who come next, but for control: that must get through to
// a node which starts just now.
func (l *link) get(ctx context.Context) (*clientConn, error) {
	for tried := false; ; tried = true {
		l.mu.Lock()
		switch c := l.current(); {
		case l.closed || l.t.ctx.Err() != nil:
			l.mu.Unlock()
			return nil, errTransportClosed
		case c != nil:
			l.mu.Unlock()
			return c, nil
		case l.err != nil && time.Since(l.lastDial) < redial && (tried || !l.control):
			defer l.mu.Unlock()
			return nil, l.err
		}
		l.startDial()
		dialed := l.dialed
		l.mu.Unlock()
		if dialed == nil {
			return nil, errTransportClosed
		}
		select {
		case <-dialed:
		case <-ctx.Done():
			return nil, fmt.Errorf("%s: %w", l.addr, ctx.Err())
		}
	}
}

// wait returns a live connection, and dials for as long as it takes, or until elsewhere is closed.
func (l *link) wait(ctx context.Context, elsewhere <-chan struct{}) (*clientConn, error) {
	for {
		c, err := l.get(ctx)
		if err == nil || ctx.Err() != nil || errors.Is(err, errTransportClosed) {
			return c, err
		}
		select {
		case <-time.After(redial):
		case <-elsewhere:
			return nil, err
		case <-ctx.Done():
			return nil, err
		}
	}
}

// dial connects the link. If it has a live connection, this is a recheck of that one (reached.go).
func (l *link) dial() {
	nc, greeted, err := l.handshake()
	l.mu.Lock()
	defer l.mu.Unlock()
	switch old := l.conn; {
	case err != nil:
	case l.closed:
		_ = nc.Close()
		err = errTransportClosed
	case old != nil && old.alive() && old.reached == greeted.reached:
		_ = nc.Close()
	default:
		if old != nil {
			old.close(errors.New("the address no longer leads to this node"))
		}
		l.conn = newClientConn(l, nc, greeted)
		l.t.wait.Go(l.conn.read)
	}
	l.err, l.lastDial = err, time.Now()
	close(l.dialed)
	l.dialed = nil
}

// greeting is the result of a connection's handshake.
type greeting struct {
	proven  bool   // the node there knows the cluster's secret
	reached uint64 // the addrHash of its announced address; 0: unknown
}

// dial connects to a node and says who is there. The connection ends when nothing
// that was sent has arrived, or the other side has taken nothing, for limit.
func (t *Transport) dial(addr string, control bool, limit time.Duration) (_ net.Conn, greeted greeting, _ error) {
	if refusal := t.refusalOf("", addr); refusal != nil && !control {
		return nil, greeted, refusal
	}
	ctx, cancel := context.WithTimeout(t.ctx, dialTimeout)
	defer cancel()
	nc, err := t.opts.Network.Dial(ctx, addr)
	if err != nil {
		return nil, greeted, err
	}
	limitUnconfirmed(nc, limit)
	nc = rawio.Conn(nc)
	if t.opts.Wrap != nil && !control {
		nc = t.opts.Wrap(nc, func() string { return t.opts.NodeAt(addr) })
	}
	if greeted, err = t.greet(nc, control); err != nil {
		nc.Close()
		return nil, greeted, fmt.Errorf("%s: %w", addr, err)
	}
	if !control {
		t.connections.Add(1)
	}
	return nc, greeted, nil
}

func (t *Transport) greet(nc net.Conn, control bool) (greeted greeting, _ error) {
	stop := context.AfterFunc(t.ctx, func() { nc.Close() })
	defer stop()
	nc.SetDeadline(time.Now().Add(dialTimeout))
	said := hello{control: control, proves: t.opts.Guard != nil, cluster: t.opts.Cluster(), node: t.opts.Node}.append(nil)
	if _, err := nc.Write(said); err != nil {
		return greeted, err
	}
	// Nothing may be read beyond the answer: it would be lost with the reader. And
	// nothing comes before a request.
	r := bufio.NewReaderSize(nc, frameHeader)
	f, err := readFrameOf(r, maxProof)
	if err == nil {
		_, err = f.result()
	}
	if err == nil {
		greeted.reached = f.id
		greeted.proven, err = t.prove(nc, r, said, f.payload)
	}
	if err != nil {
		return greeted, err
	}
	return greeted, nc.SetDeadline(time.Time{})
}

// complain says so if bytes have changed on their way.
func (t *Transport) complain(nc net.Conn, err error) {
	if errors.Is(err, ErrCorrupt) {
		t.opts.Logger.Warn(logline.Corrupt,
			"topic", "server", "peer", nc.RemoteAddr().String(), "error", err)
	}
}

func (l *link) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	if l.conn != nil {
		l.conn.close(errTransportClosed)
	}
}
