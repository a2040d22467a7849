// Package logreport gives the page the output of logfilter for the logs of a local cluster, without that program.
package logreport

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/show"
	"raftkv/kv/logs/source"
	"raftkv/kv/logs/why"
)

// width fits the page.
const width = 76

// Query has the values of logfilter's flags of these names. An empty one keeps all lines.
type Query struct{ Node, Topic, Level string }

// Report is the nodes' logs, filtered and explained.
type Report struct {
	Lines int    `json:"lines"` // of all logs
	Rows  []Row  `json:"rows"`  // the first maxRows of them, in order of time
	Why   string `json:"why"`   // logfilter --why
}

// Row is a line of a log.
type Row struct {
	Raw   string `json:"raw"`
	Text  string `json:"text"` // as logfilter prints it
	Node  string `json:"node"`
	Topic string `json:"topic"`
	Level string `json:"level"`
	// RemovedBy names the first flag that rejects the line.
	RemovedBy string `json:"removed_by,omitempty"`
	// Evidence marks the lines that prove a broken rule, such as two leaders of one term.
	Evidence bool `json:"evidence,omitempty"`
}

// maxRows bounds a report. A scenario with traces writes a few thousand lines.
const maxRows = 20_000

// Of filters and explains the nodes' logs, which it gets by path, as in n1/log/node.jsonl. It skips lines that do not parse.
func Of(logs map[string][]byte, q Query) (Report, error) {
	level, known := event.ParseLevel(q.Level)
	if q.Level != "" && !known {
		return Report{}, fmt.Errorf("unknown log level %.40q: use debug, info, warn or error", q.Level)
	}
	events, streams := merge(logs)
	style := show.Style{Width: width, Clock: show.Clock{Mode: "clock", Location: time.Local}}
	causes, incidents, err := explain(events, streams, style)
	report := Report{Lines: len(events), Rows: []Row{}, Why: causes}
	var text strings.Builder
	printer := show.NewLines(&text, style)
	for _, e := range events[:min(len(events), maxRows)] {
		text.Reset()
		err = errors.Join(err, printer.Event(e, false), printer.Flush())
		row := Row{Raw: string(e.Raw), Text: strings.TrimSpace(text.String()), Node: e.Node, Topic: e.Topic, Level: e.Level.String()}
		switch {
		case q.Topic != "" && !filter.Topics([]string{q.Topic}).Keep(e):
			row.RemovedBy = "topic"
		case q.Level != "" && !filter.AtLeast(level).Keep(e):
			row.RemovedBy = "level"
		case q.Node != "" && !filter.Nodes([]string{q.Node}).Keep(e):
			row.RemovedBy = "node"
		}
		row.Evidence = proves(e, incidents)
		report.Rows = append(report.Rows, row)
	}
	return report, err
}

// proves reports whether an event is a line of the proof of the first incident.
func proves(e *event.Event, incidents []*why.Incident) bool {
	return len(incidents) > 0 && slices.ContainsFunc(incidents[0].Lines, func(l why.Line) bool { return l.Is(e) })
}

func merge(logs map[string][]byte) (events []*event.Event, streams []source.Stream) {
	parser := format.Detect(nil, format.Options{Format: "json"})
	for i, path := range slices.Sorted(maps.Keys(logs)) {
		node, _, _ := strings.Cut(path, "/")
		streams = append(streams, source.Stream{Path: path, Node: node, Piped: true}) // so no file is opened
		for line := range bytes.Lines(logs[path]) {
			e := &event.Event{Raw: bytes.TrimSpace(line)}
			if parser.Parse(e.Raw, e) && e.HasTime {
				e.Stream = i
				events = append(events, e)
			}
		}
	}
	slices.SortStableFunc(events, func(a, b *event.Event) int { return cmp.Compare(a.Time, b.Time) })
	return events, streams
}

func explain(events []*event.Event, streams []source.Stream, style show.Style) (text string, incidents []*why.Incident, err error) {
	var out strings.Builder
	window := show.Window{Since: math.MinInt64, Until: math.MaxInt64}
	view, finder := why.NewView(&out, why.Options{Style: style, Streams: streams, Window: window}), why.NewFinder(nil)
	for _, e := range events {
		finder.Event(e)
		err = errors.Join(err, view.Event(e, false))
	}
	err = errors.Join(err, view.Close())
	return out.String(), finder.Incidents(), err
}
