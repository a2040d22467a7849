package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// conditions are the flags that are set and limit what is shown.
func (o *options) conditions() (set []string) {
	for _, f := range []struct {
		name string
		set  bool
	}{
		{"--node", len(o.nodes) > 0}, {"--group", len(o.group) > 0}, {"--level", o.level != ""}, {"--topic", len(o.topics) > 0},
		{"--term", len(o.term) > 0}, {"--index", len(o.index) > 0}, {"--since", o.since != ""}, {"--until", o.until != ""},
		{"--key", len(o.keys) > 0}, {"--session", len(o.sessions) > 0}, {"--grep", len(o.grep) > 0}, {"--not", len(o.not) > 0}, {"-q", o.query != ""},
		{"-f", len(o.equal) > 0}, {"-n", o.last > 0},
	} {
		if f.set {
			set = append(set, f.name)
		}
	}
	return set
}

// omitter is a view that needs all lines but does not show everything that it finds.
type omitter interface {
	// LeftOut describes the omitted output and the reason, or returns "" if nothing is omitted.
	LeftOut() string
}

// reportOmitted says what a view omits and why, and which lines it shows because a condition cannot be decided for
// them.
func (o *options) reportOmitted(w io.Writer, s *story) {
	var left []string
	if whole, ok := s.view.(omitter); ok {
		if text := whole.LeftOut(); text != "" {
			left = append(left, text)
		}
	} else if n, flags := s.lines-s.shown, o.conditions(); n > 0 && len(flags) > 0 {
		left = append(left, linesLeft(n, s.lines, flags))
		if s.skipped > 0 {
			left = append(left, fmt.Sprintf("%d MB of large files before or after that time", (s.skipped+1<<20-1)>>20))
		}
	}
	if o.traces > 0 && !o.why {
		left = append(left, "the nodes' traces (--level trace reads them)")
	}
	if len(left) > 0 {
		fmt.Fprintf(w, "logfilter: left out %s\n", strings.Join(left, ", and "))
	}
	o.reportIgnoredConditions(w)
	if s.doubts == 0 {
		return
	}
	what := "time"
	if o.level != "" {
		what = "level"
		if o.since != "" || o.until != "" {
			what = "level or time"
		}
	}
	shown := "shown, marked ?"
	switch {
	case o.count, o.stat:
		shown = "counted"
	case o.json:
		shown = "shown"
	}
	if what == "time" {
		defer fmt.Fprintln(w, "logfilter: --pattern '{time} {msg}' with --time-layout reads other times")
	}
	if s.doubts == 1 {
		fmt.Fprintf(w, "logfilter: 1 line has no %s that it knows: it is %s\n", what, shown)
		return
	}
	fmt.Fprintf(w, "logfilter: %d lines have no %s that it knows: they are %s\n", s.doubts, what, shown)
}

func linesLeft(n, all int, flags []string) string {
	return fmt.Sprintf("%d of %d lines by %s", n, all, strings.Join(flags, ", "))
}

// reportIgnoredConditions names the conditions that are ignored because the view needs all lines.
func (o *options) reportIgnoredConditions(w io.Writer) {
	view, knows := "", []string{"--since", "--until", "--group"}
	switch {
	case o.timeline:
		view = "--timeline"
	case o.trace != "":
		view = "--trace"
	case o.why:
		view, knows = "--why", knows[:2]
	default:
		return
	}
	others := slices.DeleteFunc(o.conditions(), func(name string) bool { return slices.Contains(knows, name) })
	if len(others) > 0 {
		fmt.Fprintf(w, "logfilter: %s needs all lines: %s did not limit it\n", view, strings.Join(others, ", "))
	}
}
