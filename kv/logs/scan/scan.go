// Package scan reads logs and finds the events in them that a filter keeps, on
// all cores and in bounded memory: a log is cut into chunks, chunks are searched
// at the same time, and what was found comes out in the order of the log.
package scan

import (
	"context"
	"io"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/source"
)

// Options say what to read and how.
type Options struct {
	Filter *filter.Filter
	Format format.Options
	// All lets every line in the filter's time through; Event.Context is set on
	// those that it does not keep.
	All bool
	// OldestFirst asks the caller that merges the logs to apply merge.OldestFirst to each.
	OldestFirst bool
	// Batch says that nothing is shown before the end, so that the first lines of a pipe may wait for any time.
	Batch bool
	// DetectionDelay is how long they wait otherwise. 0 means a second, which covers the first election of a lab.
	DetectionDelay time.Duration
	Stdin          io.Reader
	// Kept are read in place of the pipes with these paths.
	Kept map[string]io.Reader
}

// Pipe returns what reads a pipe until ctx ends.
func (o *Options) Pipe(ctx context.Context, path string) io.Reader {
	in := o.Kept[path]
	switch {
	case in != nil:
	case path == source.Stdin:
		in = o.Stdin
	default:
		in = source.NewNamedPipe(path)
	}
	return source.NewPipe(ctx, in)
}

const (
	// memory is what all chunks together may take, in bytes.
	memory = 24 << 20
	// A chunk that is larger than the processor's cache is slower to search; one
	// that is small costs more in hand-overs than in searching.
	maxChunk, minChunk = 512 << 10, 16 << 10
	// ahead is how many chunks of a log may be searched or wait to be merged.
	ahead = 3
)

// Scan is a search that is under way.
type Scan struct {
	logs   []*Log
	group  *errgroup.Group
	cancel context.CancelFunc
}

// Start begins to search. The caller must Close the scan.
func Start(ctx context.Context, streams []source.Stream, o Options) *Scan {
	// The end of ctx only ends the input of a pipe: the lines that are held for detection are still searched.
	open, cancelOpen := context.WithCancel(context.WithoutCancel(ctx))
	ctx, cancel := context.WithCancel(ctx)
	g := new(errgroup.Group)
	s := &Scan{group: g, cancel: func() { cancel(); cancelOpen() }}
	// One chunk more of each log is being filled.
	size := max(minChunk, min(maxChunk, memory/(max(1, len(streams))*(ahead+1))))
	work := &searcher{Options: o, open: open, size: size, cores: semaphore.NewWeighted(int64(runtime.GOMAXPROCS(0)))}
	for i, stream := range streams {
		log := &Log{Stream: stream, queue: make(chan chan found, ahead-1), number: i}
		s.logs = append(s.logs, log)
		g.Go(func() error {
			defer close(log.queue)
			work.read(ctx, g, log)
			return nil // a log that cannot be read says so itself; the others are worth reading
		})
	}
	return s
}

// Logs are the searches, in the order of the streams.
func (s *Scan) Logs() []*Log { return s.logs }

// Buffered reports whether there is a log that has another event at hand.
func (s *Scan) Buffered() bool {
	return slices.ContainsFunc(s.logs, func(l *Log) bool { return l.at < len(l.chunk.events) })
}

// Close ends the search and waits for its goroutines.
func (s *Scan) Close() {
	s.cancel()
	// The goroutines return no errors; see Log.Err.
	_ = s.group.Wait()
}

// Log is the search in one stream. Its methods are for one goroutine.
type Log struct {
	Stream source.Stream

	// queue has the chunks in their order; each arrives when it has been searched.
	queue  chan chan found
	number int

	chunk found
	at    int
	lines int
	err   error

	skipped int64 // set before queue is closed
}

// found is what a chunk had.
type found struct {
	events []event.Event
	lines  int // that it had in all
	err    error
}

// Next returns the next event, or nil at the end. It is valid for good.
func (l *Log) Next() *event.Event {
	for {
		if l.at < len(l.chunk.events) {
			l.at++
			return &l.chunk.events[l.at-1]
		}
		l.chunk, l.at = found{}, 0
		chunk, ok := <-l.queue
		if !ok {
			return nil
		}
		l.chunk = <-chunk
		l.lines += l.chunk.lines
		if l.chunk.err != nil && l.err == nil {
			l.err = l.chunk.err
		}
	}
}

// Lines is how many lines were read so far.
func (l *Log) Lines() int { return l.lines }

// Skipped is how many bytes were not read because their lines are of another time. It is
// known when Next has returned nil.
func (l *Log) Skipped() int64 { return l.skipped }

// Err returns the first error that kept a file of the log from being read to
// its end.
func (l *Log) Err() error { return l.err }
