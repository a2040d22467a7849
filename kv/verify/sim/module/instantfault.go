//go:build wasip1

package module

import (
	"context"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/summary"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/wire"
)

// instantKinds are the faults of the Raft view's menus that no node refuses, so no answer has to be awaited.
var instantKinds = []faultinject.Kind{faultinject.Kill, faultinject.Pause, faultinject.Isolate, faultinject.Cut}

// DeliverFault implements operate.Target.DeliverFault for the playground. It never blocks, so the fault strikes in the step of the
// driver that received the input: at the instant that the page shows.
func DeliverFault(local *localcluster.Cluster, f faultinject.Fault) (status wire.FaultStatus, delivered bool) {
	nodes, err := local.Nodes()
	if err != nil || !slices.Contains(instantKinds, f.Kind) || f.Rule != "" {
		return status, false
	}
	var world faultinject.World
	for _, n := range nodes {
		world.Nodes = append(world.Nodes, n.ID)
	}
	f, err = f.Resolve(world)
	if err != nil {
		return status, false // a node words the refusal
	}
	status = f.Status(kv.RandomHex(3), time.Now())
	request := encode(nodeRequest{Fault: &faultinject.Order{ID: status.ID, Fault: status.Fault}})
	for _, n := range nodes {
		if n.State() == localcluster.Running {
			status.Nodes = append(status.Nodes, n.ID)
			orderWithoutWaiting(protocol.Order{Op: protocol.Ask, Machine: n.ID, Payload: request})
			// To wait for the node's own report, the page would have to let other nodes run.
			nodeNews{Node: n.ID, Fault: summary.FactsOf(status.Fault)}.show()
		}
		for _, peer := range world.Nodes {
			if f.Cuts(n.ID, peer) && f.Cuts(peer, n.ID) { // messages in flight must not cross a link that is drawn as cut
				orderWithoutWaiting(protocol.Order{Op: protocol.Break, Links: protocol.Links{From: []string{n.ID}, To: []string{peer}}})
			}
		}
	}
	return status, len(status.Nodes) > 0
}

func orderWithoutWaiting(o protocol.Order) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_, _ = guest.Do(ctx, o) // the order takes effect all the same
}
