package guard

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Both pipes carry gob. The caller sends one request, and then orders.

// processName is argument 0 of a guard. It lacks the names of the program and the command, so that `pkill` for those spares the guard.
const processName = "lock-guard"

type request struct {
	Args        []string
	SharedGroup int // the caller's process group, if AtTerminal
	AtTerminal  bool
	Deadline    instant
}

// An order has one field set.
type order struct {
	Deadline  instant
	Terminate bool
	Interrupt bool
	Detach    bool
	Resume    bool
}

// EventKind says what has happened to the command.
type EventKind int

// The kinds of events. Only the exported ones reach Guard.Events.
const (
	// Stopped means that a signal has suspended the command.
	Stopped EventKind = iota + 1
	// Exited means that the command has exited by itself. The caller answers with Detach, Terminate or Interrupt.
	Exited
	// Lingering means that the command has ended, and Event.PIDs have outlasted it for a while. It is sent once.
	Lingering

	started  // Event.PIDs has the command
	failed   // the command could not start; the last event
	finished // the last event
)

// Event is a message from the guard.
type Event struct {
	Kind   EventKind
	PIDs   []int
	Error  string // of failed
	Result Result // of finished
}

// Result says how a command has ended.
type Result struct {
	Status syscall.WaitStatus
	// Terminated means that the guard has ended all processes of the command. Otherwise the command has exited by itself.
	Terminated bool
	// Expired means that the deadline passed before they had ended.
	Expired bool
}

// An instant is a reading of the system's monotonic clock. Unlike a duration, it stays right if its sender is suspended.
type instant time.Duration

func now() instant {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &t) // every supported system has this clock
	return instant(t.Nano())
}

// instantOf reads the system's clock first, so that a delay makes the result earlier.
func instantOf(t time.Time) instant {
	base := now()
	return base + instant(time.Until(t))
}

func (i instant) remaining() time.Duration { return time.Duration(i - now()) }
