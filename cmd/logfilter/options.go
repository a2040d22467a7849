package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/reign"
	"raftkv/kv/logs/show"
	"raftkv/kv/logs/source"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/eventlog"
)

// options are the flags of the program.
type options struct {
	data string

	nodes, topics       []string
	group, term, index  []string
	level               string
	since, until        string
	keys, sessions      []string
	grep, not           []string
	query               string
	context, last       int
	ignoreCase          bool
	equal               []string // key=value
	skew                []string
	format              format.Options
	fields, patterns    []string
	view                show.Flags
	follow, count       bool
	columns, json, stat bool
	timeline, why       bool
	trace, diagram      string
	leader              string

	wording *reign.Wording // of leader
	command []string       // the arguments without --leader

	traces   int   // of nodes, that were found and are not read
	unlisted error // of folders that may hold more logs
}

func newOptions() *options { return &options{} }

func (o *options) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.SortFlags = false
	f.StringSliceVar(&o.nodes, "node", nil, "events of these nodes")
	f.StringSliceVar(&o.group, "group", nil, "of these groups: 3, 1,3, 2..4")
	f.StringVar(&o.level, "level", "", "of this level or above: "+strings.Join(event.LevelNames(), ", "))
	f.StringSliceVar(&o.topics, "topic", nil, "of these topics, or their beginnings: "+strings.Join(eventlog.Topics(), ", "))
	f.StringSliceVar(&o.term, "term", nil, "of these terms: 5, 5.., 5..9")
	f.StringSliceVar(&o.index, "index", nil, "of these indexes: 100..200")
	f.StringVar(&o.since, "since", "", "not before: 10s or -10s (before the end), +10s (after the beginning), 12:01:07.5, today, yesterday")
	f.StringVar(&o.until, "until", "", "not after")
	f.StringSliceVar(&o.keys, "key", nil, "about this key")
	f.StringSliceVar(&o.sessions, "session", nil, "of this client session")
	f.StringArrayVar(&o.grep, "grep", nil, "lines that match a regular expression, as they stand in the file")
	f.StringArrayVar(&o.not, "not", nil, "lines that do not match it")
	f.BoolVarP(&o.ignoreCase, "ignore-case", "i", false, "--grep and --not ignore case")
	f.StringVarP(&o.query, "query", "q", "", "events for which an expression holds")
	f.IntVarP(&o.context, "context", "C", 0, "also show this many events before and after each match, from any node")
	f.IntVarP(&o.last, "tail", "n", 0, "only this many lines from the end")
	f.BoolVarP(&o.follow, "follow", "f", false, "go on with what is appended; new and rotated files too. -f key=value: events with that field")
	f.StringSliceVar(&o.skew, "skew", nil, "correct a clock: n2=+35ms adds that to n2's times")

	f.BoolVar(&o.columns, "columns", false, "a column for each node")
	f.BoolVar(&o.json, "json", false, "JSON lines, as they stand in the file; others in raftkv's form")
	f.BoolVar(&o.stat, "stats", false, "counts over time, by topic, node and level")
	f.BoolVar(&o.timeline, "timeline", false, "who led each group when, and why that changed")
	f.BoolVar(&o.why, "why", false,
		"what went wrong: the cause with its line, the gaps between leaders, the consequences; --json: one object for each")
	f.StringVar(&o.trace, "trace", "", "the path of a command through the cluster, by its key, session, transaction or raft index")
	f.StringVar(&o.diagram, "diagram", "", "draw who said what to whom into a file: .html to zoom in, or .svg")
	f.BoolVarP(&o.count, "count", "c", false, "only how many events there are")
	o.view.Add(f)

	f.StringVar(&o.data, "data", cmp.Or(os.Getenv("RAFTKV_DATA"), "raftkv-data"),
		"the local cluster's folder, which logfilter reads without an argument")
	f.StringVar(&o.leader, "leader", "",
		"your program's words for \"became leader\": a regular expression, perhaps with {node}, {term} and {group}")
	f.BoolVar(&o.format.OneNode, "one-node", false, "each file is the log of one node, although its lines do not show that")
	f.StringVar(&o.format.Format, "format", "", "take all files for "+strings.Join(format.Names(), ", "))
	f.StringSliceVar(&o.fields, "field", nil, "the name of a field in the files: node=pod,time=when")
	f.StringArrayVar(&o.patterns, "pattern", nil, "read lines of this form: '{time} {node}: {msg}', a regular expression with (?P<time>...), or @FILE with one a line")
	f.StringVar(&o.format.Layout, "time-layout", "", "how --pattern's time is written, as Go has it: \"Jan _2 15:04:05\"; or ticks, the 100 µs of course projects")
	o.complete(cmd)
}

