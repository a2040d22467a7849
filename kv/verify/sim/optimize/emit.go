package main

import "slices"

// region is a run of segments: the whole function, a loop, or one segment. Loops nest.
type region struct {
	first, last int
	loop        bool
	parts       []*region // nil: it is one segment
	// entries are the segments besides the first one that are reached from outside. If there are any, the region begins
	// with a dispatch on the pc, and every branch to the region sets the pc.
	entries []int
}

func (r *region) contains(segment int) bool { return r.first <= segment && segment <= r.last }

// part returns the index of the part that contains a segment.
func (r *region) part(segment int) int {
	i, _ := slices.BinarySearchFunc(r.parts, segment, func(p *region, segment int) int { return p.last - segment })
	return i
}

// enter records a branch, from outside the region, to one of its segments.
func (r *region) enter(segment int) {
	for ; r.parts != nil; r = r.parts[r.part(segment)] {
		if segment != r.first {
			r.entries = append(r.entries, segment)
		}
	}
}

// dispatches reports whether the pc must be set before control reaches the region's start.
func (r *region) dispatches() bool { return len(r.entries) > 0 }

// regions finds the loops. A loop ends at its last backward jump, or later if a loop within it does.
func (f *function) regions() *region {
	ends := make(map[int]int) // by the loop's first segment
	f.eachJump(func(from, to int) {
		if to <= from {
			ends[to] = from
		}
	})
	next := 0
	var fill func(r *region) *region
	fill = func(r *region) *region {
		for next <= r.last {
			part := &region{first: next, last: next}
			if end, ok := ends[next]; ok {
				delete(ends, next)
				part.loop, part.last = true, end
				fill(part)
			} else {
				next++
			}
			r.parts, r.last = append(r.parts, part), max(r.last, part.last)
		}
		return r
	}
	root := fill(&region{last: len(f.segments) - 1})
	for i := range f.segments {
		if f.resumable(i) {
			root.enter(i)
		}
	}
	f.eachJump(func(from, to int) {
		r := root
		for r.parts != nil && r.contains(from) {
			r = r.parts[r.part(to)]
		}
		r.enter(to)
	})
	return root
}

func (f *function) eachJump(visit func(from, to int)) {
	for from, s := range f.segments {
		for _, in := range s.code {
			if in.op == opJump || in.op == opJumpIf {
				visit(from, in.arg)
			}
		}
	}
}

func optimizeFunction(body []byte) []byte {
	f := parse(body)
	if f == nil {
		return body
	}
	for _, s := range f.segments {
		f.shareChecks(s.code)
	}
	e := &emitter{function: f, out: f.head}
	e.region(f.regions())
	return append(e.out, f.tail...)
}

type emitter struct {
	*function
	out []byte
	// labels has the open blocks within $unwind, innermost last, each with the region to whose start it branches.
	labels []*region
}

func (e *emitter) emit(op byte, immediates ...int) {
	e.out = append(e.out, op)
	for _, n := range immediates {
		e.out = appendNumber(e.out, n)
	}
}

func (e *emitter) open(op byte, target *region) {
	e.emit(op, noResult)
	e.labels = append(e.labels, target)
}

func (e *emitter) end() {
	e.emit(opEnd)
	e.labels = e.labels[:len(e.labels)-1]
}

// pc pushes a segment's pc, as a signed LEB128 number.
func (e *emitter) pc(segment int) {
	pc := e.segments[segment].pc
	e.out = append(e.out, opI32Const, byte(pc)|0x80, byte(pc>>7)|0x80, byte(pc>>14)) //nolint:gosec // a pc has 16 bits
}

func (e *emitter) setPC(target *region, segment int) {
	if target.dispatches() {
		e.pc(segment)
		e.emit(opLocalSet, pcLocal)
	}
}

func (e *emitter) region(r *region) {
	if r.parts == nil {
		e.segment(r.first)
		return
	}
	if r.loop {
		e.open(opLoop, r)
		defer e.end()
	}
	for _, part := range slices.Backward(r.parts) {
		e.open(opBlock, part)
	}
	if r.dispatches() {
		e.dispatch(r)
	}
	for i, part := range r.parts {
		if i > 0 {
			e.setPC(part, part.first)
		}
		e.end()
		e.region(part)
	}
}

// dispatch branches to the part that has the pc. The first segment, which is by far the most frequent, needs no table.
func (e *emitter) dispatch(r *region) {
	e.emit(opLocalGet, pcLocal)
	e.pc(r.first)
	e.emit(opI32Eq)
	e.emit(opBrIf, 0)
	e.open(opBlock, nil) // for a pc that is no entry
	e.emit(opLocalGet, pcLocal)
	e.pc(r.first)
	e.emit(opI32Sub)
	var table []int
	for _, entry := range append(r.entries, r.first) {
		from, to := e.segments[entry].pc, e.segments[entry].pc+1
		if entry+1 < len(e.segments) {
			to = e.segments[entry+1].pc
		}
		for i := from - e.segments[r.first].pc; i < to-e.segments[r.first].pc; i++ {
			table = append(table, make([]int, max(i+1-len(table), 0))...)
			table[i] = 1 + r.part(entry)
		}
	}
	e.emit(opBrTable, slices.Concat([]int{len(table)}, table, []int{0})...)
	e.end()
	e.emit(opUnreachable)
}

func (e *emitter) segment(i int) {
	for _, in := range e.segments[i].code {
		switch in.op {
		case opBlock, opLoop, opIf:
			e.out, e.labels = append(e.out, in.code...), append(e.labels, nil)
		case opEnd:
			e.end()
		case opUnwindIf:
			e.emit(opBrIf, len(e.labels))
		case opJump:
			e.jump(opBr, in.arg)
		case opJumpIf:
			e.jump(opBrIf, in.arg)
		default:
			e.out = append(e.out, in.code...)
		}
	}
}

// jump branches to the innermost label that leads to a segment: a later part that contains it, or the loop that it begins.
func (e *emitter) jump(op byte, segment int) {
	for depth := range e.labels {
		if target := e.labels[len(e.labels)-1-depth]; target != nil && target.contains(segment) {
			e.setPC(target, segment)
			e.emit(op, depth)
			return
		}
	}
}
