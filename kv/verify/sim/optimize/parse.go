package main

import "slices"

// Opcodes.
const (
	opUnreachable = 0x00
	opNop         = 0x01
	opBlock       = 0x02
	opLoop        = 0x03
	opIf          = 0x04
	opEnd         = 0x0b
	opBr          = 0x0c
	opBrIf        = 0x0d
	opBrTable     = 0x0e
	opLocalGet    = 0x20
	opLocalSet    = 0x21
	opI32Const    = 0x41
	opI32Eq       = 0x46
	opI32Sub      = 0x6b

	typeI32  = 0x7f
	noResult = 0x40 // the type of a block
	pcLocal  = 0    // the parameter that selects the place at which a function resumes
)

// Pseudo-opcodes, for branches that leave a segment.
const (
	opJump     = 0x100 + iota // to the segment in arg
	opJumpIf                  // likewise
	opUnwindIf                // after a call that has parked the goroutine
)

type instruction struct {
	op, arg int // arg is the last immediate
	code    []byte
}

// segment is the code between two targets of the function's table. Control falls from one segment into the next.
type segment struct {
	pc   int // its first index in the table
	code []instruction
}

// function is a function body as Go lays it out:
//
//	head; [block $unwind]; [loop $jump]; block ... block; local.get $pc; br_table; end SEGMENT ... end SEGMENT; [end $jump]; tail
type function struct {
	head, tail []byte // head includes the block $unwind, and tail its end
	segments   []segment
	locals     int
}

func (r *reader) instruction() instruction {
	start := r.rest
	in := instruction{op: int(r.byte())}
	switch op := in.op; {
	case op >= opBlock && op <= opIf, op == opBr, op == opBrIf, op == opCall, op >= opLocalGet && op <= 0x24, op >= 0x3f && op <= 0x42:
		in.arg = r.number()
	case op == 0x11, op >= 0x28 && op <= 0x3e: // call_indirect, loads and stores
		r.number()
		in.arg = r.number()
	case op == 0x43, op == 0x44: // float constants
		r.take(4 << (op - 0x43))
	case op == 0xfc:
		r.take(map[int]int{10: 2, 11: 1}[r.number()]) // memory.copy, memory.fill; Go's others have no immediates
	case op <= opNop, op == 0x05, op == opEnd, op == opBrTable, op == 0x0f, op == 0x1a, op == 0x1b, op >= 0x45 && op <= 0xc4:
	default:
		r.fail()
	}
	in.code = start[:len(start)-len(r.rest)]
	return in
}

// parse returns nil for a function of another shape.
func parse(body []byte) *function {
	r := &reader{rest: body}
	f := &function{locals: 1} // the pc
	declarations := r.number()
	start := r.rest
	for i := 0; i < declarations && !r.failed; i++ {
		f.locals += r.number()
		r.byte()
	}
	f.head = append(appendNumber(nil, declarations+1), start[:len(start)-len(r.rest)]...)
	f.head = append(appendNumber(f.head, f.locals), typeI32) // the temporaries
	start = r.rest
	for len(r.rest) > 0 && r.rest[0] != opBlock && r.rest[0] != opLoop {
		if op := r.instruction().op; op < opLocalGet {
			return nil
		}
	}
	f.head = append(f.head, start[:len(start)-len(r.rest)]...)
	var opened []int
	in := r.instruction()
	for ; in.op == opBlock || in.op == opLoop; in = r.instruction() {
		opened = append(opened, in.op)
	}
	if in.op != opLocalGet || in.arg != pcLocal || r.instruction().op != opBrTable {
		return nil
	}
	var table []int
	for n := r.number(); n >= 0 && !r.failed; n-- {
		if table = append(table, r.number()); table[len(table)-1] == len(f.segments) {
			f.segments = append(f.segments, segment{pc: len(table) - 1})
		}
	}
	if r.instruction().op != opEnd || len(f.segments) != slices.Max(table)+1 || len(f.segments) > len(opened) {
		return nil
	}
	outer := opened[:len(opened)-len(f.segments)]
	if len(outer) > 0 && outer[0] == opBlock {
		f.head = append(f.head, opBlock, noResult)
	}
	for i := range f.segments {
		rest := r.rest
		if f.segments[i].code = parseSegment(r, opened[:len(opened)-i-1], len(outer), table); r.failed {
			return nil
		}
		if f.tail = r.rest; i == len(f.segments)-1 && !slices.Contains(outer, opLoop) {
			f.tail = rest[len(rest)-len(r.rest)-1:] // its end is not the loop's
		}
	}
	return f
}

// parseSegment reads up to the end of the innermost of the open blocks, of which the first outer ones are $unwind and $jump.
func parseSegment(r *reader, open []int, outer int, table []int) (code []instruction) {
	for depth := 0; !r.failed; {
		in, n := r.instruction(), len(code)
		switch target := len(open) - 1 - (in.arg - depth); {
		case in.op >= opBlock && in.op <= opIf:
			depth++
		case in.op == opEnd && depth == 0:
			return code
		case in.op == opEnd:
			if depth--; n >= 2 && code[n-2].op == opIf && code[n-1].op == opJump {
				code, in = code[:n-2], instruction{op: opJumpIf, arg: code[n-1].arg}
			}
		case in.op == opBrTable:
			r.fail()
		case in.op != opBr && in.op != opBrIf, in.arg < depth:
		case target < 0 || target >= outer:
			r.fail()
		case in.op == opBrIf && open[target] == opBlock:
			in.op = opUnwindIf
		case in.op == opBr && open[target] == opLoop && n >= 2 && setsPC(code[n-2], code[n-1], len(table)):
			code, in = code[:n-2], instruction{op: opJump, arg: table[code[n-2].arg]}
		default:
			r.fail()
		}
		if in.op != opNop {
			code = append(code, in)
		}
	}
	return nil
}

func setsPC(constant, set instruction, limit int) bool {
	return constant.op == opI32Const && constant.arg < limit && set.op == opLocalSet && set.arg == pcLocal
}

// resumable reports whether Go's runtime may enter the function at a segment: at its start, after a call, or at a call of
// runtime.deferreturn after a recovered panic.
func (f *function) resumable(i int) bool {
	const bareCall = 13 // instructions of a call without arguments
	endsInCall := func(s segment) bool { return len(s.code) > 0 && s.code[len(s.code)-1].op == opUnwindIf }
	return i == 0 || endsInCall(f.segments[i-1]) || endsInCall(f.segments[i]) && len(f.segments[i].code) <= bareCall
}
