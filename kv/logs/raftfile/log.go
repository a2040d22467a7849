// Package raftfile decodes raft logs and snapshots, of running nodes too: for `raftkv dump`, and for `logfilter raft` and
// `logfilter snapshot`. It does not import either program.
package raftfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/show"
)

// UsageError marks an error of the command line itself.
type UsageError struct{ error }

var (
	// ErrNothing is what a command returns that found nothing, or logs that differ.
	ErrNothing = errors.New("nothing matched")
	// ErrInterrupted is what a search returns that Ctrl-C has ended.
	ErrInterrupted = errors.New("interrupted: only a part of the logs was read")
)

// raftOptions are the flags of `logfilter raft`.
type raftOptions struct {
	data                      string
	nodes, group, term, index []string
	types, commands           []string
	keys, sessions            []string
	grep, not                 []string
	query                     string
	columns, json, stat       bool
	count, diff               bool
	view                      show.Flags
}

// NewLog returns the command that decodes raft logs.
func NewLog() *cobra.Command {
	var o raftOptions
	cmd := &cobra.Command{
		Use:   "raft [flags] [FILE|DIR]...",
		Short: "Decode raft logs, of running nodes too",
		Long: `Decode raft logs, of running nodes too. DIR is a cluster's data folder, a node's, or
a group's; FILE is a segment (.wal) or log.db. Without an argument it reads the
local cluster's (--data).

--diff looks for the first index at which logs of one group hold different entries. A
log that ends earlier or begins later than another does not differ: it may not have
received the rest, or have compacted it. It exits with 0 if they agree, 1 if they differ.`,
		Example: `  logfilter raft --group 1 --index 100..200 raftkv-data
  logfilter raft --key user:7 raftkv-data/n1
  logfilter raft --group 1 --columns              # the nodes side by side
  logfilter raft --diff n1/groups/1 n2/groups/1
  logfilter raft --type configuration --json`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			return o.run(cmd.Context(), args, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringSliceVar(&o.nodes, "node", nil, "entries in the logs of these nodes")
	f.StringSliceVar(&o.group, "group", nil, "of these groups: 3, 1,3, 2..4")
	f.StringSliceVar(&o.term, "term", nil, "of these terms: 5, 5.., 5..9")
	f.StringSliceVar(&o.index, "index", nil, "of these indexes: 100..200")
	f.StringSliceVar(&o.types, "type", nil, "of these types: "+strings.Join(entryTypes, ", "))
	f.StringSliceVar(&o.commands, "command", nil, "with one of these commands, such as SET; others are left out")
	f.StringSliceVar(&o.keys, "key", nil, "with commands on these keys; others are left out")
	f.StringSliceVar(&o.sessions, "session", nil, "with commands of these sessions; others are left out")
	f.StringArrayVar(&o.grep, "grep", nil, "whose text matches a regular expression")
	f.StringArrayVar(&o.not, "not", nil, "whose text does not match it")
	f.StringVarP(&o.query, "query", "q", "", "for which an expression holds; topic is the type, bytes the size")
	f.BoolVar(&o.columns, "columns", false, "the nodes' logs side by side, a row for each index")
	f.BoolVar(&o.diff, "diff", false, "only the first index where logs differ")
	f.BoolVar(&o.json, "json", false, "JSON lines")
	f.BoolVar(&o.stat, "stats", false, "counts over time, by type and node")
	f.BoolVarP(&o.count, "count", "c", false, "only how many entries there are")
	o.view.Add(f)
	f.StringVar(&o.data, "data", cmp.Or(os.Getenv("RAFTKV_DATA"), "raftkv-data"),
		"the local cluster's folder, which logfilter reads without an argument")
	if err := cmd.RegisterFlagCompletionFunc("type", cobra.FixedCompletions(entryTypes, cobra.ShellCompDirectiveNoFileComp)); err != nil {
		panic(err) // there is no such flag: a slip in this program
	}
	return cmd
}

// entryTypes are the types of entries, those of raft and those of raftkv's own; a
// command is one of raft's that does not decode.
var entryTypes = []string{"commands", "barrier", "tick", "admin", "noop", "configuration", "command"}

func (o *raftOptions) run(ctx context.Context, args []string, stdout, errs io.Writer) error {
	f, choose, err := o.filter()
	if err != nil {
		return err
	}
	if len(args) == 0 {
		args = []string{o.data}
	}
	paths, err := findRaftLogs(args)
	if err != nil {
		return err
	}
	// Logs of nodes and groups that are not asked for are not even opened.
	paths = slices.DeleteFunc(paths, func(p raftPath) bool {
		return len(o.nodes) > 0 && !slices.Contains(o.nodes, p.node) || !choose.group(p.group)
	})
	var logs []raftLog
	var failed []error
	for _, p := range paths {
		log, err := readRaftLog(ctx, p, choose)
		switch {
		case err == nil:
			logs = append(logs, log)
		case o.diff || ctx.Err() != nil:
			return err
		default: // the others are worth reading
			failed = append(failed, err)
		}
	}
	if len(logs) == 0 {
		return cmp.Or(errors.Join(failed...), ErrNothing)
	}
	out, done := o.view.Output(stdout, errs, o.diff || o.count || o.stat)
	if o.diff {
		return errors.Join(diffLogs(out, logs), done())
	}
	query := f.Query.NewMachine() // once, because it holds the compiled regular expressions
	keep := func(e *event.Event) bool { return meets(f.Conds, e) && (query == nil || query.Keep(e)) }
	shown, err := o.show(ctx, out, logs, keep)
	if doneErr := done(); err == nil {
		err = doneErr
	}
	if err = errors.Join(append(failed, err)...); err == nil && shown == 0 {
		return ErrNothing
	}
	return err
}

// filter makes the filter of entries, and that of the commands in them.
func (o *raftOptions) filter() (*filter.Filter, *groupSelection, error) {
	if err := o.view.Check(); err != nil {
		return nil, nil, UsageError{err}
	}
	for _, t := range o.types {
		if !slices.Contains(entryTypes, t) {
			return nil, nil, UsageError{fmt.Errorf("--type %s: there are %s", t, strings.Join(entryTypes, ", "))}
		}
	}
	f := &filter.Filter{}
	if len(o.types) > 0 {
		f.Conds = append(f.Conds, filter.Topics(o.types))
	}
	var choose groupSelection
	if err := f.AddNumbers(o.group, o.term, o.index); err != nil {
		return nil, nil, UsageError{err}
	}
	groups, err := filter.ParseRanges("group", o.group)
	if err != nil {
		return nil, nil, UsageError{err}
	}
	choose.groups = groups
	if !o.diff { // which compares all entries
		choose.headers, f.Conds = f.Conds, nil
	}
	if err := f.AddGreps(o.grep, o.not); err != nil {
		return nil, nil, UsageError{err}
	}
	if o.query != "" {
		q, err := filter.NewQuery(o.query)
		if err == nil {
			err = q.Unknown([]string{"bytes"})
		}
		if err != nil {
			return nil, nil, UsageError{err}
		}
		f.Query = q
	}
	choose.Selection = Selection{o.commands, o.keys, o.sessions}
	return f, &choose, nil
}

func meets(conds []filter.Cond, e *event.Event) bool {
	for i := range conds {
		if !conds[i].Keep(e) {
			return false
		}
	}
	return true
}

// show prints the entries by group and index, and returns how many.
func (o *raftOptions) show(ctx context.Context, w io.Writer, logs []raftLog, keep func(*event.Event) bool) (shown int, err error) {
	style := o.view.Style(w)
	var view show.View
	var columns *show.Columns
	switch {
	case o.columns:
		columns = show.NewColumns(w, style, nodesOf(logs))
		view = columns
	case o.json:
		view = show.NewJSON(w)
	case o.stat:
		view = show.NewStats(w, style)
	case o.count:
		view = show.NewCount(w)
	default:
		view = show.NewLines(w, style)
	}
	err = eachIndex(logs, func(row []*event.Event) error {
		if ctx.Err() != nil {
			return ErrInterrupted
		}
		row = slices.DeleteFunc(row, func(e *event.Event) bool { return !keep(e) })
		if len(row) == 0 {
			return nil
		}
		shown += len(row)
		if columns != nil {
			return columns.Row(row)
		}
		for _, e := range row {
			if err := view.Event(e, false); err != nil {
				return err
			}
		}
		return nil
	})
	if closeErr := view.Close(); err == nil {
		err = closeErr
	}
	return shown, err
}

func nodesOf(logs []raftLog) (nodes []string) {
	for _, l := range logs {
		if !slices.Contains(nodes, l.node) {
			nodes = append(nodes, l.node)
		}
	}
	return nodes
}
