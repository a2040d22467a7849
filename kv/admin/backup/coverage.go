package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/replication/archive"
	"raftkv/kv/wire"
)

// Coverage is the part of a group's history that was searched.
type Coverage struct {
	Group   uint32
	Node    string   // empty: no replica has sent its history
	Index   uint64   // of the last entry before the history; 0: it begins with the group
	SinceMS int64    // the time of that entry
	Unread  []string // other nodes, whose history may be longer
}

// String describes the coverage in one line.
func (c Coverage) String() string {
	switch {
	case c.Node == "":
		return fmt.Sprintf("group %d: no node has sent its history", c.Group)
	case c.Index == 0:
		return fmt.Sprintf("group %d on %s: since the group began", c.Group, c.Node)
	}
	text := fmt.Sprintf("group %d on %s: since %s", c.Group, c.Node, time.UnixMilli(c.SinceMS).Format(time.DateTime))
	if len(c.Unread) > 0 {
		text += "; the history of " + strings.Join(c.Unread, ", ") + " could not be read, and may be longer"
	}
	return text
}

// historyQuery asks for all entries of a group that concern a slot. Those include the flushes.
type historyQuery struct {
	from    Source
	status  *wire.Status
	group   uint32
	slot    uint16
	timeout time.Duration
}

// readLongest returns the result of read for the replica whose history begins earliest.
func readLongest[T any](ctx context.Context, q historyQuery, read func(*archive.Replayer) (T, error)) (best T, c Coverage, err error) {
	c.Group = q.group
	ask := func(addr string) (permanent bool, err error) {
		answer, permanent, err := openResponse(ctx, q.from, addr, fmt.Sprintf("/v1/history/%d?slot=%d", q.group, q.slot))
		if err != nil {
			return permanent, err
		}
		defer answer.Close()
		past, err := archive.NewReplayer(answer, q.group, "", true)
		if err == nil && (c.Node == "" || past.Index < c.Index) {
			index, since := past.Index, past.State.Clock()
			var result T
			if result, err = read(past); err == nil {
				node := slices.IndexFunc(q.status.Nodes, func(n wire.NodeStatus) bool { return n.HTTP == addr })
				best, c.Node, c.Index, c.SinceMS = result, q.status.Nodes[node].ID, index, since
			}
		}
		if err != nil {
			return !errors.Is(err, archive.ErrBroken), fmt.Errorf("cannot read the archived Raft log of group %d from %s: %w",
				q.group, addr, answer.cause(err))
		}
		return false, nil
	}
	if err := tryReplicas(ctx, q.from, q.status, q.group, q.timeout, ask); err != nil {
		return best, c, err
	}
	// The status may be outdated, but the beginning of a history only moves forward.
	for _, r := range q.status.Group(q.group).Replicas {
		if r.Node == c.Node || r.History.Index >= c.Index {
			continue
		}
		if n := q.status.Node(r.Node); n != nil && n.State == wire.NodeUp {
			if _, err := ask(n.HTTP); err == nil {
				continue
			}
		}
		c.Unread = append(c.Unread, r.Node)
	}
	return best, c, ctx.Err()
}
