package guest

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"
	"unsafe"

	"raftkv/kv/verify/sim/protocol"
)

//go:wasmimport raftkv send
func hostSend(kind, id uint32, data unsafe.Pointer, size uint32) uint32

//go:wasmimport raftkv receive
func hostReceive(into unsafe.Pointer, size uint32) uint32

func send(kind protocol.Kind, id uint32, data []byte) {
	hostSend(uint32(kind), id, unsafe.Pointer(unsafe.SliceData(data)), uint32(len(data)))
}

// Terminated ends when the host asks the process to stop.
var Terminated, terminate = context.WithCancel(context.Background())

var (
	mu       sync.Mutex
	lastID   = ^uint32(0) // so that the first one is 1
	calls    = make(map[uint32]chan []byte)
	handler  func(request []byte) []byte
	serving  = make(chan struct{}) // closed when handler is set
	answered = serving             // closed when the last request has been answered

	inbox []byte
	token [1]byte
	ended chan struct{} // see AfterEachStep; nil: nothing runs then
)

// newID must be called with mu held.
func newID() uint32 {
	lastID += 2
	return lastID
}

// step dispatches the inbox, and returns when all other goroutines are blocked.
//
//go:wasmexport step
func step(size uint32) {
	if size > 0 {
		inbox = slices.Grow(inbox[:0], int(size))[:size]
		hostReceive(unsafe.Pointer(&inbox[0]), size)
		mu.Lock()
		protocol.Each(inbox, dispatch)
		mu.Unlock()
	}
	_, _ = os.Stdin.Read(token[:]) // the host provides input exactly when the scheduler is idle
	OnIdle()
	select {
	case ended <- struct{}{}:
		_, _ = os.Stdin.Read(token[:])
	default:
	}
}

// OnIdle is a cheaper AfterEachStep for a function that never blocks.
var OnIdle = func() {}

// AfterEachStep calls f when all other goroutines have blocked, within the same step. f has a goroutine of its own, as long as
// the process lasts, so it may wait for a lock.
func AfterEachStep(f func()) {
	ended = make(chan struct{})
	go func() {
		for range ended {
			f()
		}
	}()
}

// dispatch must be called with mu held, and must not keep data.
func dispatch(kind protocol.Kind, id uint32, data []byte) {
	switch kind {
	case protocol.Terminate:
		terminate()
	case protocol.Reply:
		calls[id] <- slices.Clone(data)
		delete(calls, id)
	case protocol.Request:
		request, previous, done := slices.Clone(data), answered, make(chan struct{})
		answered = done
		go func() { // the host owns the request, and answers it itself if the process ends first
			defer close(done)
			<-previous
			send(protocol.Reply, id, handler(request))
		}()
	default:
		dispatchSocket(kind, id, data)
	}
}

// Serve sets the function that answers protocol.Ask, in order: an undo must not overtake its fault. Earlier requests wait for it.
func Serve(handle func(request []byte) []byte) {
	handler = handle
	close(serving)
}

// Do has the host execute an order. It takes effect at once, even if ctx ends before the result arrives.
func Do(ctx context.Context, order protocol.Order) (result protocol.Result, err error) {
	encoded, err := json.Marshal(order)
	if err != nil {
		return result, err
	}
	reply := make(chan []byte, 1)
	mu.Lock()
	id := newID()
	calls[id] = reply
	mu.Unlock()
	send(protocol.Call, id, encoded)
	select {
	case encoded = <-reply:
		return result, json.Unmarshal(encoded, &result)
	case <-ctx.Done():
		return result, ctx.Err()
	}
}

// Report sends a message of the kind protocol.Reached, Claim, Output, Event, Changed or Violated.
func Report(kind protocol.Kind, text string) { send(kind, 0, []byte(text)) }

// preempt stands for the operating system's scheduler: at a system call, a goroutine sometimes lets others overtake it.
func preempt() {
	switch n := rand.IntN(256); {
	case n == 0:
		time.Sleep(rand.N(2 * time.Millisecond))
	case n < 32:
		runtime.Gosched()
	}
}
