package main

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/kv/admin/backup"
	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/redis/database"
	"raftkv/kv/replication/dump"
	"raftkv/shard"
)

func newHistory() *cobra.Command {
	var where admin
	var most int
	cmd := &cobra.Command{
		Use:   "history KEY",
		Short: "List a key's recent versions and the commands that wrote them",
		Long: `List the earlier values of a key, the newest first, as far back as the nodes' --history goes. Give the
column BEFORE to 'raftkv backup --before', which copies the state before that change.`,
		Example: `  raftkv history user:1
  raftkv history user:1 --count 100 --json | jq '.[].value'`,
		Args: exactArgs("KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if most < 1 {
				return misuse{fmt.Errorf("--count %d: must be at least 1", most)}
			}
			if where.database < 0 || where.database >= database.Count {
				return misuse{fmt.Errorf("--database %d: must be from 0 to %d", where.database, database.Count-1)}
			}
			from, err := where.cluster(cmd)
			if err != nil {
				return err
			}
			list, searched, err := backup.Versions(cmd.Context(), from, database.Prefix(where.database)+args[0], most)
			if err != nil {
				return err
			}
			if len(list) == 0 {
				where.progress(cmd, "%s: there was no such key in database %d (see --database), as far back as these histories go:",
					dump.Word(args[0]), where.database)
			}
			for _, c := range searched {
				if len(list) == 0 {
					where.progress(cmd, "  %s", c)
				} else if c.Node == "" {
					fmt.Fprintln(cmd.ErrOrStderr(), "warning:", c)
				}
			}
			return where.print(cmd, list, func(out io.Writer) error { return printVersions(out, list) })
		},
	}
	where.add(cmd.Flags())
	where.addDatabase(cmd.Flags())
	cmd.Flags().IntVar(&most, "count", 10, "how many versions at most")
	return cmd
}

func printVersions(out io.Writer, list []backup.Version) error {
	if len(list) == 0 {
		return nil
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "SINCE\tBEFORE\tVALUE\tBY")
	for _, v := range list {
		since, before, value := "earlier", "-", "(gone)"
		if v.AtMS > 0 {
			since, before = time.UnixMilli(v.AtMS).Format(momentLayout), fmt.Sprintf("%d:%d", v.Group, v.Index)
		}
		if v.Exists {
			value = dump.Word(v.Value)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", since, before, value, v.By)
	}
	return w.Flush()
}

// pointInTimeOptions select the point in time of a backup. The zero value means now.
type pointInTimeOptions struct {
	at, before string
	moment     backup.RecoveryTarget
}

func (p *pointInTimeOptions) add(f *pflag.FlagSet) {
	f.StringVar(&p.at, "at", "", "copy the state as it was: at 14:03, at '2026-01-02 14:03:05', or -5m ago")
	f.StringVar(&p.before, "before", "", "copy the state before an entry, GROUP:INDEX, which 'raftkv history' shows")
}

func (p *pointInTimeOptions) given() bool { return p.at != "" || p.before != "" }

// parse validates and parses --at and --before.
func (p *pointInTimeOptions) parse(now time.Time) (err error) {
	switch {
	case p.at != "" && p.before != "":
		return misuse{errors.New("--at and --before cannot be combined: give one of them")}
	case p.at != "":
		p.moment.At, err = parseTime(p.at, now)
	case p.before != "":
		group, index, _ := strings.Cut(p.before, ":")
		id, wrong := strconv.ParseUint(group, 10, 32)
		p.moment.Group = uint32(id)
		if p.moment.Before, err = strconv.ParseUint(index, 10, 64); err != nil || wrong != nil || p.moment.Before == 0 || id == 0 {
			err = fmt.Errorf("invalid --before %s: use GROUP:INDEX of a log entry, such as 1:1200", p.before)
		}
	}
	if err != nil {
		return misuse{err}
	}
	return nil
}

// parseTime parses a time in the past. A time without a date means its most recent occurrence.
func parseTime(text string, now time.Time) (time.Time, error) {
	if strings.HasPrefix(text, "-") {
		ago, err := time.ParseDuration(text)
		if err != nil {
			return now, fmt.Errorf("invalid --at %s: use a relative time such as -5m or -1h30m", text)
		}
		return now.Add(ago), nil
	}
	for _, layout := range []string{"15:04", "15:04:05"} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			at := time.Date(now.Year(), now.Month(), now.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), now.Location())
			if at.After(now) {
				at = at.AddDate(0, 0, -1)
			}
			return at, nil
		}
	}
	for _, layout := range []string{"2006-01-02 15:04", time.DateTime, "2006-01-02T15:04:05", time.RFC3339} {
		if at, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			if at.After(now) {
				return at, fmt.Errorf("--at %s is in the future", text)
			}
			return at, nil
		}
	}
	return now, fmt.Errorf("invalid --at %s: use a time such as 14:03, 14:03:05, '2026-01-02 14:03' or -5m", text)
}

// text formats the point in time for display. It returns "" for the present.
func (p *pointInTimeOptions) text() string {
	switch {
	case p.at != "":
		return "at " + p.moment.At.Format(momentLayout)
	case p.before != "":
		return "before " + p.before
	}
	return ""
}

// momentLayout is a time format that --at accepts.
const momentLayout = "2006-01-02 15:04:05.000"

// asOf names the point in time of a backup, if that is not when it was taken.
func asOf(c *backup.Contents) string {
	if c.AsOf == "" {
		return ""
	}
	return ", as it was " + c.AsOf
}

// take copies the state at the chosen point in time, and reports progress.
func (p *pointInTimeOptions) take(cmd *cobra.Command, from *operate.Target, to *backup.Writer) (backup.End, error) {
	past := new(backup.PointInTime)
	defer reportPeriodically(cmd.Context(), func() {
		keys, _ := to.Progress()
		fmt.Fprintf(cmd.ErrOrStderr(), "%d entries replayed, %s copied\n", past.Progress(), humanize.Count(keys, "key"))
	})()
	end, err := past.Take(cmd.Context(), from, to, p.moment)
	for _, text := range past.Warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", text)
	}
	return end, err
}

// listFlushes completes a refusal with the command that copies the state before each flush.
func (a *admin) listFlushes(cmd *cobra.Command, file string, refusal *backup.AmbiguousFlushError) error {
	words := []string{"backup", localcluster.ShellQuote(file)}
	for _, name := range []string{"keys", "no-sessions", "format", "user", "insecure"} {
		if f := cmd.Flags().Lookup(name); f.Changed {
			words = append(words, "--"+name+"="+localcluster.ShellQuote(f.Value.String()))
		}
	}
	var list strings.Builder
	for _, f := range refusal.Flushes {
		keys, at := "its keys", f.Before.Format(momentLayout)
		if len(f.Slots) > 0 {
			keys = humanize.Count(f.Keys, "key") + " in " + shard.Noun(f.Slots) + " " + shard.BriefRanges(f.Slots)
		}
		fmt.Fprintf(&list, "\ngroup %d had %s until %s:\n  %s", f.Group, keys, at,
			a.command(append(words, "--at", localcluster.ShellQuote(at))...))
	}
	return fmt.Errorf("%w. To back up an earlier version of the data, "+
		"run one of these commands (newest first):%s", refusal, &list)
}
