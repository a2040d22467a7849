package main

import (
	"bufio"
	"encoding/json"
	"io"
	"regexp"
	"strings"
)

// event is what `go test -json` tells: `go doc test2json` describes it.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

// folder turns an import path into a folder such as "./kv/node". The name of the module has no slash.
func (e event) folder() string {
	_, inModule, _ := strings.Cut(e.Package, "/")
	return "./" + inModule
}

// show writes what `go test` would write without -json. It reports each failed test at once, and the end of each package.
func show(events io.Reader, to io.Writer, report func(result)) {
	running := make(map[string]*output)
	in := bufio.NewReader(events)
	for {
		line, err := in.ReadBytes('\n')
		if err != nil {
			return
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
			if e.Test == "" {
				o.show(to, e.Action == "fail")
				delete(running, e.Package)
				report(o.result(e))
				continue
			}
			o.end(e)
			if top, _, _ := strings.Cut(e.Test, "/"); e.Action == "fail" {
				report(result{Package: e.folder(), Failed: []string{top}})
			}
		}
	}
}

func (o *output) end(e event) {
	o.of(e.Test).passed = e.Action != "fail"
	o.failed = o.failed || e.Action == "fail"
	switch {
	case !strings.Contains(e.Test, "/"):
		o.ended = append(o.ended, test{Name: e.Test, Action: e.Action, Seconds: e.Elapsed, Notes: o.of(e.Test).notes})
	case e.Action == "skip":
		o.note(e.Test, "skipped")
	}
}

func (o *output) result(end event) result {
	r := result{Package: end.folder(), Finished: true, Seconds: end.Elapsed, Tests: o.ended}
	if end.Action == "fail" && !o.failed {
		r.Failed = []string{"did not build, timed out or crashed"}
	}
	return r
}

// output is what the tests of a package have said.
type output struct {
	names  []string // in the order in which they began to speak
	tests  map[string]*testOutput
	own    []string // lines of the package
	ended  []test
	failed bool // one of its tests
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
