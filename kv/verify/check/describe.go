package check

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/verify/history"
)

// Describe returns the lines that explain a problem: its text, the faults of that time, and the shortest proof there is.
func (p *Problem) Describe() []string {
	lines := []string{p.Check + ": " + p.Text}
	if p.Faults != "" {
		lines = append(lines, "  "+p.Faults)
	}
	for _, line := range p.Proof {
		lines = append(lines, "  "+line)
	}
	if len(p.Proof) > 0 {
		return lines
	}
	const most = 12 // the end is what matters
	from := max(len(p.Part)-most, 0)
	if from > 0 {
		lines = append(lines, fmt.Sprintf("  ... %d earlier operations omitted", from))
	}
	for i := range p.Part[from:] {
		lines = append(lines, "  "+operationText(&p.Part[from+i]))
	}
	return lines
}

// operationText is an operation on a line of its own.
func operationText(o *history.Operation) string {
	end := "?"
	if !o.Unknown {
		end = fmt.Sprintf("%.3f", float64(o.Return)/1e9)
	}
	return fmt.Sprintf("%9.3f-%-9s client %-3d %-4s %s", float64(o.Call)/1e9, end, o.Client, o.Node, o)
}

// Attribute notes, for each problem with a wrong answer, the faults that were active then, or else the last one before.
func Attribute(problems []Problem, faults []Injected) {
	for i := range problems {
		var wrong history.Operation
		for _, o := range problems[i].Part {
			if !o.Unknown && o.Return > wrong.Return {
				wrong = o
			}
		}
		call, end := seconds(time.Duration(wrong.Call)), seconds(time.Duration(wrong.Return))
		var active []string
		var last *Injected
		for j, f := range faults {
			switch {
			case f.Error != "" || f.At > end || wrong.Steps == nil:
			case f.At+f.For >= call:
				active = append(active, f.Fault)
			case last == nil || f.At+f.For > last.At+last.For:
				last = &faults[j]
			}
		}
		if active != nil {
			problems[i].Faults = "during: " + strings.Join(slices.Compact(active), "; ")
		} else if last != nil {
			problems[i].Faults = fmt.Sprintf("%.3f s after: %s", call-last.At-last.For, last.Fault)
		}
	}
}
