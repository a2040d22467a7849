// Package trial describes a simulated run completely, and derives one from a seed.
package trial

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/check"
)

// Cluster is the shape of a simulated cluster.
type Cluster struct {
	Nodes   int    `json:"nodes"`
	Groups  int    `json:"groups"`
	Copies  int    `json:"copies,omitempty"`  // 0: as for `raftkv up`
	Profile string `json:"profile,omitempty"` // of timeouts; empty: local
	Unsafe  string `json:"unsafe,omitempty"`  // a planted bug: see Bugs
	Trace   bool   `json:"trace,omitempty"`   // nodes write trace.jsonl
	// LogStore is that of `raftkv serve`. It concerns only real processes: simulated nodes have a store of their own.
	LogStore string `json:"log_store,omitempty"`
	// ReplayBudget is that of `raftkv serve`; 0: its default, with which a short run takes no snapshots.
	ReplayBudget time.Duration `json:"replay_budget_ns,omitempty"`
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
	InStep    bool             `json:"in_step,omitempty"` // see check.Config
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

// RolesTimeout is how long a sequence may wait for a leader before it begins.
const RolesTimeout = 2 * time.Second

// Longest returns how long the fault can disturb the cluster.
func (f *Fault) Longest() time.Duration {
	switch {
	case f.Sequence == "":
		return f.For
	case strings.HasPrefix(f.Sequence, liveness), f.Sequence == slowLearner:
		return time.Minute
	case f.Sequence == slowWinner:
		return RolesTimeout + 12*time.Second
	case slices.Contains([]string{lateRequests, awkwardInstall, stalledMove, addGroup, contendedKeys, stalledLeader}, f.Sequence):
		return RolesTimeout + 9*time.Second
	case slices.Contains(severalGroups, f.Sequence):
		return RolesTimeout + 2*f.For + 4*time.Second
	}
	return RolesTimeout + 2*f.For + 2*time.Second
}

// Sequences are faults that fault lines cannot express, because they need the simulator's control of disks and
// connections, or react to the cluster's state.
var Sequences = append([]string{
	"held-packets", "slow-links", "resets", "crash-in-write", "restart", "add-node", "wipe", "lagging-follower", Eviction,
	"crashes-in-election", "winner-cut-off", "unsynced-leader", "late-answers", "late-votes", "slow-step-down", "failing-disk",
	"early-read", "racing-transactions", lateRequests, lostAnswers, fullDisks, "narrow-links", awkwardInstall, smallLimits, burst, quiet,
	"drain", "remove-node", changeCopies, "failed-join", "empty-folder", "empty-folders", "old-folder",
	liveness, "liveness-narrow", "liveness-partial", slowWinner, fullAtConflict, disruptedWrites, sampleData, blockedClients,
	rareCommands, livenessSlow, livenessFull, livenessSnapshot, slowLearner, "thin-leader", contendedKeys, stalledLeader,
}, severalGroups...)

// severalGroups are the sequences that need more than one group.
var severalGroups = []string{
	moveSlot, "interrupted-move", "stalled-transaction", "expiry-in-transaction", "late-prepare", "uncertain-decision", "half-resolved",
	stalledMove, addGroup,
}

// Sequences that a plan treats specially.
const (
	Eviction       = "eviction" // of any key that expires
	lateRequests   = "late-requests"
	moveSlot       = "move-slot"
	lostAnswers    = "lost-answers"
	fullDisks      = "full-disks"
	awkwardInstall = "awkward-install"
	smallLimits    = "small-limits"
	burst          = "burst"
	quiet          = "quiet"
	changeCopies   = "change-copies"
	liveness       = "liveness"

	stalledMove     = "stalled-move"
	slowWinner      = "slow-winner"
	fullAtConflict  = "full-at-conflict"
	disruptedWrites = "disrupted-writes"
	sampleData      = "sample-data"
	blockedClients  = "blocked-clients"
	rareCommands    = "rare-commands"
	addGroup        = "add-group"
	contendedKeys   = "contended-keys"
	stalledLeader   = "stalled-leader"
)

// LyingDisks are planted bugs of the machines, not of the nodes, each with the file whose fsync does nothing.
var LyingDisks = map[string]string{"lying-disk": "log.journal", "forgotten-votes": "votes.journal"}

// Bugs lists the planted bugs: the rules of `raftkv serve --unsafe`, and those that only the simulator has.
func Bugs() (names []string) {
	for _, u := range faultcontrol.Unsafes {
		names = append(names, u.Name)
	}
	for _, bug := range probe.Bugs {
		names = append(names, string(bug))
	}
	return append(names, slices.Sorted(maps.Keys(LyingDisks))...)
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
		return fmt.Errorf("invalid cluster size of %d nodes and %d groups: use 1 to %d nodes and 1 to %d groups",
			c.Nodes, c.Groups, MaxNodes, maxCount/100)
	case c.Unsafe != "" && !slices.Contains(Bugs(), c.Unsafe):
		return fmt.Errorf("unknown bug %q (choose from %s)", c.Unsafe, strings.Join(Bugs(), ", "))
	}
	return nil
}

// Check returns an error if the simulator cannot run the trial.
func (t *Trial) Check() error {
	unknown := func(w check.Workload) bool { return !slices.Contains(check.Workloads, w) }
	switch {
	case t.Length <= 0 || t.Length > MaxLength:
		return fmt.Errorf("invalid run length %v: must be positive and at most %v", t.Length, MaxLength)
	case t.Clients < 1 || t.Clients > maxCount/100:
		return fmt.Errorf("invalid number of clients %d: expected 1 to %d", t.Clients, maxCount/100)
	case t.Think <= 0 || t.Think > t.Length:
		return fmt.Errorf("invalid client think time %v: must be positive and at most the run length (%v)", t.Think, t.Length)
	case len(t.Faults) > maxCount:
		return fmt.Errorf("too many faults in the simulation: got %d, the limit is %d", len(t.Faults), maxCount)
	case len(t.Workloads) == 0 || slices.ContainsFunc(t.Workloads, unknown):
		return errors.New("missing or unknown workload: choose from " + check.WorkloadNames())
	}
	for _, f := range t.Faults {
		if _, err := check.Resolve(f.Lines, []string{"n1", "n2"}, "", 0, 1); err != nil {
			return err
		}
		if len(f.Lines) == 0 && !slices.Contains(Sequences, f.Sequence) {
			return fmt.Errorf("unknown fault sequence %q", f.Sequence)
		}
	}
	return t.Cluster.Check()
}
