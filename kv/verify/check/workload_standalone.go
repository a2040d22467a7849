package check

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/resp"
	"raftkv/kv/verify/history"
)

// The workloads optimistic, order and disconnect depend on the state of a connection, so their clients follow no
// redirects. They use the standalone ports of all nodes: of leaders, followers, and nodes without a copy. The workloads of
// workload_transactions.go use the same type of client.

// standaloneWorkloads are those workloads, each with one round of a client.
var standaloneWorkloads = []struct {
	workload Workload
	round    func(c *standaloneClient, ctx context.Context, w *window)
}{
	{Optimistic, (*standaloneClient).increment},
	{Ordering, (*standaloneClient).writeInOrder},
	{Disconnecting, (*standaloneClient).blockAndDisconnect},
	{ListAppend, (*standaloneClient).appendToLists},
	{Bank, (*standaloneClient).useBank},
	{Renames, (*standaloneClient).useToken},
}

// standaloneClient is a client of one of them. Not safe for concurrent use.
type standaloneClient struct {
	*client
	conns  map[string]*standaloneConn // by address
	target string                     // see transactionConn
}

// standaloneConn is a connection to a standalone port. It stays open after an error reply, UNCERTAIN included.
type standaloneConn struct {
	*nodeclient.Conn
	id   int64       // for history.Operation.Connection
	stop func() bool // ends the wait for the end of the run, which closes the connection
}

// startStandaloneClients starts the clients of those workloads that the mix has.
func (r *run) startStandaloneClients(ctx context.Context, workers *sync.WaitGroup) {
	n, rest, burst := max(r.config.Clients, 2), r.config.Think, r.config.Think
	if len(r.mix.writes) > 0 {
		n, rest, burst = mixedClients, mixedThinkFactor*r.config.Think, max(burst, mixedTransactionPause)
	}
	id := 4*r.config.Clients + lockClients + mixedClients // behind producers and workers
	for _, s := range standaloneWorkloads {
		if !slices.Contains(r.mix.standalone, s.workload) {
			continue
		}
		for range n {
			c := &standaloneClient{client: newClient(r, id), conns: make(map[string]*standaloneConn)}
			id++
			workers.Go(func() {
				defer c.close()
				for ctx.Err() == nil {
					if w := r.current.Load(); w.enter() {
						s.round(c, ctx, w)
						w.leave()
						if s.workload.transactional() {
							r.config.Pause(ctx, c.untilNextBurst(burst))
						} else {
							c.think(ctx, rest)
						}
					}
				}
			})
		}
	}
}

func (c *standaloneClient) close() {
	for addr := range c.conns {
		c.disconnect(addr)
	}
	c.client.close()
}

// redialAfter is the pause after a node has refused a connection.
const redialAfter = 20 * time.Millisecond

// connTo returns the client's connection to an address, or nil if none can be opened.
func (c *standaloneClient) connTo(ctx context.Context, addr string) *standaloneConn {
	if c.conns[addr] == nil {
		conn, err := c.run.redis(false).Dial(addr)
		if err != nil {
			c.run.missed(nodeclient.Refused)
			timing.Pause(ctx, redialAfter)
			return nil
		}
		c.conns[addr] = &standaloneConn{Conn: conn, id: c.run.links.Add(1), stop: context.AfterFunc(ctx, conn.Close)}
	}
	return c.conns[addr]
}

func (c *standaloneClient) disconnect(addr string) {
	if l := c.conns[addr]; l != nil {
		l.stop()
		l.Close()
		delete(c.conns, addr)
	}
}

