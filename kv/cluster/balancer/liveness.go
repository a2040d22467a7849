package balancer

import (
	"context"
	"slices"
	"time"

	"raftkv/kv/cluster/reports"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// HandleReport records a node's report and returns the bulletin. It is a long poll: it returns when the bulletin is
// newer than the one that the node has, or after a timeout.
func (co *Controller) HandleReport(ctx context.Context, r reports.Report) (*reports.Bulletin, error) {
	g, err := co.requireLeader()
	if err != nil {
		return nil, err
	}
	co.Board.Enter(r)
	if r.Node == co.Cluster.Self || r.Leaving || r.Seen>>32 != g.Term() { // otherwise the next Step is soon enough
		co.chooseMaster(g)
	}
	co.Board.Listen(r)
	co.Board.Measure(r)
	co.Board.RecordMoves(r)
	co.Board.HearFaults(r)
	now := *co.Board.Wait(ctx, r.Seen)
	now.Events = co.EventsAfter(r.Told)
	return &now, nil
}

// replicaGracePeriod is how long a live node may lack a replica of group 0. A node that has lost its vote needs a while
// to notice that and to ask for a non-voting replica.
const replicaGracePeriod = 4 * reports.AliveFor

// detectDeadNodes is the cluster's failure detector. Every node has a replica of group 0, so the controller's Raft
// heartbeats reach all of them. A node also counts as alive if any other node reports recent contact with it.
func (co *Controller) detectDeadNodes(g *group.Group) {
	m := co.Cluster.Map()
	met := co.newcomers.meet(m, time.Now())
	if co.Board.Age() < reports.AliveFor {
		return // too early in the term to have reports from all nodes
	}
	var dead []string
	now, _ := co.Board.Read()
	for _, info := range m.Nodes {
		r := m.Group(shard.Controller).On(info.ID)
		var silent bool
		if r != nil {
			silent = time.Since(latest(latest(g.Heard(r.ID), met[r.ID]), co.Board.HeardOf(info.ID))) > reports.AliveFor
		} else { // it gets no heartbeats, so it keeps its state for the grace period
			silent = slices.Contains(now.Dead, info.ID) || time.Since(met[info.ID]) > replicaGracePeriod
		}
		if silent && info.ID != co.Cluster.Self {
			dead = append(dead, info.ID)
		}
	}
	co.Board.SetDead(dead, m)
}

// chooseMaster names the Sentinel master. It gives up a silent one about as fast as followers give up a leader.
func (co *Controller) chooseMaster(g *group.Group) {
	m, begun := co.Cluster.Map(), co.Board.Begun()
	predecessor := co.Cluster.Bulletin().Leaders[shard.Controller].Node
	co.Board.ChooseMaster(m, co.Cluster.Self, func(node string) bool {
		var heard time.Time
		if r := m.Group(shard.Controller).On(node); r != nil {
			heard = g.Heard(r.ID)
		}
		if !g.Serving() { // a handover has just begun, and Heard knows no node any more
			return false
		}
		if heard.IsZero() && node == predecessor { // its silence may have caused this term
			return co.Cluster.Transport.Peer(node, co.Cluster.PeerOf(node)).HeardMS >= co.Heartbeat.Milliseconds()
		}
		return time.Since(latest(heard, begun)) > 2*co.Heartbeat
	})
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
