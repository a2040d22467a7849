package scan

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/merge"
	"raftkv/kv/logs/source"
)

// Listener hears of events as they come.
type Listener interface {
	// Event takes an event and reports whether it wants more.
	Event(e *event.Event) bool
	// Idle is called when nothing more is there for now; it reports likewise.
	Idle() bool
}

// Following says what Follow reads.
type Following struct {
	Options
	// Find lists the logs. It is called again and again: nodes may be added.
	Find func() ([]source.Stream, error)
	// Poll is how often files are looked at, and Hold how long an event waits
	// for earlier ones of other logs. 0 means 50 and 150 milliseconds.
	Poll, Hold time.Duration
	// Halt is after how long a last line counts as whole that has no end. 0 means 5 seconds: a program
	// that collects what it writes may leave one for a while.
	Halt time.Duration
}

const (
	defaultPoll = 50 * time.Millisecond
	defaultHold = 150 * time.Millisecond
	defaultHalt = 5 * time.Second
	// tailChunk is how much is read of a log at once. Of each log the events of one chunk wait to be merged.
	tailChunk = 64 << 10
	// findEvery is how many polls pass between two looks for new logs.
	findEvery = 10
)

// Follow reports all events that are in the logs, merged, and then those that
// are appended, until ctx ends, or all pipes if there is nothing else. Files may be rotated,
// truncated, removed and made anew meanwhile. Files are looked at, not watched: that works on every file
// system, and asks little. It returns how many lines it has read.
func Follow(ctx context.Context, o Following, to Listener) (lines int, err error) {
	if o.Poll == 0 {
		o.Poll = defaultPoll
	}
	if o.Hold == 0 {
		o.Hold = defaultHold
	}
	if o.Halt == 0 {
		o.Halt = defaultHalt
	}
	ctx, cancel := context.WithCancel(ctx)
	group, ctx := errgroup.WithContext(ctx)
	f := &follower{Following: o, ctx: ctx, searcher: &searcher{Options: o.Options, size: tailChunk}}
	f.listen = func(path string) *input { return newInput(ctx, group, path, o.Pipe(ctx, path)) }
	defer func() {
		cancel()
		_ = group.Wait() // its goroutines return no errors
		f.close()
	}()
	if err := f.find(); err != nil {
		return 0, err
	}
	alive := true
	merge.Merge(f.tails, func(e *event.Event) bool {
		alive = to.Event(e) && ctx.Err() == nil
		return alive
	})
	tick := time.NewTicker(o.Poll)
	defer tick.Stop()
	for n := 1; alive && to.Idle() && !f.ended(); n++ {
		select {
		case <-ctx.Done():
			f.finish(to)
			return f.lines(), f.err()
		case <-tick.C:
		}
		if n%findEvery == 0 {
			// A folder that cannot be listed now may be listed later.
			_ = f.find()
		}
		alive = f.poll(time.Now(), to)
	}
	return f.lines(), f.err()
}

// follower is the state of Follow.
type follower struct {
	Following
	ctx      context.Context
	searcher *searcher
	tails    []*tail
	listen   func(path string) *input // to a pipe
}

// ended reports whether nothing can come any more.
func (f *follower) ended() bool {
	return !slices.ContainsFunc(f.tails, func(t *tail) bool { return !t.ended || len(t.waiting) > 0 })
}

// find begins to follow logs that were not there before.
func (f *follower) find() error {
	streams, err := f.Find()
	if err != nil {
		return err
	}
	known := make(map[string]*tail, len(f.tails))
	for _, t := range f.tails {
		known[t.stream.Path] = t
	}
	for _, s := range streams {
		if t := known[s.Path]; t != nil {
			t.dated(s.Files)
		} else {
			t := newTail(f.ctx, s, f.searcher, len(f.tails))
			t.patience = f.Halt
			if s.Piped {
				t.input = f.listen(s.Path)
			}
			f.tails = append(f.tails, t)
		}
	}
	return nil
}

// poll reads what is new and reports what has waited long enough.
func (f *follower) poll(now time.Time, to Listener) bool {
	for _, t := range f.tails {
		t.wait(now)
	}
	if slices.ContainsFunc(f.tails, func(t *tail) bool { return t.detector.holds() }) {
		return true // the held lines may be the earliest
	}
	return f.report(now, to)
}

// finish reports what was read and still waits, and last lines without an end.
func (f *follower) finish(to Listener) {
	for _, t := range f.tails {
		t.end()
		for i := range t.events {
			t.waiting = append(t.waiting, waiting{event: &t.events[i]})
		}
		t.events = nil
	}
	f.report(time.Now().Add(f.Hold), to) // nothing waits any longer
}

// report reports what has waited long enough, and what is earlier.
func (f *follower) report(now time.Time, to Listener) bool {
	for {
		var first *tail
		due := false // one that waits for the first, whose clock may be hours behind
		for _, t := range f.tails {
			if len(t.waiting) == 0 {
				continue
			}
			due = due || now.Sub(t.waiting[0].since) >= f.Hold || len(t.waiting) >= maxWaiting
			if first == nil || t.waiting[0].event.Time < first.waiting[0].event.Time {
				first = t
			}
		}
		if !due {
			return true
		}
		e := first.waiting[0].event
		first.waiting = first.waiting[1:]
		if !to.Event(e) {
			return false
		}
	}
}

// lines is how many were read.
func (f *follower) lines() (n int) {
	for _, t := range f.tails {
		n += t.count
	}
	return n
}

func (f *follower) err() error {
	var errs []error
	for _, t := range f.tails {
		errs = append(errs, t.err)
	}
	return errors.Join(errs...)
}

func (f *follower) close() {
	for _, t := range f.tails {
		t.close()
	}
}
