// Command optimize makes a WebAssembly module faster that Go has built: optimize IN OUT.
//
// Go's compiler turns every jump into an indirect one, through a table at the top of the function, because a goroutine
// must be able to resume after any call. That defeats branch prediction and the register allocation of WebAssembly
// runtimes. This command restores direct branches and loops, and keeps the table only for resuming (emit.go). It also
// saves bounds checks (bounds.go). The module's memory, and so every run of the simulator, stays the same. Functions of
// any other shape are left as they are.
package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "optimize:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 2 {
		return errors.New("usage: optimize IN OUT")
	}
	module, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	if module, err = optimizeModule(module); err != nil {
		return fmt.Errorf("%s: %w", args[0], err)
	}
	return os.WriteFile(args[1], module, 0o644) //nolint:gosec // a program, which packages install for all users
}

var errMalformed = errors.New("not a WebAssembly module")

func optimizeModule(module []byte) ([]byte, error) {
	const headerSize, codeSection = 8, 10
	r := &reader{rest: module}
	out := append([]byte(nil), r.take(headerSize)...)
	for len(r.rest) > 0 {
		id, section := r.byte(), r.take(r.number())
		if id == codeSection {
			bodies := &reader{rest: section}
			section = appendNumber(nil, bodies.number())
			for len(bodies.rest) > 0 {
				section = appendSized(section, optimizeFunction(bodies.take(bodies.number())))
			}
			r.failed = r.failed || bodies.failed
		}
		out = appendSized(append(out, id), section)
	}
	if r.failed {
		return nil, errMalformed
	}
	return out, nil
}

// reader decodes the binary format. After a failure it is empty.
type reader struct {
	rest   []byte
	failed bool
}

func (r *reader) fail() { r.rest, r.failed = nil, true }

func (r *reader) take(n int) []byte {
	if n < 0 || n > len(r.rest) {
		r.fail()
		return nil
	}
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *reader) byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

// number reads a LEB128 number. The value of a negative one is meaningless.
func (r *reader) number() int {
	value := 0
	for shift := 0; ; shift += 7 {
		b := r.byte()
		if value |= int(b&0x7f) << shift; b < 0x80 {
			return value
		}
	}
}

func appendNumber(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) } //nolint:gosec // never negative

func appendSized(b, content []byte) []byte { return append(appendNumber(b, len(content)), content...) }
