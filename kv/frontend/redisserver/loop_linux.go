package redisserver

import (
	"context"
	"runtime"
	"sync"

	"raftkv/kv/platform/rawio"
	"raftkv/kv/platform/timing"
)

// There is one event loop for every two processors. In one iteration (loop_pass_linux.go) the loop reads all sockets that have data,
// proposes all writes together, adds the reads to the group's readers (loop_readers_linux.go), and writes once to each connection.
//
// A loop never blocks. While a connection runs on it (conn.inline), a function that would block returns false instead.
// The turn then stops with errMustWait, and a goroutine continues it and returns the connection to the loop
// (conn.goOn). That happens to a command on another group than those before it, a write after reads, a command on a
// moving slot, scripts, EXEC after WATCH, a pop that must wait, SCAN, CLUSTER and INFO, long reads such as LCS, and a client
// that does not read its replies. The goroutine or loop that runs a turn owns the connection; the state idle, busy or again records
// the owner.

// loops are what serves connections in common.
type loops []*loop

// loop watches the sockets of many connections. What has come on them at one moment is
// read, and then executed together: one hand-over to a group, and one from it, for all
// of their commands. A goroutine for each connection would be woken for each, and ask
// the kernel twice for each command, the second time in vain. Redis and its like work
// in this way; here nothing that waits may be done by a loop, see conn.inline.
type loop struct {
	server  *Server
	poller  *rawio.Poller
	sockets *rawio.Exchanger // reads and writes many at once
	// throttle is passed within a large batch of reads. Other throttles wait for a poll of the network, which would otherwise
	// come only after the whole batch, at each step of a script.
	throttle *timing.Throttle

	passing sync.Mutex    // held during a pass
	events  []rawio.Event // nil: the loop has ended
	pass    *pass

	mu         sync.Mutex
	conns      map[uint64]*conn
	reads      map[readTarget]*readers
	company    map[uint32]*timing.Gather // of groups without readers
	written    []*conn                   // whose proposals have come back
	concluding bool
	answers    *pass // of the one who concludes
}

// maxEvents is how many sockets are served before the loop looks again.
const maxEvents = 256

// startLoops makes a loop for each two processors that this process can use. Without any,
// connections have goroutines.
func (s *Server) startLoops() {
	for range max(1, runtime.GOMAXPROCS(0)/2) {
		l, err := newLoop(s)
		if err != nil {
			s.opts.Logger.Warn("connections get a goroutine each: the kernel has no epoll for them", "topic", "server", "error", err)
			return
		}
		s.loops = append(s.loops, l)
		s.wait.Go(l.run)
	}
}

func newLoop(s *Server) (*loop, error) {
	poller, err := rawio.NewPoller()
	if err != nil {
		return nil, err
	}
	l := &loop{
		server: s, poller: poller, sockets: rawio.NewExchanger(), throttle: timing.NewThrottle(),
		conns: make(map[uint64]*conn), reads: make(map[readTarget]*readers), company: make(map[uint32]*timing.Gather),
	}
	l.events, l.pass, l.answers = make([]rawio.Event, maxEvents), &pass{loop: l}, &pass{loop: l}
	return l, nil
}

// adopt gives c to a loop, if it can be.
func (s *Server) adopt(c *conn) bool {
	if len(s.loops) == 0 {
		return false
	}
	sock, err := rawio.TakeOver(c.nc)
	if err != nil {
		return false
	}
	l := s.loops[c.ID%uint64(len(s.loops))]
	c.nc, c.inline = sock, true
	c.loop.loop, c.loop.socket = l, sock
	c.loop.written = func() { l.wroteBack(c) }
	if sock.TLS != nil {
		c.loop.state.Store(busy)
		c.loop.handshaking.Store(true)
	}
	s.wait.Add(1)
	l.mu.Lock()
	l.conns[c.ID] = c
	l.mu.Unlock()
	if err := l.poller.Add(sock.FD, c.ID); err != nil {
		s.opts.Logger.Warn("a client could not be accepted", "topic", "server", "error", err)
		c.loop.state.Store(busy)
		s.wait.Go(c.end)
	} else if sock.TLS != nil {
		c.goOn(func() bool {
			defer c.loop.handshaking.Store(false)
			c.loop.more = true // the handshake may have read the first commands
			return s.handshakeTLS(sock.TLS) == nil
		})
	}
	return true
}

// run serves what comes until the server has closed and the last connection has gone.
func (l *loop) run() {
	defer l.close()
	defer context.AfterFunc(l.server.ctx, l.poller.Nudge)()
	for !l.over() {
		l.poller.Wait(func() {
			for l.serve() == maxEvents {
				timing.AwaitNetworkPoll() // the pass may have started a goroutine for each socket
			}
		})
	}
}

// serve makes a pass over the sockets that have something, and returns how many they were. Whoever must come behind
// all that they have may call it, too.
func (l *loop) serve() int {
	l.passing.Lock()
	defer l.passing.Unlock()
	if l.events == nil {
		return 0
	}
	n := l.poller.Look(l.events)
	l.pass.begin()
	for i := range l.events[:n] {
		if c := l.woken(&l.events[i]); c != nil {
			l.pass.conns = append(l.pass.conns, c)
		}
	}
	l.pass.receive()
	l.pass.end()
	return n
}

func (l *loop) close() {
	l.passing.Lock()
	defer l.passing.Unlock()
	l.events = nil
	l.sockets.Close()
	l.poller.Close()
}

func (l *loop) over() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.conns) == 0 && l.server.ctx.Err() != nil
}

// woken returns the connection of an event if something may have come on it and nobody
// runs its turn: that is for the caller to do. Else nil.
func (l *loop) woken(e *rawio.Event) *conn {
	l.mu.Lock()
	c := l.conns[rawio.Of(e)]
	l.mu.Unlock()
	if c == nil {
		return nil
	}
	c.loop.socket.Stir()
	if rawio.Ended(e) {
		c.loop.ended.Store(true)
	}
	if !rawio.Readable(e) {
		return nil
	}
	if c.wake() {
		return c
	}
	c.noteSubscribing()
	return nil
}

// forget takes c out of the loop's hands.
func (l *loop) forget(c *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, c.ID)
	if len(l.conns) == 0 && l.server.ctx.Err() != nil {
		l.poller.Nudge()
	}
}

// wroteBack is told that c's proposal has come back.
func (l *loop) wroteBack(c *conn) {
	l.mu.Lock()
	l.written = append(l.written, c)
	begin := !l.concluding
	l.concluding = true
	l.mu.Unlock()
	if begin {
		l.server.pool.Go(l.conclude)
	}
}

// conclude answers those whose proposals have come back, until none has.
func (l *loop) conclude() {
	p := l.answers
	var all []*conn
	for {
		l.mu.Lock()
		all, l.written = l.written, all[:0]
		l.concluding = len(all) > 0
		l.mu.Unlock()
		if len(all) == 0 {
			return
		}
		p.begin()
		p.conclude(all)
		p.end()
		clear(all)
	}
}
