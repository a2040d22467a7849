package check

import (
	"context"
	"fmt"
	"slices"

	"raftkv/kv"
	"raftkv/kv/verify/history"
)

// The workload list-append sends transactions that read lists and append unique tokens to them, for
// history.CheckSerializable. Each tag has one list in use.

const (
	maxTransactionSteps = 4
	// tokensPerList is when a new list replaces one. Every read returns the whole list.
	tokensPerList = 24
)

// listScript appends ARGV[i] to KEYS[i], or reads that list if the argument is empty.
const listScript = `local replies = {}
for i, key in ipairs(KEYS) do
  if ARGV[i] == '' then replies[i] = redis.call('LRANGE', key, 0, -1) else replies[i] = redis.call('RPUSH', key, ARGV[i]) end
end
return replies`

// listStep returns a read or an append of a random list.
func (c *standaloneClient) listStep(keys *transactionKeys, appends bool) history.Step {
	i := c.rnd.IntN(len(keys.tags))
	name := fmt.Sprintf("%d-%d%s", i, keys.appended[i].Load()/tokensPerList, history.TxnList)
	s := history.Step{Kind: history.Get, Key: keys.tags[i].extraKey(name, true)}
	if appends {
		keys.appended[i].Add(1)
		s.Kind, s.Value = history.Append, c.token()
	}
	return s
}

// appendToLists is a round of the workload list-append.
func (c *standaloneClient) appendToLists(ctx context.Context, w *window) {
	l := c.transactionConn(ctx)
	if l == nil {
		return
	}
	if c.rnd.IntN(8) == 0 {
		c.appendWatched(w, l)
		return
	}
	c.commitSome(w, l, func() pipelined { return c.listOperation(w, l) })
}

// listOperation returns a random command, transaction or script.
func (c *standaloneClient) listOperation(w *window, l *standaloneConn) pipelined {
	form := []string{"", "", "multi", "multi", "multi", "script", "script"}[c.rnd.IntN(7)]
	steps := []history.Step{c.listStep(w.transactions, c.rnd.IntN(2) == 0)}
	if form != "" {
		readOnly := steps[0].Kind == history.Get && c.rnd.IntN(2) == 0 // these take another path through a node
		for range 1 + c.rnd.IntN(maxTransactionSteps-1) {
			steps = append(steps, c.listStep(w.transactions, !readOnly && c.rnd.IntN(2) == 0))
		}
	}
	o := c.beginSteps(l, steps, form)
	words := commands(&o)
	if form == "script" {
		command := "EVAL"
		if !o.Writes() && c.rnd.IntN(2) == 0 {
			command = "EVAL_RO"
		}
		var tokens []string
		for i := range steps {
			tokens = append(tokens, steps[i].Value)
		}
		words = [][]string{script(command, listScript, keysOf(steps), tokens...)}
	}
	return pipelined{&o, words, func(reply *kv.Reply) {
		if form == "" {
			c.run.recordReplies(w, &o, []kv.Reply{*reply})
		} else {
			c.run.recordReplies(w, &o, reply.Elems)
		}
	}}
}

// appendWatched watches and reads lists, and then appends in a transaction. If EXEC succeeds, the watched lists were
// unchanged at that moment, so the reads count as part of the transaction.
func (c *standaloneClient) appendWatched(w *window, l *standaloneConn) {
	var reads, appends []history.Step
	for range 1 + c.rnd.IntN(maxTransactionSteps/2) {
		reads = append(reads, c.listStep(w.transactions, false))
	}
	for range 1 + c.rnd.IntN(maxTransactionSteps/2) {
		appends = append(appends, c.listStep(w.transactions, true))
	}
	o := c.beginSteps(l, slices.Concat(reads, appends), "watch")
	lists := c.watchAndRead(w, l, &o, keysOf(reads), commandsOf(reads)...)
	if lists == nil {
		return
	}
	if reply, ok := c.commit(w, l, &o, together(commandsOf(appends))...); ok {
		c.run.recordReplies(w, &o, slices.Concat(lists, reply.Elems))
	}
}
