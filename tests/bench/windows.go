package main

import (
	"slices"
	"time"
)

// window is a span of time.
type window struct{ start, end time.Time }

// overlaps tells whether w and o have a moment in common.
func (w window) overlaps(o window) bool { return o.start.Before(w.end) && w.start.Before(o.end) }

// overlapsAny tells whether w has a moment in common with any of some others.
func (w window) overlapsAny(others []window) bool { return slices.ContainsFunc(others, w.overlaps) }
