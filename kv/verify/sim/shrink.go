package sim

import (
	"context"
	"slices"
	"time"

	"raftkv/kv/verify/check"
	"raftkv/kv/verify/sim/trial"
)

const (
	// timings is how often a candidate runs. Any change shifts the timing of all that follows, so a smaller trial that
	// can fail may still pass once.
	timings = 2
	// aftermath is how long clients work on after the last fault of a shortened trial.
	aftermath = 2 * time.Second
)

// Shrink reduces a failed trial to the faults, workloads and clients that its first problem needs, by delta debugging. It
// makes at most budget runs, and calls progress, which may be nil, with each smaller failure. When ctx ends it returns
// the smallest one so far.
func (m *Module) Shrink(ctx context.Context, failed *Result, budget int, progress func(*Result)) *Result {
	s := &shrinker{module: m, ctx: ctx, best: failed, check: failed.Problems[0].Check, budget: budget, progress: progress}
	removeChunks(s, func(t *trial.Trial) *[]trial.Fault { return &t.Faults }, 0)
	removeChunks(s, func(t *trial.Trial) *[]check.Workload { return &t.Workloads }, 1)
	for t := s.best.Trial; t.Clients > 1; t = s.best.Trial {
		if t.Clients = (t.Clients + 1) / 2; !s.try(t) {
			break
		}
	}
	return s.best
}

type shrinker struct {
	module   *Module
	ctx      context.Context
	best     *Result
	check    string // that must still fail
	budget   int
	progress func(*Result)
}

// try reports whether a candidate fails in the same way. It is then the best.
func (s *shrinker) try(t trial.Trial) bool {
	for range timings {
		if s.budget--; s.budget < 0 {
			return false
		}
		r, err := s.module.Run(s.ctx, t)
		if err != nil {
			return false
		}
		if i := slices.IndexFunc(r.Problems, func(p check.Problem) bool { return p.Check == s.check }); i >= 0 {
			r.Problems[0], r.Problems[i] = r.Problems[i], r.Problems[0]
			if s.best = r; s.progress != nil {
				s.progress(r)
			}
			return true
		}
		t.Timing++
	}
	return false
}

// removeChunks removes ever smaller parts of a list, and leaves at least keep elements. It begins at the end, because a
// run without its last faults is the same up to them.
func removeChunks[T any](s *shrinker, list func(*trial.Trial) *[]T, keep int) {
	for size := len(*list(&s.best.Trial)); size > 0; size /= 2 {
		for end := len(*list(&s.best.Trial)); end > 0; end -= size {
			t := s.best.Trial
			*list(&t) = slices.Delete(slices.Clone(*list(&t)), max(end-size, 0), end)
			if len(*list(&t)) >= keep {
				s.try(shorten(t))
			}
		}
	}
}

// shorten ends a trial soon after its last fault, which also makes the next runs cheaper.
func shorten(t trial.Trial) trial.Trial {
	var end time.Duration
	for _, f := range t.Faults {
		end = max(end, f.At+f.Longest())
	}
	t.Length = min(t.Length, end+aftermath)
	return t
}
