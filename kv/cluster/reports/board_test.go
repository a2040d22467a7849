package reports

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// The board believes the newest term, forgets what a node no longer says, and a new
// leader goes on with what was known.
func TestBoard(t *testing.T) {
	b := New(timing.Portable(), func(uint64, wire.Event) {})
	b.Begin(7, new(Bulletin))
	b.Enter(Report{Node: "n1", Leads: map[uint32]uint64{1: 3, 2: 5}})
	b.Enter(Report{Node: "n2", Leads: map[uint32]uint64{1: 4}})
	b.Enter(Report{Node: "n1", Leads: map[uint32]uint64{1: 3, 2: 5}}) // n1 has not noticed
	now, changed := b.Read()
	if now.Leaders[1] != (Leading{"n2", 4}) || now.Leaders[2] != (Leading{"n1", 5}) {
		t.Errorf("leaders are %v", now.Leaders)
	}
	b.Enter(Report{Node: "n2", Leads: map[uint32]uint64{1: 4}})
	select {
	case <-changed:
		t.Error("the same again is news")
	default:
	}
	b.Enter(Report{Node: "n1"})
	if after, _ := b.Read(); after.Leaders[2].Node != "" || now.Leaders[2].Node != "n1" || after.Version == now.Version {
		t.Errorf("n1 leads nothing any more: %+v, before: %+v", after, now)
	}
	before, _ := b.Read()
	b.Begin(7, new(Bulletin))
	if same, _ := b.Read(); same != before {
		t.Error("the same term begins anew")
	}
	b.Enter(Report{Node: "n1", Leaving: true, Tells: true})
	if !b.Leaves("n1") || b.Leaves("n2") {
		t.Error("n1 is leaving, and n2 is not")
	}
	b.Enter(Report{Node: "n1", Tells: true})
	if b.Leaves("n1") {
		t.Error("n1 has started again")
	}
	b.Begin(8, now)
	fresh, _ := b.Read()
	if len(fresh.Leaders) != 2 || fresh.Version <= before.Version {
		t.Errorf("a new leader begins with %+v after version %d", fresh, before.Version)
	}
	b.Enter(Report{Node: "n1"})
	if after, _ := b.Read(); len(after.Leaders) != 1 || len(now.Leaders) != 2 {
		t.Errorf("when n1 has reported: %+v, before %+v", after, now)
	}
}

func TestBoardCountsCrashes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(timing.Portable(), func(uint64, wire.Event) {})
		b.Begin(7, new(Bulletin))
		for i, x := range []struct {
			started int64
			leaving bool
			want    int
		}{{1, false, 0}, {1, false, 0}, {2, false, 1}, {2, true, 1}, {3, false, 1}, {0, false, 1}, {4, false, 2}} {
			time.Sleep(time.Minute)
			b.Enter(Report{Node: "n1", Started: x.started, Leaving: x.leaving, Tells: true})
			if got, _ := b.Crashes("n1"); got != x.want {
				t.Errorf("report %d: %d crashes, want %d", i, got, x.want)
			}
		}
		time.Sleep(7 * time.Minute)
		if got, back := b.Crashes("n1"); got != 1 || back != 7*time.Minute {
			t.Errorf("later: %d, %v ago", got, back)
		}
	})
}

// Whoever waits for news gets them at once.
func TestBoardWakesThoseWhoWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := timing.Portable()
		defer p.Close()
		b := New(p, func(uint64, wire.Event) {})
		b.Begin(1, new(Bulletin))
		now, _ := b.Read()
		got := make(chan *Bulletin)
		go func() { got <- b.Wait(context.Background(), now.Version) }()
		synctest.Wait()
		began := time.Now()
		b.SetDead([]string{"n3"}, new(shard.Map))
		if next := <-got; len(next.Dead) != 1 || !time.Now().Equal(began) {
			t.Errorf("after %v the news are %+v", time.Since(began), next)
		}
	})
}

