// Package gotest recognises the lines of `go test` and of the testers of MIT's labs: the limits of tests, and their failures.
package gotest

import (
	"regexp"
	"strings"
	"time"
)

var (
	title   = regexp.MustCompile(`^(?:=== RUN +(\S+)|(Test(?: ?\(\w+\))?: .*?)[ .]*)$`)
	verdict = regexp.MustCompile(`^(?:\s*--- (?:PASS|FAIL|SKIP): |\s*\.\.\. Passed|(?:PASS|FAIL)$|(?:ok|FAIL)\s+\S+\s+[\d.]+s|exit status \d)`)
	// message is the first line of t.Fatalf or t.Logf.
	message = regexp.MustCompile(`^\s+\w+\.go:\d+: `)
	failure = regexp.MustCompile(`^(?:\s*--- FAIL: |Fatal: |WARNING: DATA RACE|panic: test timed out|apply error: |FAIL\s.*failed\])`)
	// These match the further lines of a race report, and those of a panic before and in its first stack.
	raceLine  = regexp.MustCompile(`^(?:$|\s|(?:Previous|Read|Write|Atomic|Goroutine|Location|Mutex) .*:$)`)
	panicLine = regexp.MustCompile(`^(?:$|\s|\[signal |running tests:|goroutine \d)`)
	stackLine = regexp.MustCompile(`^(?:\s|created by |\S+\(.*\)$)`)
)

// firstBytes has each byte with which a match of title, verdict or failure can begin. Most lines need no expression.
const firstBytes = " \t\n\f\r=T-.PFoeWpa"

// IsTesterLine reports whether a line is a title or a verdict. Those say nothing about the format of the servers' lines.
func IsTesterLine(line []byte) bool { return title.Match(line) || verdict.Match(line) }

// IsTitle reports whether a line begins a test.
func IsTitle(line []byte) bool { return title.Match(line) }

// took matches the duration in a verdict of go test or of a lab's tester.
var took = regexp.MustCompile(`--- (?:PASS|FAIL): \S+ \(([\d.]+)s\)|\.\.\. Passed -- +(?:time +)?([\d.]+)`)

// Duration returns how long a test took according to a line with its verdict, or 0.
func Duration(line string) time.Duration {
	m := took.FindStringSubmatch(line)
	if m == nil {
		return 0
	}
	d, _ := time.ParseDuration(m[1] + m[2] + "s")
	return d
}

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
	previous string
	report   *regexp.Regexp // the further lines of the race report or panic that is being read, or nil
	wrapper  wrapper
}

// Marked reports whether the log is known to be the output of tests.
func (r *Reader) Marked() bool { return r.marked }

// Read takes the next line, and its message without the head. It returns the test of that line, and whether the tester has written it.
func (r *Reader) Read(number int, raw, msg string) (t *Test, tester bool) {
	text, whole := r.wrapper.unwrap(raw)
	if !whole && len(r.Tests) > 0 {
		return r.last(), false
	}
	if msg != "" && strings.Contains(firstBytes, msg[:1]) && !isMarker(text) && strings.HasSuffix(raw, msg) && isMarker(msg) {
		text = msg // behind a logger's time
	}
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
	if name != nil || ends || strings.HasPrefix(text, "==========") || r.report == stackLine && line.Text == "" {
		r.report = nil
	}
	switch {
	case r.report != nil && r.report.MatchString(line.Text): // lines of servers may come in between
		r.block = &t.Failure
		if strings.HasPrefix(text, "goroutine ") {
			r.report = stackLine
		}
	case name != nil:
		t.Title, r.block = strings.Clone(name[1]+name[2]), nil
	case fails, r.marked && isPanic(text):
		t.Failure, r.messages, r.block = append(t.Failure, r.messages...), nil, &t.Failure
		if strings.HasPrefix(text, raceTitle) {
			r.report = raceLine
		} else if isPanic(text) {
			r.report = panicLine
		}
	case strings.HasPrefix(text, "exit status ") && r.marked && !r.ended && len(t.Failure) == 0: // log.Fatal
		t.Failure, r.block = append(t.Failure, Line{number - 1, r.previous}), &t.Failure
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
	if r.block != nil && line.Text != "" {
		*r.block = append(*r.block, Line{number, strings.Clone(line.Text)})
	}
	ends = ends && !strings.HasPrefix(text, "exit status ") // go run prints that, too
	r.marked, r.ended, r.previous = r.marked || ends || name != nil, r.ended || ends, text
	return t, tester
}

const raceTitle = "WARNING: DATA RACE"

func isPanic(text string) bool {
	return strings.HasPrefix(text, "panic: ") || strings.HasPrefix(text, "fatal error: ")
}

func isMarker(text string) bool {
	return title.MatchString(text) || verdict.MatchString(text) || failure.MatchString(text) || isPanic(text)
}

func (r *Reader) last() *Test { return r.Tests[len(r.Tests)-1] }
