package balancer

import (
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/cluster/balancer/plan"
	"raftkv/kv/cluster/reports"
	"raftkv/shard"
)

// At rest, after a plan that found nothing to do, the controller plans seldom; and as
// often as ever when anything has changed, when there is load, or when there was
// something to do.
func TestPlansSeldomAtRest(t *testing.T) {
	basis := planBasis{term: 2, m: new(shard.Map), now: new(reports.Bulletin)}
	for _, x := range []struct {
		what   string
		change func(*planBasis)
		rest   bool
		acted  bool
		want   time.Duration
	}{
		{what: "at rest", rest: true, want: restInterval},
		{what: "under load", want: planInterval},
		{what: "after an action", rest: true, acted: true, want: planInterval},
		{what: "with another map", change: func(b *planBasis) { b.m = new(shard.Map) }, rest: true, want: planInterval},
		{what: "with other leaders", change: func(b *planBasis) { b.now = new(reports.Bulletin) }, rest: true, want: planInterval},
		{what: "in another term", change: func(b *planBasis) { b.term++ }, rest: true, want: planInterval},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := new(planning)
			if !p.due(basis, x.rest) {
				t.Fatal("the first plan is not due")
			}
			p.acted = x.acted
			next := basis
			if x.change != nil {
				x.change(&next)
			}
			began := time.Now()
			for !p.due(next, x.rest) {
				time.Sleep(10 * time.Millisecond)
			}
			if got := time.Since(began); got != x.want {
				t.Errorf("%s: the next plan came after %v, want %v", x.what, got, x.want)
			}
		})
	}
}

// A node that only the controller cannot reach keeps its replicas, but gets no new ones.
func TestNodeReachableByPeersIsNotReplaced(t *testing.T) {
	const never = 1000 * time.Hour
	for _, x := range []struct{ here, elsewhere, want time.Duration }{
		{0, never, 0}, {time.Second, 0, time.Second}, {time.Hour, never, time.Hour}, {time.Hour, time.Minute, time.Minute}, {time.Hour, 0, reports.AliveFor + 1},
	} {
		if got := silence(x.here, x.elsewhere); got != x.want {
			t.Errorf("unheard for %v here and %v elsewhere: %v, want %v", x.here, x.elsewhere, got, x.want)
		}
	}
}

// However long a migration takes, the slot's rest counts from its end.
func TestLongMoveIsRecentWhenItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &planning{recent: plan.Recent{Slots: make(map[uint16]time.Time)}}
		slots := []shard.Range{{7, 7}}
		p.remember(plan.Action{Kind: plan.MoveSlots, Slots: slots})
		m := &shard.Map{Migrations: []shard.Migration{{Epoch: 9, Slots: slots, From: 1, To: 2}}}
		for range 20 {
			time.Sleep(planInterval)
			p.follow(m)
		}
		if got := time.Since(p.recent.Slots[7]); got != 0 {
			t.Errorf("it is on its way, and has been moved %v ago", got)
		}
	})
}
