package check

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/verify/history"
)

// A node of before there were watches ends the check of them, and nothing else.
func TestWatchesUnsupported(t *testing.T) {
	r, err := newRun(Config{Out: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	r.watcher.expectDeletion(map[string]string{"check:{x}:counter": "3"})
	r.watcher.markUnsupported()
	r.watcher.expectDeletion(map[string]string{"check:{y}:counter": "3"})
	r.watcher.await(t.Context())
}

// A cluster that has lost writes may never tell of their deletion. Who wants to stop early does not wait for that.
func TestWatcherIsNotAwaitedAfterAViolation(t *testing.T) {
	r := &run{config: Config{StopEarly: true}, report: Report{Checks: newChecks()}, stop: func() {}}
	r.watcher = newWatcher(r)
	r.watcher.expectDeletion(map[string]string{"check:{x}:counter": "3"})
	r.report.wrong(Problem{Check: Counters, Text: "a counter fell"})
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	r.watcher.await(ctx)
	if got := r.report.check(Watches).Result; ctx.Err() != nil || got != history.Undecided {
		t.Errorf("watches are %v, after %v", got, ctx.Err())
	}
}

// After a restart of all nodes a watch may come back only when the keys are deleted. It then gets a reset instead of the deletions.
func TestResetEndsTheWaitForDeletions(t *testing.T) {
	for _, want := range []history.Result{history.Correct, history.Violated} {
		synctest.Test(t, func(t *testing.T) {
			r := &run{report: Report{Checks: newChecks()}}
			r.watcher = newWatcher(r)
			r.watcher.expectDeletion(map[string]string{"check:{x}:counter": "3"})
			if want == history.Correct {
				time.AfterFunc(time.Second, r.watcher.reset)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			r.watcher.await(ctx)
			if got := r.report.check(Watches); got.Result != want {
				t.Errorf("watches are %+v, not %v", got, want)
			}
		})
	}
}

// An interrupted run, or a cluster that does not serve, leaves the watch no time for its last changes.
func TestUnfinishedWatchIsUndecided(t *testing.T) {
	for name, end := range map[string]func(*run, context.CancelFunc){
		"interrupted": func(_ *run, interrupt context.CancelFunc) { time.AfterFunc(time.Second, interrupt) },
		"not serving": func(r *run, _ context.CancelFunc) { r.report.wrong(Problem{Check: Serving, Text: "no leader"}) },
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &run{report: Report{Checks: newChecks()}}
			r.watcher = newWatcher(r)
			r.watcher.expectDeletion(map[string]string{"check:{x}:counter": "3"})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			end(r, cancel)
			r.watcher.await(ctx)
			if got := r.report.check(Watches); got.Result != history.Undecided {
				t.Errorf("%s: watches are %+v", name, got)
			}
		})
	}
}
