package balancer

import (
	"context"
	"fmt"

	"raftkv/kv/cluster/balancer/plan"
	"raftkv/kv/cluster/view"
	"raftkv/shard"
	"raftkv/shard/controller"
)

// Execute executes an action that was planned on the shard map of the given epoch. Most actions are a compare-and-swap
// on the map, which the nodes' reconciliation loops then carry out. All planners act through Execute. It returns the
// resulting epoch, to be passed with the next action of the same plan.
func (co *Controller) Execute(ctx context.Context, epoch uint64, a plan.Action) (uint64, error) {
	switch a.Kind {
	case plan.AddGroup:
		return co.changeMapAt(ctx, epoch, controller.AddGroup(a.Nodes), a.Reason)
	case plan.RemoveGroup:
		// If the group is founded first, the epoch has changed and the removal fails.
		return co.changeMapAt(ctx, epoch, controller.RemoveGroup(a.Group), a.Reason)
	case plan.FoundGroup:
		return co.changeMapAt(ctx, epoch, controller.FoundGroup(a.Group), a.Reason)
	case plan.Balance:
		return co.changeMapAt(ctx, epoch, controller.SetBalance(true), a.Reason)
	case plan.AssignSlots:
		for _, part := range a.Assign {
			// No epoch check is needed: assigning a slot that already has an owner fails.
			reply, err := co.Cluster.ChangeMap(ctx, controller.Because(a.Reason, controller.AssignSlots(part.Group, part.Slots)))
			if err != nil {
				return epoch, err
			}
			if reply.Changed && reply.Epoch == epoch+1 { // no other change came between
				epoch++
			}
		}
		return epoch, nil
	case plan.AddReplica:
		return co.changeMapAt(ctx, epoch, controller.AddReplica(a.Group, a.Node), a.Reason)
	case plan.RemoveReplica:
		return co.changeMapAt(ctx, epoch, controller.RemoveReplica(a.Group, a.Replica), a.Reason)
	case plan.MoveSlots:
		return co.changeMapAt(ctx, epoch, controller.StartMigration(a.Slots, a.From, a.To, a.Reason), "")
	case plan.TransferLeader:
		co.Board.LetLead(a.Group, a.Node, a.Reason)
		if a.Group == shard.Controller { // the next controller begins with its own copy of the bulletin
			co.Board.AwaitDelivery(ctx, a.Node)
		}
		err := co.Cluster.TransferLeader(ctx, view.TransferRequest{Group: a.Group, Node: a.Node})
		if err != nil {
			co.Board.LetLeadFailed(a.Group, a.Node, err)
		}
		return epoch, err
	}
	return epoch, fmt.Errorf("balancer action %q is not known by this version (%s)", a.Kind, co.Version)
}

// changeMapAt applies change if the map is still at epoch, records the reason, and returns the new epoch.
func (co *Controller) changeMapAt(ctx context.Context, epoch uint64, change []byte, reason string) (uint64, error) {
	reply, err := co.Cluster.ChangeMap(ctx, controller.Because(reason, controller.At(epoch, change)))
	if err != nil {
		return epoch, err
	}
	return reply.Epoch, nil
}
