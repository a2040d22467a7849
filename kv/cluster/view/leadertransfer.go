package view

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/shard"
)

// TransferRequest asks for the leadership of a group to be transferred to a node.
type TransferRequest struct {
	Group uint32 `json:"group"`
	Node  string `json:"node"`
}

// TransferLeader forwards a leadership transfer to the group's current leader. It does nothing if the target already
// leads.
func (c *View) TransferLeader(ctx context.Context, order TransferRequest) error {
	request, err := json.Marshal(order)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, calls.ChangeTimeout)
	defer cancel()
	_, err = c.CallLeader(ctx, order.Group, calls.TransferLeader, request)
	return err
}

// TransferLocalLeader transfers the leadership of a group that this node leads to the voter on the target node.
func (c *View) TransferLocalLeader(order TransferRequest) error {
	g := c.Group(order.Group)
	if g == nil || !g.Serving() {
		return kv.ErrNoLeader
	}
	for _, s := range g.Servers() {
		switch {
		case shard.NodeOf(s.ID) != order.Node || s.Suffrage != raft.Voter:
		case s.ID == g.Replica():
			return nil
		default:
			return g.OfferLeadership(s.ID)
		}
	}
	return fmt.Errorf("cannot transfer leadership: group %d has no voter on node %s", order.Group, order.Node)
}
