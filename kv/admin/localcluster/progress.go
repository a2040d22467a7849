package localcluster

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"raftkv/kv/platform/timing"
)

// Delays before a wait is reported. Nodes exit at once, but need a while to elect leaders and to load their data.
const (
	exitNoticeDelay  = time.Second
	readyNoticeDelay = 5 * time.Second
)

// waitTracker records what each node is being waited for, and reports waits that take long.
type waitTracker struct {
	tell    func(string) // may be nil
	telling sync.Mutex   // serializes the calls of tell

	mu   sync.Mutex
	what map[string]nodeWait // by node
}

// nodeWait is the current wait for one node.
type nodeWait struct {
	text        string
	since       time.Time
	noticeDelay time.Duration // until the wait is reported
}

// begin starts reporting long waits. The returned function stops it.
func (w *waitTracker) begin() (end func()) {
	w.what = make(map[string]nodeWait)
	if w.tell == nil {
		return func() {}
	}
	return timing.Background(context.Background(), func(ctx context.Context) {
		ticker := time.NewTicker(exitNoticeDelay / 4)
		defer ticker.Stop()
		var told string
		var at time.Time
		for {
			select {
			case now := <-ticker.C:
				// What is missing changes often while a node starts.
				if text := w.overdue(now); text != "" && text != told && now.Sub(at) >= readyNoticeDelay {
					w.report("waiting for " + text)
					told, at = text, now
				}
			case <-ctx.Done():
				return
			}
		}
	})
}

// report passes a message to the user at once.
func (w *waitTracker) report(text string) {
	w.telling.Lock()
	defer w.telling.Unlock()
	if w.tell != nil {
		w.tell(text)
	}
}

// set records the wait for a node. A new text with the same delay continues the same wait.
func (w *waitTracker) set(id, text string, noticeDelay time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	since := time.Now()
	if old, ok := w.what[id]; ok && old.noticeDelay == noticeDelay {
		since = old.since
	}
	w.what[id] = nodeWait{text, since, noticeDelay}
}

// clear notes that a node is not waited for any more.
func (w *waitTracker) clear(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.what, id)
}

// overdue describes the waits that have exceeded their notice delay.
func (w *waitTracker) overdue(now time.Time) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var texts []string
	for _, id := range slices.Sorted(maps.Keys(w.what)) {
		if a := w.what[id]; now.Sub(a.since) >= a.noticeDelay {
			texts = append(texts, a.text)
		}
	}
	return strings.Join(texts, "; ")
}
