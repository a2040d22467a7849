package guard

import (
	"encoding/gob"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"time"
)

const (
	// scanInterval is how often the process table is read if orphans cannot be adopted.
	scanInterval = 100 * time.Millisecond
	// adoptingScanInterval replaces it otherwise, and only while processes end. SIGCHLD reports the end of the last one at once.
	adoptingScanInterval = time.Second
	// lingerAfter is the time from the command's end to the event Lingering.
	lingerAfter = time.Second
)

// EndSignals returns the signals that ask a process to end, except those that this process ignores, as under nohup.
func EndSignals() (signals []os.Signal) {
	for _, s := range []os.Signal{syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM} {
		if !signal.Ignored(s) {
			signals = append(signals, s)
		}
	}
	return signals
}

// ServeIfGuard returns at once, unless Start has started this process. Then it does the guard's work, and exits.
func ServeIfGuard() {
	if len(os.Args) != 3 || os.Args[0] != processName {
		return
	}
	orders, err1 := strconv.Atoi(os.Args[1])
	events, err2 := strconv.Atoi(os.Args[2])
	if err1 != nil || err2 != nil || serve(privateFile(orders), privateFile(events)) != nil {
		os.Exit(1)
	}
	os.Exit(0)
}

// server is the state of the guard process.
type server struct {
	events    *gob.Encoder
	caller    int
	command   int
	processes *tree
	deadline  instant
	result    Result

	endedAt  time.Time // when the command was reaped; zero while it runs
	detach   bool      // the caller has answered Exited with Detach, or can no longer answer
	killing  bool
	lingered bool
}

func serve(orderPipe, eventPipe *os.File) error {
	runtime.LockOSThread() // the parent-death signal fires when the starting thread exits
	// These are caught instead of ignored, because the command would inherit ignoring.
	forwarded, children := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(forwarded, EndSignals()...)
	signal.Notify(children, syscall.SIGCHLD, syscall.SIGTSTP)

	s := &server{events: gob.NewEncoder(eventPipe), caller: os.Getppid()}
	decoder := gob.NewDecoder(orderPipe)
	var r request
	if err := decoder.Decode(&r); err != nil {
		return err
	}
	if err := s.startCommand(r); err != nil {
		return s.events.Encode(Event{Kind: failed, Error: err.Error()})
	}
	s.report(Event{Kind: started, PIDs: []int{s.command}})

	orders, done := make(chan order), make(chan struct{})
	var receiving sync.WaitGroup
	receiving.Go(func() { receiveOrders(decoder, orders, done) })
	s.supervise(orders, forwarded, children)
	s.report(Event{Kind: finished, Result: s.result})
	close(done)
	orderPipe.Close()
	receiving.Wait()
	return nil
}

func receiveOrders(from *gob.Decoder, to chan<- order, done <-chan struct{}) {
	defer close(to)
	for {
		var o order
		if err := from.Decode(&o); err != nil {
			return
		}
		select {
		case to <- o:
		case <-done:
			return
		}
	}
}

// report ignores errors: the pipe of orders shows that the caller has died.
func (s *server) report(e Event) { _ = s.events.Encode(e) }

func (s *server) startCommand(r request) error {
	if r.Deadline.remaining() <= 0 {
		return errors.New("the command was not started, because its deadline had passed")
	}
	adopts := adoptOrphans()
	c := exec.Command(r.Args[0], r.Args[1:]...)
	c.Stdin, c.Stdout, c.Stderr = os.Stdin, os.Stdout, os.Stderr
	c.SysProcAttr = EndsWithParent(&syscall.SysProcAttr{Setpgid: !r.AtTerminal})
	if err := c.Start(); err != nil {
		return err
	}
	if r.AtTerminal {
		// The command has inherited the caller's group. A parent in another group of the same session would change how job control
		// treats that group, so the guard leaves the session. This cannot fail, because it leads no group.
		_, _ = syscall.Setsid()
	}
	s.command, s.deadline = c.Process.Pid, r.Deadline
	s.processes = newTree(os.Getpid(), s.command, r, adopts)
	return nil
}

// supervise returns when the guard may exit.
func (s *server) supervise(orders <-chan order, forwarded, children <-chan os.Signal) {
	interval := scanInterval
	if s.processes.adopts {
		interval = adoptingScanInterval
	}
	scans := time.NewTicker(interval)
	defer scans.Stop()
	for done := s.step(); !done; {
		var expiry <-chan time.Time
		if !s.killing {
			expiry = time.After(s.deadline.remaining())
		}
		select {
		case o, open := <-orders:
			switch {
			case !open:
				orders = nil
				s.abort()
			case o.Deadline != 0:
				s.deadline = o.Deadline
				continue // these are frequent, and a step may read the whole process table
			default:
				s.obey(o)
			}
		case <-expiry:
			s.abort()
			s.result.Expired = s.killing
		case received := <-forwarded: // a command that signals its parent means the caller
			if number, ok := received.(syscall.Signal); ok && os.Getppid() == s.caller {
				_ = syscall.Kill(s.caller, number)
			}
		case <-children:
		case <-scans.C:
		}
		done = s.step()
	}
}

func (s *server) obey(o order) {
	switch {
	case o.Terminate:
		s.result.Terminated = true
		s.processes.terminateAll()
	case o.Interrupt:
		s.result.Terminated = true
	case o.Detach:
		s.detach = true
	case o.Resume:
		s.processes.resume()
	}
}

// abort decides without the caller, which is dead or late.
func (s *server) abort() {
	s.reap()
	if !s.endedAt.IsZero() && !s.result.Terminated {
		s.detach = true
		return
	}
	s.result.Terminated, s.killing = true, true
}

// step reaps and signals processes, and reports whether the guard may exit.
func (s *server) step() bool {
	hasChildren := s.reap()
	switch {
	case s.killing:
		return !s.processes.kill() && !hasChildren
	case s.result.Terminated:
		running := s.processes.terminateOrphans()
		if len(running) > 0 && !s.lingered && !s.endedAt.IsZero() && time.Since(s.endedAt) > lingerAfter {
			s.lingered = true
			s.report(Event{Kind: Lingering, PIDs: running})
		}
		return len(running) == 0 && !hasChildren
	case !s.processes.adopts:
		s.processes.scan()
	}
	return s.detach
}

// reap collects the command and adopted orphans, and reports whether the guard still has children.
func (s *server) reap() bool {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG|syscall.WUNTRACED, nil)
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil || pid == 0:
			return err == nil
		case pid != s.command || !s.endedAt.IsZero():
		case status.Exited() || status.Signaled():
			s.commandEnded(status)
		default:
			s.report(Event{Kind: Stopped})
		}
	}
}

func (s *server) commandEnded(status syscall.WaitStatus) {
	s.result.Status, s.endedAt = status, time.Now()
	switch {
	case status.Signaled(): // it had no chance to end its children
		s.result.Terminated = true
		if status.Signal() != syscall.SIGINT && !s.killing { // see Guard.Interrupt
			s.processes.terminateAll()
		}
	case !s.result.Terminated:
		s.report(Event{Kind: Exited})
	}
}
