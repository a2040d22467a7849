package check

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/history"
	"raftkv/kv/wire"
)

// Keys expire by their group's time: the lower median of the voters' clocks, as their responses report them
// (kv/replication/group/clock.go). It is exact unless clocks are wrong or responses are late. Deadlines are added to a window
// after its last read, when every fault that can have affected a reply has begun.
//
// A key may expire at any moment between the start and the end of its SET, each plus its time to live. Both limits are wider by
// a tolerance, which depends on the faults near the key's lifetime:
//
//   - It is 25 ms without faults, and with kills, storms, faults of clients, and slow, full or failing disks.
//   - A wrong clock adds twice the largest error and 300 ms. That lasts for 8 s and twice the error after the fault, and for
//     5 minutes more if the error is 30 s or more.
//   - All other faults, such as pauses and partitions, delay the reports of clocks. They add their duration and 3 s, until 3 s
//     after the fault.
//
// For example, a pause of 2 s just after a SET lets its key expire 5 s late, but no earlier. Times to live are at most 1.6 s, so that says
// little. The default faults widen most deadlines, and report.json counts the others. The checker knows its own faults, those of its
// scenario, and those that were active at its start. It assumes that clocks are otherwise right.
//
// In a history, a set with a time to live needs an expire with the same value, whose call and return are these limits. On a key
// that also has append, incr or pop, a missed expiry goes unnoticed if the limits overlap the set. The note "final" marks the
// last read of a key.

const (
	// baseTolerance covers rounding and the usual latencies.
	baseTolerance = 25 * time.Millisecond
	// maxLatency is the delay of responses for which a leader compensates, but only while its own clock is right.
	maxLatency = 300 * time.Millisecond
	// delayRecovery is the time after a fault in which late responses may still arrive.
	delayRecovery = 3 * time.Second
	// clockRecovery adds the time for which a node that misses the healing keeps a fault.
	clockRecovery = delayRecovery + 5*time.Second
	// A node follows a jump of its clock by more than largeJump only after jumpDelay.
	largeJump, jumpDelay = time.Minute, 5 * time.Minute
)

// FaultSpan is an injected fault with the time in which it may have been in effect, since the work began.
type FaultSpan struct {
	faultinject.Fault
	From, To time.Duration
}

// Active is FaultSpan.To of a fault that has not ended.
const Active = time.Duration(math.MaxInt64)

// KeepsTime reports whether a kind of fault neither changes a clock nor delays a message between nodes.
func KeepsTime(kind faultinject.Kind) bool {
	return (&faultinject.Fault{Kind: kind}).OfClients() || slices.Contains([]faultinject.Kind{
		faultinject.Kill, faultinject.KillAll, faultinject.Restart, faultinject.Wipe, faultinject.CrashAt, faultinject.Full,
		faultinject.TornWrite, faultinject.LostWrite, faultinject.FailFsync, faultinject.SlowFsync, faultinject.TransferStorm,
		faultinject.SnapshotStorm, faultinject.MigrationStorm,
	}, kind)
}

// tolerance bounds how early and how late a key may expire whose SET took effect between from and to. The spans of active faults
// must end at the present time. outvotes is Config.OutvotesFastClock.
func tolerance(faults []FaultSpan, from, to, ttl time.Duration, outvotes bool) (early, late time.Duration) {
	skew := clockSkew(faults, from, to+ttl)
	early, late = baseTolerance+skew, baseTolerance+skew
	if outvotes && isOneFastClock(faults) { // it still prolongs a key if the leader lacks a response of another voter
		early = baseTolerance
	}
	// Late responses only hold the time back, so they shorten a key's life only if the time is behind at its SET.
	return early + responseLag(faults, from, to), late + responseLag(faults, from, to+ttl)
}

func isOneFastClock(faults []FaultSpan) bool {
	clocks := clockFaults(faults)
	return len(clocks) == 1 && clocks[0].Kind == faultinject.Clock && clocks[0].Time > 0
}

func clockFaults(faults []FaultSpan) []FaultSpan {
	return slices.DeleteFunc(slices.Clone(faults), func(f FaultSpan) bool { return !f.OfClock() })
}

// responseLag bounds how far late responses may hold a group's time back during an interval.
func responseLag(faults []FaultSpan, from, to time.Duration) (lag time.Duration) {
	first, last := Active, -Active
	for _, f := range faults {
		end := f.To + f.Time + f.Jitter + delayRecovery
		if !f.OfClock() && !KeepsTime(f.Kind) && f.From-maxLatency <= to && from <= end {
			first, last = min(first, f.From), max(last, end)
			lag = last - first // a response may be as old as the first fault
		}
	}
	return lag
}

