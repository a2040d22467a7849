package scan

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/source"
)

// maxWaiting bounds how many events of a log wait for those of others.
const maxWaiting = 10_000

// tail reads one log to its end, and on as it grows.
type tail struct {
	ctx      context.Context
	stream   source.Stream
	searcher *searcher
	number   int
	patience time.Duration // with a last line that has no end

	// older are the files to read before the one that is written to.
	older []string
	days  []string // names of source.Dated that were among them
	// chain are files that came after now, open: their names change.
	chain []*os.File
	looks int           // at a rotation that is under way
	seen  []os.FileInfo // at the last of them
	// now is the open file: an older one, or that which is written to.
	now     *os.File
	growing *source.Growing // reads now
	packed  *source.File    // an older file, instead of now
	rest    []byte
	// still is when a file ended first with what is in rest; zero if it has grown since.
	still    time.Time
	parts    source.Parts
	detector *detector // of the file at hand
	live     bool      // the lines that were there at the start have been read
	last     record

	// input is the pipe, if the log is one; ended is set when that is.
	input *input
	ended bool
	// console is set if the log is one.
	console *source.Console

	count   int // of lines that were read
	events  []event.Event
	waiting []waiting
	err     error
}

// waiting is an event that was read a moment ago.
type waiting struct {
	event *event.Event
	since time.Time
}

func newTail(ctx context.Context, s source.Stream, work *searcher, number int) *tail {
	t := &tail{ctx: ctx, stream: s, searcher: work, number: number, detector: work.newDetector(s.Node)}
	if s.Console {
		t.console = &source.Console{Path: s.Path}
	}
	for _, path := range s.Files {
		if path != s.Path {
			t.older = append(t.older, path)
		}
	}
	for _, path := range t.older {
		if name, ok := source.Dated(path); ok {
			t.days = append(t.days, name)
		}
	}
	return t
}

// Next returns the next event, nil if there is none for now, or ctx has ended: in a large file it may
// be far to the next one.
func (t *tail) Next() *event.Event {
	for len(t.events) == 0 {
		if t.ctx.Err() != nil {
			return nil
		}
		more := t.fill()
		if t.detector.full() || !more && (!t.detector.holds() || t.ended || !t.live && t.input == nil) {
			t.release()
		}
		if !more && len(t.events) == 0 {
			t.live = true
			return nil
		}
	}
	e := &t.events[0]
	t.events = t.events[1:]
	return e
}

// wait takes what is there into the events that wait.
func (t *tail) wait(now time.Time) {
	for len(t.waiting) < maxWaiting {
		e := t.Next()
		if e == nil {
			return
		}
		t.waiting = append(t.waiting, waiting{e, now})
	}
}

// fill reads on and reports whether there was anything. An error ends only the
// file at hand.
func (t *tail) fill() bool {
	switch {
	case t.input != nil:
		return t.listen()
	case t.console != nil:
		return t.hear()
	}
	if t.now == nil && t.packed == nil && !t.open() {
		return false
	}
	text, err := t.read()
	t.err = cmp.Or(t.err, err)
	if len(text) == 0 {
		return t.atEnd(err != nil) || t.halts()
	}
	buf := append(t.rest, text...)
	source.EndLines(buf)
	t.still = time.Time{}
	end := bytes.LastIndexByte(buf, '\n') + 1
	if end == 0 && len(buf) >= maxPartial {
		end = len(buf)
	}
	lines, left := t.parts.Join(buf[:end])
	t.rest = append(bytes.Clone(left), buf[end:]...)
	t.detector.add(lines)
	return true
}

// read returns more of the open file, or nothing at its end.
func (t *tail) read() ([]byte, error) {
	if t.growing != nil {
		return t.growing.Next()
	}
	buf := make([]byte, tailChunk)
	n, err := t.packed.Read(buf)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return buf[:n], err
}

// listen takes what has come through the pipe.
func (t *tail) listen() bool {
	select {
	case chunk, ok := <-t.input.chunks:
		if !ok {
			if !t.ended {
				t.err = errors.Join(t.err, t.input.err)
			}
			t.ended = true
			return false
		}
		t.detector.add(chunk)
		return true
	default:
		return false
	}
}

