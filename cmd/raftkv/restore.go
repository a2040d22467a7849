package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/restore"
	"raftkv/kv/node"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/diskfile"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/security/certs"
	"raftkv/kv/wire"
)

// restoreReport is the JSON of `raftkv restore`.
type restoreReport struct {
	restore.Result
	Left []restore.Unsupported `json:"left_out,omitempty"` // contents of the file that raftkv does not support
}

func newRestore() *cobra.Command {
	var where admin
	var pattern string
	var replace, skip bool
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore the keys of a backup into a running cluster",
		Long: `Write the keys of FILE, a backup of 'raftkv backup', into a running cluster of any size. The command
first checks the whole FILE. If FILE is damaged, or if a key has another value now, the cluster
stays as it is; for such keys use --replace or --skip. Keys that are not in FILE stay.

FILE may also be an RDB file or an append-only file of Redis, its folder appendonlydir, or a file of
commands. Each file may be compressed with gzip. The exit code is 1 if a key is left out.

Clients see the keys when all of them are there. If a restore is interrupted, the cluster is
unchanged or finishes it. Sessions of exactly-once writes return with the keys. All that needs
feature level 3 and the role admin. Otherwise clients see each key as it arrives, and after an
interruption you run the same command again.`,
		Example: `  raftkv restore monday.backup
  raftkv restore monday.backup --keys 'user:*' --replace`,
		Args: exactArgs("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := refuseEmpty(cmd.Flags(), "keys"); err != nil {
				return err
			}
			if replace && skip {
				return misuse{errors.New("--replace and --skip cannot be combined: --replace overwrites existing keys, --skip keeps them")}
			}
			mode := restore.Refuse
			if replace {
				mode = restore.Replace
			} else if skip {
				mode = restore.Skip
			}
			began := time.Now()
			if err := descriptor.Check(args[0]); err != nil {
				return err
			}
			file, err := restore.Open(args[0], pattern)
			if err != nil {
				return fmt.Errorf("the restore failed (nothing was changed): %w", err)
			}
			to, err := where.cluster(cmd)
			if err != nil {
				return err
			}
			status, _ := redisPorts{to}.Status(cmd.Context()) // the restore reports a cluster that does not answer
			if err := checkRedisPorts(to, &status, true); err != nil {
				return fmt.Errorf("the restore failed (nothing was changed): %w", err)
			}
			warnOfSkipped(cmd.ErrOrStderr(), file)
			result, err := restoreFile(cmd.Context(), redisPorts{to}, file, mode, cmd.ErrOrStderr())
			if exist := (*restore.ConflictError)(nil); errors.As(err, &exist) {
				return fmt.Errorf("%w; --replace overwrites existing keys, --skip keeps them", err)
			}
			if err != nil {
				return err
			}
			explainKeyByKey(cmd.ErrOrStderr(), &result)
			if err := where.print(cmd, restoreReport{result, file.Unsupported}, func(out io.Writer) error {
				_, err := fmt.Fprintf(out, "%s restored in %s%s\n", humanize.Count(result.Restored, "key"), roundTime(time.Since(began)),
					describeExceptions(&result))
				return err
			}); err != nil {
				return err
			}
			return checkComplete(file, &result, pattern != "")
		},
	}
	where.add(cmd.Flags())
	f := cmd.Flags()
	f.StringVar(&pattern, "keys", "", "restore only keys that match this pattern, such as 'user:*'")
	f.BoolVar(&replace, "replace", false, "overwrite keys that exist")
	f.BoolVar(&skip, "skip", false, "leave keys that exist as they are")
	return cmd
}

