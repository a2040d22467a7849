package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"raftkv/kv/client"
	"raftkv/kv/platform/timing"
)

// lockOptions are the flags of lock and elect.
type lockOptions struct {
	admin
	ttl, wait time.Duration
	try       bool

	began time.Time // when the wait for the lock began
}

func newLock() *cobra.Command {
	var o lockOptions
	cmd := &cobra.Command{
		Use:   "lock NAME -- COMMAND [ARGUMENT...]",
		Short: "Run a command while holding a distributed lock",
		Long: `Take the lock NAME, and hold it while a command runs. If another process holds the lock, wait
for it; waiting processes get it in order. The lock is released when the command exits. If this
machine dies or is cut off, the lock expires after --ttl. raftkv kills the command and its child
processes before that; if standard input is a terminal, only the command itself.
Ctrl-Z has no effect while the command runs.

The command finds the lock's name in RAFTKV_LOCK, and in RAFTKV_TOKEN a number that grows with
each holder. With this number the cluster refuses a late write of an earlier holder:

  raftkv set '{NAME}:state' VALUE --if-token NAME:$RAFTKV_TOKEN

Without --, raftkv takes flags such as --json and --user for its own, even after COMMAND.

The exit code is the command's. With --try or --wait it is 75 if another client holds the lock,
and 1 if the cluster is unavailable.`,
		Example: `  raftkv lock backup -- ./backup.sh
  raftkv lock --try nightly -- make report        # at one of many machines
  raftkv lock --wait 1m deploy -- ./deploy.sh v2`,
		Args: nameAndCommand,
		RunE: func(cmd *cobra.Command, args []string) error {
			keys, err := o.connect(cmd)
			if err != nil {
				return err
			}
			defer keys.Close()
			l, err := o.acquire(cmd, keys, args[0])
			if err != nil {
				return err
			}
			err = o.runWhile(cmd, l, args[0], args[1:])
			if late := l.Unlock(); late != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "the lock %s ends in %v by itself: %v\n", args[0], o.ttl, late)
			}
			return err
		},
	}
	o.flags(cmd)
	cmd.Flags().DurationVar(&o.wait, "wait", 0, "give up after this time; 0: wait for ever")
	cmd.Flags().BoolVar(&o.try, "try", false, "give up at once if somebody holds the lock, and after 15s if the cluster is unavailable")
	return cmd
}

func (o *lockOptions) flags(cmd *cobra.Command) {
	o.add(cmd.Flags())
	cmd.Flags().DurationVar(&o.ttl, "ttl", 10*time.Second, "how long a dead holder keeps the lock, 1s or more")
}

func nameAndCommand(cmd *cobra.Command, args []string) error {
	if len(args) < 2 || cmd.ArgsLenAtDash() > 1 {
		return misuse{fmt.Errorf("invalid arguments: expected `%s NAME -- COMMAND`", cmd.CommandPath())}
	}
	return nil
}

// warnOfTakenFlags warns if lock or elect takes flags that follow the name of its command, because -- is missing. It runs before
// cobra, which would show the help for a -h, and does not keep the positions of flags.
func warnOfTakenFlags(root *cobra.Command, args []string) {
	cmd, args, err := root.Find(args)
	if err != nil || cmd.Name() != "lock" && cmd.Name() != "elect" {
		return
	}
	cmd.InitDefaultHelpFlag()
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.AddFlagSet(cmd.Flags())
	var taken []string
	err = flags.ParseAll(args, func(f *pflag.Flag, _ string) error {
		if flags.NArg() >= 2 { // NAME and COMMAND
			taken = append(taken, "--"+f.Name)
		}
		return nil
	})
	if err != nil && flags.NArg() >= 2 {
		taken = []string{"all flags"}
	}
	if len(taken) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: raftkv takes %s for itself, not for %s; to pass flags on, write `%s NAME -- COMMAND`\n",
			strings.Join(taken, ", "), flags.Arg(1), cmd.CommandPath())
	}
}

func newElect() *cobra.Command {
	var o lockOptions
	cmd := &cobra.Command{
		Use:   "elect NAME -- COMMAND [ARGUMENT...]",
		Short: "Run a command on exactly one of several machines",
		Long: `Run a command on exactly one of several machines. Start this on each of them with the same NAME:
one machine runs the command. When the command exits, or at most --ttl after the machine dies,
another machine takes over. Ctrl-C stops the command and the candidacy.

It repeats 'raftkv lock', and sets the same variables for the command.`,
		Example: `  raftkv elect scheduler -- ./scheduler --port 9000`,
		Args:    nameAndCommand,
		RunE: func(cmd *cobra.Command, args []string) error {
			keys, err := o.connect(cmd)
			if err != nil {
				return err
			}
			defer keys.Close()
			if _, err := exec.LookPath(args[1]); err != nil { // this candidate would win elections, and never do the work
				return err
			}
			ctx, errs, began, elected := cmd.Context(), cmd.ErrOrStderr(), time.Now(), false
			for {
				l, err := o.acquire(cmd, keys, args[0])
				switch {
				case ctx.Err() != nil:
					return nil
				case err != nil && !elected && time.Since(began) < o.ttl:
					return err // an error at the start is permanent; later ones may be transient
				case err != nil:
					fmt.Fprintf(errs, "not elected: %v; this machine runs for election again in a second\n", err)
				default:
					elected = true
					fmt.Fprintf(errs, "elected as %s, with token %d\n", args[0], l.Token())
					err = o.runWhile(cmd, l, args[0], args[1:])
					l.Unlock() //nolint:errcheck // on failure, the lease expires
					if ctx.Err() != nil {
						return nil
					}
					fmt.Fprintf(errs, "the command exited (%s); this machine runs for election again in a second\n", outcome(err))
				}
				if timing.Pause(ctx, time.Second); ctx.Err() != nil { // let other candidates go first
					return nil
				}
			}
		},
	}
	o.flags(cmd)
	return cmd
}

