package main

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv"
	"raftkv/kv/admin/operate"
	"raftkv/kv/client"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/dump"
	"raftkv/kv/wire"
)

func newWatch() *cobra.Command {
	var where admin
	var from client.WatchOptions
	cmd := &cobra.Command{
		Use:   "watch [PREFIX]",
		Short: "Show every change of some keys as it happens",
		Long: `Show every change of the keys that begin with PREFIX, or of all, until Ctrl-C. Nothing is missed
when nodes die or are replaced, slots move or the connection breaks. If no node can be reached, the
command warns and keeps trying. For a hash, list or other collection it shows only the type.

With --json each line has a position: 'raftkv watch --since POSITION' goes on from there. Changes
are kept for a while after the last watch has ended; with an older position you get a line
"reset" and then all keys as they are.`,
		Example: `  raftkv watch config:
  raftkv watch --state --json user: | jq -r '.key'`,
		Args: rangeArgs(0, 1, "one PREFIX"),
		RunE: func(cmd *cobra.Command, args []string) error {
			keys, err := where.keys(cmd.Context(), cmd)
			if err != nil {
				return err
			}
			defer keys.Close()
			for change, err := range keys.Watch(cmd.Context(), optionalArg(args, ""), from) {
				if cmd.Context().Err() != nil {
					return nil // Ctrl-C is the normal way to stop
				}
				if err == nil {
					err = where.print(cmd, change, func(out io.Writer) error { return printChange(out, change) })
				}
				if err != nil {
					return err
				}
			}
			return nil
		},
	}
	where.add(cmd.Flags())
	where.addDatabase(cmd.Flags())
	cmd.Flags().BoolVar(&from.State, "state", false, "first show the existing keys")
	cmd.Flags().StringVar(&from.Since, "since", "", "continue after the change with this `POSITION`")
	return cmd
}

// printChange prints a change.
func printChange(out io.Writer, c kv.Change) error {
	var what string
	switch c.Kind {
	case kv.ChangeSet:
		what = dump.Word(c.Key) + " = " + dump.Word(c.Value)
		if c.Type != "" {
			what = dump.Word(c.Key) + " (" + dump.Word(c.Type) + ")"
		}
		if c.ExpireAtMS > 0 {
			what += "  until " + time.UnixMilli(c.ExpireAtMS).Format(momentLayout)
		}
	case kv.ChangeDelete:
		what = dump.Word(c.Key) + " is deleted"
	case kv.ChangeExpire:
		what = dump.Word(c.Key) + " has expired"
	case kv.ChangeReset:
		if c.Reason == "" {
			return nil
		}
		what = "what there is now: " + c.Reason
	case kv.ChangeCurrent:
		what = "-- that is all; what follows is new --"
	default:
		what = dump.Word(c.Key) + ": " + dump.Word(string(c.Kind))
	}
	_, err := fmt.Fprintf(out, "%s  %s\n", time.Now().Format(momentLayout), what)
	return err
}

func newEvents() *cobra.Command {
	var where admin
	var follow bool
	var since string
	cmd := &cobra.Command{
		Use:   "events",
		Short: "Show cluster events: elections, migrations, membership changes and failures",
		Long: `Show cluster events and their reasons: elections, migrations, membership changes and failures.
With --follow, the command switches to another node if its node fails.

Events are recorded by the leader of group 0, the metadata group, so an outage of that group leaves
a gap; 'logfilter --timeline' covers it. Each node keeps the last 1000 shard map changes, which
survive a restart, and the last 1000 other events, which do not.`,
		Example: `  raftkv events
  raftkv events --follow
  raftkv events --json | jq -r 'select(.kind == "start-migration") | .reason'
  raftkv events --follow --since now`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if since != "" && since != "now" {
				if _, err := wire.ParseEventPosition(since); err != nil {
					return misuse{err}
				}
			}
			c, err := where.cluster(cmd)
			if err != nil {
				return err
			}
			clock := humanize.NewClock(time.Now())
			show := func(e wire.Event) error { return where.say(cmd, e, "%s", operate.EventLine(clock, e)) }
			if follow {
				return followEvents(cmd, c, since, show)
			}
			if err := c.Events(cmd.Context(), since, show); err != nil {
				return err
			}
			if warning := c.EventsWarning(cmd.Context()); warning != "" {
				fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
			}
			return nil
		},
	}
	where.add(cmd.Flags())
	cmd.Flags().BoolVar(&follow, "follow", false, "keep showing new events, until Ctrl-C")
	cmd.Flags().StringVar(&since, "since", "", "show only events after this event ID (see --json), or 'now' for new events only")
	return cmd
}

// outageCheckInterval is how often `events --follow` asks whether group 0 has a leader.
const outageCheckInterval = 3 * time.Second

// followEvents is Target.Follow with one warning for each outage of group 0.
func followEvents(cmd *cobra.Command, c *operate.Target, since string, show func(wire.Event) error) error {
	var checking sync.WaitGroup
	defer checking.Wait()
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	checking.Go(func() {
		for last := ""; ctx.Err() == nil; timing.Pause(ctx, outageCheckInterval) {
			warning := c.EventsWarning(ctx)
			if warning != "" && last == "" {
				fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
			}
			last = warning
		}
	})
	return c.Follow(ctx, since, show)
}
