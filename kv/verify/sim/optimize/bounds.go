package main

import "slices"

// wazero checks the bounds of each access to memory, unless it has checked a larger offset from the very same value. Go
// computes each address anew, so that most of the machine code would be such checks. shareChecks lets the accesses
// through one pointer use one temporary, whose largest offset is checked first.

const (
	opCall      = 0x10
	opDrop      = 0x1a
	opLocalTee  = 0x22
	opGlobalGet = 0x23
	opGlobalSet = 0x24
	opFirstLoad = 0x28
	opLoadByte  = 0x2d
	opStore     = 0x36 // the first of them
	opLastStore = 0x3e
	opWrap      = 0xa7

	spLocal    = 1
	returnSize = 8 // of the return address that a call pushes
)

// accessSizes has the bytes of each load and store, from opFirstLoad on.
var accessSizes = []int{4, 8, 4, 8, 1, 1, 2, 2, 1, 1, 2, 2, 4, 4, 4, 8, 4, 8, 1, 2, 1, 2, 4}

// pointer is one value of a local, with the accesses through it.
type pointer struct {
	local    int
	accesses []access
}

// access is a load or store, with the instructions that compute its address. All are indexes into a segment's code.
type access struct {
	pointer      *pointer
	from, to, at int
	shift        int // of the address against the temporary
}

// findPointers simulates the operand stack. It lists only accesses that all happen if the first one does, but for those
// to the stack frame, which are always in bounds.
func findPointers(code []instruction) (all []*pointer) {
	var stack []access
	pop := func() (top access) {
		if len(stack) > 0 {
			top, stack = stack[len(stack)-1], stack[:len(stack)-1]
		}
		return top
	}
	current, depth, spShift := make(map[int]*pointer), 0, returnSize
	for i, in := range code {
		switch op := in.op; {
		case op == opLocalGet && depth == 0:
			if current[in.arg] == nil {
				current[in.arg] = &pointer{local: in.arg}
				all = append(all, current[in.arg])
			}
			stack = append(stack, access{pointer: current[in.arg], from: i, to: i})
			if in.arg == spLocal {
				stack[len(stack)-1].shift = spShift
			}
		case op == opWrap && len(stack) > 0 && stack[len(stack)-1].to == i-1:
			stack[len(stack)-1].to = i
		case op >= opFirstLoad && op <= opLastStore:
			if op >= opStore {
				pop()
			}
			if a := pop(); a.pointer != nil && (a.pointer.local == spLocal) == (a.from == a.to) {
				a.at = i
				a.pointer.accesses = append(a.pointer.accesses, a)
			}
			if op < opStore {
				stack = append(stack, access{})
			}
		case op == opLocalTee && in.arg == spLocal && depth == 0 && spShift > 0 && current[spLocal] != nil && pushesReturn(code[:i]):
			spShift = 0
			stack = append(stack[:0], access{})
		case op == opLocalSet || op == opLocalTee:
			if delete(current, in.arg); in.arg == spLocal {
				spShift = returnSize
			}
			if pop(); op == opLocalTee {
				stack = append(stack, access{})
			}
		case op == opLocalGet, op == opGlobalGet, op >= opI32Const && op <= 0x44:
			stack = append(stack, access{})
		case op == opGlobalSet:
			pop()
		case op >= 0x45 && op <= 0xc4:
			if pop(); binaryOperator(op) {
				pop()
			}
			stack = append(stack, access{})
		default: // control flow, calls, and instructions of other arities
			stack = stack[:0]
			if op == opIf || op == opBlock || op == opLoop {
				depth++
			} else if op == opEnd {
				depth--
			}
			sp := current[spLocal]
			if clear(current); sp != nil {
				current[spLocal] = sp
			}
		}
	}
	return all
}

func pushesReturn(before []instruction) bool {
	n := len(before)
	return n >= 3 && before[n-3].op == opLocalGet && before[n-3].arg == spLocal &&
		before[n-2].op == opI32Const && before[n-2].arg == returnSize && before[n-1].op == opI32Sub
}

func binaryOperator(op int) bool {
	between := func(first, last int) bool { return first <= op && op <= last }
	return between(0x46, 0x4f) || between(0x51, 0x66) || between(0x6a, 0x78) || between(0x7c, 0x8a) ||
		between(0x92, 0x98) || between(0xa0, 0xa6)
}

// shareChecks rewrites a segment. The temporary of a local is that local plus f.locals.
func (f *function) shareChecks(code []instruction) {
	for _, p := range findPointers(code) {
		if len(p.accesses) < 2 {
			continue
		}
		temporary := appendNumber(nil, f.locals+p.local)
		get, limit := append([]byte{opLocalGet}, temporary...), 0
		first := slices.MinFunc(p.accesses, func(a, b access) int { return a.from - b.from })
		var setup []byte
		for _, in := range code[first.from : first.to+1] {
			setup = append(setup, in.code...)
		}
		if first.shift > 0 {
			setup = append(setup, opI32Const, returnSize, opI32Sub)
		}
		for _, a := range p.accesses {
			in := &code[a.at]
			limit = max(limit, in.arg+a.shift+accessSizes[in.op-opFirstLoad])
			in.code = appendNumber([]byte{in.code[0], in.code[1]}, in.arg+a.shift)
			code[a.to].code, code[a.from].code = nil, get
		}
		code[first.from].code = slices.Concat(setup, []byte{opLocalTee}, temporary,
			appendNumber([]byte{opLoadByte, 0}, limit-1), []byte{opDrop}, get)
	}
}