// checkComplete returns an error if the cluster lacks something that Redis has after loading the file. chosen says that the
// user has asked for some keys only.
func checkComplete(file *restore.File, result *restore.Result, chosen bool) error {
	if left := file.UnsupportedKeys() + result.Databases; left > 0 {
		return fmt.Errorf("%s in the file could not be restored; all others were restored", humanize.Count(left, "key"))
	}
	if chosen && result.Restored+result.Skipped+result.Expired == 0 {
		return errors.New("no key in the file matches --keys")
	}
	if !chosen && slices.ContainsFunc(file.Unsupported, func(l restore.Unsupported) bool { return l.What == "functions" }) {
		return errors.New("all keys were restored, but Redis functions are not supported: " +
			"rewrite them as Lua scripts and use SCRIPT LOAD")
	}
	return nil
}

// warnOfSkipped prints the warnings about a file, and lists the contents that cannot be restored.
func warnOfSkipped(warn io.Writer, file *restore.File) {
	for _, text := range file.Warnings {
		fmt.Fprintln(warn, "warning:", text)
	}
	for _, l := range file.Unsupported {
		such := ""
		if len(l.Some) > 0 {
			such = ", such as " + strings.Join(l.Some, ", ")
		}
		fmt.Fprintf(warn, "left out as unsupported: %s (%d)%s\n", l.What, l.Count, such)
	}
}

// explainKeyByKey explains why a restore ran key by key.
func explainKeyByKey(warn io.Writer, r *restore.Result) {
	if r.KeyByKey != "" {
		fmt.Fprintf(warn, "restored key by key and without sessions: %s\n", r.KeyByKey)
	}
}

// describeExceptions describes the keys that were not restored as they are in the file.
func describeExceptions(r *restore.Result) (text string) {
	if r.Sessions > 0 {
		text += fmt.Sprintf("; %s of exactly-once writes", humanize.Count(r.Sessions, "session"))
	}
	if r.Skipped > 0 {
		text += fmt.Sprintf("; %s with other values left as they are", humanize.Count(r.Skipped, "key"))
	}
	if r.Databases > 0 {
		text += fmt.Sprintf("; %s of databases 1 to 15 left out: they need the role admin, and feature level 8 or one group",
			humanize.Count(r.Databases, "key"))
	}
	if r.Expired > 0 {
		text += fmt.Sprintf("; %s expired since the backup", humanize.Count(r.Expired, "key"))
	}
	return text
}

// restoreFile restores a file, and reports progress on warn.
func restoreFile(ctx context.Context, to restore.Destination, file *restore.File, mode restore.Mode, warn io.Writer) (restore.Result, error) {
	run := new(restore.Run)
	end := reportPeriodically(ctx, func() { fmt.Fprintln(warn, run.Progress(file.Keys)) })
	defer end()
	return run.Restore(ctx, to, mode, file.Source)
}

// redisPorts gives package restore access to a cluster through its Redis ports.
type redisPorts struct{ *operate.Target }

func (r redisPorts) Status(ctx context.Context) (is wire.Status, err error) {
	_, err = r.Fetch(ctx, "/v1/status", &is)
	return is, err
}

func (r redisPorts) Dial(addr string) (restore.Conn, error) {
	return r.Web.Redis(r.Password).Dial(addr)
}

// errAlreadyBootstrapped refuses a bootstrapRestore.
var errAlreadyBootstrapped = errors.New("cannot use --restore with an existing cluster")

// bootstrapRestore restores a backup into a new cluster. A marker file in the data folder records it until it is
// complete, so the next start resumes an interrupted restore.
type bootstrapRestore struct {
	path       string // of the backup; empty: there is none to restore
	markerPath string // of the marker file
	file       *restore.File
	// incomplete is set by run if it has restored only a part of the file.
	incomplete error
}

