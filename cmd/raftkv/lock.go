package main

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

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
for it; waiting processes get it in order. The lock is released when the command exits, and its
background processes are left alone. But if a signal ends raftkv or the command, all processes of
the command get SIGTERM, and the lock is held until they have ended.

If this machine is cut off, or raftkv is killed or suspended, the lock expires after --ttl. The
command and its child processes are killed before that. Ctrl-Z has no effect while the command runs.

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
			run, err := o.runWhile(cmd, l, args[0], args[1:])
			if late := l.Unlock(); late != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "the lock %s ends in %v by itself: %v\n", args[0], o.ttl, late)
			}
			if run.interrupted {
				dieBy(syscall.SIGINT)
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
					run, err := o.runWhile(cmd, l, args[0], args[1:])
					l.Unlock() //nolint:errcheck // on failure, the lease expires
					if ctx.Err() != nil || run.signal != nil {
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
