package membership

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/reports"
	"raftkv/kv/cluster/view"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

const (
	// silentLearnerTimeout is how long a learner may not answer its leader before it counts as stalled.
	silentLearnerTimeout = 10 * time.Second
	// A learner that answers is stalled if its log has not grown for idleLearnerTimeout, plus the time that a snapshot takes at
	// slowestSnapshot bytes a second. Its node reports only the first few transfers.
	idleLearnerTimeout = time.Minute
	slowestSnapshot    = 1 << 20
)

// learner is the progress of a replica that is in the map and has no vote in Raft, as seen in one term.
type learner struct {
	term            uint64
	match           uint64
	advanced, heard time.Time
}

// learnerKey identifies a replica. Replicas of different groups may have the same id.
type learnerKey struct {
	group uint32
	id    raft.ServerID
}

// watchLearners notes the progress of the learners in the groups that this node leads, and publishes the stalled ones.
func (te *Tender) watchLearners(m *shard.Map) {
	now, learners, stalled := time.Now(), make(map[learnerKey]learner), make(map[uint32][]string)
	for _, g := range te.Cluster.Groups() {
		placed := m.Group(g.ID())
		if placed == nil || !g.Serving() {
			continue
		}
		voters := view.Voters(g.Servers())
		for _, r := range placed.Replicas {
			key := learnerKey{g.ID(), raft.ServerID(r.ID)}
			if slices.Contains(voters, key.id) {
				continue
			}
			l := te.learners[key].update(g, key.id, now)
			if told := te.Cluster.Bulletin(); slices.Contains(told.Health[r.Node].Installing, g.ID()) && !slices.Contains(told.Dead, r.Node) {
				l.advanced, l.heard = now, now // meanwhile its log stands still, and it answers no new leader
			}
			learners[key] = l
			idleTimeout := idleLearnerTimeout + time.Duration(g.State().Memory()/slowestSnapshot)*time.Second
			if now.Sub(l.heard) > silentLearnerTimeout || now.Sub(l.advanced) > idleTimeout {
				stalled[g.ID()] = append(stalled[g.ID()], r.ID)
			}
		}
	}
	te.learners = learners
	te.stalled.Store(&stalled)
}

func (l learner) update(g *group.Group, id raft.ServerID, now time.Time) learner {
	if term := g.Term(); l.term != term {
		l = learner{term: term, advanced: now, heard: now}
	}
	if now.Sub(g.Heard(string(id))) < reports.AliveFor {
		l.heard = now
	}
	if match := g.Matches()[id]; match > l.match || g.CaughtUp(id) {
		l.match, l.advanced = match, now
	}
	return l
}

// Stalled returns the ids of the learners that make no progress, for each group that this node leads. Any goroutine may
// call it. The caller must not modify the result.
func (te *Tender) Stalled() map[uint32][]string {
	if stalled := te.stalled.Load(); stalled != nil {
		return *stalled
	}
	return nil
}
