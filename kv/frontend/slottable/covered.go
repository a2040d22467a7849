package slottable

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/frontend/keyspace"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/shard"
)

// leaderHistory remembers the slots that this node has led recently, for scans that began at that time. A client scans
// the masters one by one, and would miss slots that move to a master that it has already scanned or does not know. The
// zero value is ready.
type leaderHistory struct {
	mu    sync.Mutex
	leads map[uint32]bool // groups that serve here as leader
	ended []pastLeadership
}

// pastLeadership records until when this node has led some slots.
type pastLeadership struct {
	slots []shard.Range
	at    time.Time
}

// begin notes that this node leads a group.
func (c *leaderHistory) begin(group uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.leads == nil {
		c.leads = make(map[uint32]bool)
	}
	c.leads[group] = true
}

// end notes that this node no longer leads a group, which has the given slots.
func (c *leaderHistory) end(group uint32, slots []shard.Range, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.leads, group)
	c.record(slots, now)
}

// recordMoves notes the slots that migrate out of groups that this node leads.
func (c *leaderHistory) recordMoves(old, next *table, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var gone []shard.Range
	for slot := range uint16(shard.Slots) {
		if from := old.owner(slot); from != shard.Controller && c.leads[from] && next.owner(slot) != from {
			gone = append(gone, shard.Range{slot, slot})
		}
	}
	c.record(shard.Normalize(gone), now)
}

// record must be called with mu held. It replaces a record with the same slots, because leadership may flap.
func (c *leaderHistory) record(slots []shard.Range, now time.Time) {
	c.ended = slices.DeleteFunc(c.ended, func(e pastLeadership) bool {
		return now.Sub(e.at) > keyspace.ScanTime || slices.Equal(e.slots, slots)
	})
	if len(slots) > 0 {
		c.ended = append(c.ended, pastLeadership{slots, now})
	}
}

// ledSince returns the subset of a group's slots that this node leads, or has led since the given time.
func (c *leaderHistory) ledSince(group uint32, slots []shard.Range, since time.Time) (out []shard.Range) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.leads[group] {
		return slots
	}
	for _, e := range c.ended {
		if !e.at.Before(since) {
			out = append(out, shard.Common(slots, e.slots)...)
		}
	}
	return shard.Normalize(out)
}

// Covered returns the slots that keyspace-wide commands, such as SCAN, cover on this node.
func (ro *Routes) Covered(lately time.Duration) []routing.Part {
	return ro.covered(ro.Cluster.Self, lately)
}

// covered implements Covered for one of this node's identities in Topology. It returns the slots of that identity's
// master, which is itself unless it follows one, plus the slots that it has led within lately. Unassigned slots count
// as covered, so that a command fails instead of giving an incomplete result.
func (ro *Routes) covered(node string, lately time.Duration) (out []routing.Part) {
	t, shown := ro.table.Load(), ro.Topology()
	masters, master := ro.masters(t), node
	if follows := shown.Follows(node); follows != "" {
		master = follows
	}
	for _, g := range t.targets {
		slots := g.slots
		if g.id != shard.Controller && masters.byGroup[g.id] != master {
			if slots = nil; lately > 0 && node == ro.Cluster.Self {
				slots = ro.led.ledSince(g.id, g.slots, time.Now().Add(-lately))
			}
		}
		if len(slots) == 0 {
			continue
		}
		part := ro.part(&g, slots)
		if g.replica != nil {
			part.Group = g.replica
		}
		out = append(out, part)
	}
	return out
}

// part returns some slots of a group as a routing.Part that forwards to the leader.
func (ro *Routes) part(g *target, slots []shard.Range) routing.Part {
	id := g.id
	return routing.Part{Slots: slots, Forward: func(ctx context.Context, args [][]byte) kv.Reply { return ro.forwardPart(ctx, id, slots, args) }}
}

// forwardPart runs a command of keyspace.OnPart for some slots on the group's leader.
func (ro *Routes) forwardPart(ctx context.Context, group uint32, slots []shard.Range, args [][]byte) kv.Reply {
	if group == shard.Controller { // the slots have no group yet
		return kv.ErrNoLeader.Reply()
	}
	request := binary.BigEndian.AppendUint32(nil, group)
	request = resp.AppendCommand(request, append([][]byte{[]byte(shard.FormatRanges(slots))}, args...)...)
	answer, err := remoteClient{routes: ro, group: group}.call(ctx, calls.Part, request)
	if err == routing.ErrUndelivered || err != "" && !command.Lookup(args[0]).Write() {
		return kv.ErrNoLeader.Reply()
	}
	if err != "" {
		return err.Reply()
	}
	reply, bad := resp.ReadReply(bufio.NewReader(bytes.NewReader(answer)))
	if bad != nil {
		return kv.ErrorReply(fmt.Sprintf("ERR invalid reply from the leader of group %d: %v", group, bad))
	}
	return reply
}

// ServePart is the leader's side of forwardPart. fence is nil if the request came without one.
func (ro *Routes) ServePart(ctx context.Context, fence *Fence, payload []byte) ([]byte, error) {
	if len(payload) < 4 {
		return nil, errors.New("invalid scan request: missing Raft group ID")
	}
	g := ro.Cluster.Group(binary.BigEndian.Uint32(payload))
	args, size, err := resp.ParseCommand(payload[4:], nil, len(payload))
	if err != nil || size != len(payload)-4 || len(args) < 2 {
		return nil, fmt.Errorf("cannot decode a scan request of %d bytes: %v", len(payload), err)
	}
	slots, err := shard.ParseRanges(string(args[0]))
	if err != nil {
		return nil, err
	}
	if g == nil || g.ID() == shard.Controller {
		return nil, kv.ErrNoLeader
	}
	target := routing.Group(g)
	if fence != nil {
		target = routing.WithFence(g, fence.Valid)
	}
	reply := keyspace.OnPart(ctx, ro.Hurry, target, slots, args[1:])
	return resp.AppendReply(nil, &reply, 3), nil
}
