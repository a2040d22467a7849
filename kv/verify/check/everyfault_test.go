package check

import (
	"slices"
	"strings"
	"testing"

	"raftkv/kv/replication/faultinject"
)

// withoutClass lists the faults that a check injects only if the user names them.
var withoutClass = []faultinject.Kind{
	"isolate-leader", "majority", "ring", "split", "bandwidth", "migration-storm", // the classes have similar faults
	"hold", "discard", "campaign", "compact", "crash-at", "stop-at", // for scripted scenarios
	"flip-log", "flip-snapshot", "rule", // these may lose data
}

func TestEveryFaultHasAClass(t *testing.T) {
	for _, k := range faultinject.Kinds() {
		f := faultinject.Fault{Kind: k.Kind}
		drawn := slices.ContainsFunc(Explain(), func(h Help) bool { return slices.Contains(h.Kinds, k.Kind) })
		switch {
		case drawn && !k.Kind.TakenBy(faultinject.Check):
			t.Errorf("%s is in makeup, but checks cannot inject it: see refusedBy (kv/replication/faultinject/table.go)", k.Kind)
		case !drawn && k.Kind.TakenBy(faultinject.Check) && !f.OfClients() && !slices.Contains(withoutClass, k.Kind):
			t.Errorf("no check injects %s: add a line to makeup (kv/verify/check/schedule.go), or the kind to withoutClass", k.Kind)
		}
	}
	for _, c := range makeup {
		for _, line := range singleFaults(c.lines) {
			if _, err := faultinject.Parse(strings.ReplaceAll(line, "ERROR", "+1s")); err != nil {
				t.Errorf("makeup (kv/verify/check/schedule.go) has the invalid line %q: %v", line, err)
			}
		}
	}
}
