package scan

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/format"
	"raftkv/tests/seeded"
)

// TestRecords: a line is kept or not whether its log is searched at a glance or read in
// full, and wherever the chunks end: a stack belongs to the line above it also if that is
// in the chunk before.
func TestRecords(t *testing.T) {
	shown := 0
	property := func(t *rapid.T) {
		var lines []string
		for range rapid.IntRange(1, 12).Draw(t, "lines") {
			lines = append(lines, rapid.SampledFrom([]string{
				`{"t":"2024-05-06T07:00:01.000000000Z","level":"info","node":"n1","topic":"commit","group":1,"msg":"disk"}`,
				`{"t":"2024-05-06T07:00:03.000000000Z","level":"error","node":"n1","topic":"store","group":2,"msg":"disk"}`,
				`{"t":"2024-05-06T07:00:03.000000000Z","level":"error","node":"n1","top`,
				`{"ts":"2024-05-06T07:00:02Z","severity":"ERROR","message":"other","group":2}`,
				`2024-05-06T07:00:01Z [INFO]  raft: calm group=2`, `2024-05-06T07:00:03Z [ERROR] raft: disk group=1`,
				`2024-05-06T07:00:02Z no level`, `[ERROR] no time`, `    at Disk.write(Disk.java:7)`, `  more`, `panic: disk`, `goroutine 1 [running]:`, ``, `n9-1  |    at x`,
				`2024-05-06T07:00:02Z stderr F [ERROR] disk`, `2024-05-06T07:00:04Z stderr F   at x`,
			}).Draw(t, "line"))
		}
		f := everything()
		conds := []filter.Cond{filter.AtLeast(event.Error), filter.Numbers("group", []filter.Range{{Lo: 2, Hi: 2}}), filter.Topics([]string{"store", "raft"})}
		for _, expr := range []string{"disk", "Disk|more", "panic"} {
			for _, not := range []bool{false, true} {
				c, err := filter.Grep(expr, not)
				if err != nil {
					t.Fatal(err)
				}
				conds = append(conds, c)
			}
		}
		for range rapid.IntRange(0, 2).Draw(t, "conds") {
			f.Conds = append(f.Conds, rapid.SampledFrom(conds).Draw(t, "cond"))
		}
		if query := rapid.SampledFrom([]string{"", "", `msg contains "disk"`, `raw contains "more" or group == 2`}).Draw(t, "query"); query != "" {
			q, err := filter.NewQuery(query)
			if err != nil {
				t.Fatal(err)
			}
			f.Query = q
		}
		if rapid.Bool().Draw(t, "since") {
			f.Since = epoch.UnixNano() + 2e9
		}
		text := strings.Join(lines, "\n") + "\n"
		parser := format.Detect([]byte(text), format.Options{})
		search := func(all bool, pieces []string) (found []string) {
			s := &searcher{Options: Options{Filter: f, All: all}}
			var last record
			// The time of lines before the first one is that of the first: it is looked for
			// in the first chunk alone.
			last.clock = 1
			for _, piece := range pieces {
				chunk := []byte(piece)
				l := f.For(parser, "file", chunk)
				before := last
				last = s.behind(chunk, l, &before)
				events := s.search(chunk, l, before, 0).events
				for i := range chunk { // it is used again: events have memory of their own
					chunk[i] = '#'
				}
				for _, e := range events {
					if !e.Context {
						found = append(found, fmt.Sprint(e.Time, e.Node, e.Level, e.Doubt, string(e.Raw)))
					}
				}
			}
			return found
		}
		want := search(true, []string{text})
		var pieces []string
		for line := range strings.Lines(text) {
			if len(pieces) == 0 || rapid.Bool().Draw(t, "cut") {
				pieces = append(pieces, "")
			}
			pieces[len(pieces)-1] += line
		}
		for _, in := range [][]string{{text}, pieces} {
			if got := search(false, in); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Fatalf("in %d chunks it finds\n%q\nand in all lines\n%q", len(in), got, want)
			}
		}
		shown += len(want)
	}
	seeded.FixedExamples(t, 20, property)
	if shown == 0 {
		t.Fatal("nothing was shown: this tests nothing")
	}
	rapid.Check(t, property)
}
