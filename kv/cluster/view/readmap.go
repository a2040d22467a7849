package view

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// ReadMap returns the shard map by a linearizable read. It retries until ctx ends.
func (c *View) ReadMap(ctx context.Context) (*shard.Map, error) {
	for {
		m, err := c.readMapOnce(ctx)
		if err == nil {
			return m, nil
		}
		if timing.Pause(ctx, calls.RetryInterval); ctx.Err() != nil {
			return nil, err
		}
	}
}

func (c *View) readMapOnce(ctx context.Context) (*shard.Map, error) {
	g := c.Group(shard.Controller)
	if g == nil {
		return nil, kv.ErrNotReady
	}
	if !g.Serving() && c.routes.of(shard.Controller).relay != "" {
		m, err := c.fetchMap(ctx)
		if err != nil {
			return nil, kv.ErrNoLeader // definite, as for every read
		}
		return m, nil
	}
	if err := g.ReadIndex(ctx, group.Linearizable); err != nil {
		return nil, err
	}
	return g.State().Map(), nil
}

// fetchMap reads the map linearizably on the leader of group 0, and keeps it for Map.
func (c *View) fetchMap(ctx context.Context) (*shard.Map, error) {
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	had := c.Map()
	answer, err := c.CallLeader(ctx, shard.Controller, calls.ReadMap, binary.BigEndian.AppendUint64(nil, had.Epoch))
	if err != nil || len(answer) == 0 {
		return had, err
	}
	m := new(shard.Map)
	if err := json.Unmarshal(answer, m); err != nil {
		return nil, err
	}
	for {
		if old := c.fetched.Load(); old != nil && old.Epoch >= m.Epoch || c.fetched.CompareAndSwap(old, m) {
			return m, nil
		}
	}
}

// fetchMapAt asks the leader of group 0 for the map of an epoch.
func (c *View) fetchMapAt(epoch uint64) (*shard.Map, error) {
	ctx, cancel := context.WithTimeout(context.Background(), calls.Timeout)
	defer cancel()
	answer, err := c.CallLeader(ctx, shard.Controller, calls.MapAt, binary.BigEndian.AppendUint64(nil, epoch))
	if err != nil {
		return nil, err
	}
	m := new(shard.Map)
	return m, json.Unmarshal(answer, m)
}

// ServeMapAt answers fetchMapAt.
func (c *View) ServeMapAt(request []byte) ([]byte, error) {
	if len(request) != 8 {
		return nil, fmt.Errorf("malformed shard map history request: got %d bytes, expected 8", len(request))
	}
	g, err := c.ControllerIfLeader()
	if err != nil {
		return nil, err
	}
	m, err := g.State().MapAt(binary.BigEndian.Uint64(request))
	if err != nil {
		return nil, err
	}
	return json.Marshal(m)
}

// ServeMap answers fetchMap on the leader of group 0. The reply is empty if the caller has the current map.
func (c *View) ServeMap(ctx context.Context, request []byte) ([]byte, error) {
	if len(request) != 8 {
		return nil, fmt.Errorf("malformed shard map request: got %d bytes, want 8", len(request))
	}
	g, err := c.ControllerIfLeader()
	if err == nil {
		err = g.ReadIndex(ctx, group.Linearizable)
	}
	if err != nil {
		return nil, err
	}
	if m := g.State().Map(); m.Epoch != binary.BigEndian.Uint64(request) {
		return json.Marshal(m)
	}
	return nil, nil
}
