package main

import (
	"bytes"
	"io"
	"sync"
)

// orderedOutput prints the output of parallel runs in the order in which they began. The oldest open section writes directly, and
// later ones are buffered, so no run waits for another.
type orderedOutput struct {
	mu       sync.Mutex // also guards the sections
	out      io.Writer
	sections []*outputSection
}

// outputSection is the output of one run.
type outputSection struct {
	parent *orderedOutput
	buffer bytes.Buffer
	closed bool
}

// open appends a section. The caller must close it.
func (o *orderedOutput) open() *outputSection {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := &outputSection{parent: o}
	o.sections = append(o.sections, s)
	return s
}

func (o *orderedOutput) flush() error {
	for ; len(o.sections) > 0; o.sections = o.sections[1:] {
		first := o.sections[0]
		if _, err := first.buffer.WriteTo(o.out); err != nil || !first.closed {
			return err
		}
	}
	return nil
}

func (s *outputSection) Write(p []byte) (int, error) {
	s.parent.mu.Lock()
	defer s.parent.mu.Unlock()
	s.buffer.Write(p)
	return len(p), s.parent.flush()
}

func (s *outputSection) Close() error {
	s.parent.mu.Lock()
	defer s.parent.mu.Unlock()
	s.closed = true
	return s.parent.flush()
}