// groupPoll is the polling interval while a process group exits.
const groupPoll = 5 * time.Millisecond

// runWhile runs a command for as long as a lock is held, and returns how it ended: nil, or a
// verdict with its exit code.
func (o *lockOptions) runWhile(cmd *cobra.Command, l *client.Lock, name string, words []string) error {
	c := exec.Command(words[0], words[1:]...)
	c.Stdin, c.Stdout, c.Stderr = cmd.InOrStdin(), rawWriter(cmd.OutOrStdout()), rawWriter(cmd.ErrOrStderr())
	c.Env = append(os.Environ(), "RAFTKV_LOCK="+name, "RAFTKV_TOKEN="+strconv.FormatInt(l.Token(), 10))
	// A process group of its own lets its children end with it. But a command that reads the terminal must stay in
	// the foreground group, which Ctrl-C reaches as a whole.
	group := !term.IsTerminal(int(os.Stdin.Fd()))
	// A suspended holder cannot renew the lock or end the command. So Ctrl-Z does not stop this process, and the command is resumed,
	// also if it suspends itself, as a pager does.
	suspended := make(chan os.Signal, 1)
	signal.Notify(suspended, syscall.SIGTSTP, syscall.SIGCHLD)
	defer signal.Stop(suspended)
	if group { // the terminal would stop this process alone
		signal.Ignore(syscall.SIGTTIN, syscall.SIGTTOU)
	}
	c.SysProcAttr = endsWithParent(&syscall.SysProcAttr{Setpgid: group})
	c.WaitDelay = time.Second // bounds the wait for the output of its background processes
	started, ended := make(chan error, 1), make(chan error, 1)
	go func() {
		runtime.LockOSThread() // the parent-death signal fires when the starting thread exits
		defer runtime.UnlockOSThread()
		err := c.Start()
		if started <- err; err == nil {
			ended <- c.Wait()
		}
	}()
	if err := <-started; err != nil {
		return err
	}
	send := func(s syscall.Signal) {
		if group {
			_ = syscall.Kill(-c.Process.Pid, s)
		} else {
			_ = c.Process.Signal(s)
		}
	}
	stop := cmd.Context().Done()
	for {
		select {
		case err := <-ended:
			return exitOf(err)
		case <-suspended:
			if group {
				send(syscall.SIGCONT)
			} else {
				_ = syscall.Kill(0, syscall.SIGCONT) // Ctrl-Z has also reached the command's children
			}
		case <-stop:
			stop = nil
			send(syscall.SIGTERM)
		case <-l.Context().Done():
			fmt.Fprintf(cmd.ErrOrStderr(), "%v: ending the command\n", context.Cause(l.Context()))
			send(syscall.SIGTERM)
			force := time.Now().Add(o.ttl / 8)
			timer := time.AfterFunc(time.Until(force), func() { send(syscall.SIGKILL) })
			defer timer.Stop()
			end := outcome(exitOf(<-ended))
			if group && !waitForProcessGroup(force, c.Process.Pid) { // its children must exit too
				send(syscall.SIGKILL)
			}
			return verdict{exitFailure, fmt.Sprintf("the lock %s was lost, and the command was ended (%s)", name, end)}
		}
	}
}

// waitForProcessGroup waits for a process group to exit, and reports whether it did before the deadline. It has to
// poll, because orphans are no longer children of this process.
func waitForProcessGroup(deadline time.Time, group int) bool {
	for !errors.Is(syscall.Kill(-group, 0), syscall.ESRCH) {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(groupPoll)
	}
	return true
}

// outcome describes how a command has ended.
func outcome(err error) string {
	var v verdict
	switch {
	case err == nil:
		return "exit code 0"
	case errors.As(err, &v) && v.text == "":
		return fmt.Sprintf("exit code %d", v.code)
	}
	return err.Error()
}

// exitOf converts a command's exit status to a verdict, with a shell's exit codes.
func exitOf(err error) error {
	if errors.Is(err, exec.ErrWaitDelay) {
		return nil // it succeeded, but a background process keeps its output open
	}
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return err
	}
	if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return verdict{128 + int(status.Signal()), ""}
	}
	return verdict{exit.ExitCode(), ""}
}
