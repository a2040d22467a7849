package host

import (
	"encoding/binary"
	"strings"
	"time"

	"raftkv/kv/verify/sim/protocol"
)

// Import is a function that the module may import.
type Import struct {
	Module, Name string
	Call         func(p *Process, args Args) Errno
}

// Args are the parameters of an import, widened to 64 bits.
type Args []uint64

func (a Args) u32(i int) uint32 { return uint32(a[i]) } //nolint:gosec // the parameter has 32 bits

// Errno is an error number of WASI preview 1.
type Errno uint32

// Error numbers.
const (
	success     Errno = 0
	errAgain    Errno = 6
	errBadFile  Errno = 8
	errExists   Errno = 20
	errTooLarge Errno = 22
	errInvalid  Errno = 28
	errIsDir    Errno = 31
	errNoEntry  Errno = 44
	// ErrNotImplemented is the result of the imports that Imports lacks.
	ErrNotImplemented Errno = 52
	errNotDir         Errno = 54
	errNotEmpty       Errno = 55
)

const wasi = "wasi_snapshot_preview1"

// Imports lists the implemented imports: the part of WASI that Go's runtime and raftkv use, and package guest's own.
var Imports = []Import{
	{"raftkv", "send", (*Process).send},
	{"raftkv", "receive", (*Process).receive},
	{wasi, "args_sizes_get", func(p *Process, a Args) Errno { return p.listSizes(p.args, a) }},
	{wasi, "args_get", func(p *Process, a Args) Errno { return p.list(p.args, a) }},
	{wasi, "environ_sizes_get", func(p *Process, a Args) Errno { return p.listSizes(environment, a) }},
	{wasi, "environ_get", func(p *Process, a Args) Errno { return p.list(environment, a) }},
	{wasi, "clock_time_get", (*Process).clockTimeGet},
	{wasi, "random_get", (*Process).randomGet},
	{wasi, "poll_oneoff", (*Process).pollOneoff},
	{wasi, "sched_yield", func(*Process, Args) Errno { return success }},
	{wasi, "proc_exit", (*Process).procExit},
	{wasi, "fd_prestat_get", (*Process).fdPrestatGet},
	{wasi, "fd_prestat_dir_name", func(p *Process, a Args) Errno { return p.store(a.u32(1), []byte("/")) }},
	{wasi, "fd_fdstat_get", (*Process).fdFdstatGet},
	{wasi, "fd_fdstat_set_flags", func(*Process, Args) Errno { return success }},
	{wasi, "fd_read", (*Process).fdRead},
	{wasi, "fd_write", (*Process).fdWrite},
	{wasi, "fd_pread", onFile((*Process).fdPread)},
	{wasi, "fd_pwrite", onFile((*Process).fdPwrite)},
	{wasi, "fd_seek", onFile((*Process).fdSeek)},
	{wasi, "fd_sync", onFile((*Process).fdSync)},
	{wasi, "fd_close", onFile((*Process).fdClose)},
	{wasi, "fd_readdir", onFile((*Process).fdReaddir)},
	{wasi, "fd_filestat_get", onFile(func(p *Process, f *openFile, a Args) Errno { return p.storeStat(f.inode, a.u32(1)) })},
	{wasi, "fd_filestat_set_size", onFile((*Process).fdSetSize)},
	{wasi, "path_open", (*Process).pathOpen},
	{wasi, "path_filestat_get", (*Process).pathFilestatGet},
	{wasi, "path_filestat_set_times", (*Process).pathSetTimes},
	{wasi, "path_create_directory", (*Process).pathCreateDirectory},
	{wasi, "path_remove_directory", func(p *Process, a Args) Errno { return p.remove(p.path(a, 0, 1), true) }},
	{wasi, "path_unlink_file", func(p *Process, a Args) Errno { return p.remove(p.path(a, 0, 1), false) }},
	{wasi, "path_rename", (*Process).pathRename},
	{wasi, "path_link", (*Process).pathLink},
}

