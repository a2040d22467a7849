//go:build wasip1

package module

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// slowDiskTimeout is the time in which the manual promises writes on disks that take up to a second.
const slowDiskTimeout = 90 * time.Second

// livenessOnSlowDisks slows all disks for good, cuts off a leader, and demands a write in every group. A migration gives up
// after a short freeze, so migrations must end only after the disks have recovered.
func livenessOnSlowDisks(a *activeFault) error {
	var lines []string
	slowest := min(a.between(200*ms, 1200*ms), time.Second)
	for _, name := range a.members() {
		lines = append(lines, fmt.Sprintf("slow-fsync %s %v", name, min(a.between(10*ms, 3*slowest), slowest).Round(ms)))
	}
	heal, err := a.injectLines(lines...)
	if err == nil {
		a.demandWritesWithout(a.leader(a.group))
	}
	heal()
	_ = a.allProgress(progressTimeout) // it reports its own failure
	return err
}

// demandWritesWithout cuts a node off, for as long as the others have all quorums, and fails the run unless each group commits.
func (a *activeFault) demandWritesWithout(leader string) {
	core, m := a.members(), a.newestMap(a.ctx, a.members())
	if leader == "" || m == nil {
		a.note("no leader is known that could be cut off")
		return
	}
	a.note("%s is cut off", leader)
	core = slices.DeleteFunc(core, func(name string) bool { return name == leader })
	reconnect := sync.OnceFunc(all(split([]string{leader}, a.others(leader)), func() { a.note("%s is back", leader) }))
	defer reconnect()
	stalled := func() error {
		a.revive(nil)
		if !a.hasQuorums(core) {
			reconnect()
			core = a.members()
		}
		return nil
	}
	var writes []func() error
	for _, words := range groupWrites(m) {
		writes = append(writes, func() error {
			if len(core) == 0 {
				return errNoQuorum
			}
			return a.commitAt(a.pick(core), 10*time.Second, words)
		})
	}
	began := time.Now()
	if err := await(a.ctx, slowDiskTimeout, stalled, writes...); err == nil {
		a.note("all groups take writes within %v", time.Since(began).Round(ms))
	} else if a.ctx.Err() == nil {
		violate(coreProgresses, "after %v on disks that are only slow (%s), %v", slowDiskTimeout, strings.Join(a.story, "; "), err)
	}
}
