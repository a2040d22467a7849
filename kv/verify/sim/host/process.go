package host

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"raftkv/kv/verify/sim/protocol"
)

const (
	never = time.Duration(math.MaxInt64)
	// clockTick passes at each reading of the clock, so that two readings differ and loops that poll it end.
	clockTick = 100 * time.Nanosecond
	// longestStep is how much virtual time a step may take before the process counts as spinning: 20 million readings.
	longestStep = 2 * time.Second
	// keptOutput is how much of a process's standard error its Exit has.
	keptOutput = 4 << 10
)

// Process is one run of the module on a machine. Its unexported methods accept a nil Process, which stands for none.
type Process struct {
	world    *World
	machine  *machine
	args     []string
	instance Instance // nil until the first step
	random   *rand.ChaCha8

	inbox    []byte
	wakeAt   time.Duration // of the next step
	timerAt  time.Duration // of the process's next timer
	stepping bool
	began    time.Duration // the current step
	idle     bool          // all goroutines have blocked in this step
	paused   bool
	resumed  time.Duration // when it was last
	ended    bool

	files    map[uint32]*openFile
	lastFile uint32
	conns    map[uint32]*pipe // the outgoing direction, by the process's ID of the connection
	requests map[uint32]func([]byte)
	lastID   uint32
	stderr   []byte
	scratch  [8]byte
}

func (w *World) newProcess(m *machine, args []string) *Process {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], w.chance.Uint64())
	p := &Process{
		world: w, machine: m, args: append([]string{"raftkv"}, args...), random: rand.NewChaCha8(seed), wakeAt: never,
		files: map[uint32]*openFile{rootFD: {inode: m.disk.root, path: "/"}}, lastFile: rootFD,
		conns: make(map[uint32]*pipe), requests: make(map[uint32]func([]byte)),
	}
	w.record(protocol.Change{Kind: protocol.Started, Machine: m.name})
	p.wake(w.now)
	return p
}

// Ended reports whether the process has exited or was killed. It must then execute no further instruction.
func (p *Process) Ended() bool { return p.ended }

func (p *Process) newID() uint32 {
	p.lastID += 2
	return p.lastID
}

// post adds a message to the inbox.
func (p *Process) post(kind protocol.Kind, id uint32, data []byte) {
	if p != nil && !p.ended {
		p.inbox = protocol.Append(p.inbox, kind, id, data)
		p.wake(p.world.now)
	}
}

// wake schedules a step shortly after t, unless one comes before. The delay varies which messages and timers a step finds
// together, and with that the order of goroutines.
func (p *Process) wake(t time.Duration) {
	w := p.world
	if t == never || p.paused || p.wakeAt <= t+w.jitter {
		return
	}
	t += w.upTo(w.jitter)
	p.wakeAt = t
	w.at(t, func() {
		if p.wakeAt == t && !p.ended {
			p.step()
		}
	})
}

func (p *Process) setPaused(paused bool) {
	if p != nil {
		if p.paused && !paused {
			p.resumed = p.world.now
		}
		p.paused, p.wakeAt = paused, never
		p.wake(p.world.now)
	}
}

// step runs the process until it is idle.
func (p *Process) step() {
	w := p.world
	p.wakeAt, p.timerAt, p.began, p.idle = never, never, w.now, false
	var err error
	if p.instance == nil {
		if p.instance, w.err = w.runtime.Instantiate(p); w.err != nil {
			return
		}
		p.stepping = true
		err = p.instance.Call("_initialize")
	}
	if p.stepping = true; err == nil {
		err = p.instance.Call("step", uint64(len(p.inbox)))
	}
	p.stepping = false
	switch {
	case p.ended:
		p.instance.Close()
	case err != nil:
		p.print(2, fmt.Appendf(nil, "trap: %v\n", err))
		p.end(protocol.ExitTrapped)
	default:
		p.wake(p.timerAt)
	}
}

// readClock returns the time since the world began.
func (p *Process) readClock() time.Duration {
	w := p.world
	w.now += clockTick
	if w.now-p.began > longestStep {
		p.print(2, []byte("trap: the process spins: its goroutines do not block\n"))
		p.end(protocol.ExitTrapped)
	}
	return w.now
}

// print records standard output (1) or error (2).
func (p *Process) print(fd uint32, text []byte) {
	p.machine.logs[Console] = append(p.machine.logs[Console], text...)
	if fd == 2 && len(p.stderr) < keptOutput { // a panic begins with its reason
		p.stderr = append(p.stderr, text[:min(len(text), keptOutput)]...)
	}
}

// end ends the process at once, and releases all that it holds.
func (p *Process) end(code int) {
	if p == nil || p.ended {
		return
	}
	p.ended, p.inbox = true, nil
	m := p.machine
	m.process = nil
	m.exits = append(m.exits, protocol.Exit{
		At: p.world.now, Code: code, Output: string(p.stderr), ResumedAt: p.resumed, Restored: m.disk.restored,
	})
	p.world.record(protocol.Change{Kind: protocol.Exited, Machine: m.name, Code: code})
	p.world.network.disconnect(p)
	for _, id := range slices.Sorted(maps.Keys(p.requests)) {
		p.requests[id](nil)
	}
	if p.instance != nil && !p.stepping { // otherwise step closes it, once the call has returned
		p.instance.Close()
	}
}

// handle executes a message of the process, and may keep data.
func (p *Process) handle(kind protocol.Kind, id uint32, data []byte) {
	switch kind {
	case protocol.Call:
		var order protocol.Order
		if err := json.Unmarshal(data, &order); err != nil {
			p.world.err = fmt.Errorf("malformed request from %s: %w", p.machine.name, err)
			return
		}
		p.world.Do(order, func(r protocol.Result) {
			encoded, _ := json.Marshal(r) // plain data always encodes
			p.post(protocol.Reply, id, encoded)
		})
	case protocol.Reached:
		p.world.reached[string(data)]++
	case protocol.Claim:
		p.world.claim(p.machine.name, string(data))
	case protocol.Changed:
		p.world.recordReport(p.machine.name, data)
	case protocol.Violated:
		check, text, _ := strings.Cut(string(data), "\n")
		p.world.Violate(check, text)
	case protocol.Event:
		if p.world.OnEvent != nil {
			p.world.OnEvent(p.machine.name, data)
		}
	case protocol.Output:
		if p.world.OnOutput != nil {
			p.world.OnOutput(data)
		}
	case protocol.Reply:
		if reply := p.requests[id]; reply != nil {
			delete(p.requests, id)
			reply(data)
		}
	default:
		p.world.network.handle(p, kind, id, data)
	}
}
