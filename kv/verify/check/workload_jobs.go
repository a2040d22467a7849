package check

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv/verify/history"
)

// Each set of keys has two queues of jobs. A queue is a list, a sorted set of delayed jobs, and a list of those that
// workers have moved and not finished.

const (
	// maxPushed and maxTaken bound the jobs of one operation. Workers are a little faster than producers, so that they
	// often block.
	maxPushed, maxTaken = 16, 48
	jobDelay            = 50 * time.Millisecond
	blockTimeout        = "0.02" // s
	// In a mix with other workloads there are only mixedClients producers and workers, and they pause mixedThinkFactor
	// times as long, which leaves the cluster to the operations that are checked for linearizability.
	mixedClients, mixedThinkFactor = 4, 10
)

// promoteScript moves due jobs to the queue, as job libraries do.
const promoteScript = `local due = redis.call('ZRANGEBYSCORE', KEYS[2], '-inf', ARGV[1], 'LIMIT', 0, 500)
if #due > 0 then
  redis.call('ZREM', KEYS[2], unpack(due))
  redis.call('LPUSH', KEYS[1], unpack(due))
end
return #due`

// queues lists the queues, by the keys of their first lists.
func (t *tag) queues() []string {
	return []string{t.name + "jobs" + history.Popped, t.name + "jobs" + history.Moved}
}

func delayedOf(queue string) string { return queue + ":" + history.Delayed }
func busyOf(queue string) string    { return queue + ":" + history.Busy }

// jobKeys lists the keys of all queues.
func (t *tag) jobKeys() (out []string) {
	for _, queue := range t.queues() {
		out = append(out, queue, delayedOf(queue), busyOf(queue))
	}
	return out
}

// jobClients returns the number of producers and workers, and their mean think time.
func (r *run) jobClients() (n int, rest time.Duration) {
	switch {
	case !r.mix.jobs:
		return 0, 0
	case len(r.mix.writes) > 0:
		return mixedClients, mixedThinkFactor * r.config.Think
	}
	return max(r.config.Clients, 2), r.config.Think
}

// runJobClient is a producer if its number is even, and else a worker, until ctx ends.
func (r *run) runJobClient(ctx context.Context, number int, rest time.Duration) {
	c := newClient(r, 3*r.config.Clients+lockClients+number) // behind all others
	defer c.close()
	if c.settleDown(); number%4 == 1 { // even among four clients one worker's blocking pops are forwarded
		c.useStandalone()
	}
	for ctx.Err() == nil {
		w := r.current.Load()
		if !w.enter() {
			continue // the next window is there
		}
		t := w.tags[c.rnd.IntN(len(w.tags))]
		queue := t.queues()[c.rnd.IntN(2)]
		do := func(s history.Step, words ...[]string) *history.Operation {
			s.Key = queue
			o := &history.Operation{Client: c.id, Steps: []history.Step{s}}
			if s.Kind == history.Push && s.Number != 0 {
				o.Call = s.Number - int64(jobDelay) // keeps due times in the order of calls, even after a stall here
			}
			c.do(ctx, w, request{op: o, tag: t, words: words})
			return o
		}
		if number%2 == 0 {
			do(c.push(queue))
		} else {
			c.consume(queue, do)
		}
		w.leave()
		r.config.Pause(ctx, time.Duration(c.rnd.Int64N(int64(2*rest))))
	}
}

// push makes up some jobs. A fourth of them is delayed.
func (c *client) push(queue string) (history.Step, []string) {
	jobs := make([]string, 1+c.rnd.IntN(maxPushed))
	for i := range jobs {
		c.seq++
		jobs[i] = fmt.Sprintf("%d.%d", c.id, c.seq)
	}
	s := history.Step{Kind: history.Push, Value: strings.Join(jobs, " ")}
	if c.rnd.IntN(4) > 0 {
		return s, append([]string{"LPUSH", queue}, jobs...)
	}
	s.Number = c.run.now() + int64(jobDelay)
	words := []string{"ZADD", delayedOf(queue)}
	for i, job := range jobs {
		words = append(words, strconv.FormatInt(s.Number+int64(i), 10), job) // a ns apart, for their order
	}
	return s, words
}

