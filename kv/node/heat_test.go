package node

import (
	"errors"
	"testing"
	"time"

	"raftkv/kv/cluster/reports"
	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

// A leader that has only begun to count says nothing of its load, and then what the
// last one said stands, though the new one is known to lead.
func TestNewLeaderIsNotIdle(t *testing.T) { inVirtualTime(t, testNewLeaderIsNotIdle) }

func testNewLeaderIsNotIdle(t *testing.T) {
	c := newNodes(t)
	n := c.open(1, t.TempDir())
	c.do(n, "SET", "a", "1")
	g := n.cluster.Group(1)
	b := reports.New(timing.Portable(), func(uint64, wire.Event) {})
	b.Begin(7, new(reports.Bulletin))
	load := func(r reports.Report) (ops float64) {
		b.Enter(r)
		b.Measure(r)
		ops, _ = b.Ops(n.cluster.Map())
		return ops
	}
	// It has led for ten seconds, in which it served two hundred writes.
	g.Heat().Reset(time.Now().Add(-10 * time.Second))
	for range 200 {
		g.Heat().Write(shard.Slot([]byte("a")), 10)
	}
	said := n.buildReport(new(reports.Gauge))
	if _, known := said.Load[1]; !known {
		t.Fatal("it says nothing of what it serves")
	}
	if ops := load(said); ops < 1 {
		t.Fatalf("it says that it serves %v operations a second", ops)
	}
	// Whoever follows it begins to count now: time that has not passed yet is not counted.
	g.Heat().Reset(time.Now().Add(time.Hour))
	now := n.buildReport(new(reports.Gauge))
	now.Leads[1]++
	if _, known := now.Load[1]; known {
		t.Error("it has counted for no time, and says what it serves")
	}
	if ops := load(now); ops < 1 {
		t.Errorf("with a new leader the group counts as idle: %v operations a second", ops)
	}
	if after, _ := b.Read(); after.Leaders[1].Term != now.Leads[1] {
		t.Errorf("the new leader is not known: %+v", after.Leaders)
	}
	g.Heat().Reset(time.Now().Add(-2 * time.Second))
	cluster.Eventually(t, "word of the new leader", func() error {
		if now = n.buildReport(new(reports.Gauge)); now.Load[1] == nil {
			return errors.New("it says nothing")
		}
		return nil
	})
}
