package trial

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"raftkv/kv/verify/check"
	"raftkv/shard"
)

// Focus narrows a search. Each seed chooses among the listed workloads and kinds of faults, or among all if none are listed.
type Focus struct {
	Workloads []check.Workload
	Faults    []string // of Kinds
}

// Kinds lists the kinds of faults: the classes of `raftkv check`, and the Sequences.
func Kinds() (kinds []string) {
	for _, class := range check.Classes {
		if class != check.Migrations {
			kinds = append(kinds, string(class))
		}
	}
	return append(kinds, Sequences...)
}

// Check returns an error for a kind of faults that does not exist.
func (f Focus) Check() error {
	for _, kind := range f.Faults {
		if !slices.Contains(Kinds(), kind) {
			return fmt.Errorf("unknown fault kind %q (choose from %s)", kind, strings.Join(Kinds(), ", "))
		}
	}
	return nil
}

// Plan derives a trial from a seed. Each seed uses only some of the workloads and kinds of faults (swarm testing): the
// chosen ones then meet each other far more often.
func Plan(seed uint64, length time.Duration, focus Focus) Trial {
	rnd := rand.New(rand.NewPCG(seed, 1))
	t := Trial{
		Seed: seed, Length: length, Cluster: Cluster{Nodes: []int{3, 3, 4, 5}[rnd.IntN(4)], Groups: []int{1, 1, 2, 3}[rnd.IntN(4)]},
		Clients: 3 + rnd.IntN(4), Think: 40 * time.Millisecond << rnd.IntN(3), InStep: rnd.IntN(3) > 0,
		Workloads: some(rnd, focus.Workloads, check.Workloads, 1+rnd.IntN(7)),
	}
	t.Copies = shard.DefaultCopies // so that larger clusters have nodes without a replica
	if len(t.Workloads) > 2 {      // many have clients of their own, and operations cost most of the processor time
		t.Think *= 3
	}
	if rnd.IntN(3) == 0 {
		t.ReplayBudget = 5 * time.Millisecond // a snapshot after some hundred entries
	}
	kinds := some(rnd, focus.Faults, swarmKinds(), 3+rnd.IntN(5))
	var due []string
	if focus.Faults == nil {
		due = dueKinds(seed)
		copy(kinds, due)
	}
	if slices.ContainsFunc(kinds, func(kind string) bool { return slices.Contains(severalGroups, kind) }) {
		t.Groups = max(t.Groups, 2)
	}
	if slices.Contains(kinds, lateRequests) {
		t.Nodes = max(t.Nodes, 4)                 // one has no replica
		t.addWorkload(focus, check.Disconnecting) // chance alone would combine them once in 30 seeds
	}
	if t.Groups > 1 && focus.Faults == nil {
		kinds = append(kinds, moveSlot)
	}
	expiring := slices.Contains(t.Workloads, check.Deadlines) || slices.Contains(t.Workloads, check.Locks)
	gap := time.Second << rnd.IntN(3)
	for at := upTo(rnd, gap); at < length; at += 500*time.Millisecond + upTo(rnd, 2*gap) {
		f := Fault{At: at, For: upTo(rnd, 4*time.Second), Seed: rnd.Uint64() >> 32}
		kind := kinds[rnd.IntN(len(kinds))]
		if len(due) > 0 {
			kind, due = due[0], due[1:]
		}
		switch {
		case kind == Eviction && expiring: // the checker would miss its keys
			continue
		case slices.Contains(Sequences, kind):
			f.Sequence = kind
		default:
			f.Lines, f.For = check.Draw(rnd, check.Class(kind))
		}
		t.Faults = append(t.Faults, f)
	}
	if focus.Faults == nil && length >= shapedLength {
		t.drawShape(rnd, focus)
	}
	return t
}

// duePerSeed is how many kinds of a seed take turns. It is the least that a seed has.
const duePerSeed = 3

// dueKinds returns the kinds of a seed's first faults. Each round of consecutive seeds has all kinds, in a new order. By chance alone,
// some of them would be missing from 20 seeds in a row.
func dueKinds(seed uint64) (due []string) {
	all := swarmKinds()
	count := uint64(len(all))
	seeds := (count + duePerSeed - 1) / duePerSeed
	round, turn := (seed-1)/seeds, (seed-1)%seeds
	all = some(rand.New(rand.NewPCG(round, 2)), nil, all, len(all))
	for i := range uint64(duePerSeed) {
		due = append(due, all[(turn*duePerSeed+i)%count])
	}
	return due
}

// addWorkload adds a workload that suits one of the faults, unless the focus lists the workloads.
func (t *Trial) addWorkload(focus Focus, w check.Workload) {
	if focus.Workloads == nil && !slices.Contains(t.Workloads, w) {
		t.Workloads = append(t.Workloads, w)
	}
}

func upTo(rnd *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(rnd.Int64N(int64(limit))).Truncate(time.Millisecond)
}

// some returns up to n random elements of a list, or of all if the list is empty.
func some[T any](rnd *rand.Rand, list, all []T, n int) (chosen []T) {
	if len(list) == 0 {
		list = all
	}
	for _, i := range rnd.Perm(len(list))[:min(n, len(list))] {
		chosen = append(chosen, list[i])
	}
	return chosen
}
