package check

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"path"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/timing"
	"raftkv/kv/verify/history"
)

// client is one of those who work on the keys. It asks one thing at a time, and
// writes values that nobody else writes, so that an explanation of what is read
// leaves no choice. Not safe for concurrent use.
type client struct {
	run     *run
	id      int
	rnd     *rand.Rand
	seq     int
	session string
	leader  *nodeclient.Sender
	readers map[string]*nodeclient.Conn // for reads of one node, by address
	last    map[string]string

	plain bool // it knows nothing of clusters, and has all done by one node

	versions map[string]int64 // of what keys held at last, 0 if that is not known
	consumer history.Consumer
}

// request is an operation on its way.
type request struct {
	op      *history.Operation
	tag     *tag // whose keys it is about
	words   [][]string
	once    bool   // in a session: it may be sent again
	node    string // the address of the only node that is asked; empty: who leads
	proxied bool   // by HTTP
}

// Patience of a client with one answer: sometimes little, so that answers get lost,
// and sometimes more than a node hangs, so that it answers when it goes on.
const (
	leastPatience = 100 * time.Millisecond
	mostPatience  = 4 * time.Second
	// sessionPatience is how long an operation in a session is sent again.
	sessionPatience = 6 * time.Second
)

// UnknownOutcomes explains why a run has writes with unknown outcome.
const UnknownOutcomes = `  Those writes got no definite reply, so the checks allow both outcomes. That is normal:
  the clients stop waiting on purpose, often after only 100 ms, and at the end of the run.`

func newClient(r *run, id int) *client {
	return &client{run: r, id: id, rnd: rand.New(rand.NewPCG(r.config.Seed, uint64(id+1))),
		leader:  &nodeclient.Sender{Redis: r.redis(false), Addrs: r.config.Redis, Next: id + 1},
		session: fmt.Sprintf("check-%x-%d", r.identity, id), readers: make(map[string]*nodeclient.Conn), last: make(map[string]string), versions: make(map[string]int64)}
}

// settleDown makes a third of the clients such that know nothing of clusters, if nodes have an address for
// these: each stays with one node, whoever leads.
func (c *client) settleDown() {
	if c.id%3 == 2 {
		c.useStandalone()
	}
}

func (c *client) useStandalone() {
	if all := c.run.plain; len(all) > 0 {
		c.leader.Addrs, c.plain = []string{all[c.id/3%len(all)]}, true
	}
}

// work works until ctx ends.
func (c *client) work(ctx context.Context) {
	var at *window
	for ctx.Err() == nil {
		w := c.run.current.Load()
		if w != at {
			at, c.last, c.versions, c.consumer = w, make(map[string]string), make(map[string]int64), history.Consumer{}
		}
		if !w.enter() {
			continue // the next window is there
		}
		c.do(ctx, w, c.next(w))
		w.leave()
		c.think(ctx, c.run.config.Think)
	}
}

// think pauses for a random time with the given mean.
func (c *client) think(ctx context.Context, mean time.Duration) {
	pause := time.Duration(c.rnd.Int64N(int64(2*mean) + 1))
	if step := c.run.config.Think; c.run.config.InStep {
		pause += step - (time.Duration(c.run.now())+pause)%step
	}
	c.run.config.Pause(ctx, pause)
}

func (c *client) close() {
	c.leader.Close()
	for _, r := range c.readers {
		r.Close()
	}
}

// readShare is how many of a hundred operations read.
const readShare = 42

// next makes up an operation.
func (c *client) next(w *window) request {
	c.seq++
	t := w.tags[c.rnd.IntN(len(w.tags))]
	r := request{op: &history.Operation{Client: c.id}, tag: t}
	if c.rnd.IntN(100) < readShare {
		look := draw(c.rnd, c.run.mix.looks, func(l *look) int { return l.weight })
		r.op.Steps = []history.Step{{Kind: history.Get, Key: look.key(t)}}
		if c.roams() && c.rnd.IntN(2) == 0 {
			r.node = c.run.config.Redis[c.rnd.IntN(len(c.run.config.Redis))]
			r.op.Note = "any node"
		} else if c.run.mix.proxy && c.rnd.IntN(4) == 0 && path.Ext(r.op.Steps[0].Key) == "" { // else it comes as JSON
			r.proxied = true
		}
	} else {
		write := draw(c.rnd, c.run.mix.writes, func(w *write) int { return w.weight })
		r.op.Steps = write.steps(c, t, fmt.Sprintf("[%d.%d]", c.id, c.seq))
		r.once, r.proxied = write.once, write.proxied
	}
	if r.once {
		r.op.Note = "once"
	}
	if c.plain && r.op.Note == "" {
		r.op.Note = "any node"
	}
	if r.proxied {
		r.node = c.run.config.HTTP[c.rnd.IntN(len(c.run.config.HTTP))]
		r.op.Note = "http"
	}
	r.words = commands(r.op)
	if r.once {
		head := []string{"RAFTKV.ONCE", r.op.Steps[0].Key, c.session, strconv.Itoa(c.seq)}
		r.words = [][]string{append(head, r.words[0]...)}
	}
	return r
}

