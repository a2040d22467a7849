package main

import (
	"context"
	"os"
	"os/signal"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/term"
)

// Ctrl-C, SIGTERM and SIGHUP cancel the command's context, so that the command can clean up. But a read from a terminal, a pipe or
// a large file ignores a context. So after signalGrace the signal ends the process in two cases:
//
//   - The command has never consulted its context. It is still reading its input, and has begun nothing that it must undo.
//   - The command only prints. It may be blocked on a full pipe.
//
// A command that must outlive a signal before it uses its context calls handleSignals.

const (
	// signalGrace lets a command that is not blocked end with its own message and exit code.
	signalGrace = 500 * time.Millisecond
	// printGrace is added for a printing command, whose normal end on a busy machine must keep its exit code.
	printGrace = time.Second
)

// onlyPrints reports whether the command in args has nothing to clean up.
func onlyPrints(args []string) bool {
	if len(args) == 0 {
		return false
	}
	switch args[0] {
	case "compare", "dump", "events", "get", "history", "hot", "keys", "map", "watch":
		return true
	case "backup": // an unfinished file must be removed
		return slices.Contains(args, stdioName)
	case "status": // --watch must restore the terminal
		return !term.IsTerminal(int(os.Stdout.Fd()))
	}
	return false
}

// signalContext records whether a command has consulted it. Deriving a context that can be cancelled counts as well.
type signalContext struct {
	context.Context //nolint:containedctx // it is a context itself
	consulted       atomic.Bool
}

func (c *signalContext) Done() <-chan struct{} {
	c.consulted.Store(true)
	return c.Context.Done()
}

func (c *signalContext) Err() error {
	c.consulted.Store(true)
	return c.Context.Err()
}

// handleSignals declares that the command reacts to the end of ctx by itself, however long that takes.
func handleSignals(ctx context.Context) { ctx.Done() }

// catchSignals returns the context for the command in args. Its goroutine lasts as long as the process.
func catchSignals(args []string) context.Context {
	stopOn := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) && !reloads(args) { // nohup
		stopOn = append(stopOn, syscall.SIGHUP) // the terminal was closed
	}
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, stopOn...)
	notified, _ := signal.NotifyContext(context.Background(), stopOn...) // signals are caught until the exit
	ctx := &signalContext{Context: notified}
	prints := onlyPrints(args)
	if len(args) > 0 && slices.Contains([]string{"up", "down", "node"}, args[0]) {
		// After Ctrl-C these may still wait for a node that hangs. Another one ends them, unless it is a duplicate from a wrapper.
		context.AfterFunc(notified, func() { time.AfterFunc(time.Second, func() { signal.Reset(os.Interrupt) }) })
	}
	go func() {
		s := <-signals
		time.Sleep(signalGrace)
		if prints && ctx.consulted.Load() {
			time.Sleep(printGrace)
		}
		if number, ok := s.(syscall.Signal); ok && (prints || !ctx.consulted.Load()) {
			dieBy(number)
		}
	}()
	return ctx
}

// dieBy ends the process by a signal. A shell leaves a loop only if its command ends that way.
func dieBy(s syscall.Signal) {
	signal.Reset(s)
	_ = syscall.Kill(os.Getpid(), s)
	time.Sleep(signalGrace) // a background job of a script ignores SIGINT
	os.Exit(128 + int(s))
}
