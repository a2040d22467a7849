package stage

import (
	"fmt"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/wire"
)

// scenarios are the situations in which the page is looked at, each as it is at the time now.
var scenarios = map[string]func(now time.Time) *world{
	"well": func(now time.Time) *world { return newWorld(3, 3, now) },
	"one":  func(now time.Time) *world { return newWorld(1, 1, now) },
	"five": func(now time.Time) *world { return newWorld(5, 5, now) },
	"nine": func(now time.Time) *world { return newWorld(9, 9, now) },
	"many": func(now time.Time) *world { return newWorld(5, 64, now) },
	"killed": func(now time.Time) *world {
		w := after(21*time.Second, now, "kill")
		w.addExperiments(now.Add(-45 * time.Second))
		return w
	},
	"cut":      func(now time.Time) *world { return after(14*time.Second, now, "cut") },
	"majority": func(now time.Time) *world { return after(9*time.Second, now, "majority") },
	"rule":     func(now time.Time) *world { return after(17*time.Second, now, "rule") },
	"ninecut": func(now time.Time) *world {
		w := newWorld(9, 9, now)
		faults["kill"].do(w, now.Add(-33*time.Second))
		faults["cut"].do(w, now.Add(-12*time.Second))
		return w
	},
	"troubles": manyFaults,
	"nothing": func(now time.Time) *world {
		w := newWorld(0, 0, now)
		w.say = func(time.Time) summary.Headline {
			return summary.Headline{Severity: summary.Degraded, Text: "No node has answered yet."}
		}
		return w
	},
	"starting": starting,
	"hostile":  hostile,
}

// after makes three nodes and breaks something some time ago.
func after(ago time.Duration, now time.Time, fault string) *world {
	w := newWorld(3, 3, now)
	faults[fault].do(w, now.Add(-ago))
	return w
}

// manyFaults come one soon after the other, and most are over.
func manyFaults(now time.Time) *world {
	w := newWorld(3, 3, now)
	for i, text := range []string{"n2 cut off from n3", "disk of n1 slow (200ms a write)", "clock of n2 3600 s fast", "n3 frozen", "messages late by 40ms", "disk of n2 full", "n1 killed", "clock of n3 5 s slow"} {
		from := now.Add(time.Duration(i-8) * 6 * time.Second)
		w.broken = append(w.broken, summary.FaultRecord{ID: text, Text: text, FromMS: from.UnixMilli(), ToMS: from.Add(2 * time.Second).UnixMilli()})
	}
	w.broken[7].ToMS = 0
	return w
}

func starting(now time.Time) *world {
	w := newWorld(3, 3, now)
	w.began = now.Add(-2 * time.Second)
	w.reigns, w.events = nil, nil
	for i := range w.nodes {
		w.nodes[i].State, w.nodes[i].SinceMS = summary.Starting, w.began.UnixMilli()
	}
	for i := range w.groups {
		w.groups[i].leader, w.groups[i].terms = "", nil
	}
	w.say = func(time.Time) summary.Headline {
		return summary.Headline{Severity: summary.Degraded, Text: "The cluster starts.", Detail: "Its three nodes look for each other; that takes about a second."}
	}
	return w
}

// Hostile are texts that a page which takes text for markup would execute or turn around.
const Hostile = "<script>window.broken=1</script><img src=x onerror=window.broken=2>\u202egnorw\"'&amp;"

func hostile(now time.Time) *world {
	w := newWorld(3, 3, now)
	w.nodes[1].Problems = []wire.Problem{{Kind: wire.ProblemFailure, Text: Hostile}}
	w.broken = []summary.FaultRecord{{ID: Hostile, Text: Hostile, FromMS: now.Add(-20 * time.Second).UnixMilli()}}
	w.gaps = []summary.Gap{{Group: 1, ClientsAffected: true, FromMS: now.Add(-20 * time.Second).UnixMilli(), ToMS: now.Add(-16 * time.Second).UnixMilli(), Timeline: []summary.GapEvent{{AtMS: now.Add(-20 * time.Second).UnixMilli(), Text: Hostile}}}}
	w.gaps[0].SetOutage(4000)
	w.addEvent(now, "start-migration", Hostile, Hostile)
	w.balanceRun = &summary.BalanceRun{Kind: summary.NewNode, Failed: true, Detail: Hostile}
	w.say = func(time.Time) summary.Headline {
		return summary.Headline{Severity: summary.Critical, Text: Hostile, Detail: Hostile, Advice: "raftkv " + Hostile}
	}
	w.wrong = stale(now)
	w.wrong.Text, w.wrong.Detail, w.wrong.Proof[0].Text, w.wrong.Proof[0].Answer = Hostile, Hostile, "SET "+Hostile, Hostile
	return w
}

