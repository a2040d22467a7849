package check

import (
	"context"
	"fmt"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/verify/history"
)

const (
	// orderTimeout is longer than a node needs to answer UNCERTAIN: the connection must outlast that reply.
	orderTimeout = 10 * time.Second
	// meanIdleTime is the mean pause of half of the clients. A fault meets a busy client in the middle of a write. An idle
	// one sends its next write into the fault, and that write may lie in a socket until the fault ends.
	meanIdleTime = 50 * time.Millisecond
)

// writeInOrder is a round of the workload order. Each client stays with one node, and pushes tokens to a list of its
// own. After an unknown outcome it keeps the window open and goes on with that list, until a late write has had time
// to arrive.
func (c *standaloneClient) writeInOrder(ctx context.Context, w *window) {
	key := w.tags[c.id%len(w.tags)].extraKey(fmt.Sprint(c.id, history.Ordered), true)
	idle := func() { timing.Pause(ctx, time.Duration(c.rnd.Int64N(int64(2*meanIdleTime)))) }
	if c.id%2 == 0 {
		idle()
	}
	if !c.pipeline(ctx, w, key) {
		return
	}
	for until := time.Now().Add(longFault); ctx.Err() == nil && time.Now().Before(until); idle() {
		c.pipeline(ctx, w, key)
	}
}

// pipeline pushes up to three tokens at a time, as commands, transactions and scripts. Beside the workloads of
// transactions, some pipelines have only scripts that also name keys of other groups. It reports whether an outcome is unknown.
func (c *standaloneClient) pipeline(ctx context.Context, w *window, key string) (unknown bool) {
	l := c.connTo(ctx, c.run.plain[c.id%len(c.run.plain)])
	if l == nil || ctx.Err() != nil {
		return false
	}
	var ops []history.Operation
	var commands [][]string
	var ends []int // of each operation's commands
	keys := []string{key}
	if c.run.owners != nil && c.rnd.IntN(4) == 0 {
		keys = append(keys, w.transactions.token.accounts...)
	}
	for range 1 + c.rnd.IntN(3) {
		o := c.begin(l, history.Step{Kind: history.Append, Key: key, Value: c.token()}, "")
		o.Connection = l.id
		push := o.Steps[0].Command()
		switch form := c.rnd.IntN(8); {
		case form == 1 || len(keys) > 1:
			o.Note, commands = "script", append(commands, script("EVAL", "return redis.call('RPUSH', KEYS[1], ARGV[1])", keys, o.Steps[0].Value))
		case form == 0:
			o.Note, commands = "multi", append(commands, together([][]string{push})...)
		default:
			commands = append(commands, push)
		}
		ops, ends = append(ops, o), append(ends, len(commands))
	}
	replies, from := c.exchange(l, orderTimeout, commands...), 0
	for i, end := range ends {
		if o := &ops[i]; c.succeeded(w, o, replies[from:end]) {
			reply := &replies[end-1]
			if len(reply.Elems) == 1 { // of EXEC
				reply = &reply.Elems[0]
			}
			o.Answered(reply)
			w.record(*o)
		}
		from, unknown = end, unknown || ops[i].Unknown
	}
	return unknown
}
