package check

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// lookAgain is how often replicas are compared until they stand at the same index.
const lookAgain = 100 * time.Millisecond

// inspect compares the replicas of all groups, though others may write meanwhile, and sees
// that each slot is served by one group. Replicas get some time to catch up.
func (r *Report) inspect(ctx context.Context, c *cluster) {
	var last error // that the end of the time has not made
	ahead := uint64(2)
	for {
		if err := c.settled(ctx); err != nil && ctx.Err() == nil {
			last = err
			timing.Pause(ctx, lookAgain)
			continue
		}
		digests, addrs, err := c.digests(ctx)
		var groups map[uint32][]replica
		if err == nil {
			groups = byGroup(digests)
			c.meet(ctx, addrs, groups, ahead)
			// Farther away, no entry would come in time.
			ahead = min(2*ahead, 64)
			err = errors.Join(aligned(groups), c.settled(ctx)) // none has begun meanwhile
		}
		if err == nil {
			r.compare(groups)
			err = r.owners(groups)
		}
		if err == nil {
			return
		}
		if ctx.Err() == nil {
			last = err
			timing.Pause(ctx, lookAgain)
			continue
		}
		if last != nil {
			err = last
		}
		r.undecided(Replicas, err.Error())
		r.undecided(Ownership, err.Error())
		return
	}
}

// replica is what a node says of its copy of a group.
type replica struct {
	node string
	wire.GroupDigest
}

// digests asks the nodes of the run, and those that have joined since and hold the only copies of a group. addrs is by node.
func (c *cluster) digests(ctx context.Context) (out []wire.Digest, addrs map[string]string, err error) {
	addrs = make(map[string]string)
	ask := func(addr string) error {
		var d wire.Digest
		err := c.ask(ctx, addr, http.MethodGet, "/v1/digest", nil, &d)
		out, addrs[d.Node] = append(out, d), addr
		return err
	}
	for _, addr := range c.http {
		if err := ask(addr); err != nil {
			return nil, nil, err
		}
	}
	m, err := c.shardMap(ctx)
	if err != nil {
		return nil, nil, err
	}
	seen := byGroup(out)
	for _, n := range m.Nodes {
		needed := slices.ContainsFunc(m.Groups, func(g shard.Group) bool { return seen[g.ID] == nil && g.On(n.ID) != nil })
		if needed && addrs[n.ID] == "" {
			err = errors.Join(err, ask(n.HTTP))
		}
	}
	return out, addrs, err
}

// meet asks the replicas of groups that somebody writes to for their states at an entry which all
// have before them. ahead is how many times as far away it is as they stand apart: that far they
// went while they were asked one after the other.
func (c *cluster) meet(ctx context.Context, addrs map[string]string, groups map[uint32][]replica, ahead uint64) {
	const near = 16 // entries
	var asking sync.WaitGroup
	for id, replicas := range groups {
		first, last := replicas[0].Index, replicas[0].Index
		for _, x := range replicas {
			first, last = min(first, x.Index), max(last, x.Index)
		}
		if first == last {
			continue
		}
		path := fmt.Sprintf("/v1/digest?group=%d&index=%d", id, last+ahead*max(last-first, near))
		for i := range replicas {
			addr := addrs[replicas[i].node]
			asking.Go(func() {
				var d wire.Digest
				if c.ask(ctx, addr, http.MethodGet, path, nil, &d) == nil && len(d.Groups) == 1 {
					replicas[i].GroupDigest = d.Groups[0]
				}
			})
		}
	}
	asking.Wait()
}

// settled returns an error while slots are moving: nodes are asked one after the
// other, and a slot that has moved meanwhile would seem to be served twice.
func (c *cluster) settled(ctx context.Context) error {
	m, err := c.shardMap(ctx)
	if err == nil && len(m.Migrations) > 0 {
		err = fmt.Errorf("%d migrations are under way", len(m.Migrations))
	}
	return err
}

func byGroup(digests []wire.Digest) map[uint32][]replica {
	groups := make(map[uint32][]replica)
	for _, d := range digests {
		for _, g := range d.Groups {
			groups[g.Group] = append(groups[g.Group], replica{d.Node, g})
		}
	}
	return groups
}

// aligned returns why the replicas of some group cannot be compared now.
func aligned(groups map[uint32][]replica) error {
	if len(groups) < 2 {
		return errors.New("no group owns any slots")
	}
	for id, replicas := range groups {
		for _, x := range replicas {
			if x.Index != replicas[0].Index {
				return fmt.Errorf("group %d: %s has applied up to %d, and %s up to %d", id, replicas[0].node, replicas[0].Index, x.node, x.Index)
			}
		}
	}
	return nil
}

// compare finds replicas that differ at the same index.
func (r *Report) compare(groups map[uint32][]replica) {
	count := 0
	for id, replicas := range groups {
		count += len(replicas)
		for _, x := range replicas[1:] {
			if x.Sum != replicas[0].Sum {
				r.wrong(Problem{Check: Replicas, Text: fmt.Sprintf("group %d: at index %d %s has %s (%d keys) and %s has %s (%d keys)",
					id, x.Index, replicas[0].node, replicas[0].Sum, replicas[0].Keys, x.node, x.Sum, x.Keys)})
			}
		}
	}
	r.counts.comparisons = count - len(groups)
	if c := r.check(Replicas); c.Detail == "" {
		c.Detail = fmt.Sprintf("all %d replicas match (%d groups, including group 0)", count, len(groups))
	}
}

// owners finds slots that two groups serve. An error says that a migration is under
// way, so that some are served by nobody for a moment.
func (r *Report) owners(groups map[uint32][]replica) error {
	var owner [shard.Slots]uint32
	served := 0
	for id, replicas := range groups {
		at := max(slices.IndexFunc(replicas, func(x replica) bool { return x.Serving }), 0)
		for _, s := range replicas[at].Slots {
			if !s.Serves() {
				continue
			}
			for slot := range shard.Each([]shard.Range{s.Range}) {
				if owner[slot] != 0 {
					r.wrong(Problem{Check: Ownership, Text: fmt.Sprintf("slot %d is served by group %d and by group %d", slot, owner[slot], id)})
					return nil
				}
				owner[slot] = id
				served++
			}
		}
	}
	if served < shard.Slots {
		return fmt.Errorf("%d of %d slots are served by no group", shard.Slots-served, shard.Slots)
	}
	r.check(Ownership).Detail = fmt.Sprintf("all %d slots have exactly one owner", served)
	return nil
}
