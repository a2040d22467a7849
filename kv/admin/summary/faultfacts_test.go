package summary

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

func TestFactsOfFaults(t *testing.T) {
	for line, want := range map[string]string{
		"isolate n1 for 10s":                    `"nodes":["n1"],"stops":[{"from":["n1"]},{"to":["n1"]}],"text":"n1 is cut off"`,
		"isolate n1 breaking stale-reads":       `"rule":"stale-reads"`,
		"cut n1 n2":                             `"text":"the link n1 – n2 is cut"`,
		"delay 20ms":                            `"delay_ms":20`,
		"stop-at migration-freeze":              `"pauses_move":true,"text":"moves pause before the freeze step"`,
		"hold votes to n2 group 0":              `"group":0,"stops":[{"to":["n2"]}],"selective":true`,
		"discard all from n1,n2 to n1,n2":       `"text":"n1 and n2 cannot reach each other"`,
		"discard entries,pre-votes from n3":     `"text":"entries and pre-votes of n3 are dropped"`,
		"discard new-entries from n1 to n2,n3":  `"text":"n1's entries of its own term do not reach n2,n3"`,
		"a-fault-of-a-later-release n1 for 10s": `"kind":"","text":"a-fault-of-a-later-release n1 for 10s"`,
	} {
		if got, err := json.Marshal(FactsOf(line)); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%s: got %s (%v), want %s", line, got, err, want)
		}
	}
}

func TestFactsStopTheLinksThatNodesCut(t *testing.T) {
	among := func(nodes []string, node string) bool { return len(nodes) == 0 || slices.Contains(nodes, node) }
	for _, line := range []string{"cut n1", "cut n1 n2", "cut n2 n1 one-way", "isolate n2 one-way", "split n1,n2 n3 one-way", "delay 1ms"} {
		f, err := faultinject.Parse(line)
		if err != nil {
			t.Fatal(err)
		}
		for _, link := range [][2]string{{"n1", "n2"}, {"n2", "n1"}, {"n1", "n3"}, {"n3", "n1"}, {"n2", "n3"}, {"n3", "n2"}} {
			stops := func(d Direction) bool { return among(d.From, link[0]) && among(d.To, link[1]) }
			if got := slices.ContainsFunc(FactsOf(line).Stops, stops); got != f.Cuts(link[0], link[1]) {
				t.Errorf("%s: the page would show the link %v as cut: %v", line, link, got)
			}
		}
	}
}

func TestEventHasBriefReason(t *testing.T) {
	e := NewEvent(wire.Event{Reason: "n1 has more load than n2: 1.50 and 0.50 of a node's share"})
	if e.BriefReason != "n1 has more load than n2" || !strings.HasSuffix(e.Reason, "share") {
		t.Errorf("got %+v", e)
	}
}
