package check

import (
	"slices"
	"testing"
	"time"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/history"
)

func TestToleranceFollowsTheFaults(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		lines    []string // each from 10 s to 12 s
		at, want time.Duration
		outvotes bool
	}{
		{[]string{"kill n1", "uncertain 10%"}, 11 * s, 0, false},
		{[]string{"clock n1 +2s"}, 11 * s, 4*s + maxLatency, true},
		{[]string{"clock n1 +2s"}, 11 * s, 4*s + maxLatency, false},
		{[]string{"clock n1 +2s", "clock n2 +2s"}, 11 * s, 4*s + maxLatency, true},
		{[]string{"clock n1 +2s", "clock n1 +3s"}, 11 * s, 10*s + maxLatency, true},
		{[]string{"clock n1 -2s"}, 5 * s, 0, true},
		{[]string{"clock n1 -2s"}, 8 * s, 4*s + maxLatency, true},
		{[]string{"clock n1 -2s"}, 30 * s, 0, true},
		{[]string{"clock-jumps n1 20s"}, 50 * s, 40*s + maxLatency, true},
		{[]string{"pause n1"}, 9 * s, 2*s + delayRecovery, false},
		{[]string{"pause n1"}, 20 * s, 0, false},
	} {
		var faults []FaultSpan
		for _, line := range c.lines {
			f, err := faultinject.Parse(line)
			if err != nil {
				t.Fatal(err)
			}
			faults = append(faults, FaultSpan{f, 10 * s, 12 * s})
		}
		early, late := tolerance(faults, c.at, c.at, s, c.outvotes)
		if got := late - baseTolerance; got != c.want {
			t.Errorf("%q at %v widen the tolerance by %v, want %v", c.lines, c.at, got, c.want)
		}
		if outvoted := c.outvotes && slices.Equal(c.lines, []string{"clock n1 +2s"}); outvoted && early != baseTolerance {
			t.Errorf("an outvoted clock lets keys expire %v early", early)
		}
	}
}

func TestDeadlinesBindReads(t *testing.T) {
	const ms = int64(time.Millisecond)
	slow := []FaultSpan{{Fault: faultinject.Fault{Kind: faultinject.Clock, Time: -time.Second}, To: Active}}
	pause := func(from time.Duration) []FaultSpan {
		return []FaultSpan{{faultinject.Fault{Kind: faultinject.Pause}, from, time.Second}}
	}
	for _, c := range []struct {
		faults  []FaultSpan
		end, at int64 // the return of a SET with PX 500, and the time of a read
		got     string
		want    history.Result
	}{
		{nil, 100 * ms, 470 * ms, "", history.Violated},
		{nil, 100 * ms, 480 * ms, "", history.Correct},
		{nil, 100 * ms, 620 * ms, "a", history.Correct},
		{nil, 100 * ms, 630 * ms, "a", history.Violated},
		{nil, history.Never, 9000 * ms, "a", history.Correct},
		{pause(0), 100 * ms, 200 * ms, "", history.Correct},
		{pause(450 * time.Millisecond), 100 * ms, 470 * ms, "", history.Violated},
		{pause(450 * time.Millisecond), 100 * ms, 1500 * ms, "a", history.Correct},
		{slow, 100 * ms, 200 * ms, "", history.Correct},
		{slow, 100 * ms, 2500 * ms, "a", history.Correct},
		{slow, 100 * ms, 3000 * ms, "a", history.Violated},
	} {
		w := &window{ops: []history.Operation{
			op(0, c.end, history.Step{Kind: history.Set, Key: "x", Value: "a", TTL: 500}),
			op(c.at, c.at, history.Step{Kind: history.Get, Key: "x", Found: c.got != "", Got: c.got}),
		}}
		(&run{spans: c.faults, began: time.Now().Add(-time.Minute)}).addDeadlines(w)
		if got := Rejudge(t.Context(), w.ops, 0).Result; got != c.want {
			t.Errorf("%+v is judged %s", c, got)
		}
	}
}