// roams tells whether the client reads from any node. Not all do: a node that hangs
// holds up those who ask it, and others must go on meanwhile.
func (c *client) roams() bool { return c.id%2 == 1 && c.run.mix.roam }

// do sends an operation, again if it is in a session and its outcome is unknown, and
// writes down what came of it.
func (c *client) do(ctx context.Context, w *window, r request) {
	began := c.run.now()
	r.op.Call, r.op.At = cmp.Or(r.op.Call, began), began
	if r.node == "" && !c.plain { // one that hangs is no outage
		r.tag.outage.ask(began)
	}
	var reply kv.Reply
	end, maybe := nodeclient.Refused, false // maybe: an earlier try may have been executed
	for try := 0; ; try++ {
		var where string
		reply, end, where = c.send(r)
		if end == nodeclient.Done {
			r.op.Node = c.run.nodeName(where)
			break
		}
		maybe = maybe || end == nodeclient.Unknown
		again := maybe && r.once || !maybe && try < 3 && r.node == ""
		if !again || ctx.Err() != nil || time.Duration(c.run.now()-began) > sessionPatience {
			break
		}
		timing.Pause(ctx, time.Duration(1+c.rnd.IntN(30))*time.Millisecond)
	}
	if end != nodeclient.Done {
		c.run.missed(end)
	}
	if r.node == "" && !c.plain {
		c.run.waited(r.tag.outage.end(c.run.now(), end == nodeclient.Done))
	}
	switch {
	case end == nodeclient.Done && r.op.IsUnexpectedError(&reply):
		c.run.surprise(w, r.op, string(reply.Str))
		r.op.Forget()
	case end == nodeclient.Done:
		c.run.answered()
		r.op.Return = c.run.now()
		c.learn(r.op, &reply)
	case maybe && r.op.Writes():
		r.op.Forget()
	default:
		return
	}
	w.record(*r.op)
}

// send sends an operation once, and follows redirects. where is who answered.
func (c *client) send(r request) (reply kv.Reply, end nodeclient.Outcome, where string) {
	patience := leastPatience + time.Duration(c.rnd.Int64N(int64(mostPatience-leastPatience)))
	if c.rnd.IntN(3) == 0 {
		patience = leastPatience
	}
	if r.node != "" {
		if c.rnd.IntN(5) > 0 {
			// A node that hangs has questions of the last moment when it goes on.
			patience = min(patience, time.Duration(1+c.rnd.IntN(3))*leastPatience)
		}
		if r.proxied {
			reply, end = c.overHTTP(r, patience)
		} else {
			reply, end = c.read(r, patience)
		}
		return reply, end, r.node
	}
	sent := c.run.now()
	reply, end, where = c.leader.Do(patience, r.words...)
	// For a failed connection the Sender makes up an error, which by itself would mean Done.
	if outcome := outcomeOfReply(reply); c.plain && (end == nodeclient.Done || outcome != nodeclient.Done) {
		c.run.noteReply(where, sent, outcome)
	}
	return reply, end, where
}

// read asks one node, whoever leads.
func (c *client) read(r request, patience time.Duration) (kv.Reply, nodeclient.Outcome) {
	conn := c.readers[r.node]
	if conn == nil {
		var err error
		if conn, err = c.run.redis(true).Dial(r.node); err != nil {
			return kv.Reply{}, nodeclient.Refused
		}
		c.readers[r.node] = conn
	}
	reply, err := conn.Do(patience, r.words...)
	end, _ := nodeclient.OutcomeOf(reply, err)
	if err != nil {
		conn.Close()
		delete(c.readers, r.node)
	}
	return reply, end
}

// learn takes an answer into the history.
func (c *client) learn(o *history.Operation, reply *kv.Reply) {
	o.Answered(reply)
	c.consumer.Observe(&o.Steps[0])
	for i := range o.Steps {
		if s := &o.Steps[i]; s.Kind == history.Get {
			c.last[s.Key], c.versions[s.Key] = s.Got, s.Version
		}
	}
}