// environment is the same for all processes. Their heaps are small, so rare collections save much time.
var environment = []string{"PWD=/", "GOGC=400"}

// load returns a copy of a range of the memory. A bad range ends the process.
func (p *Process) load(address, size uint32) []byte {
	b := make([]byte, size)
	if !p.instance.Read(address, b) {
		p.end(protocol.ExitTrapped)
	}
	return b
}

// store writes to the memory. A bad range ends the process.
func (p *Process) store(address uint32, b []byte) Errno {
	if !p.instance.Write(address, b) {
		p.end(protocol.ExitTrapped)
	}
	return success
}

var le = binary.LittleEndian

// storeNumber writes the low size bytes of n.
func (p *Process) storeNumber(address uint32, size int, n int64) Errno {
	le.PutUint64(p.scratch[:], uint64(n)) //nolint:gosec // never negative
	return p.store(address, p.scratch[:size])
}

func (p *Process) send(a Args) Errno {
	p.handle(protocol.Kind(a.u32(0)), a.u32(1), p.load(a.u32(2), a.u32(3)))
	return success
}

// receive copies the first bytes of the inbox: those that the step was called for.
func (p *Process) receive(a Args) Errno {
	n := min(int(a.u32(1)), len(p.inbox))
	p.store(a.u32(0), p.inbox[:n])
	p.inbox = append(p.inbox[:0], p.inbox[min(n, len(p.inbox)):]...) // a failed store has emptied it
	return success
}

func (p *Process) listSizes(list []string, a Args) Errno {
	p.storeNumber(a.u32(0), 4, int64(len(list)))
	return p.storeNumber(a.u32(1), 4, int64(len(strings.Join(list, ""))+len(list)))
}

func (p *Process) list(list []string, a Args) Errno {
	pointer, text := a.u32(0), a.u32(1)
	for _, s := range list {
		p.storeNumber(pointer, 4, int64(text))
		p.store(text, append([]byte(s), 0))
		pointer, text = pointer+4, text+uint32(len(s))+1 //nolint:gosec // short
	}
	return success
}

func (p *Process) clockTimeGet(a Args) Errno {
	const realtime = 0
	now := p.readClock()
	if a.u32(0) == realtime {
		return p.storeNumber(a.u32(2), 8, Epoch.UnixNano()+int64(now))
	}
	return p.storeNumber(a.u32(2), 8, int64(now))
}

func (p *Process) randomGet(a Args) Errno {
	b := make([]byte, a.u32(1))
	_, _ = p.random.Read(b) // never fails
	return p.store(a.u32(0), b)
}

func (p *Process) procExit(a Args) Errno {
	p.end(int(a.u32(0)))
	return success
}

// pollOneoff is how the host learns that a step is over. The step's goroutine reads standard input. When Go's scheduler
// has nothing left to run, it waits here for that input or for its next timer. The host notes the timer, and reports
// input at once, so that the step returns.
func (p *Process) pollOneoff(a Args) Errno {
	const subscriptionSize, eventSize, clock, read = 48, 32, 0, 1
	timeout, input := never, []byte(nil)
	for s := p.load(a.u32(0), a.u32(2)*subscriptionSize); len(s) > 0; s = s[subscriptionSize:] {
		switch s[8] {
		case clock:
			timeout = time.Duration(le.Uint64(s[24:])) //nolint:gosec // Go's own duration
		case read:
			input = s[:8]
		}
	}
	switch {
	case timeout == 0:
		return p.storeNumber(a.u32(3), 4, 0)
	case input == nil: // it sleeps during its initialization
		p.world.now += min(timeout, longestStep)
		p.readClock()
		return p.storeNumber(a.u32(3), 4, 0)
	case timeout != never:
		p.timerAt = p.world.now + timeout
	}
	p.idle = true
	var event [eventSize]byte
	copy(event[:], input)
	event[10] = read
	p.store(a.u32(1), event[:])
	return p.storeNumber(a.u32(3), 4, 1)
}
