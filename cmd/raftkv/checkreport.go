package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/timing"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
)

// This file prints the progress and the report of a check.

func printCheckProgress(out io.Writer, p check.Progress) {
	now := "none active"
	if p.Fault != "" {
		now = "active: " + p.Fault
	}
	problem := ""
	if p.Problem > 0 {
		problem = "  " + strings.ToUpper(humanize.Count(p.Problem, "violation"))
	}
	if p.Judging > 0 {
		fmt.Fprintf(out, "%4.0fs  checking the history (Ctrl-C aborts)%s\n", p.Elapsed.Seconds(), problem)
		return
	}
	fmt.Fprintf(out, "%4.0fs  %7d replies  %4d unanswered  %5d not executed  %10s so far%s  %s\n",
		p.Elapsed.Seconds(), p.Known, p.Unknown, p.Refused, humanize.Count(p.Faults, "fault"), problem, now)
}

// words for results, as the table has them.
var resultWords = map[history.Result]string{history.Correct: "ok", history.Violated: "VIOLATED", history.Undecided: "undecided"}

func printReport(out io.Writer, r *check.Report) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "CHECK\tRESULT\tDETAIL")
	checks, notes := r.Brief()
	for _, c := range checks {
		result := resultWords[c.Result]
		if c.Result == history.Correct && !c.Checked {
			result = "not checked"
		}
		fmt.Fprintf(t, "%s\t%s\t%s\n", c.Name, result, c.Detail)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	printInjected(out, r)
	for _, note := range notes {
		fmt.Fprintln(out, note)
	}
	for _, p := range r.Problems {
		fmt.Fprintf(out, "\n%s\n", strings.Join(p.Describe(), "\n"))
		for _, file := range []string{p.File, p.Picture} {
			if file != "" {
				fmt.Fprintln(out, "  see", file)
			}
		}
	}
	if r.History != "" {
		fmt.Fprintf(out, "\nhistory: %s; recheck it with `%s check --history %s`\n", r.History, program(), r.History)
	}
	return nil
}

// printInjected tells how often each fault came.
func printInjected(out io.Writer, r *check.Report) {
	if r.Took == 0 {
		return
	}
	counts := make(map[string]int)
	failed := ""
	for _, f := range r.Faults {
		var kinds []string
		for part := range strings.SplitSeq(f.Fault, ", ") {
			kind, _, _ := strings.Cut(part, " ")
			kinds = append(kinds, kind)
		}
		kind := strings.Join(slices.Compact(kinds), "+")
		if f.Error != "" {
			kind += " (not injected)"
			failed = cmp.Or(failed, fmt.Sprintf("%s: %s", f.Fault, f.Error))
		}
		counts[kind]++
	}
	var words []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		words = append(words, fmt.Sprintf("%d %s", counts[kind], kind))
	}
	text := "none"
	if len(words) > 0 {
		text = strings.Join(words, ", ")
	}
	fmt.Fprintf(out, "\nseed %d, %.1f s; faults: %s\n", r.Seed, r.Took, text)
	if failed != "" {
		fmt.Fprintf(out, "could not inject %s\n", failed)
	}
	fmt.Fprintf(out, "%d operations completed, %d not executed, %s with unknown outcome\n",
		r.Operations, r.Refused, humanize.Count(r.Unknown, "write"))
	if r.Unknown > 0 {
		fmt.Fprintln(out, check.UnknownOutcomes)
	}
	fmt.Fprintf(out, "longest time without a reply: %.1f s for all keys, %.1f s for some keys\n", r.Silence, r.Unavailable)
	if r.Survivors.Replies > 0 {
		fmt.Fprintln(out, r.Survivors)
	}
	if r.Moves > 0 {
		fmt.Fprintf(out, "%s started during the run\n", humanize.Count(r.Moves, "slot migration"))
	}
}

// watchStalls measures the longest time in which this process does not run, as after Ctrl-Z, until the returned function is called.
func watchStalls(ctx context.Context) (stop func() time.Duration) {
	const tick = 100 * time.Millisecond
	var longest time.Duration
	last := time.Now()
	look := func(context.Context) {
		longest, last = max(longest, time.Since(last)-tick), time.Now()
	}
	end := timing.Background(ctx, func(ctx context.Context) { timing.Every(ctx, tick, look) })
	return func() time.Duration {
		end()
		look(ctx)
		return longest
	}
}
