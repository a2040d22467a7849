package diagnostics

import (
	"cmp"
	"slices"
	"time"

	"raftkv/kv/frontend/stats"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// Past returns the node's current state and its client statistics after since, in Unix ms. Dashboards poll it, so it
// makes no RPC, reads no file and holds no lock for long.
func (sr *StatusReporter) Past(since int64) wire.Past {
	p := wire.Past{
		Node: sr.cluster.Self, StepMS: stats.StepTime.Milliseconds(), Steps: sr.clients.Load().Recent.Since(since),
		UptimeMS: time.Since(sr.o.Started).Milliseconds(), Unsafe: sr.o.Unsafe, Problems: sr.Problems(), Damaged: sr.o.ClosedGroups(),
		Groups: []wire.PastGroup{}, Reigns: []wire.PastReign{}, Peers: []wire.PastPeer{},
		Faults: append([]wire.FaultStatus{}, sr.o.Faults()...), Degraded: sr.degraded(), Stalls: sr.o.Stalls(),
	}
	p.Problem = wire.FirstProblem(p.Problems)
	for _, g := range sr.cluster.Groups() {
		s := g.Status(sr.cluster.Self)
		p.Groups = append(p.Groups, wire.PastGroup{
			ID: g.ID(), Replica: s.Replica, Role: s.Role, Term: s.Term, Leader: shard.NodeOf(g.Leader()), Serving: g.Serving(),
			Commit: s.Commit, Applied: s.Applied, First: s.First, Last: s.Last, Keys: s.Keys, Terms: g.Terms(),
			Snapshot: s.Snapshot, ReceivedMS: g.SnapshotReceivedMS(), Replay: g.Replay(),
		})
		p.Reigns = append(p.Reigns, g.Reigns()...)
		p.Leaders = append(p.Leaders, g.PastLeaders()...)
	}
	slices.SortStableFunc(p.Reigns, func(a, b wire.PastReign) int { return cmp.Compare(a.FromMS, b.FromMS) })
	for _, peer := range sr.cluster.Map().Nodes {
		if peer.ID != sr.cluster.Self {
			about := sr.cluster.Transport.Peer(peer.ID, peer.Peer)
			about.LacksUsers = sr.o.LacksUsers(peer.ID)
			p.Peers = append(p.Peers, about)
		}
	}
	p.NowMS = time.Now().UnixMilli()
	return p
}