// exchange sends commands together, and returns a reply for each. If the connection fails it is closed, and the
// missing replies are UNCERTAIN.
func (c *standaloneClient) exchange(l *standaloneConn, timeout time.Duration, commands ...[]string) []kv.Reply {
	var wire []byte
	for _, words := range commands {
		wire = resp.AppendCommand(wire, words...)
	}
	var replies []kv.Reply
	sent := c.run.now()
	err := l.Pipeline(timeout, wire, len(commands), func(_ int, r kv.Reply) {
		replies = append(replies, r)
		c.run.noteReply(l.Addr, sent, outcomeOfReply(r))
	})
	if err != nil {
		c.disconnect(l.Addr)
	}
	for len(replies) < len(commands) {
		replies = append(replies, kv.Uncertain(err).Reply())
	}
	return replies
}

// begin returns an operation that is sent to a link now.
func (c *standaloneClient) begin(l *standaloneConn, s history.Step, note string) history.Operation {
	now := c.run.now()
	return history.Operation{Client: c.id, Node: c.run.nodeName(l.Addr), Note: note, Steps: []history.Step{s}, Call: now, At: now}
}

// succeeded reports whether the replies to one command, or to a whole transaction, are free of errors. If so, the
// caller records the operation. Otherwise a write that may have happened is recorded here.
func (c *standaloneClient) succeeded(w *window, o *history.Operation, replies []kv.Reply) bool {
	reply := replies[len(replies)-1]
	if i := slices.IndexFunc(reply.Elems, isError); i >= 0 {
		reply = reply.Elems[i]
	}
	end, _ := nodeclient.OutcomeOf(reply, nil)
	if len(replies) > 1 && replies[0].Kind == kv.Error { // without MULTI each command may have run by itself
		end = nodeclient.Unknown
	}
	switch {
	case end != nodeclient.Done:
		c.run.missed(end)
	case reply.Kind == kv.Error:
		c.run.surprise(w, o, string(reply.Str))
	default:
		c.run.answered()
		o.Return = c.run.now()
		return true
	}
	if end != nodeclient.Refused && o.Writes() {
		o.Forget()
		w.record(*o)
	}
	return false
}

// token returns a value that is unique in the run.
func (c *standaloneClient) token() string {
	c.seq++
	return fmt.Sprintf("[%d.%d]", c.id, c.seq)
}

// extraKeys are the keys of these workloads in a set of keys. Its methods may be called from any goroutine.
type extraKeys struct {
	mu   sync.Mutex
	keys map[string]bool // true: a list of tokens, which is read in the end
}

// extraKey returns a key in the slot of the tag, and notes it. The watch of the run does not cover it, because it
// would be sent large values.
func (t *tag) extraKey(name string, tokens bool) string {
	key := fmt.Sprintf("check:x:{%s}:%s", t.lock(), name)
	t.extra.mu.Lock()
	defer t.extra.mu.Unlock()
	if t.extra.keys == nil {
		t.extra.keys = make(map[string]bool)
	}
	t.extra.keys[key] = tokens
	return key
}

// list returns all keys, and the lists of tokens among them.
func (e *extraKeys) list() (all, tokens []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for key, read := range e.keys {
		if all = append(all, key); read {
			tokens = append(tokens, key)
		}
	}
	return all, tokens
}

// listsPerRead is how many lists one transaction reads in the end: a window has hundreds.
const listsPerRead = 50

// readLists adds a last read of each list of tokens to a window that all have left.
func (k *keeper) readLists(ctx context.Context, w *window, t *tag) (complete bool) {
	_, lists := t.extra.list()
	for keys := range slices.Chunk(lists, listsPerRead) {
		var reads [][]string
		for _, key := range keys {
			reads = append(reads, []string{"LRANGE", key, "0", "-1"})
		}
		call := k.run.now()
		reply, node, err := k.untilAll(ctx, together(reads))
		if err != nil || len(reply.Elems) != len(keys) {
			return false
		}
		for i, key := range keys {
			if reply.Elems[i].Kind != kv.Array {
				return false
			}
			o := history.Operation{Client: k.id, Node: node, Note: Final, Call: call, At: call, Return: k.run.now(), Steps: []history.Step{{Kind: history.Get, Key: key}}}
			o.Answered(&reply.Elems[i])
			w.record(o)
		}
	}
	return true
}
