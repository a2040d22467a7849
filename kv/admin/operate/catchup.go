package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"raftkv/kv/wire"
	"raftkv/shard"
)

const (
	// catchUpTimeout bounds the wait for a restarted node to catch up.
	catchUpTimeout = 10 * time.Minute
	// maxReplicaLag is the age of the oldest poll whose commit indexes are the target. Under steady writes a far replica never has
	// those of the same poll. It exceeds the lag with which a leader still gives a replica its vote.
	maxReplicaLag = 6 * time.Second
)

// awaitCaughtUp waits until a node may be stopped.
func (c *Target) awaitCaughtUp(ctx context.Context) error {
	var check catchUp
	return Await(ctx, catchUpTimeout, "all replicas to catch up", func(ctx context.Context) (bool, error) {
		var status wire.Status
		if _, err := c.Fetch(ctx, "/v1/status", &status); err != nil {
			return false, err
		}
		err := check.poll(status, func() (*shard.Map, error) {
			m := new(shard.Map)
			_, err := c.Fetch(ctx, "/v1/map", m)
			return m, err
		})
		return err == nil, err
	})
}

// catchUp decides from successive polls of the status whether a node may be stopped. The zero value has seen none.
type catchUp struct {
	committed map[uint32]uint64 // by group, at a recent poll
	since     time.Time         // of the oldest of these
}

// poll returns the reason why no node may be stopped now, or nil: all nodes answer, all replicas have applied the entries that were
// committed a moment ago, and no group waits for a learner's vote. It calls readMap only if there is a learner.
func (c *catchUp) poll(s wire.Status, readMap func() (*shard.Map, error)) error {
	if time.Since(c.since) > maxReplicaLag {
		c.committed, c.since = make(map[uint32]uint64), time.Now()
	}
	for _, n := range s.Nodes {
		if n.State != wire.NodeUp {
			return fmt.Errorf("%s is not responding", n.ID)
		}
	}
	if len(s.Groups) == 0 {
		return errors.New("the cluster status does not list any Raft groups yet")
	}
	var first error
	for _, g := range s.Groups { // all of them, so that each has its target
		if err := c.checkLag(g); first == nil {
			first = err
		}
	}
	if first != nil {
		return first
	}
	return checkVotes(s.Groups, sync.OnceValues(readMap))
}

func (c *catchUp) checkLag(g wire.GroupStatus) error {
	if g.Leader == "" {
		return fmt.Errorf("group %d has no leader", g.ID)
	}
	if _, known := c.committed[g.ID]; !known {
		for _, r := range g.Replicas {
			c.committed[g.ID] = max(c.committed[g.ID], r.Commit)
		}
	}
	for _, r := range g.Replicas {
		if r.Role == wire.RoleUnknown || r.Applied < c.committed[g.ID] {
			return fmt.Errorf("the replica on %s has not caught up with group %d", r.Node, g.ID)
		}
	}
	return nil
}

// checkVotes returns an error if a group lacks a voter, and has a learner. Group 0 also has learners that never get a vote.
func checkVotes(groups []wire.GroupStatus, readMap func() (*shard.Map, error)) error {
	isLearner := func(r wire.ReplicaStatus) bool { return r.Role == wire.RoleLearner }
	for _, g := range groups {
		learner := slices.IndexFunc(g.Replicas, isLearner)
		if learner < 0 {
			continue
		}
		m, err := readMap()
		if err != nil {
			return err
		}
		active := slices.DeleteFunc(slices.Clone(m.Nodes), func(n shard.Node) bool { return n.State != shard.Active })
		voters := slices.DeleteFunc(slices.Clone(g.Replicas), isLearner)
		if len(voters) < shard.CopiesOn(m.WantedCopies(), len(active)) {
			return fmt.Errorf("the replica on %s has no vote in group %d yet", g.Replicas[learner].Node, g.ID)
		}
	}
	return nil
}
