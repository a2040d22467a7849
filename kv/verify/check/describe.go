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
	short := keyShortener(p.Keys)
	for _, key := range p.Keys {
		if name := short.Replace(key); name != key && (len(p.Keys) > 1 && !strings.HasSuffix(key, name) || !strings.Contains(p.Text, key)) {
			lines = append(lines, fmt.Sprintf("  %s is %s", name, key))
		}
	}
	for _, line := range p.evidence() {
		lines = append(lines, "  "+short.Replace(line))
	}
	return lines
}

// evidence returns the proof, or else the last operations.
func (p *Problem) evidence() (lines []string) {
	if len(p.Proof) > 0 {
		return p.Proof
	}
	const most = 12
	from := max(len(p.Part)-most, 0)
	if from > 0 {
		lines = append(lines, fmt.Sprintf("... %d earlier operations omitted", p.Omitted+from))
	}
	for i := range p.Part[from:] {
		lines = append(lines, operationText(&p.Part[from+i]))
	}
	return lines
}

// keyShortener replaces each long key by its part after the last colon, or by a number if that part is long or ambiguous.
func keyShortener(keys []string) *strings.Replacer {
	const maxLength = 20
	var pairs []string
	for i, key := range slices.Backward(slices.Sorted(slices.Values(keys))) { // a key must precede its prefixes
		if len(key) <= maxLength {
			continue
		}
		name := key[strings.LastIndexByte(key, ':')+1:]
		ambiguous := slices.ContainsFunc(keys, func(other string) bool { return other != key && strings.HasSuffix(other, name) })
		if name == "" || len(name) > maxLength || ambiguous {
			name = fmt.Sprint("key#", i+1)
		}
		pairs = append(pairs, key, name)
	}
	return strings.NewReplacer(pairs...)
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
