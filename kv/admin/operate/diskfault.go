package operate

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"slices"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/logline"
	"raftkv/kv/replication/faultinject"
)

// stoppedItself reports whether a node has exited because of a disk fault or crash-at that id selects. Other nodes need not
// remember such a fault, so it reads the node's own log.
func stoppedItself(n localcluster.Node, id string) bool {
	selected := func(l faultLine) bool { return faultinject.Heals(id, l.ID, l.Fault) }
	return n.ExitedByFault() && (id == "" || slices.ContainsFunc(lastFaults(n), selected))
}

// faultLine is what matters here of a line in a node's log.
type faultLine struct {
	Msg, ID, Fault, Reason string
}

// logTail is more than a node writes between a fault that stops it and its end, in bytes.
const logTail = 256 << 10

// lastFaults returns the faults that stop a node and that its last process ended with.
func lastFaults(n localcluster.Node) (active []faultLine) {
	tail, err := localcluster.ReadTail(filepath.Join(n.Dir, "log", "node.jsonl"), logTail)
	if err != nil {
		return nil // it was wiped, or has never run
	}
	for text := range bytes.Lines(tail) {
		var l faultLine
		if json.Unmarshal(text, &l) != nil {
			continue // torn by a crash
		}
		switch l.Msg {
		case logline.Starting:
			active = nil
		case logline.Fault:
			if f, err := faultinject.Parse(l.Fault); err == nil && f.EndsProcess() && f.Concerns(n.ID) {
				active = append(active, l)
			}
		case logline.FaultEnds:
			died := l.Reason == faultinject.Died || l.Reason == faultinject.Crashed
			active = slices.DeleteFunc(active, func(a faultLine) bool { return a.ID == l.ID && !died })
		}
	}
	return active
}
