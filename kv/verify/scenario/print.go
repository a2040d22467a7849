package scenario

import (
	"encoding/xml"
	"fmt"
	"io"
	"strings"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/verify/history"
)

// String shows an event on one line.
func (e Event) String() string {
	text := fmt.Sprintf("%7.3f s %4d  %s", e.At, e.Line, e.Text)
	if e.Outcome != "" && !strings.HasSuffix(e.Text, e.Outcome) {
		text += "  => " + e.Outcome
	}
	return sanitize.Line(text)
}

// Title names a run: the scenario, and what differs between its runs.
func (r *Result) Title() string {
	title := r.Name
	if r.Unsafe != "" {
		title += " --unsafe " + r.Unsafe
	}
	if r.Simulated {
		title += " --sim"
	}
	if r.Simulated || r.Seed != 1 {
		title += fmt.Sprint(" --seed ", r.Seed)
	}
	return sanitize.Line(title)
}

// Summary is the one line that every run prints.
func (r *Result) Summary() string {
	verdict := map[history.Result]string{history.Correct: "ok", history.Violated: "FAIL", history.Undecided: "undecided"}[r.Verdict]
	if r.Verdict == history.Undecided && r.Failure != nil {
		verdict = "ERROR"
	}
	line := fmt.Sprintf("%-4s  %s  (%.1f s, %s checked", verdict, r.Title(), r.Took, humanize.Count(r.Operations, "operation"))
	switch keys := r.Unjudged; {
	case len(keys) == 1 && keys[0] == "*":
		line += ", excluding the file's commands"
	case len(keys) > 3:
		line += fmt.Sprintf(", excluding %d keys", len(keys))
	case len(keys) > 0:
		line += ", excluding " + sanitize.Line(tail(list(keys)))
	}
	if r.Hash != "" {
		line += ", history " + r.Hash
	}
	return line + ")"
}

// Explanation describes a run that is not correct, in lines that are safe for a terminal.
func (r *Result) Explanation() string {
	var b strings.Builder
	line := func(format string, args ...any) { b.WriteString(sanitize.Line(fmt.Sprintf(format, args...)) + "\n") }
	if f := r.Failure; f != nil {
		if f.Line > 0 {
			line("%s:%d: %s", r.Name, f.Line, f.Text)
		} else {
			line("%s: at %s", r.Name, f.Text)
		}
		if f.Error != "" {
			line("  error:    %s", f.Error)
		} else {
			line("  expected: %s", f.Expected)
			line("  actual:   %s", f.Actual)
		}
	}
	const problems, steps = 3, 6 // that are shown
	for _, p := range r.Problems[:min(len(r.Problems), problems)] {
		for _, text := range p.Describe() {
			line("%s", text)
		}
	}
	for _, why := range r.Undecided {
		line("undecided: %s", why)
	}
	if len(r.Steps) > 0 && (!r.Schedule || r.Failure != nil) {
		line("last statements:")
		for _, e := range r.Steps[max(len(r.Steps)-steps, 0):] {
			b.WriteString(e.String() + "\n")
		}
	}
	if r.Schedule && len(r.Faults) > 0 {
		line("faults:")
		for _, f := range r.Faults {
			if f.Error == "" {
				line("  at %6.3f s, for %.3f s: %s", f.At, f.For, f.Fault)
			}
		}
	}
	if len(r.Events) > 0 {
		line("last events (UTC):")
		for _, text := range r.Events {
			line("  %s", text)
		}
	}
	return b.String()
}

type junitSuite struct {
	XMLName  xml.Name    `xml:"testsuite"`
	Name     string      `xml:"name,attr"`
	Tests    int         `xml:"tests,attr"`
	Failures int         `xml:"failures,attr"`
	Errors   int         `xml:"errors,attr"`
	Time     string      `xml:"time,attr"`
	Cases    []junitCase `xml:"testcase"`
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Class   string        `xml:"classname,attr"`
	Time    string        `xml:"time,attr"`
	Failure *junitProblem `xml:"failure"`
	Error   *junitProblem `xml:"error"`
}

type junitProblem struct {
	Message string `xml:"message,attr"`
	Text    string `xml:",chardata"`
}

// WriteJUnit writes results as JUnit XML. A run without a verdict is an error there. So is incomplete, unless it is nil: the
// reason why some scenarios have no result.
func WriteJUnit(w io.Writer, results []*Result, incomplete error) error {
	suite, took := junitSuite{Name: "raftkv run", Tests: len(results)}, 0.0
	for _, r := range results {
		c := junitCase{Name: r.Title(), Class: "raftkv.scenario", Time: fmt.Sprintf("%.3f", r.Took)}
		problem := &junitProblem{Text: r.Explanation()}
		problem.Message, _, _ = strings.Cut(problem.Text, "\n")
		switch r.Verdict {
		case history.Violated:
			c.Failure = problem
			suite.Failures++
		case history.Undecided:
			c.Error = problem
			suite.Errors++
		}
		suite.Cases, took = append(suite.Cases, c), took+r.Took
	}
	if incomplete != nil {
		problem := &junitProblem{Text: sanitize.Lines(incomplete.Error())}
		problem.Message, _, _ = strings.Cut(problem.Text, "\n")
		suite.Cases = append(suite.Cases, junitCase{Name: "raftkv run", Class: "raftkv.scenario", Time: "0.000", Error: problem})
		suite.Tests++
		suite.Errors++
	}
	suite.Time = fmt.Sprintf("%.3f", took)
	text, err := xml.MarshalIndent(struct {
		XMLName xml.Name `xml:"testsuites"`
		Suite   junitSuite
	}{Suite: suite}, "", "  ")
	if err == nil {
		_, err = fmt.Fprintf(w, "%s%s\n", xml.Header, text)
	}
	return err
}
