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
	case first.value != value && w.conflict == "":
		w.conflict = fmt.Sprintf("%s: %v, but %v", subject, first, claim{value, machine, w.now})
	}
}

// Conflict describes the first two claims that contradict each other, or is empty.
func (w *World) Conflict() string { return w.conflict }

// Reached returns how often the processes have reached each rare state.
func (w *World) Reached() map[string]int { return w.reached }
