package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/client"
	"raftkv/kv/platform/guard"
)

// Invariant: the work of a command ends before its lock is free. runWhile returns only when the work has ended, and the lease is
// renewed until then. Without renewals, also if this process is suspended or dead, the guard kills the work before the lease expires.
// The work is the command and all its descendants, except those that it leaves behind when it exits by itself.

const (
	// The work is killed --ttl/killMarginDivisor before the lease expires. It gets as long to end after the lock was lost.
	killMarginDivisor = 8
	// deadlineUpdatesPerTTL lets the guard learn in time of the latest possible renewal, which leaves a quarter of --ttl.
	deadlineUpdatesPerTTL = 32
)

// lockedRun is one run of a command under a lock.
type lockedRun struct {
	lock   *client.Lock
	ttl    time.Duration
	errs   io.Writer
	guard  *guard.Guard
	lostAt time.Time // zero while the lock is held

	signal os.Signal // the first one that has asked this process to end, or nil
	// interrupted means that Ctrl-C has killed the command.
	interrupted bool
}

// runWhile runs a command for as long as a lock is held. The error is nil, or a verdict with the exit code, or says why the
// command could not run.
func (o *lockOptions) runWhile(cmd *cobra.Command, l *client.Lock, name string, words []string) (*lockedRun, error) {
	r := &lockedRun{lock: l, ttl: o.ttl, errs: cmd.ErrOrStderr()}
	ending, suspending := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(ending, guard.EndSignals()...)
	defer signal.Stop(ending)
	signal.Notify(suspending, syscall.SIGTSTP)
	defer signal.Stop(suspending)

	var err error
	r.guard, err = guard.Start(guard.Command{
		Args:  words,
		Env:   append(os.Environ(), "RAFTKV_LOCK="+name, "RAFTKV_TOKEN="+strconv.FormatInt(l.Token(), 10)),
		Stdin: cmd.InOrStdin(), Stdout: rawWriter(cmd.OutOrStdout()), Stderr: rawWriter(cmd.ErrOrStderr()),
	}, r.deadline())
	if err != nil {
		return r, err
	}
	r.supervise(cmd.Context(), ending, suspending)
	result, err := r.guard.Wait()
	if err != nil {
		return r, err
	}
	exit := exitOfStatus(result.Status)
	if result.Expired || result.Terminated && !r.lostAt.IsZero() {
		return r, verdict{exitFailure, fmt.Sprintf("the lock %s was lost, and the command was ended (%s)", name, outcome(exit))}
	}
	r.interrupted = r.signal == os.Interrupt && r.guard.AtTerminal() && result.Status.Signaled()
	return r, exit
}

// deadline returns when the work must be killed, unless the lease is renewed.
func (r *lockedRun) deadline() time.Time {
	margin := r.ttl / killMarginDivisor
	deadline := r.lock.Expiry().Add(-margin)
	if !r.lostAt.IsZero() && r.lostAt.Add(margin).Before(deadline) {
		return r.lostAt.Add(margin)
	}
	return deadline
}

// supervise returns when the guard has ended.
func (r *lockedRun) supervise(ctx context.Context, ending, suspending <-chan os.Signal) {
	updates := time.NewTicker(r.ttl / deadlineUpdatesPerTTL)
	defer updates.Stop()
	cancelled, lost := ctx.Done(), r.lock.Context().Done()
	for {
		select {
		case <-updates.C:
			r.guard.SetDeadline(r.deadline())
		case s := <-ending:
			r.terminateBy(s)
		case <-cancelled:
			cancelled = nil
			r.terminateBy(guard.PendingSignal(ending))
		case <-lost:
			lost, r.lostAt = nil, time.Now()
			r.guard.SetDeadline(r.deadline())
			r.guard.Terminate()
			fmt.Fprintf(r.errs, "%v: ending the command\n", context.Cause(r.lock.Context()))
		case <-suspending: // a suspended holder would lose its lock, so Ctrl-Z has no effect
			r.guard.Resume()
		case e, open := <-r.guard.Events():
			// Ctrl-C reaches the command too, whose exit must not overtake it.
			if s := guard.PendingSignal(ending); s != nil {
				r.terminateBy(s)
			}
			if !open {
				return
			}
			r.handle(e)
		}
	}
}

// terminateBy ends the work after a signal, or with nil after the end of the context, which the last signal has caused, if any.
func (r *lockedRun) terminateBy(s os.Signal) {
	r.signal = cmp.Or(r.signal, s)
	if cmp.Or(s, r.signal) == os.Interrupt && r.guard.AtTerminal() {
		r.guard.Interrupt()
	} else {
		r.guard.Terminate()
	}
}

func (r *lockedRun) handle(e guard.Event) {
	switch e.Kind {
	case guard.Stopped: // a pager suspends itself at Ctrl-Z
		r.guard.ResumeCommand()
	case guard.Exited:
		r.guard.Detach()
	case guard.Lingering:
		fmt.Fprintf(r.errs, "waiting for the command's processes to end: %s\n", strings.Trim(fmt.Sprint(e.PIDs), "[]"))
	}
}

// exitOfStatus converts a command's exit status to nil or a verdict, with a shell's exit codes.
func exitOfStatus(status syscall.WaitStatus) error {
	switch {
	case status.Signaled():
		return verdict{128 + int(status.Signal()), ""}
	case status.ExitStatus() != 0:
		return verdict{status.ExitStatus(), ""}
	}
	return nil
}
