package faultcontrol

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/kv/platform/logline"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/kv/replication/raftlog"
)

// Unsafe is a rule that a node can be told to break, so that people and tests see
// the violation that follows, and that `raftkv check` finds it.
type Unsafe struct {
	Name    string
	Meaning string // what the node does instead of keeping the rule
	// rules are broken by a fault, too, while the node runs (brokenrule.go). What else is
	// broken is so from the start of the node to its end; lasting says why.
	rules   group.Rules
	lasting string
	apply   func(*group.Config)
}

// Unsafes lists them.
var Unsafes = []Unsafe{
	{Name: "stale-reads", Meaning: "a leader answers reads without asking whether it still leads", rules: group.Confirmation},
	{Name: "no-barrier", Meaning: "a new leader answers reads before it knows what the one before it has committed", rules: group.Barrier},
	{Name: "no-sessions", Meaning: "a command that a client repeats is executed again", lasting: differ,
		apply: func(c *group.Config) { c.BrokenState = fsm.Sessions }},
	{Name: "no-fsync", Meaning: "entries are acknowledged before they are on disk, and a kill loses the last ones",
		lasting: "a node chooses its sync mode only when it opens its logs",
		apply:   func(c *group.Config) { c.Log.Broken = raftlog.Fsync }},
	{Name: "double-owner", Meaning: "slots that move are not frozen, so that for a moment two groups serve them", lasting: differ,
		apply: func(c *group.Config) { c.BrokenState = fsm.Freeze }},
	{Name: "local-clock-expiry", Meaning: "each replica lets keys expire by its own clock", lasting: differ,
		apply: func(c *group.Config) { c.LocalClock = func() int64 { return c.Now().UnixMilli() } }},
	{Name: "ack-before-commit", Meaning: "a SET is acknowledged before it is committed", rules: group.Commit},
	{Name: "any-version", Meaning: "a write takes place though its key is not in the version that it names", lasting: differ,
		apply: func(c *group.Config) { c.BrokenState = fsm.NamedVersion }},
	{Name: "blind-scripts", Meaning: "scripts and transactions take place though others have changed what they read", lasting: differ,
		apply: func(c *group.Config) { c.BrokenState = fsm.Marks }},
	{Name: "forgetful-watch", Meaning: "some changes are not told to those who watch",
		lasting: "active watchers would notice the missing changes",
		apply:   func(c *group.Config) { c.BrokenState = fsm.Telling }},
	{Name: "lossy-queue", Meaning: "one in ten thousand of the elements that are pushed to lists is lost", lasting: differ,
		apply: func(c *group.Config) { c.BrokenState = fsm.Pushes }},
	{Name: "vote-twice", Meaning: "a replica votes as often in a term as it is asked", lasting: differ,
		apply: func(c *group.Config) { c.Log.Broken = raftlog.OneVote }},
}

// scenarioRules can be broken like Unsafes, but random faults seldom or never show the effect. Scenarios do.
var scenarioRules = []Unsafe{
	{Name: "lease-reads", Meaning: "a leader answers reads without asking until a lease runs out by its own clock", rules: group.NoLease,
		lasting: "a lease must exist before the fault"},
	{Name: "no-pre-vote", Meaning: "a replica raises its term without asking whether it could win", rules: group.PreVote,
		lasting: "Raft reads this setting only at its start"},
}

// differ is why a rule cannot be broken for a while.
const differ = "replicas would differ from then on, and never be equal again"

func unsafeNamed(name string) *Unsafe {
	for _, u := range slices.Concat(Unsafes, scenarioRules) {
		if u.Name == name {
			return &u
		}
	}
	return nil
}

// CheckUnsafe refuses a rule that does not exist, and any on a node that must not be
// broken.
func CheckUnsafe(name string, enabled bool) error {
	switch {
	case name == "":
		return nil
	case unsafeNamed(name) == nil:
		return fmt.Errorf("unknown --unsafe mode %q (modes: %s)", name, UnsafeNames())
	case !enabled:
		return fmt.Errorf("--unsafe=%s breaks the node's safety guarantees: it requires --enable-faults; use it only with disposable data",
			name)
	}
	return nil
}

// UnsafeNames lists the names for a person.
func UnsafeNames() string {
	var names []string
	for _, u := range slices.Concat(Unsafes, scenarioRules) {
		names = append(names, u.Name)
	}
	return strings.Join(names, ", ")
}

// UnsafeWarning is what is said wherever somebody looks; empty if all rules hold.
func UnsafeWarning(name string) string {
	u := unsafeNamed(name)
	if u == nil {
		return ""
	}
	return fmt.Sprintf(logline.Unsafe+"%s: %s. Its answers are wrong on purpose.", u.Name, u.Meaning)
}
