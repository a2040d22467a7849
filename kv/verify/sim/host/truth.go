package host

import (
	"encoding/json"

	"raftkv/kv/verify/sim/protocol"
)

// Truth lists the changes of processes, links, faults and leaders in the order of time. It does not depend on any log.
func (w *World) Truth() []protocol.Change { return w.truth }

func (w *World) record(c protocol.Change) {
	c.At = w.now
	w.truth = append(w.truth, c)
}

// recordReport records a change that a process has reported.
func (w *World) recordReport(machine string, data []byte) {
	c := protocol.Change{Machine: machine}
	_ = json.Unmarshal(data, &c) // the module has encoded it
	if c.Kind == protocol.Confirmed || c.Kind == protocol.Heard {
		key := contactKey{c.Kind, c.Machine, c.Group, c.Term}
		if i, known := w.contacts[key]; known {
			w.truth[i].Time = c.Time
			return
		}
		w.contacts[key] = len(w.truth)
	}
	w.record(c)
}

type contactKey struct {
	kind    protocol.ChangeKind
	machine string
	group   uint32
	term    uint64
}
