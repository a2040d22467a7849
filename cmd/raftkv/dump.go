package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"raftkv/kv/logs/raftfile"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/replication/dump"
)

func newDump() *cobra.Command {
	cmd := &cobra.Command{
		Use:    "dump",
		Short:  "Decode a raft log or a snapshot",
		Long:   "Decode a raft log or a snapshot. 'logfilter raft' and 'logfilter snapshot' do the same, and have more filters.",
		Hidden: true, // the help teaches logfilter's commands instead
		Example: `  raftkv dump log raftkv-data/n1/groups/1
  raftkv dump snapshot raftkv-data/n1/groups/1`,
	}
	log := dumpKind("log", "Decode a raft log, of a running node too",
		"a group's folder, a segment (.wal) or a boltdb file (log.db)",
		"  raftkv dump log raftkv-data/n1/groups/1\n  raftkv dump log raftkv-data/n1/groups/1 --json | jq .commands\n  raftkv dump log --diff n1/groups/1 n2/groups/1", dumpLog)
	addDiff(log)
	family(cmd, log,
		dumpKind("snapshot", "Decode a snapshot and check that it is intact", dump.SnapshotPaths,
			"  raftkv dump snapshot raftkv-data/n1/groups/1", dumpSnapshot),
	)
	return cmd
}

// addDiff lets a command compare logs instead.
func addDiff(cmd *cobra.Command) {
	var diff bool
	cmd.Use = "log FILE..."
	cmd.Flags().BoolVar(&diff, "diff", false, "show only the first difference between the logs of several FILEs")
	one, show := cmd.Args, cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if diff && len(args) > 0 {
			return nil
		}
		return one(cmd, args)
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !diff {
			return show(cmd, args)
		}
		if err := refuseIgnored(cmd.Flags(), "diff", "json", "key", "session"); err != nil {
			return err
		}
		err := raftfile.Diff(cmd.Context(), cmd.OutOrStdout(), args)
		if errors.Is(err, raftfile.ErrNothing) {
			return errors.New("the logs differ")
		}
		return err
	}
}

func dumpKind(name, short, what, example string, dump func(path string, out printer) error) *cobra.Command {
	var asJSON bool
	var choose raftfile.Selection
	cmd := &cobra.Command{
		Use:     name + " FILE",
		Short:   short,
		Long:    short + ". FILE is " + what + ".",
		Example: example,
		Args:    exactArgs("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := descriptor.Check(args[0]); err != nil {
				return err
			}
			w := bufio.NewWriter(cmd.OutOrStdout())
			out := printer{w: w, json: asJSON, choose: &choose}
			err := dump(args[0], out)
			if flushErr := w.Flush(); err == nil {
				err = flushErr
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON lines")
	cmd.Flags().StringSliceVar(&choose.Keys, "key", nil, "only these keys")
	cmd.Flags().StringSliceVar(&choose.Sessions, "session", nil, "only these sessions")
	return cmd
}

// printer writes what is decoded as text or as JSON lines.
type printer struct {
	w      io.Writer
	json   bool
	choose *raftfile.Selection
}

// print writes what is decoded; what has no JSON is for people alone.
func (p printer) print(text string, object any) error {
	if !p.json {
		_, err := fmt.Fprintln(p.w, text)
		return err
	}
	if object == nil {
		return nil
	}
	return json.NewEncoder(p.w).Encode(object)
}

func dumpLog(path string, out printer) error {
	var last uint64
	var gap error
	err := dump.Log(path, func(e dump.Entry, _ []byte) error {
		if last > 0 && e.Index > last+1 {
			gap = fmt.Errorf("the entries %d to %d are missing: a segment is damaged, or was deleted meanwhile", last+1, e.Index-1)
		}
		last = e.Index
		if e, some := out.choose.Entry(e); some {
			return out.print(e.Text(), e)
		}
		return nil
	})
	return cmp.Or(err, gap)
}

func dumpSnapshot(path string, out printer) error {
	return dump.Snapshot(path, func(r dump.Record) error {
		if out.choose.Record(r) {
			return out.print(r.Text, r.JSON)
		}
		return nil
	})
}
