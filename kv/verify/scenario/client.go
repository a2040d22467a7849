package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/redis/command"
)

// redisCommand is "[CLIENT] [at NODE]: COMMAND [-> EXPECTATION]".
type redisCommand struct {
	client string
	node   *value // nil: any
	words  []word
	expect expectation
	raw    bool // the outcome is for a variable, so text gets no quotes
}

// isCommand reports whether a statement is a Redis command, or has the head of one.
func isCommand(words []word) bool {
	first := words[0].text
	return command.Lookup([]byte(first)) != nil || first == "at" || strings.HasSuffix(first, ":") || len(words) > 1 && words[1].is("at")
}

func (p *parser) parseCommand(words []word) (*redisCommand, error) {
	c := new(redisCommand)
	if command.Lookup([]byte(words[0].text)) == nil && isCommand(words) {
		head, rest, _ := cutHead(words)
		if len(head)%2 == 1 {
			c.client, head = head[0].text, head[1:]
		}
		if len(rest) == 0 || len(head) > 2 || len(head) == 2 && !head[0].is("at") || c.client != "" && !namePattern.MatchString(c.client) {
			return nil, errors.New("invalid syntax: expected `[CLIENT] [at NODE]: COMMAND`, such as `alice at n1: GET x`")
		}
		if words = rest; len(head) == 2 {
			node, err := p.parseValue(head[1], 0)
			if err != nil {
				return nil, err
			}
			c.node = &node
		}
	}
	c.words = words
	if arrow := index(words, "->"); arrow >= 0 {
		var err error
		if c.expect, err = p.parseExpectation(words[arrow+1:]); err != nil {
			return nil, err
		}
		c.words = words[:arrow]
	}
	if len(c.words) == 0 {
		return nil, errors.New("syntax error: expected a Redis command before `->`")
	}
	spec := command.Lookup([]byte(c.words[0].text))
	switch {
	case spec == nil:
		return nil, unknownCommand(c.words[0].text)
	case spec.Name == "raftkv.fault":
		return nil, errors.New("RAFTKV.FAULT is not allowed in a scenario: write the fault as a statement, such as `isolate n1`")
	case strings.HasSuffix(spec.Name, "subscribe") || spec.Name == "monitor":
		return nil, fmt.Errorf("%s is not allowed in a scenario because it can return more than one reply", c.words[0].text)
	case spec.Name == "client" && len(c.words) > 1 && slices.Contains([]string{"tracking", "reply"}, strings.ToLower(c.words[1].text)):
		return nil, fmt.Errorf("CLIENT %s is not allowed in a scenario because each command must get exactly one reply", c.words[1].text)
	case c.expect == nil && spec.CheckArity(len(c.words)) != nil:
		return nil, errors.New("usage: " + spec.Syntax() + " [-> EXPECTED REPLY]")
	}
	p.flushes = p.flushes || mayFlush(spec, c.words)
	for _, w := range c.words {
		if _, err := w.expand(p.sample); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// mayFlush reports whether a command is FLUSHALL or FLUSHDB, or has a script that names one of them.
func mayFlush(spec *command.Spec, words []word) bool {
	if spec.Name != "eval" && spec.Name != "script" && spec.Name != "function" {
		words = words[:1]
	}
	return slices.ContainsFunc(words, func(w word) bool {
		text := strings.ToLower(w.text)
		return strings.Contains(text, "flushall") || strings.Contains(text, "flushdb")
	})
}

// run repeats the command while that is safe and its answer is not the expected one. An election may come at any time.
func (c *redisCommand) run(ctx context.Context, e *env) (outcome string, err error) {
	var final error
	err = e.await(ctx, e.opts.Timeout, "a reply", func() (err error) {
		var again bool
		if outcome, again, err = c.try(ctx, e); !again {
			final, err = err, nil
		}
		return err
	})
	return outcome, errors.Join(err, final)
}

// try sends the command once. again reports that it has failed for a passing reason, and may be repeated.
func (c *redisCommand) try(ctx context.Context, e *env) (outcome string, again bool, err error) {
	words, node := make([]string, len(c.words)), ""
	for i, w := range c.words {
		if words[i], err = w.expand(e.lookup); err != nil {
			return "", true, err
		}
	}
	if c.node != nil {
		if node, err = c.node.now(ctx, e); err != nil {
			return "", true, err
		}
	}
	who := e.namedClient(c.client)
	who.mu.Lock()
	defer who.mu.Unlock()
	bound := who.bound
	a, err := who.send(ctx, node, words)
	if err != nil {
		return "", true, err
	}
	if outcome = a.String(); c.raw && a.err == nil && a.reply.Kind != kv.Error && len(a.reply.Str) > 0 {
		outcome = string(a.reply.Str)
	}
	again = !bound && (a.outcome == nodeclient.Refused || a.outcome == nodeclient.Unknown && idempotent(words))
	return outcome, again, c.expect.check(e, a)
}

// idempotent reports whether a command has the same effect and reply if it is executed twice.
func idempotent(words []string) bool {
	spec := command.Lookup([]byte(words[0]))
	return spec.Reads() || spec.Name == command.Once || spec.Name == "set" && len(words) == 3
}

// client is one user of the cluster, with one command at a time. It speaks to the standalone ports, where any node takes
// any command.
type client struct {
	runner *Runner
	name   string // empty for the default clients
	number int

	mu      sync.Mutex // held during a command
	conns   map[string]clientConn
	node    string // of the last command
	chosen  int    // faultTable.changes when the client chose that node itself; -1: it has to choose
	bound   bool   // by WATCH or MULTI, to its connection
	pending transaction
}

type clientConn struct {
	*nodeclient.Conn
	starts int // faultTable.starts when it was opened
}

func (r *Runner) newClient(name string) *client {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.newClientLocked(name)
}

func (r *Runner) newClientLocked(name string) *client {
	r.numbered++
	return &client{runner: r, name: name, number: r.numbered, conns: make(map[string]clientConn), chosen: -1}
}

func (e *env) namedClient(name string) *client {
	if name == "" {
		return e.client
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.clients[name] == nil {
		e.clients[name] = e.newClientLocked(name)
	}
	return e.clients[name]
}

func (c *client) close() {
	for node := range c.conns {
		c.disconnect(node)
	}
}

func (c *client) disconnect(node string) {
	if conn, ok := c.conns[node]; ok {
		conn.Close()
		delete(c.conns, node)
	}
}

// choose returns the node for a command that names none: the leader of group 1, as of the last fault or failure.
func (c *client) choose(ctx context.Context) (string, error) {
	changes := c.runner.faults.changeCount()
	if c.bound || c.chosen == changes {
		return c.node, nil
	}
	c.chosen = changes
	if leader, _, err := c.runner.leadership(ctx, 1); err == nil {
		return leader, nil
	}
	awake := nodeIDs(c.runner.awake())
	if len(awake) == 0 {
		awake = nodeIDs(c.runner.cluster.Nodes())
	}
	return awake[(slices.Index(awake, c.node)+1)%len(awake)], ctx.Err()
}

// send sends a command once, and records it. node may be empty.
func (c *client) send(ctx context.Context, node string, words []string) (a *answer, err error) {
	r := c.runner
	if node != "" {
		c.chosen = -1
	} else if node, err = c.choose(ctx); err != nil {
		return nil, err
	}
	if c.bound && node != c.node {
		return nil, mistake{fmt.Errorf("cannot switch to node %s during a transaction on node %s: use a separate client", node, c.node)}
	}
	n, err := r.node(node)
	if err != nil {
		return nil, err
	}
	c.node, a = node, &answer{node: node, outcome: nodeclient.Refused}
	if r.opts.OnCommand != nil && c.name != finalReader {
		replied, answer := r.opts.OnCommand(c.name, node, strings.Join(words, " ")), a
		defer func() { replied(answer.String(), answer.err != nil) }()
	}
	call := r.now()
	if a.err = c.connect(n); a.err == nil {
		conn := c.conns[node]
		stop := context.AfterFunc(ctx, conn.Close)
		a.reply, a.err = conn.Do(r.opts.Timeout, words)
		stop()
		a.outcome, _ = nodeclient.OutcomeOf(a.reply, a.err)
	}
	r.history.record(c, words, a, call, r.now())
	if r.exchanged.Add(exchangeSize(words, &a.reply)) > maxExchanged {
		return nil, mistake{fmt.Errorf("scenario too large: commands and replies exceed %d MiB; use `traffic` or `workload` for bulk load",
			maxExchanged>>20)}
	}
	switch name := strings.ToLower(words[0]); {
	case a.err != nil:
		c.disconnect(node)
		c.bound, c.pending = false, transaction{}
	case name == "exec" || name == "discard" || name == "reset" || name == "unwatch" && !c.pending.open:
		c.bound = false
	case name == "watch" || name == "multi":
		c.bound = c.bound || a.reply.Kind != kv.Error
	}
	if a.outcome != nodeclient.Done {
		c.chosen = -1
	}
	return a, context.Cause(ctx)
}

// maxExchanged bounds the bytes of a scenario's commands and replies, which its history and its variables keep.
const maxExchanged = 256 << 20

// exchangeSize estimates the memory that keeping a command and its reply takes.
func exchangeSize(words []string, reply *kv.Reply) int64 {
	const overhead = 128
	size := int64(overhead + len(reply.Str))
	for _, word := range words {
		size += int64(len(word))
	}
	for i := range reply.Elems {
		size += exchangeSize(nil, &reply.Elems[i])
	}
	return size
}

// connect makes sure of a connection. One to an earlier process would turn a definite failure into an unknown outcome.
func (c *client) connect(n Node) error {
	r := c.runner
	starts := r.faults.startCount(n.ID)
	if conn, ok := c.conns[n.ID]; ok && (c.bound || conn.starts == starts && r.cluster.Running(n.ID)) {
		return nil
	}
	c.disconnect(n.ID)
	conn, err := nodeclient.Redis{Name: c.name}.Dial(n.Standalone)
	if err == nil {
		c.conns[n.ID] = clientConn{conn, starts}
	}
	return err
}

// finalReader is the name of readAll's client.
const finalReader = "final_read"

// readAll reads the keys of the history once more, so that a lost write shows without a statement that asks.
func (e *env) readAll(ctx context.Context) error {
	defer e.client.close()
	for _, key := range e.history.keys() {
		read := &redisCommand{words: []word{{text: "GET"}, {key, '\''}}}
		if _, err := read.run(ctx, e); err != nil {
			return err
		}
	}
	return nil
}
