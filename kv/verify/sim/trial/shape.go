package trial

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"raftkv/kv/verify/check"
)

// The swarm gives each kind of faults to about one seed in eight. The kinds below combine well with all others, so a search
// without a focus draws them separately, and far more often.

// shapedLength is the shortest run that has time for them.
const shapedLength = 10 * time.Second

// opening is the time at the start of a run in which only one sequence begins. Other faults often spoil those with many steps.
const opening = 3 * time.Second

const (
	livenessSlow     = "liveness-slow"
	livenessFull     = "liveness-full"
	livenessSnapshot = "liveness-snapshot"
	slowLearner      = "slow-learner"
)

var (
	operatorKinds = []string{
		"add-node", "drain", "remove-node", changeCopies, "failed-join", "empty-folder", "empty-folders", "old-folder", slowLearner,
	}
	livenessKinds = []string{liveness, "liveness-partial"}
	shapeKinds    = slices.Concat(operatorKinds, livenessKinds, []string{
		"liveness-narrow", smallLimits, burst, quiet, disruptedWrites, sampleData, blockedClients, slowWinner, rareCommands, addGroup,
		livenessSlow, livenessFull, livenessSnapshot, contendedKeys, stalledLeader,
	})
)

func swarmKinds() []string {
	return slices.DeleteFunc(Kinds(), func(kind string) bool { return slices.Contains(shapeKinds, kind) })
}

// drawShape adds small limits, uneven load, a long fault, disrupted writes, operators and further checks to a schedule.
func (t *Trial) drawShape(rnd *rand.Rand, focus Focus) {
	oneIn := func(n int) bool { return rnd.IntN(n) == 0 }
	add := func(at time.Duration, kinds ...string) {
		f := Fault{At: at, For: time.Second + upTo(rnd, 3*time.Second), Sequence: kinds[rnd.IntN(len(kinds))], Seed: rnd.Uint64() >> 32}
		t.Faults = append(t.Faults, f)
	}
	if len(t.Faults) > 0 && oneIn(4) { // it outlasts the timeouts of calls, writes and hung disks
		if f := &t.Faults[rnd.IntN(len(t.Faults))]; f.Sequence == "" {
			f.For = 10*time.Second + upTo(rnd, 15*time.Second)
		}
	}
	for range rnd.IntN(3) {
		at := upTo(rnd, t.Length*2/3)
		if add(at, operatorKinds...); oneIn(2) { // while members change
			add(at+upTo(rnd, 2*time.Second), fullDisks, awkwardInstall)
		}
	}
	add(upTo(rnd, t.Length/2), blockedClients)
	for range rnd.IntN(3) {
		add(upTo(rnd, t.Length*2/3), lostAnswers, lostAnswers, fullDisks, awkwardInstall)
	}
	if t.Groups > 1 {
		add(upTo(rnd, t.Length*2/3), stalledMove)
		add(upTo(rnd, t.Length*2/3), "late-prepare", "late-prepare", "stalled-transaction", "uncertain-decision", "half-resolved")
	}
	for range 2 + rnd.IntN(3) {
		add(upTo(rnd, t.Length*2/3), disruptedWrites)
	}
	for range rnd.IntN(3) {
		at := upTo(rnd, t.Length)
		if len(t.Faults) > 0 && oneIn(2) { // many operations are in flight when a fault begins
			at = max(t.Faults[rnd.IntN(len(t.Faults))].At-100*time.Millisecond, 0)
		}
		add(at, burst)
	}
	if oneIn(3) {
		add(upTo(rnd, t.Length), quiet)
	}
	if at := t.Length*2/3 + upTo(rnd, t.Length/3); oneIn(8) {
		add(at, "liveness-narrow")
	} else if oneIn(3) {
		add(at, livenessSlow, livenessFull, livenessSnapshot)
	} else {
		add(at, livenessKinds...)
	}
	for i := range t.Faults {
		f := &t.Faults[i]
		f.At = opening + time.Duration(float64(f.At)*float64(t.Length-opening)/float64(t.Length)).Truncate(time.Millisecond)
	}
	if add(0, sampleData); oneIn(2) {
		add(0, smallLimits)
		t.ReplayBudget = cmp.Or(t.ReplayBudget, 5*time.Millisecond)
	}
	first := []string{awkwardInstall, awkwardInstall, awkwardInstall, fullAtConflict, contendedKeys}
	if t.Nodes > t.Copies {
		first = append(first, slowWinner, slowWinner, slowWinner)
	}
	if t.Groups > 1 {
		first = append(first, stalledMove, stalledMove)
	}
	add(300*time.Millisecond, first...)
	if focus.Workloads == nil && oneIn(8) {
		t.aimAtDeadlines(rnd)
	} else {
		add(opening+upTo(rnd, t.Length/2), rareCommands)
		if t.Groups > 1 && oneIn(2) {
			add(opening+upTo(rnd, t.Length/2), addGroup)
		}
		if oneIn(3) {
			add(opening+upTo(rnd, t.Length/2), contendedKeys)
			t.addWorkload(focus, check.Ordering)
		}
		if t.Nodes > t.Copies && !slices.ContainsFunc(t.Faults, func(f Fault) bool { return f.Sequence == slowWinner }) {
			add(opening+upTo(rnd, t.Length/3), slowWinner) // only half of the clusters have the spare node that it needs
		}
		add(opening+upTo(rnd, t.Length/2), stalledLeader)
	}
	slices.SortStableFunc(t.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
}

// aimAtDeadlines keeps only the faults under which deadlines must be exact, and lets one node's clock run ahead.
func (t *Trial) aimAtDeadlines(rnd *rand.Rand) {
	if !slices.Contains(t.Workloads, check.Deadlines) {
		t.Workloads = append(t.Workloads, check.Deadlines)
	}
	t.Faults = slices.DeleteFunc(t.Faults, func(f Fault) bool { return !f.KeepsTime() && !strings.HasPrefix(f.Sequence, liveness) })
	line := fmt.Sprintf("clock n%d +%v", 1+rnd.IntN(t.Nodes), time.Second+upTo(rnd, 2*time.Second))
	t.Faults = append(t.Faults, Fault{At: upTo(rnd, t.Length/4), For: t.Length / 2, Lines: []string{line}, Seed: rnd.Uint64() >> 32})
}
