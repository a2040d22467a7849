package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/verify/history"
	"raftkv/shard"
)

// The workloads list-append, bank and rename check transactions over keys of several slots and groups, at the standalone
// ports. If the cluster refuses such keys or has no such ports, all their keys share one tag, and the report says so.

const (
	// transactionTags is the number of slots that these workloads use in a window. With up to three groups, two of them
	// are in the same group.
	transactionTags = 4
	// spareTags is how many other tags are tried if those of the window miss a group.
	spareTags = 64
	// mixedTransactionPause is the least time between the transactions of a client in a mix with other workloads.
	mixedTransactionPause = 25 * time.Millisecond
	// pipelineShare is the percentage of requests that have up to maxPipelined operations instead of one.
	pipelineShare, maxPipelined = 25, 5
	// crossSlotTimeout bounds the question whether the cluster accepts keys of several slots.
	crossSlotTimeout = 10 * time.Second
)

// transactionKeys are the keys of these workloads in a window.
type transactionKeys struct {
	tags        [transactionTags]*tag         // the first two are in different groups if possible
	appended    [transactionTags]atomic.Int64 // tokens, by tag
	bank, token *bank
}

// spreadTransactions decides whether transactions use keys of several slots, and notes the decision in the report.
func (r *run) spreadTransactions(ctx context.Context, m *shard.Map) {
	const oneTag = "transactions used one {tag}, so none crossed slots or groups: "
	if len(r.plain) == 0 {
		r.report.Notes = append(r.report.Notes, oneTag+"no node has a standalone port")
		return
	}
	words, groups := []string{"DEL"}, make(map[uint32]bool)
	for _, t := range spreadTags(r.identity, newWindow(r.identity, 0, r.config.Keys, false), m) {
		words, groups[m.Owner[t.slot]] = append(words, t.extraKey("probe", false)), true
	}
	ctx, cancel := context.WithTimeout(ctx, crossSlotTimeout)
	defer cancel()
	k := r.newStandaloneKeeper()
	defer k.close()
	var note string
	var refusal kv.ReplyError
	switch _, _, err := k.until(ctx, words...); {
	case errors.As(err, &refusal) && refusal.Code() == kv.ErrCrossSlot.Code():
		note = oneTag + "the cluster refuses keys of several slots with CROSSSLOT"
	case err != nil:
		note = oneTag + "a command with keys of several slots failed: " + err.Error()
	case len(groups) == 1:
		r.owners, note = m, fmt.Sprintf("transactions used keys of %d slots, all in one group", transactionTags)
	default:
		r.owners, note = m, fmt.Sprintf("transactions used keys of %d slots in %d groups", transactionTags, len(groups))
	}
	r.report.Notes = append(r.report.Notes, note)
}

// newStandaloneKeeper returns a keeper that uses the standalone ports if there are any. The caller closes it.
func (r *run) newStandaloneKeeper() *keeper {
	k := &keeper{newClient(r, r.config.Clients)}
	if len(r.plain) > 0 {
		k.leader.Addrs = r.plain
	}
	return k
}

// spreadTags takes tags from one group after the other. It prefers those of the window, at whose slots faults and
// migrations aim. Without a map it repeats the window's first tag.
func spreadTags(identity uint64, w *window, m *shard.Map) (tags [transactionTags]*tag) {
	if m == nil {
		for i := range tags {
			tags[i] = w.tags[0]
		}
		return tags
	}
	candidates := slices.Clone(w.tags)
	for i := range spareTags {
		candidates = append(candidates, newTag(identity, w.number, len(w.tags)+i, false))
	}
	used := make(map[uint32]bool)
	for i := range tags {
		at := slices.IndexFunc(candidates, func(t *tag) bool { return !used[m.Owner[t.slot]] })
		if at < 0 {
			clear(used)
			at = 0
		}
		tags[i], used[m.Owner[candidates[at].slot]] = candidates[at], true
		candidates = slices.DeleteFunc(candidates, func(t *tag) bool { return t.slot == tags[i].slot })
	}
	return tags
}

// addTransactionKeys gives a window the keys of these workloads.
func (w *window) addTransactionKeys(identity uint64, m *shard.Map) {
	tags := spreadTags(identity, w, m)
	w.transactions = &transactionKeys{tags: tags, bank: newBank(tags[:]), token: newToken(tags[0], tags[1])}
	for _, t := range tags {
		if !slices.Contains(w.tags, t) {
			w.spare = append(w.spare, t)
		}
	}
}

// untilNextBurst returns a pause that ends soon after the next multiple of the interval. Clients that pause like this
// collide far more often than independent ones with the same load.
func (c *standaloneClient) untilNextBurst(interval time.Duration) time.Duration {
	return interval - time.Duration(c.run.now())%interval + time.Duration(c.rnd.Int64N(int64(interval/8)+1))
}

// transactionConn returns a connection to any standalone port. Without these, it is to the node that last redirected or
// served the client. It returns nil if the node cannot be reached.
func (c *standaloneClient) transactionConn(ctx context.Context) *standaloneConn {
	if plain := c.run.plain; len(plain) > 0 {
		return c.connTo(ctx, plain[c.rnd.IntN(len(plain))])
	}
	if c.target == "" {
		c.target = c.run.config.Redis[c.rnd.IntN(len(c.run.config.Redis))]
	}
	l := c.connTo(ctx, c.target)
	if l == nil {
		c.target = ""
	}
	return l
}

