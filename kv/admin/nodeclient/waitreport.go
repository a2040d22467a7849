package nodeclient

import (
	"context"
	"sync"
	"time"
)

// reportWaitAfter is how long a wait lasts before it is reported to the user.
const reportWaitAfter = time.Second

// waitReporter reports each distinct wait once.
type waitReporter struct {
	mu       sync.Mutex
	report   func(what string)
	reported map[string]bool
}

type waitReporterKey struct{}

// WithWaitReporter returns a context in which waits of more than a second are reported to a callback. The callback runs
// on any goroutine, but never concurrently.
func WithWaitReporter(ctx context.Context, tell func(what string)) context.Context {
	return context.WithValue(ctx, waitReporterKey{}, &waitReporter{report: tell, reported: make(map[string]bool)})
}

// ReportWait marks the start of a wait, for example for "a response from 127.0.0.1:8001". Call end when it is over.
func ReportWait(ctx context.Context, what string) (end func()) {
	w, _ := ctx.Value(waitReporterKey{}).(*waitReporter)
	if w == nil {
		return func() {}
	}
	done := make(chan struct{})
	timer := time.AfterFunc(reportWaitAfter, func() {
		defer close(done)
		w.mu.Lock()
		defer w.mu.Unlock()
		if !w.reported[what] && ctx.Err() == nil {
			w.reported[what] = true
			w.report(what)
		}
	})
	return func() {
		if !timer.Stop() {
			<-done
		}
	}
}