// stale is a read that was answered with an old value.
func stale(at time.Time) *summary.Violation {
	return &summary.Violation{
		AtMS:   at.UnixMilli(),
		Text:   "A read returned a value that a newer write had replaced.",
		Detail: "Client 4 read a=7 from n1, 180 ms after client 2 was told that a=8.",
		Why:    "You switched off the rule that a leader asks a majority before it answers.",
		Proof: []summary.Operation{
			{Client: 1, Node: "n1", Text: "SET a 7", Answer: "OK", FromUS: 0, ToUS: 4100},
			{Client: 3, Node: "n1", Text: "GET a", Answer: "7", FromUS: 21000, ToUS: 22400},
			{Client: 2, Node: "n2", Text: "SET a 8", Answer: "OK", FromUS: 48000, ToUS: 61500},
			{Client: 5, Node: "n2", Text: "SET a 9", FromUS: 150000, ToUS: -1},
			{Client: 4, Node: "n1", Text: "GET a", Answer: "7", FromUS: 241500, ToUS: 243200, Wrong: true},
		},
	}
}

// fault is what a button does.
type fault struct {
	text, undo, hint, command string
	do                        func(w *world, at time.Time)
}

var buttonOrder = []string{"kill", "freeze", "cut", "majority", "disk", "clock", "rule", "hot"}

var faults = map[string]fault{
	"kill": {"Kill the leader", "Bring n1 back", "of group 1, with kill -9", "raftkv node kill n1", func(w *world, at time.Time) {
		w.failNodes(at, summary.Dead, "n1 killed", "n1")
		w.say = since(at, summary.Degraded, "n1 died %s ago, and clients noticed it for 0.41 s.", "Another node leads group 1 since then. No acknowledged write is lost.", "raftkv node start n1")
	}},
	"freeze": {"Freeze a node", "Wake n2 up", "it wakes up and believes that it leads", "raftkv node pause n2", func(w *world, at time.Time) {
		w.failNodes(at, summary.Unresponsive, "n2 frozen", "n2")
		w.say = since(at, summary.Degraded, "n2 has not answered for %s, and clients noticed it for 0.41 s.", "The other nodes go on without it.", "raftkv node resume n2")
	}},
	"cut": {"Cut a node off", "Heal the network", "it runs, but hears nobody", "raftkv fault isolate n1", func(w *world, at time.Time) {
		w.failNodes(at, summary.CutOff, "n1 cut off from the others", "n1")
		w.say = since(at, summary.Degraded, "n1 has been cut off from the others for %s, but clients reach all of them.", "n1 answers no reads that it cannot prove; the other two go on.", "raftkv heal")
	}},
	"majority": {"Lose the majority", "Bring both back", "what can one of three not do?", "raftkv node kill n1 n2", func(w *world, at time.Time) {
		w.failNodes(at, summary.Dead, "n1 and n2 killed", "n1", "n2")
		w.say = since(at, summary.Critical, "Nothing can be written for %s: n1 and n2 are dead.",
			"One of three is not a majority. Nothing is lost; start one of them, and it goes on.", "raftkv node start n1")
	}},
	"disk": {"Slow a disk", "Let the disk be fast", "every write waits 200 ms", "raftkv fault slow-disk n3 200ms", func(w *world, at time.Time) {
		w.broken = append(w.broken, summary.FaultRecord{ID: "disk", Text: "disk of n3 slow", Node: "n3", FromMS: at.UnixMilli()})
	}},
	"clock": {"Set a clock wrong", "Set the clock right", "one hour ahead", "raftkv fault clock n2 1h", func(w *world, at time.Time) {
		w.broken = append(w.broken, summary.FaultRecord{ID: "clock", Text: "clock of n2 an hour ahead", Node: "n2", FromMS: at.UnixMilli()})
	}},
	"hot": {"Make a hot spot", "End the hot spot", "many hot keys on one node", "raftkv demo --chapter 6", func(w *world, at time.Time) {
		w.hot = true
		w.broken = append(w.broken, summary.FaultRecord{ID: "hot", Text: "hot spot", FromMS: at.UnixMilli()})
		w.moveSlots(at.Add(4 * time.Second))
	}},
	"rule": {"Break a rule", "Keep the rule again", "and see the checker find it", "raftkv up --unsafe stale-reads", func(w *world, at time.Time) {
		w.broken = append(w.broken, summary.FaultRecord{ID: "rule", Text: "n1 reads without asking the others", Node: "n1", FromMS: at.UnixMilli()})
		w.wrong = stale(at.Add(3 * time.Second))
		w.say = func(time.Time) summary.Headline {
			return summary.Headline{Severity: summary.Critical, Text: w.wrong.Text, Detail: w.wrong.Detail, Advice: "raftkv up"}
		}
	}},
}

// since says something of what began a while ago.
func since(at time.Time, mood summary.Severity, text, more, do string) func(time.Time) summary.Headline {
	return func(now time.Time) summary.Headline {
		return summary.Headline{Severity: mood, Text: fmt.Sprintf(text, fmt.Sprintf("%d s", max(0, int(now.Sub(at).Seconds())))), Detail: more, Advice: do}
	}
}
