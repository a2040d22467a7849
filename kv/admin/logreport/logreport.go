// Package logreport gives the page the output of logfilter for the logs of a local cluster, without that program.
package logreport

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/show"
	"raftkv/kv/logs/source"
	"raftkv/kv/logs/why"
)

// width fits the page.
const width = 76

// Report is the output of two commands.
type Report struct {
	Lines    int    `json:"lines"`    // of all logs
	Why      string `json:"why"`      // logfilter --why
	Timeline string `json:"timeline"` // logfilter --timeline --group 1
}

// Of explains the nodes' logs, which it gets by node. It skips lines that do not parse.
func Of(logs map[string][]byte) (Report, error) {
	var events []*event.Event
	var streams []source.Stream
	parser := format.Detect(nil, format.Options{Format: "json"})
	for i, node := range slices.Sorted(maps.Keys(logs)) {
		streams = append(streams, source.Stream{Path: node + "/log/node.jsonl", Node: node, Piped: true}) // so no file is opened
		for line := range bytes.Lines(logs[node]) {
			e := &event.Event{Raw: bytes.TrimSpace(line)}
			if parser.Parse(e.Raw, e) && e.HasTime {
				e.Stream = i
				events = append(events, e)
			}
		}
	}
	slices.SortStableFunc(events, func(a, b *event.Event) int { return cmp.Compare(a.Time, b.Time) })
	var causes, timeline strings.Builder
	var err error
	style := show.Style{Width: width, Clock: show.Clock{Mode: "clock", Location: time.Local}}
	window := show.Window{Since: math.MinInt64, Until: math.MaxInt64, Group: func(id uint64) bool { return id == 1 }}
	for _, view := range []show.View{
		why.NewView(&causes, why.Options{Style: style, Streams: streams, Window: window}), show.NewTimeline(&timeline, style, window),
	} {
		for _, e := range events {
			err = errors.Join(err, view.Event(e, false))
		}
		err = errors.Join(err, view.Close())
	}
	return Report{len(events), causes.String(), timeline.String()}, err
}
