package node

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/shard"
)

// reportLoop is the node's heartbeat to the controller. It reports leaderships and load, and receives the bulletin:
// once a second, and at once if either side has a change.
func (n *Node) reportLoop(ctx context.Context) {
	gauge, wasSick := new(reports.Gauge), false
	for ctx.Err() == nil {
		asking, cancel := context.WithTimeout(ctx, 2*reports.ReportInterval)
		n.reporting.Store(&cancel)
		if g := n.cluster.Group(shard.Controller); g != nil && g.Leader() != "" {
			n.reportTerm.Store(g.CurrentTerm())
		}
		reported := n.buildReport(gauge)
		sick := reported.SlowDisk || len(reported.EntriesLost) > 0
		if sick && !wasSick {
			n.testLeaders()
		}
		wasSick = sick
		now, err := n.sendReport(asking, reported)
		cancel()
		if err == nil {
			n.faultNews.Heard(reported.Faults)
			for _, e := range n.feed.Add(now.Events...) {
				n.countEvent(e)
			}
			if n.cluster.SetBulletin(now) {
				n.nudge()
			}
			continue
		}
		select {
		case <-n.reportWake:
		case <-time.After(retryInterval):
		case <-ctx.Done():
		}
	}
}

// testLeaders makes the node's leaders commit an empty entry. An idle one would otherwise notice the trouble of the others
// only with a client's write.
func (n *Node) testLeaders() {
	for _, g := range n.cluster.Groups() {
		if g.Serving() {
			g.Publish()
		}
	}
}

// reportNow cancels the current long poll, so that a new report is sent.
func (n *Node) reportNow() {
	if cancel := n.reporting.Load(); cancel != nil {
		(*cancel)()
	}
}

// refreshBulletin sends a report to the controller of a term at once. A poll of an earlier one may hang until its timeout.
func (n *Node) refreshBulletin(term uint64) {
	if n.reportTerm.Load() != term {
		n.reportNow()
	}
	select {
	case n.reportWake <- struct{}{}:
	default:
	}
}

// buildReport returns the node's current report. The load data in it belongs to gauge.
func (n *Node) buildReport(gauge *reports.Gauge) reports.Report {
	r := reports.Report{Node: n.config.ID, Leads: make(map[uint32]uint64), Load: make(map[uint32][]byte), Seen: n.cluster.Bulletin().Version, Told: n.feed.Position().Seq, Moves: n.moves.Progress(), Faults: n.faultNews.All(), Replica: n.routes.ReplicaAddr, Leaving: n.leaving.Load(), Tells: true, Started: n.started.UnixMilli()}
	r.Standalone, r.Sentinel, r.SentinelInUse = n.routes.StandaloneAddr, n.config.announcedSentinel(), n.routes.SentinelInUse()
	r.Stalled, r.Resigned = n.tender.Stalled(), make(map[uint32]reports.Resignation)
	r.Health, r.FollowsMaster = n.Health(), true
	r.KeyBytes, r.MoveBudget = make(map[uint32]int64), n.evictor.MoveBudget()
	r.GrowthBudget = n.evictor.GrowthBudget()
	r.Heard = make(map[string]int64)
	nodes, at := n.cluster.Map().Nodes, make(map[string]int)
	for _, peer := range nodes {
		at[peer.Peer]++
	}
	for _, peer := range nodes {
		if peer.ID != n.config.ID && !n.cluster.Transport.KeepConnected(peer.Peer) {
			r.Unconnected = append(r.Unconnected, peer.ID)
		}
		addr := peer.Peer
		if at[addr] > 1 { // a replacement node may be answering at this address
			addr = ""
		}
		if ms := n.cluster.Transport.Peer(peer.ID, addr).HeardMS; peer.ID != n.config.ID && ms >= 0 && ms < reports.AliveFor.Milliseconds() {
			r.Heard[peer.ID] = ms
		}
	}
	gauge.Begin()
	r.Clients = gauge.Clients(n.redis.Load, n.restarted)
	for _, g := range n.cluster.Groups() {
		if term := g.Term(); term != 0 {
			r.Leads[g.ID()] = term
			if old, reason := g.PredecessorTrouble(); reason != "" {
				r.Resigned[g.ID()] = reports.Resignation{Term: old, Reason: reason}
			}
			if g.ID() == shard.Controller {
				continue
			}
			if load, known := gauge.Group(g); known {
				r.Load[g.ID()] = load
				r.KeyBytes[g.ID()] = g.State().Footprint() / max(g.State().Keys(), 1)
			}
		}
	}
	return r
}

// sendReport sends a report to the leader of group 0 and returns the bulletin.
func (n *Node) sendReport(ctx context.Context, r reports.Report) (*reports.Bulletin, error) {
	if _, err := n.cluster.ControllerIfLeader(); err == nil {
		return n.control.HandleReport(ctx, r)
	}
	request, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	answer, err := n.cluster.CallLeader(ctx, shard.Controller, calls.Report, request)
	if err != nil {
		return nil, err
	}
	out := new(reports.Bulletin)
	if err := json.Unmarshal(answer, out); err != nil {
		return nil, fmt.Errorf("cannot decode the cluster status sent by the controller: %w", err)
	}
	return out, nil
}
