package reports

import (
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/heat"
)

// The cluster is idle when all leaders have reported almost no load.
func TestBoardIdle(t *testing.T) {
	m := &shard.Map{Groups: []shard.Group{{ID: shard.Controller}, {ID: 1}, {ID: 2}}}
	for _, x := range []struct {
		what  string
		loads map[uint32]told
		want  bool
	}{
		{"nobody has told", nil, false},
		{"one has told", map[uint32]told{1: {}}, false},
		{"both have told", map[uint32]told{1: {}, 2: {slots: []slotLoad{{Slot: 7, Keys: 5}}}}, true},
		{"what is left of some load", map[uint32]told{1: {slots: []slotLoad{{Reads: 0.1}}}, 2: {slots: []slotLoad{{Writes: 0.2}}}}, true},
		{"load", map[uint32]told{1: {slots: []slotLoad{{Reads: 0.5}}}, 2: {slots: []slotLoad{{Writes: 0.5}}}}, false},
	} {
		if got := (&Board{loads: x.loads}).Idle(m); got != x.want {
			t.Errorf("%s: at rest is %v", x.what, got)
		}
	}
}

// reportOf returns a report of constant rates: local reads of slot 1, and reads of slot 2 at its leader.
func reportOf(local, leader uint32, span time.Duration, restarted bool) lastReport {
	m := heat.NewMeter()
	m.Fold(time.Now().Add(-span))
	m.Count(1, heat.LocalRead, local*uint32(span.Seconds()))
	m.Count(2, heat.LeaderRead, leader*uint32(span.Seconds()))
	return lastReport{at: time.Now(), clients: new(Gauge).Clients(m, restarted)}
}

func TestLoadIsTheSumOfTheNodes(t *testing.T) {
	m := &shard.Map{Nodes: []shard.Node{{ID: "n1"}, {ID: "n2"}}, Groups: []shard.Group{
		{ID: shard.Controller}, {ID: 1, Replicas: []shard.Replica{{Node: "n1"}}}, {ID: 2, Replicas: []shard.Replica{{Node: "n2"}}},
	}}
	m.Owner[1], m.Owner[2] = 1, 2
	synctest.Test(t, func(t *testing.T) {
		silent, damaged := reportOf(0, 40, time.Minute, false), reportOf(0, 40, time.Minute, false)
		silent.at = silent.at.Add(-2*ReportInterval - heat.HalfLife)
		copy(damaged.clients.LeaderReads.Shares, "\xff\xff\xff\xff")
		for name, c := range map[string]struct {
			n2         lastReport
			movable    float64
			incomplete bool
		}{
			"running":   {reportOf(0, 40, time.Minute, true), 70, false},
			"new":       {reportOf(0, 40, heat.HalfLife, false), 50, false},
			"restarted": {reportOf(0, 40, heat.HalfLife, true), 50, true},
			"silent":    {silent, 50, false},
			"damaged":   {damaged, 30, false},
			"stopped":   {lastReport{at: time.Now()}, 30, true},
		} {
			b := &Board{
				last:  map[string]lastReport{"n1": reportOf(100, 30, time.Minute, false), "n2": c.n2},
				loads: map[uint32]told{1: {}, 2: {slots: []slotLoad{{Slot: 2, Reads: 75}}}},
			}
			got := b.Load(m)
			if len(got.All) != 2 || len(got.Movable) != 1 || math.Round(got.Movable[0].Reads) != c.movable ||
				(got.Incomplete != "") != c.incomplete || got.LocalReads["n1"] != 100 || got.Fixed[1] != 30 {
				t.Errorf("n2 %s: movable %v, local %v, fixed %v, %q", name, got.Movable, got.LocalReads, got.Fixed, got.Incomplete)
			}
		}
	})
}

