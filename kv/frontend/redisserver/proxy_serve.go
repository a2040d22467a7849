package redisserver

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/script"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/security/access"
	"raftkv/shard"
)

// Request forwarding for groups without a local replica: the leader's side. See proxy_send.go for the sender.
//
// Each request runs on a temporary conn, through the same code as a local client's commands. Invariants:
//
//   - No connection state outlives the request.
//   - A request is never proxied a second time. If the slot has moved, the sender gets routing.ErrUndelivered and
//     retries.
//   - With a fence, every read and proposal of the request is checked against it.
//
// A request that the leader has accepted can still be overtaken while it waits for free memory, locks, a key lease, a moving slot, an
// element to pop, or its turn at the coordinator. So the proposer checks the fence again (dropRefused in kv/replication/group/proposer.go).
// For a transaction across groups it does so before the decision's entry. Waiting for the window, the batching delay or a handover does not
// change the order.

// proxyConn is the net.Conn of a proxied request. It stands in for the remote client's socket and collects the replies.
type proxyConn struct {
	ctx     context.Context // ends when the client disconnects
	cancel  context.CancelFunc
	fence   routing.Fence // nil below feature level 8
	request *proxiedRequest
	client  clientAddr
	replies []byte
	scripts map[string]*script.Script // by SHA1: see compileAll

	// See memory_proxy.go.
	answered   int   // commands
	finalEnd   int   // the end of the final replies
	replyBytes int64 // the memory of the others at the sender
	overCredit bool
}

type clientAddr string

func (a clientAddr) Network() string { return "tcp" }
func (a clientAddr) String() string  { return string(a) }

func (p *proxyConn) Read([]byte) (int, error)         { return 0, net.ErrClosed }
func (p *proxyConn) Write([]byte) (int, error)        { return 0, net.ErrClosed }
func (p *proxyConn) Close() error                     { p.cancel(); return nil }
func (p *proxyConn) LocalAddr() net.Addr              { return clientAddr("") }
func (p *proxyConn) RemoteAddr() net.Addr             { return p.client }
func (p *proxyConn) SetDeadline(time.Time) error      { return nil }
func (p *proxyConn) SetReadDeadline(time.Time) error  { return nil }
func (p *proxyConn) SetWriteDeadline(time.Time) error { return nil }

// Left reports whether the client has disconnected; see rawio.PeerClosed.
func (p *proxyConn) Left() bool { return p.ctx.Err() != nil }

// ServeProxied executes a request that another node has forwarded. node must be the standalone view of this node, and
// fence may be nil. An error means that nothing was done.
func (s *Server) ServeProxied(ctx context.Context, node Node, fence routing.Fence, request []byte) ([]byte, error) {
	s.resumption.Wait() // the other node has admitted it
	defer s.resumption.Wait()
	head, rest, _ := bytes.Cut(request, []byte("\n"))
	var e proxiedRequest
	if err := json.Unmarshal(head, &e); err != nil {
		return nil, fmt.Errorf("invalid proxied request: %w", err)
	}
	queue, err := e.parseCommands(rest)
	t := &transaction{queue: queue, watches: e.Watches, missing: e.Missing, db: e.DB, pipelined: e.Pipelined, flush: e.Flush}
	if err == nil && e.Exec {
		if e.Pipelined && isForCoordinator(fence) {
			t.splitIntoParts()
		}
		err = t.checkProxied(isForCoordinator(fence))
	}
	if err != nil {
		return nil, fmt.Errorf("invalid proxied request: %w", err)
	}
	p := &proxyConn{fence: fence, request: &e, client: clientAddr(e.Client)}
	p.ctx, p.cancel = context.WithCancel(ctx)
	defer p.cancel()
	f := newEndpoint(s.ctx, node, s.opts.Addr, &s.opts)
	f.standalone = true
	c := newConn(s, f, p, e.Waiter)
	c.proxy, c.db, c.memory = p, e.DB, s.opts.Memory.Open(c)
	defer c.memory.Close()
	if err := c.actAs(e.User); err != nil {
		return nil, err
	}
	leave, err := s.registerProxy(c)
	if err != nil {
		return nil, err
	}
	defer leave()
	if !s.levelAwaited.Load() {
		c.awaitLevel()
	}
	p.scripts = s.compileAll(t.queue)
	c.turn.begin(time.Now())
	c.turn.batch.together = e.Together
	if e.Exec {
		r := c.execProxied(t)
		s.showCalls(t, &r)
		c.countTransaction(t, &r)
		p.addReply(&r)
		c.returnMessages(t, &r)
		return p.response(), nil
	}
	for _, q := range queue {
		c.runProxied(q)
	}
	c.turn.settle()
	return p.response(), nil
}

