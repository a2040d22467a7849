// Package audit checks the rules of replication at the moment at which they must hold, against the contents of the
// simulated disks. Otherwise a broken rule would show only if further faults turned it into a wrong answer.
//
//   - An entry is applied only from the replica's own disk. It is applied or announced as committed only when a quorum has
//     synced it.
//   - Copies that were made in a later term do not commit an entry: a quorum must have accepted it, or an entry after it, in that
//     entry's own term (Raft paper, figure 8).
//   - A replica deletes no committed entry that its durable snapshot lacks, and a snapshot has its name only when it is synced.
//   - A vote is synced before it counts, and a replica has one in each term.
//   - The voters in use are those of a synced configuration, and a configuration changes one voter at most.
//   - A node is called empty only when no committed configuration has a voter on it.
//   - No two groups serve a slot.
//   - Replicas have the same state after the same entry, and so has a snapshot of it.
//   - A linearizable read sees every entry that any replica had applied when the read began.
//   - A leader does not send the same snapshot to a member again and again.
//
// The auditor only reads, so it does not change a run.
package audit

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/probe"
	"raftkv/kv/verify/sim/host"
	"raftkv/shard"
)

// The checks.
const (
	Durability = "synced before use"
	OneVote    = "one vote in a term"
	Members    = "configurations"
	OneOwner   = "one owner for each slot"
	EqualState = "equal live state"
	NoLoop     = "snapshots are continued"
	FreshReads = "reads see applied entries"
	Assertions = "assertions of replicas"
)

// World is the part of a host.World that an Auditor uses.
type World interface {
	Now() time.Duration
	ReadFile(machine, path string) []byte
	ReadDurable(machine, path string) (data []byte, ok bool)
	ReadFolder(machine, path string) []string
	Violate(check, text string)
}

// Auditor checks one world. It is not safe for concurrent use.
type Auditor struct {
	KeepData bool // for Entries

	world     World
	groups    map[uint32]*group
	owners    [shard.Slots]uint32 // 0: none
	snapshots map[probe.Event]int // how often each was sent
	reads     map[read]uint64     // the entry that each must see
}

type read struct {
	machine string
	number  uint64
}

// group has all that its replicas have ever synced. A disk that is lost later has still counted for a commit.
type group struct {
	id        uint32
	replicas  map[string]*replica
	entries   map[position]*entry
	changes   []*entry // of the configuration
	committed uint64
	voters    []string          // after that entry
	visible   uint64            // the last applied entry that readers can see
	slotsAt   uint64            // the last entry that has told the served slots
	states    map[uint64]string // by index, with the replica that has told it first
}

type position struct{ index, term uint64 }

type entry struct {
	position
	data      string
	previous  *entry
	next      []*entry // in any log
	voters    []string // from this entry on, sorted
	holders   []string // the replicas that have synced it
	acceptors []string // the holders whose votes in later terms all take it into account
	committed bool
}

// New returns an auditor, whose Synced and Observe the world must call.
func New(w World) *Auditor {
	return &Auditor{world: w, groups: make(map[uint32]*group), snapshots: make(map[probe.Event]int), reads: make(map[read]uint64)}
}

func (a *Auditor) violate(check string, r *replica, format string, args ...any) {
	a.violateAt(check, r.id, r.group.id, format, args...)
}

func (a *Auditor) violateAt(check, replica string, group uint32, format string, args ...any) {
	at := host.Epoch.Add(a.world.Now()).Format("15:04:05.000")
	a.world.Violate(check, fmt.Sprintf("at %s replica %s of group %d ", at, replica, group)+fmt.Sprintf(format, args...))
}

// maxRepeats is how often a member may confirm the same snapshot in one term. A restart can make it need one again.
const maxRepeats = 10

// Observe checks a probe.Event of a machine, which comes as JSON.
func (a *Auditor) Observe(machine string, data []byte) {
	var e probe.Event
	if err := json.Unmarshal(data, &e); err != nil {
		a.world.Violate(Durability, fmt.Sprintf("%s has sent the event %q: %v", machine, data, err))
		return
	}
	switch e.Kind {
	case probe.ReadBegins, probe.ReadServed:
		a.checkRead(machine, e)
	case probe.CalledEmpty:
		a.checkEmpty(e.Text)
	case probe.RuleBroken:
		a.violateAt(Assertions, machine, e.Group, "breaks the rule that %s", e.Text)
	default:
		if r := a.read(machine, e.Group); r != nil { // otherwise it is being deleted
			a.checkDisks(r, e)
		}
	}
}

func (a *Auditor) checkRead(machine string, e probe.Event) {
	g, id := a.groups[e.Group], read{machine, e.Read}
	if g == nil {
		return
	}
	if e.Kind == probe.ReadBegins {
		a.reads[id] = g.visible
		return
	}
	if e.Index < a.reads[id] {
		a.violateAt(FreshReads, machine, g.id, "serves a read after entry %d, but entry %d was applied before it began", e.Index, a.reads[id])
	}
	delete(a.reads, id)
}

