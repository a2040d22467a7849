package scan

import (
	"cmp"
	"time"

	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/source"
)

// The first lines of a pipe or a growing file may be delayed by up to a second, until their form is clear.

// detector finds the format of a log that arrives in pieces. Invariants:
//   - A line is parsed as in a finished file of all lines that had arrived when it was released.
//   - Lines are held during one delay at most, which begins with the first line that needs detection.
type detector struct {
	filter  *filter.Filter
	options format.Options
	node    string
	delay   time.Duration

	sample   []byte
	held     []byte
	deadline time.Time     // zero before the delay begins
	lines    *filter.Lines // nil if the sample has grown
}

func (s *searcher) newDetector(node string) *detector {
	return &detector{filter: s.Filter, options: s.Format, node: node, delay: cmp.Or(s.DetectionDelay, time.Second)}
}

// add takes a copy of whole lines.
func (d *detector) add(chunk []byte) {
	d.held = append(d.held, chunk...)
	if d.full() || len(chunk) == 0 {
		return
	}
	d.sample, d.lines = append(d.sample, chunk[:min(len(chunk), source.SampleBytes-len(d.sample))]...), nil
	if d.deadline.IsZero() && format.NeedsDetection(chunk) {
		d.deadline = time.Now().Add(d.delay)
	}
}

func (d *detector) full() bool { return len(d.sample) == source.SampleBytes }

// holds reports whether there are lines that should wait.
func (d *detector) holds() bool { return len(d.held) > 0 && !d.full() && time.Now().Before(d.deadline) }

// release returns the held lines and their parser.
func (d *detector) release() ([]byte, *filter.Lines) {
	if d.lines == nil {
		d.lines = d.filter.For(format.Detect(d.sample, d.options), d.node, d.sample)
	}
	chunk := d.held
	d.held = nil
	return chunk, d.lines
}
