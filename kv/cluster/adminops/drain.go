package adminops

import (
	"context"
	"errors"
	"slices"

	"raftkv/kv"
	"raftkv/kv/cluster/balancer/plan"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/controller"
)

// Drain marks a node, so that what it has moves elsewhere. It is refused where groups
// would be left with fewer replicas than they have now, unless it is forced, and always
// where nobody could take over.
func (or *Orders) Drain(ctx context.Context, id string, force bool) (wire.Drained, error) {
	began := false // by a try whose answer was lost
	for {
		m, err := or.cluster.ReadMap(ctx)
		if err != nil {
			return wire.Drained{}, err
		}
		if info := m.Node(id); info != nil && info.State == shard.Draining {
			return wire.Drained{Epoch: m.Epoch, Changed: began}, nil
		}
		copies, err := mayDrain(m, or.cluster.Bulletin().Dead, id, force)
		if err != nil {
			return wire.Drained{}, err
		}
		// Two drains at once must not both count on the node of the other.
		reply, unsure, err := or.order(ctx, controller.At(m.Epoch, controller.Drain(id)))
		if known := kv.ReplyError(""); errors.As(err, &known) && known.Code() == fsm.ErrStale && ctx.Err() == nil {
			began = began || unsure
			continue
		}
		if err != nil {
			return wire.Drained{}, err
		}
		or.catchUp(ctx)
		return wire.Drained{Epoch: reply.Epoch, Changed: reply.Changed, Copies: copies}, nil
	}
}

// mayDrain returns why a node cannot be drained, or how many replicas groups can keep
// without it, if that is fewer than they have.
func mayDrain(m *shard.Map, dead []string, id string, force bool) (copies int, err error) {
	if m.Node(id) == nil {
		return 0, kv.Refused("there is no node %s", id)
	}
	left := 0
	for _, usable := range plan.Active(m, dead) {
		if usable != id {
			left++
		}
	}
	have := 0
	for _, g := range m.DataGroups() {
		have = max(have, min(len(g.Replicas), m.WantedCopies()))
	}
	switch {
	case left == 0:
		return 0, kv.Refused("without %s no usable node would remain%s: %s", id, unusableNodes(m, dead, id), addNodeAdvice)
	case left >= have:
		return 0, nil
	case !force:
		return 0, kv.Refused("%s would remain for %s%s: %s, or pass --force to continue with fewer replicas. "+
			"To shrink the cluster for good, first run `raftkv copies %d`",
			humanize.Count(left, "usable node"), humanize.Count(have, "replica"), unusableNodes(m, dead, id), addNodeAdvice,
			shard.CopiesOn(m.WantedCopies(), left))
	}
	return shard.CopiesOn(m.WantedCopies(), left), nil
}

const addNodeAdvice = "add a node first (`raftkv node add` locally, `raftkv serve --join` elsewhere)"

// unusableNodes explains in parentheses which nodes besides id cannot take replicas, or returns "".
func unusableNodes(m *shard.Map, dead []string, id string) string {
	var reasons []string
	for _, n := range m.Nodes {
		switch {
		case n.ID == id:
		case n.State == shard.Draining:
			reasons = append(reasons, n.ID+" is draining")
		case slices.Contains(dead, n.ID):
			reasons = append(reasons, n.ID+" is not responding")
		}
	}
	if len(reasons) == 0 {
		return ""
	}
	return " (" + humanize.List(reasons) + ")"
}