func TestWritesSentTogetherAreAPartOfTheWrites(t *testing.T) {
	m := &shard.Map{Nodes: []shard.Node{{ID: "n1"}, {ID: "n2"}}, Groups: []shard.Group{{ID: shard.Controller}, {ID: 1}}}
	synctest.Test(t, func(t *testing.T) {
		meter := heat.NewMeter()
		meter.Fold(time.Now().Add(-time.Second))
		meter.Count(7, heat.Write, 100)
		meter.CountTogether(7, 60)
		report := lastReport{at: time.Now(), clients: new(Gauge).Clients(meter, false)}
		b := &Board{last: map[string]lastReport{"n1": report, "n2": report}, loads: map[uint32]told{1: {}}}
		got := b.Load(m)
		if math.Round(got.Movable[0].Writes) != 200 || math.Round(got.Together[7]) != 120 || got.Incomplete != "" {
			t.Errorf("movable %v, together %v, %q", got.Movable, got.Together[7], got.Incomplete)
		}
	})
}

func TestRestartKeepsTheReportedLoad(t *testing.T) {
	m := &shard.Map{Nodes: []shard.Node{{ID: "n1"}}, Groups: []shard.Group{{ID: shard.Controller}, {ID: 1}}}
	synctest.Test(t, func(t *testing.T) {
		for _, firstSpan := range []time.Duration{time.Minute, time.Second} { // the board has missed the restart before a short span
			b := New(nil, func(uint64, wire.Event) {})
			b.Begin(1, new(Bulletin))
			b.loads[1] = told{}
			for _, span := range []time.Duration{firstSpan, 3 * time.Second, 4 * time.Second} {
				time.Sleep(ReportInterval + span)
				b.Enter(Report{Node: "n1", Started: time.Now().Add(-span).UnixMilli(), Clients: reportOf(0, 100, span, true).clients})
			}
			got, missed := b.Load(m), firstSpan < recountTime
			if (got.Incomplete != "") != missed || !missed && math.Abs(got.Movable[0].Reads-100) > 10 {
				t.Errorf("first span %v: %v, %q", firstSpan, got.Movable, got.Incomplete)
			}
		}
	})
}

func TestRiseIsUnreportedUntilAllNodesHaveReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for age, want := range map[time.Duration]float64{0: 0, ReportInterval / 2: 700, 2 * ReportInterval: 1400, AliveFor: 0} {
			b := &Board{last: map[string]lastReport{"n1": {at: time.Now(), rise: 700}, "n2": {at: time.Now().Add(-age)}}}
			if got := b.Load(&shard.Map{Groups: []shard.Group{{ID: shard.Controller}}}).Unreported; got != want {
				t.Errorf("with a report that is %v old, %v is unreported", age, got)
			}
		}
	})
}

func TestPackedRatesAreSmallAndAccurate(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, step := range []int{1, 2, 200, shard.Slots} {
		var rates, got [shard.Slots]float32
		for slot := shard.Slots - 1; slot >= 0; slot -= step {
			rates[slot] = float32(random.ExpFloat64())
		}
		packed := packRates(&rates)
		if most := min(shard.Slots*11/10, 5*(shard.Slots/step+1)); len(packed.Shares) > most {
			t.Errorf("step %d: %d bytes, want at most %d", step, len(packed.Shares), most)
		}
		packed.each(func(slot uint16, ops float64) { got[slot] = float32(ops) })
		drift := 0.0
		for slot := range rates {
			drift += float64(got[slot] - rates[slot])
			if math.Abs(drift) > float64(packed.Ops)/shareUnits {
				t.Fatalf("step %d: the sum up to slot %d is wrong by %v", step, slot, drift)
			}
		}
		for range 20 {
			packed.Shares[random.IntN(len(packed.Shares))] = byte(random.Uint32())
			packed.each(func(slot uint16, ops float64) {
				if slot >= shard.Slots || ops > float64(packed.Ops) {
					t.Fatalf("a damaged report gives slot %d the rate %v", slot, ops)
				}
			})
		}
	}
}
