//go:build wasip1

package main

import (
	"errors"
	"slices"
	"unsafe"

	"raftkv/kv/verify/sim/host"
)

//go:wasmimport worker instantiate
func instantiate() instanceID

// call runs _initialize if size is negative, and otherwise step. It returns false if the call was aborted.
//
//go:wasmimport worker call
func call(id instanceID, size int32) bool

//go:wasmimport worker read
func read(id instanceID, address uint32, into unsafe.Pointer, size uint32) bool

//go:wasmimport worker write
func write(id instanceID, address uint32, from unsafe.Pointer, size uint32) bool

//go:wasmimport worker release
func release(id instanceID)

// instanceID is the worker's number for an instance; 0: none.
type instanceID uint32

// instances implements host.Runtime.
type instances struct{}

func (instances) Instantiate(p *host.Process) (host.Instance, error) {
	id := instantiate()
	if id == 0 {
		return nil, errors.New("cannot start another simulated node: the browser is out of memory")
	}
	return &instance{id, p}, nil
}

type instance struct {
	id      instanceID
	process *host.Process
}

// caller is the process whose step runs. Steps do not nest.
var caller *host.Process

func (i *instance) Call(_ string, args ...uint64) error {
	size := int32(-1)
	if len(args) > 0 {
		size = int32(args[0])
	}
	if caller = i.process; !call(i.id, size) {
		return errors.New("a simulated process stopped: its WebAssembly code threw an exception")
	}
	return nil
}

func (i *instance) Read(address uint32, into []byte) bool {
	data, size := pointer(into)
	return read(i.id, address, data, size)
}

func (i *instance) Write(address uint32, from []byte) bool {
	data, size := pointer(from)
	return write(i.id, address, data, size)
}

func (i *instance) Close() { release(i.id) }

// parameters are those of the next invoke. The worker writes them, so that 64 bits stay exact.
var parameters [9]uint64

//go:wasmexport parameters
func parametersAddress() unsafe.Pointer { return unsafe.Pointer(&parameters) }

// lookup returns the index of the import with a name, or -1.
//
//go:wasmexport lookup
func lookup() int32 {
	return int32(slices.IndexFunc(host.Imports, func(i host.Import) bool { return i.Name == string(input) }))
}

// invoke executes an import for the caller. It returns -1 if the worker must abort the step.
//
//go:wasmexport invoke
func invoke(index int32) int32 {
	errno := host.ErrNotImplemented
	if index >= 0 {
		errno = host.Imports[index].Call(caller, parameters[:])
	}
	if caller.Ended() {
		return -1
	}
	return int32(errno)
}
