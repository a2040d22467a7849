//go:build wasip1

package module

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/shard"
)

// livenessOnNarrowLinks demands progress with values that need longer than the timeouts to cross a link.
func livenessOnNarrowLinks(a *activeFault) error {
	// Each migration of a large value needs minutes. So the balancer is to begin none, and those under way end first.
	if m := a.shardMap(a.ctx); m != nil && m.Balance {
		balance := func(on bool) error { return a.insist(http.MethodPut, "/v1/balance", map[string]bool{"on": on}) }
		defer func() { _ = balance(true) }() // no check needs it
		if balance(false) != nil || a.allProgress(progressTimeout) != nil {
			return nil
		}
	}
	if a.commitOnNarrowLinks(); a.shape.Groups > 1 {
		return a.moveOnNarrowLinks()
	}
	return nil
}

// allProgress is demandProgress for all members.
func (a *activeFault) allProgress(timeout time.Duration) error {
	return a.demandProgress(a.members(), timeout, func() error {
		a.revive(nil)
		return nil
	})
}

// narrowAll narrows all links, and keeps the clients quiet for a limited time: some workloads alone would fill the links.
func (a *activeFault) narrowAll(limit time.Duration) (repair func()) {
	a.locked(func() { a.pace.quiet = time.Now().Add(limit) })
	return all(a.narrow(a.names()), func() { a.locked(func() { a.pace.quiet = time.Time{} }) })
}

// valueFor returns a value that needs a given time on a narrow link.
func valueFor(transfer time.Duration) string {
	return strings.Repeat("x", int(narrowRate*transfer/time.Second))
}

// commitOnNarrowLinks demands the commit of an entry that needs longer than any timeout to reach the followers.
func (a *activeFault) commitOnNarrowLinks() {
	const transfer = 24 * time.Second
	const timeout = 3*transfer + progressTimeout
	leader, keys, before := a.leader(a.group), a.newKeys(1), a.newestMap(a.ctx, a.members())
	if leader == "" || len(keys) == 0 || before == nil {
		return
	}
	defer a.narrowAll(timeout)()
	reply, _ := a.sendWithin(time.Second, leader, []string{"SET", keys[0], valueFor(transfer)})
	// The reply comes much later. So the value is in the log only if it was not refused, and has met no handover, shutdown or migration.
	after := a.mapOf(a.ctx, leader)
	appended := reply.Kind != kv.Error && a.leader(a.group) == leader && !a.ask([]string{leader}, nodeRequest{})[leader].Stopping &&
		after != nil && after.Epoch == before.Epoch && len(after.Migrations) == 0
	if a.allProgress(timeout) != nil || !appended {
		return
	}
	if reply, ok := a.sendWithin(2*time.Second, leader, []string{"EXISTS", keys[0]}); ok && reply.Int == 0 {
		violate(coreProgresses, "%s has given up the large value %s, although its links were only slow", leader, keys[0])
	}
}

// moveOnNarrowLinks demands the end of a migration with two parts, each of which outlasts the timeouts of small calls.
// Half of the time the leaders of its groups reach each other only through a relay.
func (a *activeFault) moveOnNarrowLinks() error {
	const transfer, timeout = 12 * time.Second, 6 * time.Minute
	for range 2 {
		if _, ok := a.sendWithin(2*time.Second, a.pick(a.members()), []string{"SET", a.keyIn(a.slot), valueFor(transfer)}); !ok {
			return nil
		}
	}
	if a.allProgress(progressTimeout) != nil {
		return nil
	}
	defer a.narrowAll(timeout)()
	if err := moveSlot(a); err != nil {
		return err
	}
	m := a.newestMap(a.ctx, a.members())
	if m == nil || len(m.Migrations) == 0 {
		return nil
	}
	source, target := a.leader(m.Migrations[0].From), a.leader(m.Migrations[0].To)
	if source != "" && target != "" && source != target && survivesCut(m) && a.rnd.IntN(2) == 0 {
		a.note("%s and %s are cut from each other", source, target)
		defer split([]string{source}, []string{target})()
	}
	began := time.Now()
	if err := await(a.ctx, timeout, nil, a.endMigrations(a.members())); err == nil {
		a.note("it ends within %v", time.Since(began).Round(ms))
	} else if a.ctx.Err() == nil {
		violate(coreProgresses, "after %v on links that are only slow (%s), %v", timeout, strings.Join(a.story, "; "), err)
	}
	return nil
}

// survivesCut reports whether each group has a quorum without any one of its links.
func survivesCut(m *shard.Map) bool {
	return !slices.ContainsFunc(m.Groups, func(g shard.Group) bool {
		voters := slices.DeleteFunc(slices.Clone(g.Replicas), func(r shard.Replica) bool { return !r.Voter })
		return len(voters) < 3
	})
}
