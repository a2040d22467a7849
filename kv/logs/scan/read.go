package scan

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/source"
)

// searcher is what the searches of all logs share.
type searcher struct {
	Options
	open     context.Context // ends with Scan.Close
	size     int             // of a chunk
	cores    *semaphore.Weighted
	machines sync.Pool // *filter.Machine

	mu      sync.Mutex
	buffers []*[]byte // of size, that are free
}

// read puts the files of a log into its queue, chunk after chunk.
func (s *searcher) read(ctx context.Context, g *errgroup.Group, log *Log) {
	var last record
	for i, path := range log.Stream.Files {
		err := s.readFile(ctx, g, log, path, &last)
		if errors.Is(err, fs.ErrNotExist) && i+1 < len(log.Stream.Files) {
			continue // rotated out of existence since it was found
		}
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			failed := make(chan found, 1)
			failed <- found{err: err}
			select {
			case log.queue <- failed:
			case <-ctx.Done():
				return
			}
		}
	}
}

// bounds returns the time that matters in a file whose clocks are not corrected.
func (s *searcher) bounds() (since, until int64) {
	since, until = s.Filter.Since, s.Filter.Until
	if skew := s.Filter.MaxSkew(); skew > 0 {
		if since != math.MinInt64 {
			since -= skew
		}
		if until != math.MaxInt64 {
			until += skew
		}
	}
	return since, until
}

// Detect returns the parser of a file that begins with sample. Times without a year or a
// day are completed by when the file ends.
func Detect(f *source.File, sample []byte, o format.Options) *format.File {
	o.Written = f.Written()
	parser := format.Detect(sample, o)
	if f.Seekable() && parser.HasPartialDates(sample) {
		if last, ok, err := f.Last(parser.Time); ok && err == nil {
			o.Written = last
			return format.Detect(sample, o)
		}
	}
	return parser
}

// seekFrom is the size from which a file is not read whole if only a part of its time
// matters: lines that come too late by more than source.Slack may then be missed. What is
// smaller is read in a moment.
const seekFrom = 256 << 20

// readFile searches a file whose first line may continue last, and leaves there what the
// next file's may.
func (s *searcher) readFile(ctx context.Context, g *errgroup.Group, log *Log, path string, last *record) error {
	open := func() (*source.File, error) { return log.Stream.Open(path, nil) }
	if log.Stream.Piped {
		open = func() (*source.File, error) { return source.OpenPipe(path, s.Pipe(ctx, path)) }
	}
	f, err := open()
	if err != nil {
		return err
	}
	defer f.Close()
	if !f.Seekable() {
		return s.readChunks(ctx, g, log, f, nil, last)
	}
	sample, err := f.Sample()
	if err != nil {
		return err
	}
	parser := Detect(f, sample, s.Format)
	if parser.Undated(sample) {
		return s.readDays(ctx, g, log, f, sample, parser, last)
	}
	if since, until := s.bounds(); f.Size() >= seekFrom {
		from, to, err := f.Span(since, until, parser.Time)
		if err != nil {
			return err
		}
		f.SeekTo(from, to)
		log.skipped += f.Size() - (to - from)
	}
	return s.readChunks(ctx, g, log, f, s.Filter.For(parser, log.Stream.Node, sample), last)
}

// readDays reads a file whose lines have a clock and no date, each day with its own.
func (s *searcher) readDays(ctx context.Context, g *errgroup.Group, log *Log, f *source.File, sample []byte, parser *format.File, last *record) error {
	end, _, err := f.Last(parser.Time)
	if err != nil {
		return err
	}
	days, err := f.Days(end, parser.Time)
	if err != nil {
		return err
	}
	for _, day := range days {
		o := s.Format
		o.Written = day.Last
		f.SeekTo(day.From, day.To)
		if err := s.readChunks(ctx, g, log, f, s.Filter.For(format.Detect(sample, o), log.Stream.Node, sample), last); err != nil {
			return err
		}
	}
	return nil
}

