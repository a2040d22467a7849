// Package host is the world around simulated processes: one virtual clock, a network, and a disk for each machine. It
// implements the imports of the WebAssembly module, but knows no particular WebAssembly runtime.
//
// A world is a discrete-event simulation on one goroutine. It stays deterministic under these rules:
//
//   - All chance, that of the processes included, comes from generators that are seeded by the world's seed.
//   - Events run in order of their time, and then of their creation.
//   - No decision depends on the order of a map, or on the real clock.
//
// A process runs only within a step: it gets its inbox, computes until all of its goroutines block, and returns with the
// time of its next timer. Computing takes almost no virtual time (clockTick).
package host

import (
	"container/heap"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"raftkv/kv/verify/sim/protocol"
)

// Epoch is the wall-clock time at which every world begins.
var Epoch = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// Runtime executes the module.
type Runtime interface {
	// Instantiate makes an instance, whose imports call Imports with p. It does not run _initialize.
	Instantiate(p *Process) (Instance, error)
}

// Instance is one instance of the module, with a memory of its own.
type Instance interface {
	// Call runs an export. It must abort with an error as soon as an import returns and Process.Ended is true.
	Call(export string, args ...uint64) error
	// Read and Write access the memory, and report whether the range is valid.
	Read(address uint32, into []byte) bool
	Write(address uint32, from []byte) bool
	Close()
}

// World is a set of machines. It is not safe for concurrent use.
type World struct {
	// OnOutput gets the data of each protocol.Output. It may be nil, and must not call the world.
	OnOutput func(data []byte)
	// OnSync follows each fsync, and OnEvent gets the data of each protocol.Event. They may be nil, and may read disks and
	// call Violate.
	OnSync  func(machine, path string)
	OnEvent func(machine string, data []byte)
	// Expected reports whether a violation is the purpose of the run, and so is not recorded. It may be nil.
	Expected func(check, text string) bool
	// ResetDelay is the least time from the end of a process until its peers see their connections reset.
	ResetDelay time.Duration

	runtime   Runtime
	chance    *rand.Rand
	now       time.Duration
	position  time.Duration // see Position
	events    eventQueue
	created   uint64 // events so far
	machines  map[string]*machine
	network   network
	jitter    time.Duration // the longest usual delay before a process reacts
	reached   map[string]int
	claims    map[string]claim // by subject
	violation *Violation
	truth     []protocol.Change
	contacts  map[contactKey]int // indexes in truth
	err       error              // of the runtime; it ends the world
}

// New returns a world without machines. The seed also chooses how fast its network and its processes are.
func New(runtime Runtime, seed uint64) *World {
	w := &World{runtime: runtime, chance: rand.New(rand.NewPCG(seed, 0)), machines: make(map[string]*machine)}
	w.reached, w.claims, w.contacts = make(map[string]int), make(map[string]claim), make(map[contactKey]int)
	w.jitter = 50 * time.Microsecond << w.chance.IntN(5)
	w.network = network{world: w, ports: make(map[string]*port), latency: 200 * time.Microsecond << w.chance.IntN(4)}
	return w
}

// Now returns the virtual time since the world began.
func (w *World) Now() time.Duration { return w.now }

// Position returns the time up to which Run has executed events. Now may be later, because steps read the clock.
func (w *World) Position() time.Duration { return w.position }

// Run advances the world until done, which may be nil, reports true, or else to the deadline. It reports whether done did.
func (w *World) Run(deadline time.Duration, done func() bool) (bool, error) {
	for w.err == nil {
		if done != nil && done() {
			return true, nil
		}
		if len(w.events) == 0 || w.events[0].at > deadline {
			w.now, w.position = max(w.now, deadline), max(w.position, deadline)
			break
		}
		next, _ := heap.Pop(&w.events).(*event)
		w.now, w.position = max(w.now, next.at), max(w.position, next.at)
		next.run()
	}
	return false, w.err
}

// Step lets a machine's process read its inbox now, before any other process runs. It must not be called during Run. The step begins
// in a later microsecond, so that the times in its reports differ from those in all earlier ones.
func (w *World) Step(machine string) {
	w.now += time.Microsecond
	if p := w.machine(machine).process; p != nil && !p.paused {
		p.step()
	}
}

// Close frees the memory of all processes. Disks and logs can still be read.
func (w *World) Close() {
	for _, m := range w.machines {
		if m.process != nil && m.process.instance != nil {
			m.process.instance.Close()
		}
		m.process = nil
	}
	w.events = nil
}

// Machines lists the names of the machines.
func (w *World) Machines() []string { return slices.Sorted(maps.Keys(w.machines)) }

// Running reports whether a machine has a process.
func (w *World) Running(machine string) bool { return w.machine(machine).process != nil }

// Exits lists the processes of a machine that have ended.
func (w *World) Exits(machine string) []protocol.Exit { return w.machine(machine).exits }

// Logs returns all that a machine's processes have written to files in protocol.LogDir, by file name, and to their
// standard output and error, as Console.
func (w *World) Logs(machine string) map[string][]byte { return w.machine(machine).logs }

// Console is the name of the log with standard output and error.
const Console = "console.log"

// ReadFile returns a file of a machine, or nil.
func (w *World) ReadFile(machine, path string) []byte {
	if file := w.machine(machine).disk.find(path); file != nil {
		return file.data
	}
	return nil
}

// ReadDurable is ReadFile that fails unless the file or folder would survive a loss of power as it is.
func (w *World) ReadDurable(machine, path string) (data []byte, ok bool) {
	if file := w.machine(machine).disk.durable(path); file != nil {
		return file.data, true
	}
	return nil, false
}

// ReadFolder lists the names in a folder of a machine.
func (w *World) ReadFolder(machine, path string) []string {
	if folder := w.machine(machine).disk.find(path); folder != nil {
		return slices.Sorted(maps.Keys(folder.entries))
	}
	return nil
}

// upTo returns a random duration below limit.
func (w *World) upTo(limit time.Duration) time.Duration {
	return time.Duration(w.chance.Int64N(int64(max(limit, 1))))
}

func (w *World) at(t time.Duration, run func()) {
	w.created++
	heap.Push(&w.events, &event{t, w.created, run})
}

type event struct {
	at     time.Duration
	number uint64
	run    func()
}

// eventQueue implements heap.Interface.
type eventQueue []*event

func (q eventQueue) Len() int      { return len(q) }
func (q eventQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }

func (q eventQueue) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].number < q[j].number
}

func (q *eventQueue) Push(x any) {
	e, _ := x.(*event)
	*q = append(*q, e)
}

func (q *eventQueue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
