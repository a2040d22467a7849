// Package trial describes a simulated run completely, and derives one from a seed.
package trial

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/verify/check"
)

// Cluster is the shape of a simulated cluster.
type Cluster struct {
	Nodes  int    `json:"nodes"`
	Groups int    `json:"groups"`
	Unsafe string `json:"unsafe,omitempty"` // a planted bug: see Bugs
	Trace  bool   `json:"trace,omitempty"`  // nodes write trace.jsonl
}

// Trial is a check of a cluster under faults. With the same module, the same Trial gives the same run.
type Trial struct {
	Seed uint64 `json:"seed"`
	// Timing varies latencies and the order of goroutines, but neither the faults nor the clients' choices.
	Timing uint64 `json:"timing,omitempty"`
	Cluster
	Length    time.Duration    `json:"length_ns"` // of the clients' work
	Clients   int              `json:"clients"`
	Think     time.Duration    `json:"think_ns"`
	Workloads []check.Workload `json:"workloads"`
	Faults    []Fault          `json:"faults"`
}

// Fault is one item of the schedule. Faults may overlap.
type Fault struct {
	At  time.Duration `json:"at_ns"` // since the clients began
	For time.Duration `json:"for_ns"`
	// Either Lines, as check.Resolve takes them, or one of Sequences.
	Lines    []string `json:"lines,omitempty"`
	Sequence string   `json:"sequence,omitempty"`
	Seed     uint64   `json:"seed"` // for its choices, so that they do not depend on other faults
}

// Sequences are faults that fault lines cannot express, because they need the simulator's control of disks and
// connections, or react to the cluster's state.
var Sequences = []string{
	"partition", "slow-links", "resets", "crash-in-write", "restart", "move-slot", "add-node",
	"crashes-in-election", "winner-cut-off", "unsynced-leader", "late-answers",
}

// LyingDisk is a planted bug of the machines, not of the nodes: fsync of the log does nothing.
const LyingDisk = "lying-disk"

// Bugs lists the planted bugs: the rules of `raftkv serve --unsafe`, and LyingDisk.
func Bugs() []string {
	names := []string{LyingDisk}
	for _, u := range faultcontrol.Unsafes {
		names = append(names, u.Name)
	}
	return names
}

// Limits of a trial. Logs and disks stay in memory.
const (
	MaxNodes  = 9
	MaxLength = time.Hour
	maxCount  = 10_000 // of faults; a hundredth of it for clients and groups
)

// Check returns an error if the simulator cannot run the cluster.
func (c *Cluster) Check() error {
	switch {
	case c.Nodes < 1 || c.Nodes > MaxNodes || c.Groups < 1 || c.Groups > maxCount/100:
		return fmt.Errorf("%d nodes and %d groups: take 1 to %d nodes and 1 to %d groups", c.Nodes, c.Groups, MaxNodes, maxCount/100)
	case c.Unsafe != "" && !slices.Contains(Bugs(), c.Unsafe):
		return fmt.Errorf("there is no planted bug %q: there are %s, %s", c.Unsafe, LyingDisk, faultcontrol.UnsafeNames())
	}
	return nil
}

// Check returns an error if the simulator cannot run the trial.
func (t *Trial) Check() error {
	unknown := func(w check.Workload) bool { return !slices.Contains(check.Workloads, w) }
	switch {
	case t.Length <= 0 || t.Length > MaxLength:
		return fmt.Errorf("a length of %v: take up to %v", t.Length, MaxLength)
	case t.Clients < 1 || t.Clients > maxCount/100 || t.Think <= 0 || t.Think > t.Length || len(t.Faults) > maxCount:
		return fmt.Errorf("take 1 to %d clients with a think time between 0 and the length, and up to %d faults", maxCount/100, maxCount)
	case len(t.Workloads) == 0 || slices.ContainsFunc(t.Workloads, unknown):
		return errors.New("take some of the workloads " + check.WorkloadNames())
	}
	for _, f := range t.Faults {
		if _, err := check.Resolve(f.Lines, []string{"n1", "n2"}, "", 0, 1); err != nil {
			return err
		}
		if len(f.Lines) == 0 && !slices.Contains(Sequences, f.Sequence) {
			return fmt.Errorf("there is no sequence of faults %q", f.Sequence)
		}
	}
	return t.Cluster.Check()
}

// Plan derives a trial from a seed. Each seed uses only some of the workloads and kinds of faults (swarm testing): the
// chosen ones then meet each other far more often.
func Plan(seed uint64, length time.Duration) Trial {
	rnd := rand.New(rand.NewPCG(seed, 1))
	t := Trial{
		Seed: seed, Length: length, Cluster: Cluster{Nodes: []int{3, 3, 4, 5}[rnd.IntN(4)], Groups: []int{1, 2, 2, 3}[rnd.IntN(4)]},
		Clients: 3 + rnd.IntN(4), Think: 40 * time.Millisecond << rnd.IntN(3), Workloads: some(rnd, check.Workloads, 3+rnd.IntN(5)),
	}
	classes := some(rnd, slices.DeleteFunc(slices.Clone(check.Classes), func(c check.Class) bool { return c == check.Migrations }), 4)
	sequences := some(rnd, Sequences, 4)
	if t.Groups > 1 {
		sequences = append(sequences, "move-slot")
	}
	gap := 2 * time.Second << rnd.IntN(2)
	for at := upTo(rnd, gap); at < length; at += upTo(rnd, 2*gap) {
		f := Fault{At: at, For: upTo(rnd, 4*time.Second), Seed: rnd.Uint64() >> 32}
		if n := rnd.IntN(len(classes) + len(sequences)); n < len(classes) {
			f.Lines, f.For = check.Draw(rnd, classes[n])
		} else {
			f.Sequence = sequences[n-len(classes)]
		}
		t.Faults = append(t.Faults, f)
	}
	return t
}

func upTo(rnd *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(rnd.Int64N(int64(limit))).Truncate(time.Millisecond)
}

// some returns n random elements.
func some[T any](rnd *rand.Rand, all []T, n int) (chosen []T) {
	for _, i := range rnd.Perm(len(all))[:n] {
		chosen = append(chosen, all[i])
	}
	return chosen
}
