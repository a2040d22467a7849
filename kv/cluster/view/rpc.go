package view

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/controller"
)

// controlTimeout bounds a change of the map.
const controlTimeout = 10 * time.Second

// Hello identifies the node at a peer address, which may have been taken over by another node.
func (c *View) Hello(ctx context.Context, peer string) (is calls.HelloReply, err error) {
	ctx, cancel := context.WithTimeout(ctx, calls.HelloTimeout)
	defer cancel()
	answer, err := c.Transport.Call(ctx, peer, calls.Hello, nil)
	if err != nil {
		return is, err
	}
	return is, json.Unmarshal(answer, &is)
}

// CallJSON makes an RPC with a JSON request and a JSON reply.
func (c *View) CallJSON(ctx context.Context, peer string, method uint8, request, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	payload, err := json.Marshal(request)
	if err != nil {
		return err
	}
	got, err := c.Transport.Spread(ctx, peer, method, payload)
	if err != nil {
		return err
	}
	return json.Unmarshal(got, answer)
}

// Controller returns this node's replica of group 0 if it leads, and otherwise the peer address of
// the one that does.
func (c *View) Controller() (leads *group.Group, peer string, err error) {
	g := c.Group(shard.Controller)
	if g == nil {
		return nil, "", calls.ErrStarting
	}
	if g.Serving() {
		return g, "", nil
	}
	peer = string(g.LeaderPeer())
	if peer == "" || peer == c.Peer {
		return nil, "", calls.ErrNoController
	}
	return nil, peer, nil
}

// ControllerIfLeader returns the local replica of group 0, or an error if it is not the leader.
func (c *View) ControllerIfLeader() (*group.Group, error) {
	g := c.Group(shard.Controller)
	if g == nil || !g.Serving() {
		return nil, calls.ErrNoController
	}
	return g, nil
}

// CallController makes an RPC to the leader of group 0. If that is this node, it calls here instead.
func (c *View) CallController(ctx context.Context, method uint8, payload []byte, here func() ([]byte, error)) ([]byte, error) {
	if c.leads(shard.Controller) {
		return here()
	}
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	return c.CallLeader(ctx, shard.Controller, method, payload)
}

// ChangeMap forwards a command of package controller to the leader of group 0. All these commands are idempotent, so
// the caller may retry after an uncertain outcome.
func (c *View) ChangeMap(ctx context.Context, change []byte) (reply controller.Reply, err error) {
	ctx, cancel := context.WithTimeout(ctx, controlTimeout)
	defer cancel()
	answer, err := c.CallLeader(ctx, shard.Controller, calls.ChangeMap, change)
	if err == nil {
		err = json.Unmarshal(answer, &reply)
	}
	return reply, err
}

// ServeChangeMap proposes a change of the map on the leader of group 0, and returns the state machine's reply.
func (c *View) ServeChangeMap(change []byte) ([]byte, error) {
	g := c.Group(shard.Controller)
	if g == nil {
		return nil, calls.ErrStarting
	}
	if err := controller.Check(change); err != nil {
		return nil, err
	}
	reply, err := g.Admin(fsm.Control(change))
	if err != nil {
		return nil, fmt.Errorf("cannot update the shard map: %w", err)
	}
	g.Publish() // all nodes follow the map
	if reply.Kind != kv.Bulk {
		return nil, fmt.Errorf("cannot update the shard map: unexpected reply of kind %v", reply.Kind)
	}
	return reply.Str, nil
}
