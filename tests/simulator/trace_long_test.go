//go:build long

package simulator

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/verify/history"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim/audit"
)

// tracedWrites is the number of writes around each fault. They are 4 ms apart, so several are in flight.
const tracedWrites = 12

// TestTraceAgainstTheDisks compares `logfilter --trace` with the entries that the simulated disks have held.
func TestTraceAgainstTheDisks(t *testing.T) {
	m, counts := load(t), make(map[string]int)
	faults := []string{"isolate $a", "campaign $b 1", "discard entries from $a to $b group 1\nsleep 12ms\nisolate $a", "isolate $b"}
	for seed, fault := range faults {
		text := "cluster --groups 1 --trace\ndelay 10ms\nrepeat 40: SET warm 1\na = leader\nb, c = others($a)\n"
		for i := range tracedWrites {
			if i == tracedWrites*2/3 {
				text += fault + "\n"
			}
			text += fmt.Sprintf("meanwhile: at $a: SET traced-%02d 1 -> any\nsleep 4ms\n", i)
		}
		s := must(scenario.Parse("trace", text+"sleep 1500ms\nheal\nSET after 1\nsleep 1500ms\n"))(t)
		s.Seed = uint64(seed + 1)
		result, dir := must(m.RunScenario(t.Context(), s, 30*time.Second))(t), t.TempDir()
		if err := result.Save(dir); err != nil || result.Verdict != history.Correct {
			t.Fatalf("%s: %v: %s", fault, err, result.Explanation())
		}
		for i := range tracedWrites {
			key := fmt.Sprintf("traced-%02d", i)
			for id, e := range result.Entries {
				if strings.Contains(e.Data, key) {
					judgeTrace(t, logfilter(t, "--trace", key, dir), id, e, counts)
				}
			}
		}
	}
	t.Log(counts)
	for _, fate := range []string{"answered", "lost", "committed without an answer", "stored with others"} {
		if counts[fate] == 0 {
			t.Errorf("no entry was %s", fate)
		}
	}
}

var storeRow = regexp.MustCompile(` (n\d) +writes it to its disk(.* with \d)?`)

func judgeTrace(t *testing.T, out string, id audit.EntryID, e audit.Entry, counts map[string]int) {
	_, trace, found := strings.Cut(out, fmt.Sprintf("group %d, index %d, term %d ", id.Group, id.Index, id.Term))
	trace, _, _ = strings.Cut(trace, "\n\n")
	var shown, holders []string
	for _, row := range storeRow.FindAllStringSubmatch(trace, -1) {
		shown = append(shown, row[1])
		counts["stored with others"] += min(len(row[2]), 1)
	}
	for _, replica := range e.Holders {
		holders = append(holders, nodeName.FindString(replica))
	}
	slices.Sort(shown)
	slices.Sort(holders)
	lost, applied := strings.Contains(trace, "It is lost"), strings.Contains(trace, "applies it")
	if !found || !slices.Equal(shown, holders) || lost == e.Committed || applied != e.Committed {
		t.Errorf("entry %+v was on %v; committed: %v\n%s", id, holders, e.Committed, out)
	}
	switch {
	case lost:
		counts["lost"]++
	case strings.Contains(trace, "answered after"):
		counts["answered"]++
	default:
		counts["committed without an answer"]++
	}
}