// consume takes some jobs, or waits for one, and finishes them. Sometimes it looks for delayed ones first.
func (c *client) consume(queue string, do func(history.Step, ...[]string) *history.Operation) {
	if c.rnd.IntN(4) == 0 {
		do(history.Step{Kind: history.Promote}, []string{"EVAL", promoteScript, "2", queue, delayedOf(queue), strconv.FormatInt(c.run.now(), 10)})
	}
	n, blocks := 1, c.rnd.IntN(3) == 0
	if !blocks {
		n += c.rnd.IntN(maxTaken)
	}
	take := history.Step{Kind: history.Take, Number: int64(n)}
	if path.Ext(queue) == history.Popped {
		words := []string{"RPOP", queue, strconv.Itoa(n)}
		if blocks {
			words = []string{"BRPOP", queue, blockTimeout}
		}
		do(take, words)
		return
	}
	words := together(slices.Repeat([][]string{{"LMOVE", queue, busyOf(queue), "RIGHT", "LEFT"}}, n))
	if blocks {
		words = [][]string{{"BLMOVE", queue, busyOf(queue), "RIGHT", "LEFT", blockTimeout}}
	}
	got := do(take, words...).Steps[0].Got
	var removes [][]string
	for job := range strings.FieldsSeq(got) {
		removes = append(removes, []string{"LREM", busyOf(queue), "1", job})
	}
	if len(removes) > 0 {
		do(history.Step{Kind: history.Finish, Value: got}, together(removes)...)
	}
}

// readQueue adds what is left in a queue to a window that all have left. It is one transaction, since a
// move without an answer may still take place.
func (k *keeper) readQueue(ctx context.Context, w *window, queue string) (complete bool) {
	o := history.Operation{Client: k.id, Note: Final, Call: k.run.now()}
	for _, place := range []string{history.Ready, history.Delayed, history.Busy} {
		o.Steps = append(o.Steps, history.Step{Kind: history.Left, Key: queue, Value: place})
	}
	reply, node, err := k.untilAll(ctx, together([][]string{
		{"LRANGE", queue, "0", "-1"}, {"ZRANGE", delayedOf(queue), "0", "-1"}, {"LRANGE", busyOf(queue), "0", "-1"}}))
	if err != nil || len(reply.Elems) != len(o.Steps) {
		return false
	}
	slices.Reverse(reply.Elems[0].Elems) // the oldest job is at the right end
	o.Node, o.At, o.Return = node, o.Call, k.run.now()
	o.Answered(&reply)
	w.record(o)
	return true
}

// describeJobs summarizes the jobs of a run that lost none.
func describeJobs(j *history.Jobs) (queued, unanswered string) {
	queued = fmt.Sprintf("%d enqueued: %d consumed once and in order, %d still queued", j.Acknowledged, j.Taken, j.Left+j.Kept)
	if j.Unanswered > 0 {
		queued += fmt.Sprintf(", %d taken by clients that did not get the reply", j.Unanswered)
	}
	var names []string
	for _, p := range j.Pops[:min(len(j.Pops), 3)] {
		names = append(names, p.Job)
	}
	if j.Unanswered > int64(len(names)) {
		names = append(names, "more in report.json")
	}
	unanswered = fmt.Sprintf("after lost replies, LMOVE kept %d jobs and lost none; RPOP and BRPOP lost %d", j.Kept, j.Unanswered)
	if len(names) > 0 {
		unanswered += " (" + strings.Join(names, ", ") + "), which is allowed: a pop removes its job even if the reply is lost"
	}
	return queued, unanswered
}