// readChunks searches a file. lines is nil if the format is still to be detected.
func (s *searcher) readChunks(ctx context.Context, g *errgroup.Group, log *Log, f *source.File, lines *filter.Lines, last *record) error {
	chunks := source.NewChunks(f, !log.Stream.Piped)
	var err error
	if lines == nil {
		d := s.newDetector(log.Stream.Node)
		d.options.Written = f.Written()
		err = s.readSample(g, chunks, d, log.Stream.Piped && !s.Batch, func() error {
			chunk, parser := d.release()
			return s.submit(s.open, g, log, chunk, parser, last, func() {})
		})
		lines = d.lines
	}
	for err == nil {
		buf := s.buffer()
		var chunk []byte
		chunk, err = chunks.Next(*buf)
		if err != nil {
			s.giveBack(buf)
			break
		}
		err = s.submit(ctx, g, log, chunk, lines, last, func() { s.giveBack(buf) })
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// readSample reads until the detector is full, and calls release at the end. If the log is live, it also does so for due lines.
func (s *searcher) readSample(g *errgroup.Group, chunks *source.Chunks, d *detector, live bool, release func() error) error {
	var readErr, err error
	for buf := make([]byte, minChunk); !d.full() && readErr == nil && err == nil; {
		var chunk []byte
		arrived := make(chan struct{})
		g.Go(func() error {
			defer close(arrived)
			chunk, readErr = chunks.Next(buf)
			return nil
		})
		if live && len(d.held) > 0 {
			select {
			case <-arrived:
			case <-time.After(time.Until(d.deadline)):
				err = release()
			}
		}
		<-arrived
		d.add(chunk)
	}
	return cmp.Or(err, release(), readErr)
}

// submit queues the search of a chunk, and calls done when its memory is free.
func (s *searcher) submit(
	ctx context.Context, g *errgroup.Group, log *Log, chunk []byte, lines *filter.Lines, last *record, done func(),
) error {
	parts := s.parts(chunk)
	left := new(atomic.Int64) // parts that are not searched yet
	left.Store(int64(len(parts)))
	for _, part := range parts {
		before := *last
		*last = s.behind(part, lines, &before)
		result := make(chan found, 1)
		select {
		case log.queue <- result:
		case <-ctx.Done():
			return ctx.Err()
		}
		g.Go(func() error {
			if err := s.cores.Acquire(ctx, 1); err != nil {
				result <- found{err: err}
				return nil
			}
			defer s.cores.Release(1)
			result <- s.search(part, lines, before, log.number)
			if left.Add(-1) == 0 {
				done()
			}
			return nil
		})
	}
	return nil
}

// shortLine is how long the lines of a chunk are that is searched at once, on average and at the least:
// the event of a line takes more than 160 bytes, however short that is.
const shortLine = 64

// parts cuts a chunk where it has so many lines that their events would take far more memory than itself.
func (s *searcher) parts(chunk []byte) [][]byte {
	most := s.size / shortLine
	if countLines(chunk) <= most {
		return [][]byte{chunk}
	}
	var parts [][]byte
	for len(chunk) > 0 {
		end := 0
		for n := 0; n < most && end < len(chunk); n++ {
			end = min(lineEnd(chunk, end)+1, len(chunk))
		}
		parts = append(parts, chunk[:end])
		chunk = chunk[end:]
	}
	return parts
}

// buffer returns one that was given back, or a new one. sync.Pool would lose them with each
// collection of garbage, and new ones cost more than searching them.
func (s *searcher) buffer() *[]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last := len(s.buffers) - 1; last >= 0 {
		b := s.buffers[last]
		s.buffers = s.buffers[:last]
		return b
	}
	b := make([]byte, s.size)
	return &b
}

func (s *searcher) giveBack(b *[]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.buffers = append(s.buffers, b)
}