// hear takes what a console tells of processes that have ended.
func (t *tail) hear() bool {
	if !t.console.Changed() {
		return false
	}
	text, err := t.console.Text()
	t.err = cmp.Or(t.err, err) // it is tried again and again
	t.detector.add(text)
	return len(text) > 0
}

// maxPartial bounds a line that does not end.
const maxPartial = 4 << 20

// release finds the events of the lines that the detector holds.
func (t *tail) release() {
	if len(t.detector.held) == 0 {
		return
	}
	chunk, lines := t.detector.release()
	before := t.last
	t.last = t.searcher.behind(chunk, lines, &before)
	f := t.searcher.search(chunk, lines, before, t.number)
	t.count += f.lines
	if len(t.events) == 0 {
		t.events = f.events
	} else {
		t.events = append(t.events, f.events...)
	}
}

// atEnd sees whether the file that was read to its end is the one that is still
// written to. It reports whether there is more to read.
func (t *tail) atEnd(failed bool) bool {
	if t.packed != nil {
		t.next()
		return true
	}
	mine, err := t.now.Stat()
	if err != nil {
		t.next()
		return true
	}
	if t.growing.Overwritten() || mine.Size() < t.growing.Offset() {
		t.finishFile()
		t.begin(t.now, 0)
		return true
	}
	if mine.Size() > t.growing.Offset() && !failed {
		return true
	}
	if len(t.chain) > 0 {
		t.next()
		return true
	}
	current, err := os.Stat(t.stream.Path)
	if err != nil && len(t.older) > 0 { // the next day's
		t.next()
		return true
	}
	if err != nil || os.SameFile(mine, current) {
		return false
	}
	// Rotated, perhaps more than once. What was written between the last read and
	// the rename is read by now only if nothing came after the size was looked at.
	if again, err := t.now.Stat(); err == nil && again.Size() > t.growing.Offset() && !failed {
		return true
	}
	younger, ok := t.younger(mine)
	if !ok {
		return false // a rotation is under way: look again at the next poll
	}
	t.next()
	t.chain = younger
	return true
}

// halts takes a last line without an end once nothing has come for a while: a process that died within it
// writes no more. If one does go on, the rest is a line of its own.
func (t *tail) halts() bool {
	switch {
	case len(t.rest) == 0:
		return false
	case t.still.IsZero():
		t.still = time.Now()
		return false
	case time.Since(t.still) < t.patience:
		return false
	}
	t.flush()
	return true
}

// end takes a last line without an end if the file was read up to there.
func (t *tail) end() {
	atEnd := !t.still.IsZero()
	if t.now != nil {
		info, err := t.now.Stat()
		atEnd = err == nil && info.Size() == t.growing.Offset()
	}
	if atEnd {
		t.finishFile()
	}
	t.release()
}

// next ends the file at hand.
func (t *tail) next() {
	t.finishFile()
	t.closeFile()
}

// finishFile takes all that was read of a file. The next one may have another format.
func (t *tail) finishFile() {
	if t.growing != nil {
		rest, err := t.growing.Finish()
		t.rest, t.err = append(t.rest, rest...), cmp.Or(t.err, err)
	}
	t.flush()
	t.detector = t.searcher.newDetector(t.stream.Node)
}

// flush takes a last line that has no end.
func (t *tail) flush() {
	t.detector.add(t.rest)
	t.rest, t.still = nil, time.Time{}
	t.release()
}

// close lets go of all files.
func (t *tail) close() {
	t.closeFile()
	for _, f := range t.chain {
		_ = f.Close() // only read
	}
	t.chain = nil
}

func (t *tail) closeFile() {
	if t.packed != nil {
		t.packed.Close()
	}
	if t.now != nil {
		t.growing.Close()
		// Only read: an error of close could not matter.
		_ = t.now.Close()
	}
	t.packed, t.now, t.growing = nil, nil, nil
}
