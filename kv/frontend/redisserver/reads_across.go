package redisserver

import (
	"context"
	"slices"
	"sync"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// Pipelined reads of several groups must take effect in their order, but the local replicas lag by different amounts.
// So the reads are executed first, on the states as they are, and validated after a read index of each group. If no key
// has changed or is locked, all replies were true at one moment: between the last read and the first read index.

// inPlace is the state of a run's reads between execution and validation.
type inPlace struct {
	first int // index of the first of them
	marks txn.Marks
	valid bool
}

// readAcross executes the unanswered reads of turns. Each turn gets all their replies or none; see turn.hasAllReads.
func readAcross(ctx context.Context, turns ...*turn) {
	var groups [][]*run
	for _, t := range turns {
		for _, r := range t.runs {
			// The runs of a turn share the memory for a batch of replies.
			r.batch = readBatch{othersPart: BatchReplies - BatchReplies/int64(len(t.runs))}
			if r.inPlace.first, r.inPlace.valid = len(r.replies), true; len(r.reads) == len(r.replies) {
				continue
			}
			at := slices.IndexFunc(groups, func(runs []*run) bool { return runs[0].group == r.group })
			if at < 0 {
				at, groups = len(groups), append(groups, make([]*run, 0, len(turns)))
			}
			groups[at] = append(groups[at], r)
		}
	}
	for _, runs := range groups {
		inViews(runs, executeInPlace)
	}
	var validations sync.WaitGroup
	if slices.ContainsFunc(turns, (*turn).readsValid) {
		for _, runs := range groups {
			validations.Go(func() { validateInPlace(ctx, runs) })
		}
	}
	validations.Wait()
	for _, t := range turns {
		failed := !t.readsValid()
		if !failed {
			t.conn.server.Stats.Paths.ReadInPlace.Add(1)
		}
		for _, r := range t.runs {
			r.batch = readBatch{replyBytes: r.batch.replyBytes}
			if failed {
				r.replies, r.batch = slices.Delete(r.replies, r.inPlace.first, len(r.replies)), readBatch{}
			}
			r.inPlace.marks.Reset()
		}
	}
}

func (t *turn) readsValid() bool {
	return !slices.ContainsFunc(t.runs, func(r *run) bool { return !r.inPlace.valid })
}

// hasAllReads reports whether each read of the turn has its reply.
func (t *turn) hasAllReads() bool {
	return !slices.ContainsFunc(t.runs, func(r *run) bool { return len(r.replies) < len(r.reads) })
}

// inViews calls fn for runs of one group under the lock of its state, for about atOnce reads at a time.
func inViews(runs []*run, fn func(st *store.Store, locks *fsm.Locks, runs []*run)) {
	for len(runs) > 0 {
		n := 0
		for reads := 0; n < len(runs) && reads < atOnce; n++ {
			reads += len(runs[n].reads) - runs[n].inPlace.first
		}
		routing.View(runs[0].group, func(st *store.Store, locks *fsm.Locks) { fn(st, locks, runs[:n]) })
		runs = runs[n:]
	}
}

func executeInPlace(st *store.Store, locks *fsm.Locks, runs []*run) {
	w := newReadWindow(st, locks, runs[0].group.Now().UnixMilli(), 0) // the validation checks for expiry
	for _, r := range runs {
		if !slices.ContainsFunc(r.reads[r.inPlace.first:], readsMoreThanItsKeys) {
			w.add(r)
		}
	}
	w.execute()
	for _, r := range runs {
		p := &r.inPlace
		p.valid = len(r.replies) == len(r.reads) && r.batch.replyBytes+r.batch.othersPart <= BatchReplies &&
			!slices.ContainsFunc(r.replies[p.first:], func(reply kv.Reply) bool { return routing.Retryable(&reply) })
		for i := p.first; p.valid && i < len(r.reads); i++ {
			p.marks.Add(st, r.reads[i].Keys)
		}
	}
}

// readsMoreThanItsKeys reports whether the revisions of a command's keys cannot validate its reply.
func readsMoreThanItsKeys(cmd command.Parsed) bool {
	return cmd.Slot >= shard.Slots || !mayCombine(&cmd) || len(cmd.Spec.Patterns(cmd.Args)) > 0
}

func validateInPlace(ctx context.Context, runs []*run) {
	g := runs[0].group
	roundTime, err := g.ReadIndexForKeys(ctx)
	inViews(runs, func(st *store.Store, locks *fsm.Locks, runs []*run) {
		expiry := newExpiryCheck(st, roundTime)
		for _, r := range runs {
			p := &r.inPlace
			p.valid = p.valid && err == nil && p.marks.Unchanged(g, st, locks)
			for i := p.first; p.valid && i < len(r.reads); i++ {
				p.valid = !expiry.needsTick(&r.reads[i])
			}
		}
	})
}