// request sends the commands of an operation and returns their replies. It follows up on errors that the last reply does
// not show: a redirect, and the cause of an EXECABORT.
func (c *standaloneClient) request(w *window, l *standaloneConn, o *history.Operation, commands ...[]string) []kv.Reply {
	timeout := leastPatience + time.Duration(c.rnd.Int64N(int64(mostPatience-leastPatience)))
	replies := c.exchange(l, timeout, commands...)
	if i := slices.IndexFunc(replies, isError); i >= 0 {
		var end nodeclient.Outcome
		if end, c.target = nodeclient.OutcomeOf(replies[i], nil); end == nodeclient.Done && i < len(replies)-1 {
			c.run.surprise(w, o, string(replies[i].Str))
		}
	}
	return replies
}

func isError(r kv.Reply) bool { return r.Kind == kv.Error }

// commit sends a command, a script or a transaction. If it was executed, commit returns the last reply, and the caller
// records the operation. Otherwise commit records a write as unknown or aborted.
func (c *standaloneClient) commit(w *window, l *standaloneConn, o *history.Operation, commands ...[]string) (*kv.Reply, bool) {
	return c.committed(w, o, c.request(w, l, o, commands...))
}

// pipelined is an operation with its commands, and the function that takes its last reply if it was executed.
type pipelined struct {
	o        *history.Operation
	commands [][]string
	executed func(*kv.Reply)
}

// commitSome is commit for the operations that next returns: usually one, and sometimes a pipeline of several.
func (c *standaloneClient) commitSome(w *window, l *standaloneConn, next func() pipelined) {
	all := []pipelined{next()}
	if c.rnd.IntN(100) < pipelineShare {
		for range 1 + c.rnd.IntN(maxPipelined-1) {
			all = append(all, next())
		}
	}
	var commands [][]string
	for _, p := range all {
		commands = append(commands, p.commands...)
	}
	replies := c.request(w, l, all[0].o, commands...)
	for _, p := range all {
		if reply, ok := c.committed(w, p.o, replies[:len(p.commands)]); ok {
			p.executed(reply)
		}
		replies = replies[len(p.commands):]
	}
}

// committed is the part of commit that follows the request.
func (c *standaloneClient) committed(w *window, o *history.Operation, replies []kv.Reply) (*kv.Reply, bool) {
	last := &replies[len(replies)-1]
	if c.succeeded(w, o, replies) && (len(replies) == 1 || last.Kind == kv.Array) { // else a watched key has changed
		return last, true
	}
	if !o.Unknown && o.Writes() {
		o.Aborted, o.Return = true, c.run.now()
		w.record(*o)
	}
	return nil, false
}

// watchAndRead watches keys and then sends reads. It returns the replies to these, or nil if a command failed.
// After a success the caller sends EXEC or calls unwatch.
func (c *standaloneClient) watchAndRead(w *window, l *standaloneConn, o *history.Operation, keys []string, reads ...[]string) []kv.Reply {
	replies := c.request(w, l, o, slices.Concat([][]string{append([]string{"WATCH"}, keys...)}, reads)...)
	i := slices.IndexFunc(replies, isError)
	if i < 0 {
		return replies[1:]
	}
	if end, _ := nodeclient.OutcomeOf(replies[i], nil); end != nodeclient.Done {
		c.run.missed(nodeclient.Refused)
	} else if i == len(replies)-1 {
		c.run.surprise(w, o, string(replies[i].Str))
	}
	c.unwatch(l)
	return nil
}

// unwatch ends a watch that no EXEC will end. Its keys would otherwise belong to the connection's next transaction.
func (c *standaloneClient) unwatch(l *standaloneConn) {
	if isError(c.exchange(l, mostPatience, []string{"UNWATCH"})[0]) {
		c.disconnect(l.Addr)
	}
}

// recordReplies records an executed operation with a reply for each step.
func (r *run) recordReplies(w *window, o *history.Operation, replies []kv.Reply) {
	switch {
	case len(replies) != len(o.Steps):
		r.surprise(w, o, fmt.Sprintf("of %d elements", len(replies)))
		o.Forget()
	case len(replies) == 1:
		o.Answered(&replies[0])
	default:
		o.Answered(&kv.Reply{Kind: kv.Array, Elems: replies})
	}
	w.record(*o)
}

// beginSteps is begin for an operation of any number of steps.
func (c *standaloneClient) beginSteps(l *standaloneConn, steps []history.Step, note string) history.Operation {
	o := c.begin(l, history.Step{}, note)
	o.Steps = steps
	return o
}

func keysOf(steps []history.Step) (keys []string) {
	for i := range steps {
		keys = append(keys, steps[i].Key)
	}
	return keys
}

// script returns an EVAL or EVAL_RO.
func script(command, source string, keys []string, args ...string) []string {
	return slices.Concat([]string{command, source, fmt.Sprint(len(keys))}, keys, args)
}
