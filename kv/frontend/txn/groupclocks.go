package txn

import (
	"math"
)

// Each group has its own time, and the times may differ. In a workspace over several groups a key expires by the time of
// its group alone. Invariants:
//
//   - A group's clock in the workspace is fixed by its first response. No key or field of the group expires between the
//     clock of its state and that time, so a job sees no expiry that a later reader could miss, and logs none.
//   - During a command the store has the earliest clock of the groups of its keys, at which all their copies are alive.
//     Times to live count from the latest.
//   - Between commands the store's clock is 0.

// groupClock is the time of a group in a workspace, in ms.
type groupClock struct {
	state  int64 // of the group's state
	keys   int64 // by which keys expire
	now    int64 // of the group's next entry
	latest int64 // see execute.Ctx.Latest
}

// noteClock fixes the clock of a group. A response has no time if the group could not be read.
func (s *groupSet) noteClock(id uint32, r *readResponse) {
	if _, fixed := s.clocks[id]; !fixed && r.Now != 0 {
		s.clocks[id] = groupClock{state: r.Clock, keys: r.Quiet, now: r.Now, latest: r.Latest}
	}
}

// expiredEarly reports whether a copy has expired by its group's clock in the workspace, but perhaps not in the group.
// Only a write that followed the group's first response can have set such a deadline.
func (k groupClock) expiredEarly(c *readEntry) bool {
	first := c.original.FirstFieldExpiry()
	return c.original.ExpiredAt(k.keys) || k.state < first && first <= k.keys
}

// beginCommand sets the clocks for a command on keys that have been fetched.
func (p *Workspace) beginCommand(keys [][]byte) {
	p.ctx.Store.SetClock(math.MaxInt64)
	p.ctx.Now, p.ctx.Latest, p.ctx.ValidUntil = 0, 0, 0
	for _, key := range keys {
		p.joinCommand(key)
	}
}

// joinCommand adds a fetched key to those of the running command.
func (p *Workspace) joinCommand(key []byte) {
	s, c := p.groups, p.byKey[string(key)]
	clock := s.clocks[c.group]
	p.ctx.Store.SetClock(min(p.ctx.Store.Clock(), clock.keys))
	p.ctx.Now, p.ctx.Latest = max(p.ctx.Now, clock.now), max(p.ctx.Latest, clock.latest)
	s.commandKeys = append(s.commandKeys, c)
}

// endCommand gives the field deadline on which the command has depended to its keys, whose groups will validate it.
func (p *Workspace) endCommand() {
	s, until := p.groups, p.ctx.ValidUntil
	for _, c := range s.commandKeys {
		if until > s.clocks[c.group].keys { // otherwise it is a deadline in a group whose time is behind
			c.validUntil = earlier(c.validUntil, until)
		}
	}
	p.ctx.Store.SetClock(0)
	p.ctx.ValidUntil, s.commandKeys = 0, s.commandKeys[:0]
}

// earlier returns the earlier of two deadlines, of which 0 is none.
func earlier(a, b int64) int64 {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}
