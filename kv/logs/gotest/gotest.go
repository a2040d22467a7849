// Package gotest recognises the lines of `go test` and of the testers of MIT's labs: the limits of tests, and their failures.
package gotest

import (
	"regexp"
	"strings"
)

var (
	title   = regexp.MustCompile(`^(?:=== RUN +(\S+)|(Test(?: ?\(\w+\))?: .*?)[ .]*)$`)
	verdict = regexp.MustCompile(`^(?:\s*--- (?:PASS|FAIL|SKIP): |\s*\.\.\. Passed|(?:PASS|FAIL)$|(?:ok|FAIL)\s+\S+\s+[\d.]+s|exit status \d)`)
	// message is the first line of t.Fatalf or t.Logf.
	message = regexp.MustCompile(`^\s+\w+\.go:\d+: `)
	failure = regexp.MustCompile(`^(?:\s*--- FAIL: |Fatal: |WARNING: DATA RACE|panic: test timed out|apply error: |FAIL\s.*failed\])`)
)

// firstBytes has each byte with which a match of title, verdict or failure can begin. Most lines need no expression.
const firstBytes = " \t\n\f\r=T-.PFoeWpa"

// IsTesterLine reports whether a line is a title or a verdict. Those say nothing about the format of the servers' lines.
func IsTesterLine(line []byte) bool { return title.Match(line) || verdict.Match(line) }

// Test is the part of a log from a title or a verdict to the next one.
type Test struct {
	Title       string // "" if the log has none
	First, Last int    // numbers of lines
	Failure     []Line
}

// Line is a line of a failure message.
type Line struct {
	Number int
	Text   string
}

// Reader follows the tests of one log. The zero value is ready for use.
type Reader struct {
	Tests []*Test

	marked   bool    // the log has a title or a verdict
	ended    bool    // the last test has its verdict
	messages []Line  // with -v they precede the verdict, which decides whether they are failures
	block    *[]Line // that indented lines continue
	previous []byte
}

// Marked reports whether the log is known to be the output of tests.
func (r *Reader) Marked() bool { return r.marked }

// Read takes the next line, whose text is raw without a time. It returns the test of that line, and whether the tester has written it.
func (r *Reader) Read(number int, text string, raw []byte) (t *Test, tester bool) {
	line := Line{number, strings.TrimRight(text, " \t")}
	indented := strings.HasPrefix(text, " ") || strings.HasPrefix(text, "\t")
	var name []string
	var ends, fails bool
	if text != "" && strings.Contains(firstBytes, text[:1]) {
		name, ends, fails = title.FindStringSubmatch(line.Text), verdict.MatchString(line.Text), failure.MatchString(text)
	}
	// Servers go on logging after a verdict. So in a log with titles only a title begins a test.
	if len(r.Tests) == 0 || name != nil || r.ended && r.last().Title == "" && !ends && !indented && line.Text != "" {
		r.Tests, r.ended = append(r.Tests, &Test{First: number}), false
	}
	t, tester = r.last(), true
	t.Last = number
	switch {
	case name != nil:
		t.Title, r.block = strings.Clone(name[1]+name[2]), nil
	case fails, r.marked && (strings.HasPrefix(text, "panic: ") || strings.HasPrefix(text, "fatal error: ")):
		t.Failure, r.messages, r.block = append(t.Failure, r.messages...), nil, &t.Failure
	case strings.HasPrefix(text, "exit status ") && r.marked && !r.ended && len(t.Failure) == 0: // log.Fatal
		t.Failure, r.block = append(t.Failure, Line{number - 1, string(r.previous)}), &t.Failure
	case ends:
		if r.block = nil; strings.Contains(text, "--- ") {
			r.messages = nil
		}
	case indented && r.block != nil:
	case indented && message.MatchString(text):
		r.block = &r.messages
	default:
		r.block, tester = nil, false
	}
	if r.block != nil {
		*r.block = append(*r.block, Line{number, strings.Clone(line.Text)})
	}
	ends = ends && !strings.HasPrefix(text, "exit status ") // go run prints that, too
	r.marked, r.ended, r.previous = r.marked || ends || name != nil, r.ended || ends, raw
	return t, tester
}

func (r *Reader) last() *Test { return r.Tests[len(r.Tests)-1] }
