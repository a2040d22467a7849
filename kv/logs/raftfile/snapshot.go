package raftfile

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/filter"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/replication/dump"
)

// snapshotOptions are the flags of `logfilter snapshot`.
type snapshotOptions struct {
	index, keys, sessions []string
	grep, not             []string
	json, count           bool
}

// NewSnapshot returns the command that decodes a snapshot.
func NewSnapshot() *cobra.Command {
	var o snapshotOptions
	cmd := &cobra.Command{
		Use:   "snapshot [flags] FILE",
		Short: "Decode a snapshot and check that it is intact",
		Long:  "Decode a snapshot and check that it is intact. FILE is " + dump.SnapshotPaths + ".",
		Example: `  logfilter snapshot raftkv-data/n1/groups/1
  logfilter snapshot --key user:7 --json state.snap
  logfilter snapshot --index 1000.. state.snap       # keys changed or deleted since`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return UsageError{fmt.Errorf("logfilter snapshot takes one FILE")}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), args[0], cmd.OutOrStdout()) },
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringSliceVar(&o.keys, "key", nil, "these keys")
	f.StringSliceVar(&o.sessions, "session", nil, "these sessions")
	f.StringSliceVar(&o.index, "index", nil, "keys changed or deleted by these entries: 100..200")
	f.StringArrayVar(&o.grep, "grep", nil, "records whose text matches a regular expression")
	f.StringArrayVar(&o.not, "not", nil, "records whose text does not match it")
	f.BoolVar(&o.json, "json", false, "JSON lines")
	f.BoolVarP(&o.count, "count", "c", false, "only how many records there are")
	return cmd
}

func (o *snapshotOptions) run(ctx context.Context, path string, w io.Writer) error {
	ranges, err := filter.ParseRanges("index", o.index)
	if err != nil {
		return UsageError{err}
	}
	var f filter.Filter
	if err := f.AddGreps(o.grep, o.not); err != nil {
		return UsageError{err}
	}
	some := len(ranges)+len(o.keys)+len(o.sessions)+len(f.Conds) > 0
	choose := Selection{Keys: o.keys, Sessions: o.sessions}
	out := bufio.NewWriter(w)
	n := 0
	err = dump.Snapshot(path, func(r dump.Record) error {
		if ctx.Err() != nil {
			return ErrInterrupted
		}
		inRange := len(ranges) == 0 || slices.ContainsFunc(ranges, func(in filter.Range) bool { return r.Index > 0 && in.Has(r.Index) })
		if some && (!inRange || !choose.Record(r) || !meets(f.Conds, &event.Event{Raw: []byte(r.Text)})) {
			return nil
		}
		n++
		if o.count || o.json && r.JSON == nil {
			return nil
		}
		if o.json {
			return json.NewEncoder(sanitize.Writer{To: out}).Encode(r.JSON)
		}
		_, err := fmt.Fprintln(out, r.Text)
		return err
	})
	if o.count && err == nil {
		fmt.Fprintln(out, n)
	}
	if flushErr := out.Flush(); err == nil {
		err = flushErr
	}
	if err == nil && n == 0 {
		return ErrNothing
	}
	return err
}
