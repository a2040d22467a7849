package check

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"raftkv/kv"
	kvclient "raftkv/kv/client"
	"raftkv/kv/verify/history"
)

// watcher watches the keys of all windows. For an append-only key it must receive every step in order: each number of a
// counter, each token of a list.
type watcher struct {
	run *run

	mu          sync.Mutex
	values      map[string]string // as last reported by the watch
	final       map[string]string // final values of keys whose deletion is expected
	changes     int
	resets      int
	unsupported bool          // the cluster's release has no watches
	removed     chan struct{} // capacity 1
}

func newWatcher(r *run) *watcher {
	return &watcher{run: r, values: make(map[string]string), final: make(map[string]string), removed: make(chan struct{}, 1)}
}

// watch runs until ctx ends. It calls began once no change can be missed.
func (w *watcher) watch(ctx context.Context, began func()) {
	c, err := w.run.newGoClient()
	if err != nil {
		began()
		return
	}
	defer c.Close()
	begun := false
	state := false // the watch is sending the current state, not changes
	for change, err := range c.Watch(ctx, fmt.Sprintf("check:{%x-", w.run.identity), kvclient.WatchOptions{State: true}) {
		switch {
		case err != nil && ctx.Err() == nil && !begun:
			w.markUnsupported()
		case err != nil && ctx.Err() == nil:
			w.reportViolation("it ended: %v", err)
		case err != nil:
		case change.Kind == kv.ChangeReset:
			state = true
			w.reset()
		case change.Kind == kv.ChangeCurrent:
			state, begun = false, true
			began()
		default:
			w.onChange(&change, state)
		}
	}
	began()
}

// reset discards the known values: the watch fell behind the retained changes.
func (w *watcher) reset() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.values)
	clear(w.final)
	w.resets++
	w.wake()
}

// wake makes await count the expected deletions again. It must follow each removal from final by the watch.
func (w *watcher) wake() {
	select {
	case w.removed <- struct{}{}:
	default:
	}
}

// onChange checks one change.
func (w *watcher) onChange(change *kv.Change, state bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	key, before := change.Key, w.values[change.Key]
	if !isAppendOnly(key) {
		return
	}
	if !state {
		w.changes++
	}
	if change.Kind != kv.ChangeSet {
		// A write that was in flight during the final read may have taken effect after it.
		if final, expected := w.final[key]; expected && stepsBetween(key, final, before) < 0 {
			w.reportViolation("%s was deleted with the value %.80q, but the last value received was %.80q", key, final, before)
		}
		delete(w.values, key)
		delete(w.final, key)
		w.wake()
		return
	}
	if !state && !w.follows(key, before, change.Value) {
		w.reportViolation("%s changed to %.80q directly after %.80q, without the steps between", key, change.Value, before)
	}
	w.values[key] = change.Value
}

// follows reports whether value is one step after before. Lock holders write with scripts, and concurrent scripts may
// be merged into one change.
func (w *watcher) follows(key, before, value string) bool {
	steps := stepsBetween(key, before, value)
	together := 1
	if w.run.mix.locks && !strings.Contains(key, "}:list") {
		together = lockClients
	}
	return steps >= 1 && steps <= together
}

// isAppendOnly reports whether clients only increment or append to a key.
func isAppendOnly(key string) bool {
	_, name, _ := strings.Cut(key, "}:")
	return name == "counter" || name == "diary" || strings.HasPrefix(name, "list")
}

// stepsBetween returns how often something was added to a key between two values, or -1.
func stepsBetween(key, before, value string) int {
	if strings.HasSuffix(key, "}:counter") {
		from, _ := strconv.Atoi(before)
		if to, err := strconv.Atoi(value); err == nil && to >= from {
			return to - from
		}
		return -1
	}
	added, ok := strings.CutPrefix(value, before)
	if !ok {
		return -1
	}
	return len(token.FindAllString(added, -1))
}

// expectDeletion records the final values of keys that are about to be deleted.
func (w *watcher) expectDeletion(final map[string]string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.unsupported {
		return
	}
	for key, value := range final {
		if isAppendOnly(key) {
			w.final[key] = value
		}
	}
}

// cancelExpectedDeletion undoes expectDeletion.
func (w *watcher) cancelExpectedDeletion(final map[string]string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for key := range final {
		delete(w.final, key)
	}
}

// await waits until all expected deletions have arrived. Those that are missing at the deadline of ctx are a violation.
func (w *watcher) await(ctx context.Context) {
	for {
		ended := ctx.Err()
		w.mu.Lock()
		missing := len(w.final)
		w.mu.Unlock()
		if missing == 0 || w.stopsEarly(errors.Is(ended, context.Canceled)) {
			return
		}
		if ended != nil {
			w.reportViolation("the deletion of %d keys was not received", missing)
			return
		}
		select {
		case <-w.removed:
		case <-ctx.Done():
		}
	}
}

// stopsEarly gives up the verdict on watches if the run is interrupted or the cluster does not serve. It also does so if the
// run is to stop at a violation and has one: a cluster that has lost writes may never report their deletion.
func (w *watcher) stopsEarly(interrupted bool) bool {
	w.run.mu.Lock()
	defer w.run.mu.Unlock()
	report := &w.run.report
	stops := interrupted || report.check(Serving).Result == history.Violated || w.run.config.StopEarly && len(report.Problems) > 0
	if stops {
		report.undecided(Watches, "the run stopped before the last changes were received")
	}
	return stops
}

// markUnsupported drops this check, because the cluster's release has no watches.
func (w *watcher) markUnsupported() {
	w.mu.Lock()
	w.unsupported = true
	clear(w.final)
	w.mu.Unlock()
	w.wake()
	w.run.mu.Lock()
	defer w.run.mu.Unlock()
	w.run.report.drop(Watches)
}

func (w *watcher) reportViolation(format string, args ...any) {
	w.run.mu.Lock()
	defer w.run.mu.Unlock()
	w.run.report.wrong(Problem{Check: Watches, Text: "a watch missed something: " + fmt.Sprintf(format, args...)})
	if w.run.config.StopEarly {
		w.run.stop()
	}
}

// summarize writes the number of changes into the report.
func (w *watcher) summarize() {
	w.mu.Lock()
	changes := w.changes
	text := fmt.Sprintf("%d changes received, each once and in order", w.changes)
	if w.resets > 1 {
		text += fmt.Sprintf("; reset %d× after falling behind", w.resets-1)
	}
	w.mu.Unlock()
	w.run.mu.Lock()
	defer w.run.mu.Unlock()
	if changes > 0 {
		w.run.report.markExercised(Watched)
	}
	for i := range w.run.report.Checks {
		if c := &w.run.report.Checks[i]; c.Name == Watches && c.Result == history.Correct {
			c.Detail = text
		}
	}
}