// parseCommands decodes and validates the commands of a request.
func (e *proxiedRequest) parseCommands(commands []byte) (queue []*queued, bad error) {
	err := fsm.EachCommand(commands, func(args [][]byte) {
		q, spec := &queued{db: e.DB}, command.Lookup(args[0])
		if len(queue) < len(e.DBs) {
			q.db = e.DBs[len(queue)]
		}
		switch {
		case spec == nil: // the other node runs a later release
			bad = command.UnknownCommand(args)
		case q.db < 0 || q.db >= database.Count:
			bad = fmt.Errorf("database %d is out of range", q.db)
		default:
			q.Parsed, bad = spec.Parse(cloned(args)), errors.Join(bad, spec.Check(args))
		}
		queue = append(queue, q)
	})
	return queue, errors.Join(err, bad)
}

// splitIntoParts decodes the parts of a proxied transaction, each of which begins with MULTI.
func (t *transaction) splitIntoParts() {
	begins := func(q *queued) bool { return q.Spec.Name == "multi" }
	if len(t.queue) == 0 || !begins(t.queue[0]) {
		return
	}
	for _, q := range t.queue {
		if begins(q) {
			t.parts = append(t.parts, &transaction{db: t.db})
		} else {
			last := t.parts[len(t.parts)-1]
			last.queue = append(last.queue, q)
		}
	}
	t.queue = slices.DeleteFunc(t.queue, begins)
}

// compileAll returns the scripts that a request calls both by text and by digest. The cache may drop them at any time.
func (s *Server) compileAll(queue []*queued) (bySHA map[string]*script.Script) {
	for _, q := range slices.Backward(queue) {
		if strings.HasPrefix(q.Spec.Name, "evalsha") {
			if bySHA == nil {
				bySHA = make(map[string]*script.Script)
			}
			bySHA[strings.ToLower(string(q.Args[1]))] = nil
		} else if q.Spec.Scripts() && bySHA != nil {
			text := string(q.Args[1])
			sha := command.ScriptSHA(text)
			if _, called := bySHA[sha]; called {
				bySHA[sha], _ = s.scripts.Compile(text) // the call reports an error
			}
		}
	}
	return bySHA
}

// checkProxied refuses the commands that no node sends in a transaction, and that a workspace cannot execute.
func (t *transaction) checkProxied(coordinator bool) error {
	if t.flush != nil && (!coordinator || len(t.queue) != 1 || !fsm.IsFlush(t.queue[0].Args) || !t.flush.Valid()) {
		return errors.New("the flush is malformed")
	}
	for _, q := range t.queue {
		valid := transactional(q.Spec) || txn.IsKeyspaceCommand(q.Spec)
		switch {
		case t.pipelined && t.parts == nil:
			valid = valid && q.Spec.IsData(q.Args)
		case q.Spec.Name == command.Once:
			valid = coordinator && len(t.queue) == 1 && t.parts == nil
		}
		if !valid {
			return fmt.Errorf("command '%s' is not allowed in a transaction forwarded by another node", q.Spec.Name)
		}
	}
	return nil
}

func isForCoordinator(fence routing.Fence) bool {
	return fence != nil && fence.Group() == shard.Controller
}

// actAs logs the connection in as a user that the sender has authenticated. The sender has also authorized the
// commands; permissions are checked here only inside scripts and while a command blocks.
func (c *conn) actAs(name string) error {
	u := access.Default()
	if name != access.DefaultName {
		if u = c.server.opts.Access.Users().Get(name); u == nil || !u.On {
			return kv.Down(access.ErrUsersStale)
		}
	}
	c.setAuthenticatedUser(u)
	c.updateUnauthenticated()
	return nil
}

// registerProxy makes the server's shutdown wait for c. A blocking request is also listed as a client.
func (s *Server) registerProxy(c *conn) (leave func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, routing.ErrUndelivered
	}
	s.wait.Add(1)
	if c.ID == 0 {
		return s.wait.Done, nil
	}
	s.conns[c.ID] = c
	stop := context.AfterFunc(c.proxy.ctx, func() { c.blocked.Load().notify() })
	return func() {
		stop()
		s.forget(c)
		s.wait.Done()
	}, nil
}