// prepare verifies the backup before the cluster is created. If begun is set, the folder already has a cluster, and only
// an unfinished restore may continue.
func (r *bootstrapRestore) prepare(dir string, begun bool) error {
	r.markerPath = filepath.Join(dir, "restore.json")
	var noted struct {
		File string `json:"file"`
	}
	b, err := os.ReadFile(r.markerPath)
	if err == nil {
		err = json.Unmarshal(b, &noted)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", r.markerPath, err)
	}
	if r.path != "" {
		if r.path, err = filepath.Abs(r.path); err != nil {
			return err
		}
	}
	switch {
	case !begun && r.path == "" && noted.File != "":
		return fmt.Errorf("an earlier restore was interrupted: add --restore %s to retry, or remove the marker file %s to start empty",
			localcluster.ShellQuote(noted.File), r.markerPath)
	case begun && noted.File == "" && r.path != "":
		return fmt.Errorf("%w in %s: start without --restore, then run `%s restore %s`", errAlreadyBootstrapped, dir, program(), r.path)
	case begun && r.path == "" && noted.File != "" && !descriptor.Shareable(noted.File):
		return fmt.Errorf("the interrupted restore has read its backup from %s, which may mean another file now: "+
			"pass the backup in the same way with --restore to resume, or remove %s to start with the data restored so far",
			noted.File, r.markerPath)
	case begun && r.path == "":
		r.path = noted.File
	case begun && r.path != noted.File:
		return fmt.Errorf("cannot start a new restore: the cluster in %s has not finished restoring %s; "+
			"start without --restore to resume", dir, noted.File)
	}
	if r.path == "" {
		return nil
	}
	if err := descriptor.Check(r.path); err != nil {
		return fmt.Errorf("--restore: %w", err)
	}
	if r.file, err = restore.Open(r.path, ""); err != nil {
		if begun {
			return fmt.Errorf("cannot resume the interrupted restore: %w; to start with only the data restored so far, remove %s",
				err, r.markerPath)
		}
		return fmt.Errorf("no cluster was created: %w", err)
	}
	if err := diskfile.MkdirAll(dir); err != nil {
		return err
	}
	noted.File = r.path
	return diskfile.WriteJSON(r.markerPath, noted)
}

// run restores the backup into the running cluster. Keys that clients have written in the meantime are kept.
func (r *bootstrapRestore) run(ctx context.Context, to restore.Destination, out, warn io.Writer) error {
	if r.file == nil {
		return nil
	}
	warnOfSkipped(warn, r.file)
	defer func() { r.file = nil }() // it may hold all keys in memory
	began := time.Now()
	result, err := restoreFile(ctx, to, r.file, restore.Skip, warn)
	r.incomplete = checkComplete(r.file, &result, false)
	if refused := (*restore.RejectedError)(nil); errors.As(err, &refused) {
		r.incomplete = errors.New("the cluster rejected some keys in the file; all others were restored")
		// A retry would fail the same way, and would bring back keys that clients have deleted.
		fmt.Fprintf(warn, "%s: %v\n", r.path, err)
	} else if err != nil {
		return fmt.Errorf("cannot restore %s: %w", r.path, err)
	}
	if err := os.Remove(r.markerPath); err != nil {
		return err
	}
	explainKeyByKey(warn, &result)
	fmt.Fprintf(out, "%s restored in %s%s\n", humanize.Count(result.Restored, "key"), roundTime(time.Since(began)),
		describeExceptions(&result))
	return diskfile.SyncDir(filepath.Dir(r.markerPath))
}

// intoNode calls run for a node that bootstraps a cluster. The node keeps running if the restore fails.
func (r *bootstrapRestore) intoNode(ctx context.Context, cmd *cobra.Command, n *node.Node, c *node.Config) {
	to := inProcessCluster{n, nodeclient.Redis{Password: c.Password, Insecure: c.Insecure}}
	var err error
	if c.TLS.CA != "" {
		to.redis.TLS, err = certs.Client(c.TLS.CA)
	}
	if err == nil {
		err = r.run(ctx, to, cmd.OutOrStdout(), cmd.ErrOrStderr())
	}
	if err != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "raftkv: %v; the restore continues at the next start of this node\n", err)
	}
}

// inProcessCluster is the cluster of a node in this process.
type inProcessCluster struct {
	node  *node.Node
	redis nodeclient.Redis
}

func (o inProcessCluster) Status(ctx context.Context) (wire.Status, error) {
	return o.node.Status(ctx), nil
}

func (o inProcessCluster) Dial(addr string) (restore.Conn, error) { return o.redis.Dial(addr) }