// check looks for misuse before any file is read.
func (o *options) check(ctx context.Context) error {
	if err := o.view.Check(); err != nil {
		return misuse{err}
	}
	views := 0
	for _, on := range []bool{o.columns, o.json && !o.why, o.why, o.stat, o.count, o.timeline, o.trace != "", o.diagram != ""} {
		if on {
			views++
		}
	}
	switch {
	case views > 1:
		return misuse{fmt.Errorf("--columns, --json, --stats, --count, --timeline, --why, --trace and --diagram are different views: give one of them")}
	case o.last < 0 || o.last > 0 && (o.follow || o.stat || o.count || o.timeline || o.why || o.trace != "" || o.diagram != ""):
		return misuse{fmt.Errorf("-n %d: give a number above 0, and no -f, --stats, --count, --timeline, --why, --trace or --diagram", o.last)}
	case o.context < 0:
		return misuse{fmt.Errorf("-C %d: the number of events cannot be negative", o.context)}
	case o.follow && (o.stat || o.count || o.timeline || o.why || o.trace != "" || o.diagram != ""):
		return misuse{fmt.Errorf("-f never ends, and --stats, --count, --timeline, --why, --trace and --diagram are shown at the end: leave one out")}
	}
	o.format.Names = make(map[string]string)
	for _, pair := range o.fields {
		field, key, ok := strings.Cut(pair, "=")
		if !ok || key == "" {
			return misuse{fmt.Errorf("--field %s: say which field has which name, as in node=pod", pair)}
		}
		o.format.Names[field] = key
	}
	var err error
	if o.leader != "" {
		if !o.timeline && !o.why && o.diagram == "" {
			return misuse{errors.New("--leader needs --timeline, --why or --diagram; --grep shows the matching lines")}
		}
		if o.wording, err = reign.NewWording(o.leader); err != nil {
			return misuse{fmt.Errorf("--leader: %w", err)}
		}
	}
	o.format.Patterns, err = readPatterns(ctx, o.patterns)
	if errors.Is(err, context.Canceled) {
		return errInterrupted
	}
	if err != nil {
		return misuse{err}
	}
	if err := o.format.Check(); err != nil {
		return misuse{err}
	}
	return nil
}

// readPatterns replaces each @FILE by the lines of the file, but for empty ones and
// comments.
func readPatterns(ctx context.Context, given []string) (all []string, err error) {
	for _, pattern := range given {
		path, isFile := strings.CutPrefix(pattern, "@")
		if !isFile {
			all = append(all, pattern)
			continue
		}
		if err := descriptor.Check(path); err != nil {
			return nil, fmt.Errorf("--pattern: %w", err)
		}
		text, err := io.ReadAll(source.NewPipe(ctx, source.NewNamedPipe(path))) // it may be a pipe or terminal
		if err != nil {
			return nil, fmt.Errorf("--pattern: %w", err)
		}
		for line := range strings.Lines(string(text)) {
			if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
				all = append(all, line)
			}
		}
	}
	return all, nil
}

// filter makes the filter, but for its times and topics: those depend on the logs.
func (o *options) filter() (*filter.Filter, error) {
	f := &filter.Filter{Since: math.MinInt64, Until: math.MaxInt64}
	if len(o.nodes) > 0 {
		f.Conds = append(f.Conds, filter.Nodes(o.nodes))
	}
	if o.level != "" {
		level, ok := event.ParseLevel(o.level)
		if !ok {
			return nil, misuse{fmt.Errorf("--level %s: expected one of %s", o.level, strings.Join(event.LevelNames(), ", "))}
		}
		f.Conds = append(f.Conds, filter.AtLeast(level))
	}
	if err := f.AddNumbers(o.group, o.term, o.index); err != nil {
		return nil, misuse{err}
	}
	for _, key := range o.keys {
		f.Conds = append(f.Conds, filter.Attribute(key, "key", "keys"))
	}
	for _, session := range o.sessions {
		f.Conds = append(f.Conds, filter.Attribute(session, "session", "sessions", "client"))
	}
	if o.ignoreCase {
		for _, all := range [][]string{o.grep, o.not} {
			for i, expr := range all {
				all[i] = "(?i)" + expr
			}
		}
		o.ignoreCase = false // it is in the expressions
	}
	if err := f.AddGreps(o.grep, o.not); err != nil {
		return nil, misuse{err}
	}
	for _, pair := range o.equal {
		name, value, _ := strings.Cut(pair, "=")
		q, err := filter.NewQuery(fmt.Sprintf("%s == %q", name, value))
		if err != nil {
			return nil, misuse{fmt.Errorf("-f %s: %w", pair, err)}
		}
		f.Conds = append(f.Conds, filter.Cond{Keep: func(e *event.Event) bool { return q.NewMachine().Keep(e) }})
	}
	if o.query != "" {
		q, err := filter.NewQuery(o.query)
		if err != nil {
			return nil, misuse{err}
		}
		f.Query = q
	}
	var err error
	f.Skew, err = parseSkew(o.skew)
	return f, err
}

func parseSkew(pairs []string) (map[string]int64, error) {
	skew := make(map[string]int64)
	for _, pair := range pairs {
		node, by, ok := strings.Cut(pair, "=")
		d, err := time.ParseDuration(by)
		if !ok || err != nil || node == "" {
			return nil, misuse{fmt.Errorf("--skew %s: say by how much a node's clock is off, as in n2=+35ms", pair)}
		}
		skew[node] = int64(d)
	}
	return skew, nil
}
