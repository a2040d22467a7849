package guard

import (
	"cmp"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"
)

// Command is a program to run. It also inherits the descriptors that the caller has inherited.
type Command struct {
	Args           []string
	Env            []string
	Stdin          io.Reader
	Stdout, Stderr io.Writer
}

// Guard is the caller's handle on a running command. It is for one goroutine, which reads Events to their end and then calls Wait.
type Guard struct {
	process   *exec.Cmd
	request   request
	command   int // its pid
	orderPipe *os.File
	eventPipe *os.File
	orders    *gob.Encoder
	events    chan Event
	last      Event // valid once events is closed
}

// Start starts a command, whose processes are killed at the deadline. The program's main function must call ServeIfGuard.
func Start(c Command, deadline time.Time) (*Guard, error) {
	g := &Guard{events: make(chan Event)}
	g.request = request{Args: c.Args, AtTerminal: hasTerminal(), SharedGroup: syscall.Getpgrp(), Deadline: instantOf(deadline)}
	if err := g.startProcess(c); err != nil {
		return nil, fmt.Errorf("cannot start the process that guards the command: %w", err)
	}
	g.send(g.request)
	events := gob.NewDecoder(g.eventPipe)
	var first Event
	_ = events.Decode(&first) // Wait reports a guard that has died
	if first.Kind == started {
		g.command = first.PIDs[0]
	} else {
		g.last = first
	}
	go g.receiveEvents(events)
	return g, nil
}

func hasTerminal() bool {
	fd, err := syscall.Open("/dev/tty", syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	syscall.Close(fd)
	return true
}

// ownProgram prefers the running file: an upgrade may have replaced the one at its path.
func ownProgram() string {
	const running = "/proc/self/exe"
	if _, err := os.Stat(running); err == nil {
		return running
	}
	path, _ := os.Executable()
	return cmp.Or(path, os.Args[0])
}

func (g *Guard) startProcess(c Command) error {
	// The guard inherits its ends under their present numbers, because ExtraFiles would replace descriptors that the command must get.
	var orders, events [2]int
	if err := syscall.Pipe(orders[:]); err != nil {
		return err
	}
	defer syscall.Close(orders[0])
	g.orderPipe = privateFile(orders[1])
	if err := syscall.Pipe(events[:]); err != nil {
		g.orderPipe.Close()
		return err
	}
	defer syscall.Close(events[1])
	g.eventPipe = privateFile(events[0])
	g.orders = gob.NewEncoder(g.orderPipe)

	p := exec.Command(ownProgram())
	p.Args = []string{processName, strconv.Itoa(orders[0]), strconv.Itoa(events[1])}
	p.Env, p.Stdin, p.Stdout, p.Stderr = c.Env, c.Stdin, c.Stdout, c.Stderr
	p.SysProcAttr = &syscall.SysProcAttr{Setpgid: !g.request.AtTerminal} // at a terminal it leaves the group later: see startCommand
	p.WaitDelay = time.Second                                            // bounds the wait for the output of background processes
	if err := p.Start(); err != nil {
		g.orderPipe.Close()
		g.eventPipe.Close()
		return err
	}
	g.process = p
	return nil
}

// privateFile returns a file that no child inherits, and whose Close interrupts a read.
func privateFile(fd int) *os.File {
	syscall.CloseOnExec(fd)
	_ = syscall.SetNonblock(fd, true)
	return os.NewFile(uintptr(fd), processName)
}

func (g *Guard) receiveEvents(from *gob.Decoder) {
	defer close(g.events)
	for g.last.Kind == 0 {
		var e Event
		if err := from.Decode(&e); err != nil {
			return
		}
		if e.Kind == finished {
			g.last = e
			return
		}
		g.events <- e
	}
}

// send ignores errors: Wait reports a guard that has died.
func (g *Guard) send(message any) {
	_ = g.process.Process.Signal(syscall.SIGCONT) // a suspended guard would enforce nothing
	_ = g.orders.Encode(message)
}

// Events is closed when the guard has ended.
func (g *Guard) Events() <-chan Event { return g.events }

// AtTerminal reports whether the command shares the caller's terminal and process group.
func (g *Guard) AtTerminal() bool { return g.request.AtTerminal }

// SetDeadline replaces the deadline, unless the guard has begun to kill.
func (g *Guard) SetDeadline(t time.Time) { g.send(order{Deadline: instantOf(t)}) }

// Terminate sends SIGTERM to all processes of the command. They may take until the deadline. No process gets it twice.
func (g *Guard) Terminate() { g.send(order{Terminate: true}) }

// Interrupt is Terminate after Ctrl-C, which has reached the command's processes too. They may be cleaning up already, so each gets
// SIGTERM only when its parent has ended.
func (g *Guard) Interrupt() { g.send(order{Interrupt: true}) }

// Detach answers Exited: the command's background processes stay. It does nothing after Terminate or Interrupt.
func (g *Guard) Detach() { g.send(order{Detach: true}) }

// Resume continues the command's process group.
func (g *Guard) Resume() {
	if g.request.AtTerminal {
		_ = syscall.Kill(0, syscall.SIGCONT)
	} else if g.command != 0 {
		_ = syscall.Kill(-g.command, syscall.SIGCONT)
	}
}

// ResumeCommand answers Stopped, and continues all processes of the command. It spares the caller: a SIGSTOP to their process group may
// have reached the command first, and SIGCONT would cancel it for the caller.
func (g *Guard) ResumeCommand() { g.send(order{Resume: true}) }

// Wait returns how the command has ended, or why it could not start. Events must be closed.
func (g *Guard) Wait() (Result, error) {
	if g.last.Kind == 0 && g.command != 0 { // before the guard is reaped, because the tree needs its start time
		processes := newTree(g.process.Process.Pid, g.command, g.request, false)
		for processes.kill() {
			time.Sleep(scanInterval)
		}
	}
	g.orderPipe.Close()
	g.eventPipe.Close()
	err := g.process.Wait()
	switch g.last.Kind {
	case finished:
		return g.last.Result, nil
	case failed:
		return Result{}, errors.New(g.last.Error)
	}
	return Result{}, fmt.Errorf("the command was killed, because the process that guards it has died (%w)", err)
}
