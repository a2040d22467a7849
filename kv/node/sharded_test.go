package node

import (
	"fmt"

	"raftkv/kv/frontend/txn"
	"raftkv/shard"
)

// pipeline sends commands at once, and returns their replies.
func (c client) pipeline(lines ...string) (replies []string) {
	var commands [][]string
	for _, line := range lines {
		commands = append(commands, words(line))
	}
	if err := c.SendAll(commands); err != nil {
		c.t.Error(err)
	}
	for range lines {
		r, err := c.Receive()
		if err != nil {
			c.t.Error(err)
		}
		replies = append(replies, showReply(r))
	}
	return replies
}

func (s *sharded) groupOf(key string) uint32 { return s.list[0].routes.Owner(shard.Slot([]byte(key))) }

// entries returns the length of all logs together.
func (s *sharded) entries() (sum uint64) {
	for _, g := range s.list[0].cluster.Map().Groups {
		sum += s.leaderOf(g.ID).cluster.Group(g.ID).State().Applied()
	}
	return sum
}

// keyBeside returns a key of another slot in the same group.
func (s *sharded) keyBeside(key string) string {
	for i := 0; ; i++ {
		if other := fmt.Sprint("q", i); s.groupOf(other) == s.groupOf(key) {
			return other
		}
	}
}

func (s *sharded) coordinator() *txn.Coordinator {
	return s.leaderOf(shard.Controller).answering.Load().Coordinator()
}

func (s *sharded) leaderOf(group uint32) *Node {
	for _, n := range s.list {
		if g := n.cluster.Group(group); g != nil && g.Serving() {
			return n
		}
	}
	s.t.Fatalf("group %d has no leader", group)
	return nil
}
