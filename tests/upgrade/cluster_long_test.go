//go:build long

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"raftkv/kv/admin/localcluster"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

// upgraded is a cluster of an earlier release in which one slot has keys that are looked at: slot.
type upgraded struct {
	t           *testing.T
	dir         string
	before, now *localcluster.Cluster
	nodes       []localcluster.Node
	client      *cluster.Client
	home        uint32 // the group that had the slot at first
}

var slot = shard.Slot([]byte("a"))

// Two groups, so that a slot has one to leave for. Nodes take no snapshots: what the log says counts.
const groups = 2

func begin(t *testing.T, program string, nodes, groups int) *upgraded {
	return beginWith(t, program, nodes, groups, false)
}

func beginWith(t *testing.T, program string, nodes, groups int, standalone bool, flags ...string) *upgraded {
	u := &upgraded{t: t, dir: t.TempDir()}
	open := func(program string) *localcluster.Cluster {
		c, err := localcluster.Open(u.dir, program)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	u.before, u.now = open(program), open(cluster.Binary(t))
	base := cluster.FreePorts(t, 4*nodes)
	spec := localcluster.Spec{
		Nodes: nodes, Groups: groups, RedisPort: base, HTTPPort: base + nodes, PeerPort: base + 2*nodes,
		Flags: append(flags, "--min-free=1mb", "--replay-budget=-1s"),
	}
	if err := u.before.Create(spec); err != nil {
		t.Fatal(err)
	}
	if standalone {
		if err := u.before.Standalone(base + 3*nodes); err != nil {
			t.Fatal(err)
		}
	}
	var err error
	if u.nodes, err = u.before.Nodes(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, n := range u.nodes {
			if err := u.now.Kill(n.ID); err != nil && !errors.Is(err, localcluster.ErrNotRunning) {
				t.Error(err)
			}
		}
	})
	var all []*localcluster.Process
	var addrs []string
	for _, n := range u.nodes {
		all = append(all, start(t, u.before, n.ID))
		addrs = append(addrs, n.Redis)
	}
	ready(t, func(ctx context.Context) error { return u.before.WaitReady(ctx, all) })
	u.client = cluster.ClientOf(addrs...)
	t.Cleanup(u.client.Close)
	u.do("balance", "off")
	u.home = u.owner()
	return u
}

func (u *upgraded) do(words ...string) {
	u.t.Helper()
	u.t.Log(words, strings.TrimSpace(cluster.RunWithRetries(u.t, append(words, "--data", u.dir)...)))
}

func (u *upgraded) owner() (group uint32) {
	cluster.Eventually(u.t, "some group owns the slot", func() error {
		status, err := cluster.StatusOf(u.nodes[0].HTTP)
		for _, g := range status.Groups {
			for _, r := range g.Slots {
				if r.Contains(slot) {
					group = g.ID
					return err
				}
			}
		}
		return fmt.Errorf("nobody does: %v", err)
	})
	return group
}

func (u *upgraded) other() uint32 { return groups + 1 - u.home }

func (u *upgraded) move(to uint32) {
	u.t.Helper()
	u.do("slots", "move", "--slots", fmt.Sprint(slot), "--to", fmt.Sprint(to))
}

// moves sends the slot, and those of the counters, back and forth.
type moves struct {
	u      *upgraded
	ended  atomic.Int64
	cancel context.CancelFunc
	wait   sync.WaitGroup
}

func (u *upgraded) moveAllTheTime() *moves {
	slots := []string{fmt.Sprint(slot)}
	for i := range counted {
		slots = append(slots, fmt.Sprint(shard.Slot([]byte(counter(i)))))
	}
	ctx, cancel := context.WithCancel(context.Background())
	m := &moves{u: u, cancel: cancel}
	u.t.Cleanup(m.stop)
	m.wait.Go(func() {
		for to := u.other(); ctx.Err() == nil; to = groups + 1 - to {
			out, err := cluster.Run(u.t, "slots", "move", "--slots", strings.Join(slots, ","), "--to", fmt.Sprint(to), "--data", u.dir)
			if err != nil {
				u.t.Log("nobody waits for a move any more:", strings.TrimSpace(out))
				continue
			}
			m.ended.Add(1)
		}
	})
	return m
}

// goOn waits until the slots have moved once more from beginning to end.
func (m *moves) goOn() {
	m.u.t.Helper()
	before := m.ended.Load()
	cluster.Eventually(m.u.t, "slots move on", func() error {
		if n := m.ended.Load(); n < before+2 {
			return fmt.Errorf("they have moved %d times", n)
		}
		return nil
	})
}

func (m *moves) stop() {
	m.cancel()
	m.wait.Wait()
}

// So many keys of this size take several entries to remove.
const keys, size = 1653, 5000

func key(i int) string { return fmt.Sprintf("{a}%04d", i) }

func value(i int) string { return fmt.Sprint(strings.Repeat("v", size-4), 1000+i%9000) }

func (u *upgraded) fill() {
	u.t.Helper()
	for i := range keys {
		if reply, err := u.client.Must("SET", key(i), value(i)); err != nil || reply.Err() != nil {
			u.t.Fatal(reply, err)
		}
	}
}

func (u *upgraded) verify() {
	u.t.Helper()
	missing, example := 0, ""
	for i := range keys {
		if reply, err := u.client.Must("GET", key(i)); err != nil || string(reply.Str) != value(i) {
			missing++
			example = fmt.Sprintf("%s: %.100v, %v", key(i), reply, err)
			if missing > 3 {
				break // each waits for long
			}
		}
	}
	if missing > 0 {
		u.t.Errorf("acknowledged keys are gone or not served, such as %s", example)
	}
}