// runProxied executes one command of a request, like dispatch after authorization.
func (c *conn) runProxied(q *queued) {
	c.args = q.Args
	c.LastCommand.Store(&q.Spec.Name)
	switch spec, raw := q.Spec, resp.AppendCommand(nil, q.Args...); {
	case spec.Waits(q.Args):
		c.noteArrival(spec)
		c.serveBlocking(q.Parsed, raw)
	case spec.IsData(q.Args):
		c.yieldToWaiters(q.Parsed)
		c.dispatchData(q.Parsed, raw)
	case spec.Name == "watch":
		c.turn.settle()
		c.reply(c.marks(q.Args))
	case spec.Name == "pubsub": // see describeSubscribers
		c.turn.settle()
		c.reply(c.server.hub.Part(q.Args))
	case spec.Scripts() || introspectionCommands[spec.Name] || spec.Meant(q.Args).Name == "client|unblock":
		c.local(q.Parsed)
	default:
		c.refuse(spec, kv.Refused("'%s' cannot be forwarded from another node", spec.Name))
	}
}

// fenceJob binds a job to the request's fence, if there is one. The connection's routes do not cover jobs: the runner
// finds their group itself, and commits jobs of several clients together.
func (c *conn) fenceJob(slot uint16, job txn.Job) txn.Job {
	if c.proxy == nil || c.proxy.fence == nil {
		return job
	}
	return func(on *txn.Workspace) (kv.Reply, error) {
		if route := c.node.Route(slot); !route.Leader || route.Group.ID() != on.Group().ID() {
			return kv.Reply{}, routing.ErrUndelivered
		}
		on.Guard(c.proxy.fence.Valid)
		return job(on)
	}
}

// execProxied executes the transaction of a request.
func (c *conn) execProxied(t *transaction) kv.Reply {
	for _, q := range t.queue {
		// Admission depends on the leader's memory.
		if err := cmp.Or(c.server.admitSoon(q.Parsed), c.server.admitGrowth(t, q.Parsed)); err != "" {
			return (execAborted + err).Reply()
		}
	}
	fence := c.proxy.fence
	switch {
	case fence != nil && len(t.queue) == 0 && len(t.watches) == 0: // see fencing.go
		if fence.Barrier() != nil {
			return routing.ErrUndelivered.Reply()
		}
		return kv.ArrayReply()
	case isForCoordinator(fence):
		return t.withInterruption(c.coordinateHere(t, t.allKeys(), fence.Valid))
	}
	return t.withInterruption(c.executeTransaction(t))
}

// withInterruption replaces the error of a transaction that was killed or has timed out. After others the sender may start it anew.
func (t *transaction) withInterruption(r kv.Reply) kv.Reply {
	if err := t.interrupted(); err != "" && t.parts == nil && r.Kind == kv.Error && !kv.ReplyError(r.Str).Uncertain() {
		return (execAborted + err).Reply()
	}
	return r
}

// isTagged reports whether the sender of a request to the coordinator looks for its outcome in the log.
func (p *proxyConn) isTagged() bool {
	return p != nil && p.fence != nil && p.fence.Origin() != fsm.Origin{}
}

// tagOf returns the tag of a transaction for the coordinator's decision, or nil. Its response equals that of ServeProxied.
func (c *conn) tagOf(t *transaction) *txn.Tag {
	if !c.proxy.isTagged() {
		return nil
	}
	return &txn.Tag{Origin: c.proxy.fence.Origin(), Response: func(all kv.Reply) []kv.Reply {
		r := t.withInterruption(t.coordinatedReply(all))
		return append([]kv.Reply{r}, t.committedMessages(&r)...)
	}}
}

// committedMessages returns the messages of the scripts that have committed with the reply r: see proxiedRequest.Messages.
func (t *transaction) committedMessages(r *kv.Reply) (messages []kv.Reply) {
	parts, results, number := t.parts, r.Elems, int64(0)
	if parts == nil {
		parts, results = []*transaction{t}, []kv.Reply{*r}
	}
	for i, part := range parts[:min(len(parts), len(results))] {
		for _, q := range part.queue {
			for _, m := range q.published {
				if results[i].Kind == kv.Array {
					messages = append(messages, kv.ArrayReply(kv.IntReply(number), kv.BulkReply(m[0]), kv.BulkReply(m[1]), kv.BulkReply(m[2])))
				}
			}
			number++
		}
	}
	return messages
}

// returnMessages adds the messages of committed scripts to the response, whose reply is r. It publishes them instead if the
// sender has not asked for them, or if they might not fit. A tagged request is sent again if it has only published.
func (c *conn) returnMessages(t *transaction, r *kv.Reply) {
	messages := t.committedMessages(r)
	returns := len(messages) > 0 && (c.proxy.request.Messages || c.proxy.isTagged()) &&
		execute.ReplySize(r)+execute.ReplySize(new(kv.ArrayReply(messages...))) < forward.MaxReplyBytes/2
	for _, m := range messages {
		if returns {
			c.put(m)
		} else {
			publish(c, [][]byte{m.Elems[1].Str, m.Elems[2].Str, m.Elems[3].Str})
		}
	}
}