// The board tells who leads, why, and who is silent, each once, whoever leads the
// controller.
func TestBoardTells(t *testing.T) {
	var got []string
	b := New(timing.Portable(), func(_ uint64, e wire.Event) { got = append(got, e.String()) })
	b.Begin(7, new(Bulletin))
	leads := func(node string, term uint64) {
		b.Enter(Report{Node: node, Leads: map[uint32]uint64{1: term}})
	}
	leads("n1", 3)
	leads("n1", 3)
	b.Enter(Report{Node: "n1"})
	leads("n1", 3) // it had only been silent
	leads("n2", 4)
	b.LetLead(1, "n1", "n2 leads too many")
	leads("n1", 5)
	leads("n1", 6)
	m := &shard.Map{Nodes: []shard.Node{{ID: "n1"}, {ID: "n2"}}}
	b.SetDead([]string{"n1", "n3"}, m)
	b.SetDead([]string{"n1", "n3"}, m)
	leads("n2", 7)
	known, _ := b.Read()
	b.Begin(8, known)
	leads("n2", 7)
	b.SetDead([]string{"n1", "n3"}, m)
	b.SetDead(nil, m) // n3 is no node any more
	b.LetLead(1, "n1", "n2 leads too many")
	b.LetLeadFailed(1, "n1", errors.New("it lags"))
	leads("n1", 9)
	want := []string{
		"n1 leads group 1 in term 3",
		"n2 leads group 1 in term 4: elected; n1 led it in term 3",
		"n1 is chosen to lead group 1: n2 leads too many",
		"n1 leads group 1 in term 5: moved by the balancer; n2 led it in term 4",
		"n1 leads group 1 in term 6: elected again; it led in term 5, too",
		"node n1 does not answer: no other node has heard it for 3s",
		"node n3 does not answer: no other node has heard it for 3s",
		"n2 leads group 1 in term 7: elected; n1, which led it in term 6, does not answer",
		"node n1 answers again",
		"n1 is chosen to lead group 1: n2 leads too many",
		"n1 has not taken over group 1: it lags",
		"n1 leads group 1 in term 9: elected; n2 led it in term 7",
	}
	if !slices.Equal(got, want) {
		t.Errorf("it tells\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// A fault is told of once, whichever nodes have it and however often they say so.
func TestBoardTellsFaultsOnce(t *testing.T) {
	var got []string
	b := New(timing.Portable(), func(_ uint64, e wire.Event) { got = append(got, e.String()) })
	b.Begin(1, new(Bulletin))
	begin := faultinject.Event{Start: true, ID: "f1", Fault: "cut n1 n2"}
	b.HearFaults(Report{Node: "n1", Faults: []faultinject.Event{begin}})
	b.HearFaults(Report{Node: "n1", Faults: []faultinject.Event{begin}})
	b.HearFaults(Report{Node: "n2", Faults: []faultinject.Event{begin, {ID: "f1", Fault: "cut n1 n2", Reason: "healed"}}})
	if want := []string{"fault f1 begins: cut n1 n2", "fault f1 ends: cut n1 n2: healed"}; !slices.Equal(got, want) {
		t.Errorf("told %q, want %q", got, want)
	}
}

// A leader that loses its lead just as it begins has no term.
func TestBoardWithoutATerm(t *testing.T) {
	b := New(timing.Portable(), func(uint64, wire.Event) {})
	b.Begin(0, new(Bulletin))
	b.Enter(Report{Node: "n1", Leads: map[uint32]uint64{1: 1}})
	if now, _ := b.Read(); now.Leaders[1].Node != "n1" {
		t.Errorf("leaders are %v", now.Leaders)
	}
}

// A node that another one hears is there, however long ago the report came about it.
func TestBoardKnowsWhoIsHeard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(timing.Portable(), func(uint64, wire.Event) {})
		b.Begin(7, new(Bulletin))
		b.Listen(Report{Node: "n3", Heard: map[string]int64{"n1": 200}})
		b.Listen(Report{Node: "n2", Heard: map[string]int64{"n1": 2500}})
		if ago := time.Since(b.HeardOf("n1")); ago != 200*time.Millisecond || !b.HeardOf("n4").IsZero() {
			t.Errorf("n1 was heard %v ago, n4 at %v", ago, b.HeardOf("n4"))
		}
		b.Begin(8, new(Bulletin))
		if !b.HeardOf("n1").IsZero() {
			t.Error("a new leader knows what another was told")
		}
	})
}

// A sick node resigns from all its groups at once, so a new controller may begin between two leaders of a group.
func TestNewControllerTellsOfResignation(t *testing.T) {
	var reasons []string
	b := New(timing.Portable(), func(_ uint64, e wire.Event) { reasons = append(reasons, e.Reason) })
	b.Begin(7, new(Bulletin))
	b.Enter(Report{Node: "n1", Leads: map[uint32]uint64{1: 5}, Resigned: map[uint32]Resignation{1: {4, "its disk is nearly full"}}})
	if want := []string{"the leader of term 4 resigned: its disk is nearly full"}; !slices.Equal(reasons, want) {
		t.Errorf("the reasons are %q, want %q", reasons, want)
	}
}

// Both ends still report the probes that failed during the isolation.
func TestReturnOfANodeIsNoCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, m := New(timing.Portable(), func(uint64, wire.Event) {}), new(shard.Map)
		defer b.pulse.Close()
		b.Begin(1, new(Bulletin))
		cuts := func() []string {
			b.Enter(Report{Node: "n1", Health: Health{Unreachable: []string{"n3"}}})
			b.Enter(Report{Node: "n3", Health: Health{Unreachable: []string{"n1"}}})
			now, _ := b.Read()
			return now.Cuts("n1")
		}
		b.SetDead([]string{"n3"}, m)
		cuts()
		b.SetDead(nil, m)
		if now, _ := b.Read(); now.Cuts("n1") != nil || cuts() != nil {
			t.Error("a cut is reported at the return")
		}
		time.Sleep(5 * time.Second)
		if cuts() == nil {
			t.Error("a cut that lasts is not reported")
		}
	})
}

func TestFaultReportedLateKeepsItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got wire.Event
		b := New(timing.Portable(), func(_ uint64, e wire.Event) { got = e })
		b.Begin(1, new(Bulletin))
		var news FaultNews
		began := time.Now()
		news.Add(faultinject.Event{Start: true, ID: "f1", Fault: "isolate n1"})
		time.Sleep(time.Minute)
		r := Report{Node: "n1", Faults: news.All()}
		b.HearFaults(r)
		news.Heard(r.Faults)
		if !got.Time.Equal(began) || len(news.All()) > 0 {
			t.Errorf("event at %v, want %v; still pending: %v", got.Time, began, news.All())
		}
	})
}
