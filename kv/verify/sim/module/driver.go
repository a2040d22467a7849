//go:build wasip1

package module

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/sim/trial"
)

// activeFault is a fault of the schedule while it runs.
type activeFault struct {
	*cluster
	trial.Fault
	ctx   context.Context // ends with the last statement, or when a check of liveness begins
	rnd   *rand.Rand
	slot  uint16 // of keys in use
	group uint32 // that owns the slot
	story []string
}

// run tells resolved the faults of the lines, before they begin.
func (a *activeFault) run(resolved func(...faultinject.Fault)) error {
	if a.shape.Groups > 1 {
		if m := a.shardMap(a.ctx); m != nil {
			a.group = m.Owner[a.slot]
		}
	}
	if len(a.Lines) == 0 {
		return sequences[a.Sequence](a)
	}
	faults, err := a.resolve(a.Lines)
	if err != nil {
		return err
	}
	resolved(faults...)
	undo, err := a.injectAll(faults)
	defer undo()
	if err == nil {
		a.wait(a.For)
	}
	return err
}

// injectLines starts faults. undo is valid after an error too.
func (a *activeFault) injectLines(lines ...string) (undo func(), err error) {
	faults, err := a.resolve(lines)
	if err != nil {
		return func() {}, err
	}
	return a.injectAll(faults)
}

func (a *activeFault) resolve(lines []string) ([]faultinject.Fault, error) {
	return check.Resolve(lines, a.names(), a.leader(a.group), a.rnd.IntN(1<<20), a.Seed+1)
}

func (a *activeFault) injectAll(faults []faultinject.Fault) (undo func(), err error) {
	var undos []func()
	for _, f := range faults {
		f.Seed, f.For = a.Seed+1, a.For+5*time.Second // a node that is starting misses the healing
		line, undo, err := a.inject(f)
		if err != nil {
			return all(undos...), err
		}
		line, _, _ = strings.Cut(line, " for ")
		a.note("%s", line)
		undos = append(undos, undo)
	}
	return all(undos...), nil
}

func (a *activeFault) note(format string, args ...any) {
	a.story = append(a.story, fmt.Sprintf(format, args...))
}

func (a *activeFault) wait(d time.Duration) { timing.Pause(a.ctx, d) }

// waitUntil waits for a condition, at most for the limit, and reports whether it holds.
func (a *activeFault) waitUntil(limit time.Duration, holds func() bool) bool {
	for began := time.Now(); !holds(); a.wait(20 * ms) {
		if time.Since(began) >= limit || a.ctx.Err() != nil {
			return false
		}
	}
	return true
}

// between returns a random duration.
func (a *activeFault) between(least, most time.Duration) time.Duration {
	return (least + time.Duration(a.rnd.Int64N(int64(most-least)))).Round(time.Millisecond)
}

func (a *activeFault) pick(names []string) string { return names[a.rnd.IntN(len(names))] }

// awaitRoles is roles for the fault's group. It waits a moment for a leader with two followers, without which most aimed
// sequences do nothing.
func (a *activeFault) awaitRoles() (leader string, followers []string) {
	for began := time.Now(); ; a.wait(100 * ms) {
		leader, followers = a.roles(a.group)
		if leader != "" && len(followers) >= 2 || time.Since(began) >= trial.RolesTimeout || a.ctx.Err() != nil {
			return leader, followers
		}
	}
}

// victim returns the group's leader half of the time, and otherwise any node.
func (a *activeFault) victim() string {
	name := a.pick(a.names())
	if a.rnd.IntN(2) == 0 {
		return cmp.Or(a.leader(a.group), name)
	}
	return name
}
