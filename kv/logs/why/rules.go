package why

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/reign"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/sanitize"
)

// unsafeProcess is a process that has logged its --unsafe.
type unsafeProcess struct {
	rule    string
	process *reign.Process
}

// noteUnsafe must follow the finder's Event.
func (v *View) noteUnsafe(e *event.Event) {
	rest, unsafe := strings.CutPrefix(e.Msg, logline.Unsafe)
	if p := v.finder.reigns.ProcessAt(e.Node, e.Time); unsafe && p != nil {
		rule, _, _ := strings.Cut(rest, ":")
		v.unsafe = append(v.unsafe, unsafeProcess{strings.Clone(rule), p})
	}
}

// faultRule finds the rule in the line of a fault that switches it off.
var faultRule = regexp.MustCompile(`(?:^rule| breaking) (\S+)`)

// rulesLine names the safety rules that were off in the window. It returns "" if the logs show none.
func (v *View) rulesLine() string {
	var rules []string
	note := func(rule string, from, to int64) {
		if from <= v.Window.Until && to >= v.Window.Since && !slices.Contains(rules, rule) {
			rules = append(rules, rule)
		}
	}
	for _, u := range v.unsafe {
		to := v.Window.Until // it may run without writing a line, until its exit is proven
		for _, a := range v.finder.absences {
			if a.Process == u.process && a.Kind != reign.Stalled {
				to = a.Begin.NotAfter
			}
		}
		note(u.rule, u.process.From, to)
	}
	for _, s := range v.finder.reigns.Faults() {
		if m := faultRule.FindStringSubmatch(s.Text); m != nil {
			note(m[1], s.From, s.To)
		}
	}
	if len(rules) == 0 {
		return ""
	}
	const text = "a safety rule was off (%s): clients may have got wrong answers, which only a checker can find, such as raftkv check"
	return sanitize.Line(fmt.Sprintf(text, humanize.List(rules)))
}
