package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

// A verdict sums up the results of a whole tier.
type verdict struct {
	hint, commit, dir string
	batches           int
	seconds           float64
	tests             []test   // with the package in their names
	failed            []string // in any run, with any seed
	notRun            []string // batches
	skipped           []string
	notes             []string
}

func judge(t tier, all []string, r *records) *verdict {
	v := &verdict{hint: t.hint, commit: r.commit, dir: r.dir(), batches: len(t.batches)}
	for _, b := range t.batches {
		for _, result := range r.of(b) {
			if result.Package == "" {
				v.seconds += result.Seconds
			}
			for _, name := range result.Failed {
				v.fail(b, result, name)
			}
		}
		v.addLatest(b, b.choose(all), r)
	}
	return v
}

func (v *verdict) fail(b batch, in result, name string) {
	where := "batch " + b.name
	if in.Seed != "" {
		where += ", SEED=" + in.Seed
	}
	line := strings.TrimSpace(fmt.Sprintf("%s  %s (%s)", in.Package, name, where))
	if !slices.Contains(v.failed, line) {
		v.failed = append(v.failed, line)
	}
}

// addLatest takes the skipped tests and the notes from the last run of each package.
func (v *verdict) addLatest(b batch, packages []string, r *records) {
	var ran []string
	for _, pkg := range packages {
		result, _ := r.latest(b, pkg)
		for _, t := range result.Tests {
			if t.Action == "skip" {
				v.skipped = append(v.skipped, pkg+"  "+t.Name)
			} else {
				ran = append(ran, t.Name)
			}
			for _, note := range t.Notes {
				v.notes = append(v.notes, pkg+"  "+note)
			}
			v.tests = append(v.tests, test{Name: pkg + "  " + t.Name, Seconds: t.Seconds})
		}
	}
	if len(r.unfinished(b, packages)) > 0 {
		v.notRun = append(v.notRun, b.name)
		return
	}
	for name := range strings.FieldsSeq(b.tests) { // `go test -run` passes if it matches nothing
		if !slices.Contains(ran, name) {
			v.fail(b, result{}, name+" was skipped or is not in the packages that tests/runner/tiers.go names")
		}
	}
}

// print ends with PASS only if every test of the tier has run. finished says that this call has run all that it was asked for.
func (v *verdict) print(to io.Writer, finished bool) {
	slowest := slices.SortedStableFunc(slices.Values(v.tests), func(a, b test) int { return cmp.Compare(b.Seconds, a.Seconds) })
	if len(slowest) > 0 {
		fmt.Fprintln(to, "\nThe slowest tests:")
	}
	for _, t := range slowest[:min(10, len(slowest))] {
		fmt.Fprintf(to, "%6.1f s  %s\n", t.Seconds, t.Name)
	}
	fmt.Fprintln(to)
	for _, list := range []struct {
		label string
		lines []string
	}{{"note", v.notes}, {"skipped", v.skipped}, {"failed", v.failed}} {
		for _, line := range list.lines {
			fmt.Fprintf(to, "%s: %s\n", list.label, line)
		}
	}
	if len(v.notRun) > 0 {
		fmt.Fprintf(to, "not run, or only in part: %s\n", strings.Join(v.notRun, ", "))
	}
	fmt.Fprintln(to, v.lastLine(finished))
}

func (v *verdict) lastLine(finished bool) string {
	var word string
	var sentences []string
	switch {
	case len(v.failed) > 0:
		word = "FAIL after"
		if v.commit != "" {
			sentences = append(sentences, "A failure stays with its commit; the output is in "+v.dir+".")
		}
	case !finished:
		word = "INTERRUPTED after"
		if v.commit != "" {
			sentences = append(sentences, "A call without PACKAGES resumes it.")
		}
	case len(v.notRun) > 0:
		word = "INCOMPLETE after"
		sentences = append(sentences, fmt.Sprintf("The chosen tests have passed; %d of %d batches remain.", len(v.notRun), v.batches))
	default:
		word, sentences = "PASS in", strings.Fields(v.hint)
	}
	line := fmt.Sprintf("%s %.0f s", word, v.seconds)
	if v.commit != "" {
		line += " on commit " + v.commit
	}
	if len(v.skipped) > 0 {
		line += fmt.Sprintf(", with %d skipped", len(v.skipped))
	}
	return strings.Join(append([]string{line + "."}, sentences...), " ")
}