// clockSkew bounds how far wrong clocks may move a group's time during an interval.
func clockSkew(faults []FaultSpan, from, to time.Duration) (skew time.Duration) {
	clocks := clockFaults(faults)
	slices.SortStableFunc(clocks, func(a, b FaultSpan) int { return cmp.Compare(a.From, b.From) })
	var active []FaultSpan
	for _, f := range clocks {
		active = append(slices.DeleteFunc(active, func(other FaultSpan) bool { return other.To < f.From }), f)
		var offset time.Duration
		for _, other := range active { // the faults of one clock add up
			if slices.Equal(other.Nodes, f.Nodes) {
				offset += other.Time.Abs()
			}
		}
		// The time may be behind at the SET and ahead at the deadline. It recovers at half speed.
		spread, recovery := 2*offset+maxLatency, 2*offset+clockRecovery
		if spread > largeJump {
			recovery += jumpDelay
		}
		// A clock that is set back after the deadline matters if the group has had no leader since.
		if f.From-offset-maxLatency <= to && from <= f.To+recovery {
			skew = max(skew, spread)
		}
	}
	return skew
}

// noteEarlierFaults records the faults that were active before the run.
func (r *run) noteEarlierFaults(active []wire.FaultStatus) {
	for _, st := range active {
		r.report.Notes = append(r.report.Notes, "warning: this fault was active before the run: "+st.Fault)
		f, _ := faultinject.Parse(st.Fault) // an unknown kind counts as a delay
		r.spans = append(r.spans, FaultSpan{Fault: f, To: Active})
	}
}

// beginSpans records faults that are about to be injected. end sets the time that they have left.
func (r *run) beginSpans(faults []faultinject.Fault) (end func(left time.Duration)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first := len(r.spans)
	for _, f := range faults {
		r.spans = append(r.spans, FaultSpan{f, time.Duration(r.now()), Active})
	}
	return func(left time.Duration) {
		r.mu.Lock()
		defer r.mu.Unlock()
		for i := range faults {
			r.spans[first+i].To = time.Duration(r.now()) + left
		}
	}
}

// faultSpans returns a copy of all faults so far.
func (r *run) faultSpans() (faults []FaultSpan) {
	if r.config.OtherFaults != nil {
		faults = r.config.OtherFaults(r.began)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return append(faults, r.spans...)
}

// addDeadlines adds an Expire for each SET with a time to live.
func (r *run) addDeadlines(w *window) {
	faults, now := r.faultSpans(), r.now()
	for i := range faults {
		faults[i].To = min(faults[i].To, time.Duration(now))
	}
	for _, o := range w.ops {
		s := &o.Steps[0]
		if s.TTL == 0 {
			continue
		}
		ttl := time.Duration(s.TTL) * time.Millisecond
		early, late := tolerance(faults, time.Duration(o.Call), time.Duration(min(o.Return, now)), ttl, r.config.OutvotesFastClock)
		e := history.Operation{
			Client: r.config.Clients + o.Client, Note: "by the clock", Call: o.Call + int64(max(ttl-early, 0)),
			Steps: []history.Step{{Kind: history.Expire, Key: s.Key, Value: s.Value}},
		}
		e.At = e.Call
		if o.Unknown {
			e.Forget()
		} else {
			e.Return = o.Return + int64(ttl+late)
			r.deadlines.add(early, late)
		}
		w.record(e)
	}
}

// deadlineCounts summarizes the tolerances of acknowledged deadlines.
type deadlineCounts struct {
	all                   int
	exactEarly, exactLate int // with baseTolerance
	widest                time.Duration
}

func (d *deadlineCounts) add(early, late time.Duration) {
	d.all, d.widest = d.all+1, max(d.widest, early, late)
	if early == baseTolerance {
		d.exactEarly++
	}
	if late == baseTolerance {
		d.exactLate++
	}
}

func (d *deadlineCounts) String() string {
	all, base := humanize.Count(d.all, "deadline"), humanize.Duration(baseTolerance)
	if d.widest == baseTolerance {
		return fmt.Sprintf("%s had a tolerance of %s", all, base)
	}
	return fmt.Sprintf("of %s, %d had a tolerance of %s for early expiry and %d for late expiry; faults widened the others up to %s",
		all, d.exactEarly, base, d.exactLate, humanize.Duration(d.widest))
}
