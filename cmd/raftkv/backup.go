package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/backup"
	"raftkv/kv/admin/restore"
	"raftkv/kv/platform/diskfile"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
)

// stdioName is the name of standard output and input.
const stdioName = "-"

// The formats of backups.
const (
	formatNative   = "raftkv"
	formatCommands = "resp"
)

// backupOptions select the keys and the format of a backup.
type backupOptions struct {
	pattern  string
	keysOnly bool
	format   choice
	past     pointInTimeOptions
}

// backupReport is the JSON of `raftkv backup`, and of `raftkv backup verify`.
type backupReport struct {
	File string `json:"file"`
	backup.Contents
	TookMS int64 `json:"took_ms,omitempty"`
}

func newBackup() *cobra.Command {
	var where admin
	what := backupOptions{format: choice{formatNative, []string{formatNative, formatCommands}}}
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Copy all keys of a running cluster into a file",
		Long: `Copy all keys into FILE, or to standard output (-), while clients read and write. Each group is
copied at one moment, with every write that was acknowledged before the command began. An older
FILE stays until the new one is complete.

--at and --before copy an earlier state, to undo a FLUSHALL or a bad deployment. The nodes'
--history says how far back they can go. That needs as much memory here as the largest group.

'raftkv restore' writes the keys into a cluster of any size.`,
		Example: `  raftkv backup monday.backup
  raftkv backup users.backup --keys 'user:*'
  raftkv backup before.backup --at -5m
  raftkv backup - | ssh elsewhere 'cat > monday.backup'
  raftkv backup - --format resp | redis-cli -p 6379 --pipe
  raftkv backup verify monday.backup`,
		Args: exactArgs("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := refuseEmpty(cmd.Flags(), "at", "before"); err != nil {
				return err
			}
			began := time.Now()
			if err := what.past.parse(began); err != nil {
				return err
			}
			contents, err := where.backUp(cmd, args[0], &what)
			if ambiguous := (*backup.AmbiguousFlushError)(nil); errors.As(err, &ambiguous) {
				err = where.listFlushes(cmd, args[0], ambiguous)
			}
			if err != nil && cmd.Context().Err() != nil {
				err = errors.New("the command was interrupted")
			}
			if err != nil {
				return fmt.Errorf("no backup was made: %w", err)
			}
			r := backupReport{args[0], contents, time.Since(began).Milliseconds()}
			if args[0] == stdioName {
				cmd.SetOut(cmd.ErrOrStderr())
			}
			return where.print(cmd, r, func(out io.Writer) error {
				_, err := fmt.Fprintf(out, "%s: %s%s, %s, in %s\n", r.File, humanize.Count(r.Keys, "key"), asOf(&contents),
					humanize.Bytes(int64(r.Bytes)), roundTime(time.Since(began)))
				return err
			})
		},
	}
	cmd.AddCommand(newBackupVerify())
	where.add(cmd.Flags())
	cmd.Flags().StringVar(&what.pattern, "keys", "", "copy only keys that match this pattern, such as 'user:*'")
	cmd.Flags().BoolVar(&what.keysOnly, "no-sessions", false, "leave out the sessions of exactly-once writes; then you need only the role read")
	what.past.add(cmd.Flags())
	cmd.Flags().Var(&what.format, "format", "raftkv, or resp: commands that 'redis-cli --pipe' takes")
	return cmd
}

func newBackupVerify() *cobra.Command {
	var out admin
	cmd := &cobra.Command{
		Use:   "verify FILE",
		Short: "Check that a backup is intact, and show its contents",
		Long:  `Check that a backup is complete and undamaged, and show its contents. This needs no cluster.`,
		Example: `  raftkv backup verify monday.backup
  raftkv backup verify monday.backup --json | jq .keys`,
		Args: exactArgs("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := restore.VerifyBackup(args[0])
			if errors.As(err, new(*os.PathError)) { // it names the file
				return err
			}
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			return out.print(cmd, backupReport{File: args[0], Contents: c}, func(w io.Writer) error { return printContents(w, &c) })
		},
	}
	cmd.Flags().BoolVar(&out.json, "json", false, "print JSON")
	return cmd
}

func printContents(out io.Writer, c *backup.Contents) error {
	which := ""
	if c.Pattern != "" {
		which = fmt.Sprintf(" like %q", c.Pattern)
	}
	groups := make(map[uint32]bool)
	for _, p := range c.Parts {
		groups[p.Group] = true
	}
	_, err := fmt.Fprintf(out, "whole: %s%s and %s, %s\ntaken %s from %s of cluster %s%s\n",
		humanize.Count(c.Keys, "key"), which, humanize.Count(c.Sessions, "session"), humanize.Bytes(int64(c.Bytes)),
		time.UnixMilli(c.BeganMS).Format(time.DateTime), humanize.Count(len(groups), "group"), c.Cluster, asOf(c))
	return err
}

