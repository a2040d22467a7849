package host

import (
	"fmt"
	"strings"
	"time"
)

// claim is the first value that a process has stated for a subject.
type claim struct {
	value, machine string
	at             time.Duration
}

func (c claim) String() string {
	return fmt.Sprintf("%s on %s at %s", c.value, c.machine, Epoch.Add(c.at).Format("15:04:05.000"))
}

func (w *World) claim(machine, text string) {
	subject, value, _ := strings.Cut(text, "\n")
	switch first, known := w.claims[subject]; {
	case !known:
		w.claims[subject] = claim{value, machine, w.now}
	case first.value != value:
		w.Violate(NodesAgree, fmt.Sprintf("%s: %v, but %v", subject, first, claim{value, machine, w.now}))
	}
}

// NodesAgree is the check that fails if two claims contradict each other.
const NodesAgree = "nodes agree"

// Violation is a broken rule that was seen while the world ran.
type Violation struct {
	Check, Text string
	At          time.Duration
}

// Violate records a violation, unless there is one already: later ones may only be its consequences.
func (w *World) Violate(check, text string) {
	if w.violation == nil && (w.Expected == nil || !w.Expected(check, text)) {
		w.violation = &Violation{check, text, w.now}
	}
}

// Violation returns the first violation, or nil.
func (w *World) Violation() *Violation { return w.violation }

// Reached returns how often the processes have reached each rare state.
func (w *World) Reached() map[string]int { return w.reached }
