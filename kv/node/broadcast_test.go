package node

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// flushed stands for an invalidation of the whole cache.
const flushed = "(flush)"

// broadcaster is a connection with CLIENT TRACKING BCAST.
type broadcaster struct{ client }

func trackAll(c client, options string) broadcaster {
	c.t.Helper()
	c.do("HELLO 3")
	c.want("CLIENT TRACKING ON BCAST "+options, "+OK")
	return broadcaster{c}
}

// heardWithin returns the invalidations since the last call, after waiting for more.
func (b broadcaster) heardWithin(d time.Duration) (keys []string) {
	b.t.Helper()
	time.Sleep(d)
	r, err := b.Do("PING")
	for ; err == nil && len(r.Elems) == 2; r, err = b.Receive() {
		if len(r.Elems[1].Elems) == 0 {
			keys = append(keys, flushed)
		}
		for _, key := range r.Elems[1].Elems {
			keys = append(keys, string(key.Str))
		}
	}
	if err != nil || r.Kind == kv.Error {
		b.t.Fatal(showReply(r), err)
	}
	return keys
}

func (b broadcaster) wantHeard(when string, within time.Duration, want ...string) {
	b.t.Helper()
	if got := slices.Compact(b.heardWithin(within)); !slices.Equal(got, want) {
		b.t.Errorf("%s: invalidations %q, want %q", when, got, want)
	}
}

// withoutCopy returns a node that lacks a replica of a key's group.
func (s *sharded) withoutCopy(key string) *Node {
	return s.list[slices.IndexFunc(s.list, func(n *Node) bool { return n.cluster.Group(s.groupOf(key)) == nil })]
}

func TestBroadcastReportsEveryGroup(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 4, 3)
		time.Sleep(time.Minute) // new replicas record changes for a while in any case
		var listeners []broadcaster
		for _, n := range s.list {
			listeners = append(listeners, trackAll(s.dial(n), "PREFIX k"), trackAll(s.dialRedisPort(n), "PREFIX k"))
		}
		w := s.dial(s.list[0])
		var keys []string
		for i := range 20 {
			keys = append(keys, fmt.Sprintf("k%02d", i))
		}
		wantAll := func(when string) {
			t.Helper()
			time.Sleep(2 * time.Second)
			for i, b := range listeners {
				if got := slices.Sorted(slices.Values(b.heardWithin(0))); !slices.Equal(got, keys) {
					t.Errorf("%s: listener %d got %q", when, i, got)
				}
			}
		}
		setAll := func(options string) {
			for _, key := range append([]string{"other"}, keys...) {
				w.want("SET "+key+" 1 "+options, "+OK")
			}
		}
		setAll("EX 200")
		wantAll("right after the OK")
		time.Sleep(200 * time.Second) // longer than changes are recorded without an announcement
		wantAll("expiry")
		w.want("SELECT 3", "+OK")
		setAll("")
		wantAll("another database")
	})
}

func TestBroadcastFlushesWhereItMayMissChanges(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 4, 1)
		time.Sleep(time.Minute)
		// The listener's node has only a replica of group 0, so mirrors cause all flushes.
		n := s.list[slices.IndexFunc(s.list, func(n *Node) bool { return len(n.cluster.Groups()) == 1 })]
		id, slot := s.groupOf("k"), shard.Slot([]byte("k"))
		owner := s.leaderOf(id)
		b, w := trackAll(s.dial(n), ""), s.dial(owner)
		wantKey := func(when string) {
			t.Helper()
			w.want("SET k 1", "+OK")
			b.wantHeard(when, 5*time.Second, "k")
		}
		wantKey("at first")

		w.want("FLUSHALL", "+OK")
		b.wantHeard("FLUSHALL", time.Second/2, flushed)
		wantKey("after FLUSHALL")

		s.fault("isolate " + owner.ID())
		b.wantHeard("while the group is unreachable", 4*time.Second, flushed)
		b.wantHeard("while it stays so", 4*time.Second, flushed)
		if _, err := s.list[0].faults.Heal(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		b.heardWithin(20 * time.Second)
		wantKey("when it is back")

		s.change(n, controller.AddGroup([]string{owner.ID()}))
		const added = 4
		cluster.Eventually(t, "the new group", func() error {
			_, err := n.orders.Change(t.Context(), controller.StartMigration([]shard.Range{{slot, slot}}, id, added, "test"))
			return err
		})
		b.wantHeard("a move to a new group", 20*time.Second, flushed)
		wantKey("after the move")
		if s.groupOf("k") != added {
			t.Error("the slot has not moved")
		}
	})
}

func TestBroadcastOutlastsTheLocalReplica(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 4, 3)
		time.Sleep(time.Minute)
		id, n := s.groupOf("k"), s.withoutCopy("k")
		b, w := trackAll(s.dial(n), "PREFIX k"), s.dial(s.leaderOf(id))
		replace := func(old, with string) {
			t.Helper()
			s.change(n, controller.Drain(old))
			cluster.Eventually(t, "the move of the replica", func() error {
				if s.all[old].cluster.Group(id) != nil || s.all[with].cluster.Group(id) == nil {
					return fmt.Errorf("%s has not replaced %s", with, old)
				}
				return nil
			})
			if got := b.heardWithin(time.Minute); !slices.Contains(got, flushed) { // a new replica may also report old changes
				t.Errorf("%s replaces %s: invalidations %q, and no flush", with, old, got)
			}
			s.change(n, controller.Undrain(old))
			w.want("SET k 1", "+OK")
			b.wantHeard("after "+with+" has replaced "+old, 5*time.Second, "k")
		}
		other := s.leaderOf(id).ID()
		replace(other, n.ID())
		replace(n.ID(), other)
	})
}