// backUp copies the cluster into a file, or to standard output.
func (a *admin) backUp(cmd *cobra.Command, path string, what *backupOptions) (c backup.Contents, err error) {
	if path == stdioName {
		out := cmd.OutOrStdout()
		if _, shown := terminalOf(out); shown {
			return c, misuse{errors.New("cannot write a backup to a terminal: give a file name, or redirect standard output")}
		}
		return a.copyKeys(cmd, rawWriter(out), os.TempDir(), what) // binary output must not be escaped
	}
	if is, err := os.Stat(path); err == nil && is.IsDir() { // fail before copying anything
		return c, misuse{fmt.Errorf("%s is a folder: give the path of a file", path)}
	}
	f, err := diskfile.Create(path)
	if errors.Is(err, diskfile.ErrNotRegular) {
		return c, fmt.Errorf("%w: to write to a pipe or device, use - as the file name and redirect standard output", err)
	}
	if err != nil {
		return c, err
	}
	if c, err = a.copyKeys(cmd, f, filepath.Dir(f.Name()), what); err != nil {
		return c, errors.Join(err, f.Discard())
	}
	return c, f.Commit()
}

// copyKeys writes a backup in the chosen format. It uses the given folder for a temporary file.
func (a *admin) copyKeys(cmd *cobra.Command, out io.Writer, dir string, what *backupOptions) (c backup.Contents, err error) {
	if what.format.value == formatNative {
		return a.takeBackup(cmd, out, what)
	}
	what.keysOnly = true // Redis has no sessions
	// A node failure leaves partial output, which cannot be removed from a stream of commands.
	between, err := os.CreateTemp(dir, ".raftkv-backup")
	if err != nil {
		return c, err
	}
	defer between.Close()
	if err := os.Remove(between.Name()); err != nil { // unlinked, so it cannot outlive this process
		return c, err
	}
	if c, err = a.takeBackup(cmd, between, what); err != nil {
		return c, err
	}
	if _, err := between.Seek(0, io.SeekStart); err != nil {
		return c, err
	}
	written, err := backup.WriteCommands(out, between, c)
	c.Bytes, c.Sessions, c.Sum = uint64(written), 0, ""
	return c, err
}

// takeBackup copies the cluster to w, and reports progress.
func (a *admin) takeBackup(cmd *cobra.Command, to io.Writer, what *backupOptions) (c backup.Contents, err error) {
	from, err := a.cluster(cmd)
	if err != nil {
		return c, err
	}
	var is wire.Status
	if _, err := from.Fetch(cmd.Context(), "/v1/status", &is); err != nil { // learns the cluster's id
		return c, err
	}
	c.Head = backup.Head{Format: backup.Format, Cluster: from.Web.Cluster.ID(), Version: versionText(), BeganMS: time.Now().UnixMilli(), Pattern: what.pattern, KeysOnly: what.keysOnly, Databases: true, AsOf: what.past.text()}
	w, err := backup.NewWriter(to, c.Head)
	if err != nil {
		return c, err
	}
	if what.past.given() {
		c.End, err = what.past.take(cmd, from, w)
		return c, cmp.Or(err, checkMatched(&c))
	}
	var keys int64
	for _, g := range is.Groups {
		keys += g.Keys
	}
	end := reportPeriodically(cmd.Context(), func() {
		copied, bytes := w.Progress()
		fmt.Fprintf(cmd.ErrOrStderr(), "copied %d of about %s, %s written\n", copied, humanize.Count(keys, "key"),
			humanize.Bytes(int64(bytes)))
	})
	defer end()
	c.End, err = backup.Take(cmd.Context(), from, w)
	return c, cmp.Or(err, checkMatched(&c))
}

// checkMatched keeps a mistyped pattern from replacing a good backup by an empty one.
func checkMatched(c *backup.Contents) error {
	if c.Pattern != "" && c.Keys == 0 {
		return fmt.Errorf("no key matches --keys %q", c.Pattern)
	}
	return nil
}

// reportPeriodically calls tell after a second, and then at growing intervals of up to a minute, until the returned
// function is called.
func reportPeriodically(ctx context.Context, tell func()) (end func()) {
	return timing.Background(ctx, func(ctx context.Context) {
		for pause := time.Second; ; pause = min(2*pause, time.Minute) {
			if timing.Pause(ctx, pause); ctx.Err() != nil {
				return
			}
			tell()
		}
	})
}

// roundTime rounds a duration for display.
func roundTime(d time.Duration) time.Duration {
	if d < time.Second {
		return d.Round(time.Millisecond)
	}
	return d.Round(100 * time.Millisecond)
}