func (a *Auditor) checkEmpty(node string) {
	for _, id := range slices.Sorted(maps.Keys(a.groups)) {
		for _, voter := range a.groups[id].voters {
			if strings.HasPrefix(voter, node+".") {
				a.violateAt(Members, voter, id, "still votes, but an operator is told that %s may be stopped", node)
			}
		}
	}
}

func (a *Auditor) checkDisks(r *replica, e probe.Event) {
	switch e.Kind {
	case probe.Applied:
		if own := r.group.entries[position{e.Index, e.Term}]; own == nil || !slices.Contains(own.holders, r.id) {
			a.violate(Durability, r, "applies entry %d of term %d, which it has not synced", e.Index, e.Term)
		}
		a.checkCommit(r, e.Index)
		if e.Text != "" {
			r.group.visible = max(r.group.visible, e.Index)
		}
	case probe.Committed:
		a.checkCommit(r, e.Index)
	case probe.Voted:
		if r.votes[e.Term] == "" {
			a.violate(Durability, r, "votes in term %d, but has synced no such vote", e.Term)
		}
	case probe.UsesVoters:
		if !r.configurations[e.Text] {
			a.violate(Members, r, "uses the voters %s, which neither its synced log nor a snapshot has", e.Text)
		}
	case probe.ServesSlots:
		a.checkSlots(r, e)
	case probe.HasState:
		a.checkState(r, e)
	case probe.SentSnapshot:
		if a.snapshots[e]++; a.snapshots[e] > maxRepeats {
			a.violate(NoLoop, r, "has sent its snapshot at entry %d to %s %d times in term %d", e.Index, e.Text, a.snapshots[e], e.Term)
		}
	}
}

// checkCommit checks the first use of a commit.
func (a *Auditor) checkCommit(r *replica, index uint64) {
	g := r.group
	if index <= g.committed {
		return
	}
	e := r.log[index]
	if e == nil {
		a.violate(Durability, r, "takes entry %d for committed, which it has not synced", index)
		return
	}
	if !g.isQuorum(e, e.holders) {
		a.violate(Durability, r, "takes entry %d of term %d for committed, but of the voters %v only %v have synced it",
			index, e.term, e.voters, e.holders)
	} else if !g.survivesElections(e) {
		a.violate(Durability, r, "takes entry %d of term %d for committed, but only %v have synced it in that term, "+
			"and no later entry commits it (figure 8)", index, e.term, e.acceptors)
	}
	g.committed, g.voters = index, e.voters
	for ; e != nil && !e.committed; e = e.previous {
		e.committed = true
	}
}

// survivesElections reports whether every later leader must have an entry. It searches all logs, because a follower may learn of a
// commit before it has the later entry that caused it.
func (g *group) survivesElections(e *entry) bool {
	return g.isQuorum(e, e.acceptors) || slices.ContainsFunc(e.next, g.survivesElections)
}

// isQuorum reports whether some replicas suffice to commit an entry. Raft counts by the leader's newest configuration, which may
// be later than the entry, and for a configuration itself also by the one before it.
func (g *group) isQuorum(e *entry, replicas []string) bool {
	majorityOf := func(voters []string) bool { return len(voters)-len(without(voters, replicas)) > len(voters)/2 }
	return majorityOf(e.voters) || e.previous != nil && majorityOf(e.previous.voters) ||
		slices.ContainsFunc(g.changes, func(c *entry) bool { return c.index > e.index && majorityOf(c.voters) })
}

func without(list, unwanted []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return slices.Contains(unwanted, s) })
}

// checkSlots follows the replica of each group that is furthest ahead.
func (a *Auditor) checkSlots(r *replica, e probe.Event) {
	g := r.group
	var slots []shard.Range
	if e.Index <= g.slotsAt || json.Unmarshal([]byte(e.Text), &slots) != nil {
		return
	}
	g.slotsAt = e.Index
	for slot, owner := range &a.owners {
		if owner == g.id {
			a.owners[slot] = 0
		}
	}
	for slot := range shard.Each(slots) {
		if other := a.owners[slot]; other != 0 {
			a.violate(OneOwner, r, "serves slot %d after entry %d, and so does group %d", slot, e.Index, other)
			return
		}
		a.owners[slot] = g.id
	}
}

func (a *Auditor) checkState(r *replica, e probe.Event) {
	first, known := r.group.states[e.Index]
	if !known {
		r.group.states[e.Index] = r.id + " has " + e.Text
	} else if !strings.HasSuffix(first, " has "+e.Text) {
		a.violate(EqualState, r, "has %s after entry %d, but %s", e.Text, e.Index, first)
	}
}
