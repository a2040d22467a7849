package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"
)

func summarize(to io.Writer, tests []event, took time.Duration, passed bool, hint string) {
	tests = slices.SortedStableFunc(slices.Values(tests), func(a, b event) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	if len(tests) > 0 {
		fmt.Fprintln(to, "\nThe slowest tests:")
	}
	for _, t := range tests[:min(10, len(tests))] {
		fmt.Fprintf(to, "%6.1f s  %s  %s\n", t.Elapsed, t.Package, t.Test)
	}
	fmt.Fprintln(to)
	for _, t := range tests {
		switch t.Action {
		case "skip":
			fmt.Fprintf(to, "skipped: %s  %s\n", t.Package, t.Test)
		case "fail":
			fmt.Fprintf(to, "failed: %s  %s\n", t.Package, t.Test)
		}
		for _, note := range t.notes {
			fmt.Fprintf(to, "note: %s  %s\n", t.Package, note)
		}
	}
	if !passed {
		fmt.Fprintf(to, "FAIL after %.0f s\n", took.Seconds())
		return
	}
	fmt.Fprintln(to, strings.TrimSpace(fmt.Sprintf("PASS in %.0f s. %s", took.Seconds(), hint)))
}

// event is what `go test -json` tells: `go doc test2json` describes it.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds

	notes []string // at the end of a test: its retries and untried cases, with those of its subtests
}

// show writes what `go test` would write without -json, and returns the end of each test that has run.
func show(events io.Reader, to io.Writer) (tests []event) {
	running := make(map[string]*output)
	in := bufio.NewReader(events)
	for {
		line, err := in.ReadBytes('\n')
		if err != nil {
			return tests
		}
		var e event
		if json.Unmarshal(line, &e) != nil {
			to.Write(line) // go itself speaks
			continue
		}
		o := running[e.Package]
		if o == nil {
			o = &output{tests: make(map[string]*testOutput)}
			running[e.Package] = o
		}
		switch e.Action {
		case "build-output":
			io.WriteString(to, e.Output)
		case "output":
			o.add(e.Test, e.Output)
		case "pass", "fail", "skip":
			switch {
			case e.Test == "":
				o.show(to, e.Action == "fail")
				delete(running, e.Package)
				tests = append(tests, o.ended...)
			case !strings.Contains(e.Test, "/"):
				e.notes = o.of(e.Test).notes
				o.ended = append(o.ended, e)
				o.of(e.Test).passed = e.Action != "fail"
			default:
				if e.Action == "skip" {
					o.note(e.Test, "skipped")
				}
				o.of(e.Test).passed = e.Action != "fail"
			}
		}
	}
}

// output is what the tests of a package have said.
type output struct {
	names []string // in the order in which they began to speak
	tests map[string]*testOutput
	own   []string // lines of the package
	ended []event  // of its tests
}

type testOutput struct {
	failure string // "--- FAIL: TestX (0.01s)"
	lines   []string
	notes   []string
	passed  bool
}

func (o *output) of(test string) *testOutput {
	if o.tests[test] == nil {
		o.tests[test] = new(testOutput)
		o.names = append(o.names, test)
	}
	return o.tests[test]
}

var (
	frames = regexp.MustCompile(`^(=== (RUN|PAUSE|CONT|NAME) | *--- (PASS|SKIP): )`)
	logged = regexp.MustCompile(`^    (    |[^ ]+\.go:\d+: )`)
	noted  = regexp.MustCompile(`\.go:\d+: ((?:RETRIED|NOT TRIED).*)`)
)

// note keeps a line for the summary, so that a pass does not hide it.
func (o *output) note(test, text string) {
	top, _, _ := strings.Cut(test, "/")
	o.of(top).notes = append(o.of(top).notes, test+": "+text)
}

func (o *output) add(test, line string) {
	if match := noted.FindStringSubmatch(line); match != nil {
		o.note(test, match[1])
	}
	switch {
	case frames.MatchString(line):
	case test == "":
		o.own = append(o.own, line)
	case strings.HasPrefix(strings.TrimLeft(line, " "), "--- FAIL: "):
		o.of(test).failure = line
	default:
		o.of(test).lines = append(o.of(test).lines, line)
	}
}

// show writes the result of a package that has passed, and all of another one but what its good tests have logged.
func (o *output) show(to io.Writer, failed bool) {
	if !failed {
		for _, line := range o.own[max(0, len(o.own)-1):] {
			io.WriteString(to, line)
		}
		return
	}
	for _, name := range o.names {
		t := o.tests[name]
		io.WriteString(to, t.failure)
		for _, line := range t.lines {
			if !t.passed || !logged.MatchString(line) {
				io.WriteString(to, line)
			}
		}
	}
	for _, line := range o.own {
		io.WriteString(to, line)
	}
}
