// Package stats counts what a server is asked, how that ends and how long it takes, for INFO, LATENCY
// HISTOGRAM and Prometheus. It also remembers slow commands (Slowlog) and the last ten minutes (Steps).
package stats

import (
	"math/bits"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/clusterreply"
	"raftkv/kv/redis/command"
)

// Outcome is how a command ended.
type Outcome uint8

// The outcomes of commands.
const (
	Succeeded Outcome = iota
	Failed            // a definite error: nothing was done
	Redirected
	Unknown // UNCERTAIN
	outcomes
)

func (o Outcome) String() string {
	return [...]string{"ok", "error", "moved", "uncertain"}[o]
}

// OutcomeOf tells how a command ended that got this reply.
func OutcomeOf(r *kv.Reply) Outcome {
	if r.Kind != kv.Error {
		return Succeeded
	}
	switch clusterreply.Classify(kv.ReplyError(r.Str)) {
	case clusterreply.Moved:
		return Redirected
	case clusterreply.Uncertain:
		return Unknown
	}
	return Failed
}

// Served tells whether a group has done what it was asked for, even if that came to an
// error: what it refuses is no load. What is uncertain was work all the same.
func Served(r *kv.Reply) bool { return r.Kind != kv.Error || !refused(r) }

func refused(r *kv.Reply) bool {
	class := clusterreply.Classify(kv.ReplyError(r.Str))
	return class == clusterreply.Moved || class == clusterreply.Unavailable || class == clusterreply.NoSpace
}

// IsTrouble tells whether an error is the cluster's: it could not do what it was asked for, or
// nobody knows whether it did.
func IsTrouble(r *kv.Reply) bool {
	o := OutcomeOf(r)
	return o == Unknown || o == Failed && !Served(r)
}

// Counter counts up for ever, as Prometheus wants it. INFO tells what has come since CONFIG
// RESETSTAT.
type Counter struct {
	atomic.Uint64
	before atomic.Uint64 // the last reset
}

// Lately returns what has come since the last reset.
func (c *Counter) Lately() uint64 { return c.Load() - c.before.Load() }
func (c *Counter) reset()         { c.before.Store(c.Load()) }

// Stats counts what the server does. All fields may be read at any time.
type Stats struct {
	Accepted, Rejected Counter
	Commands           Counter
	BytesIn, BytesOut  Counter
	ProtocolErrors     Counter
	SlowReaders        Counter      // connections cut off because they did not read
	Found, Missing     Counter      // values that reads returned, and did not
	Expired, Evicted   atomic.Int64 // Info's at the last CONFIG RESETSTAT
	counts             []Tally      // by the commands' numbers
	Errors             errorCounts
	Reads, Writes      Latency
	// Paths counts the uses of the optional paths of docs/internals/commands.md, which no reply shows.
	Paths struct{ AddPop, ReadInPlace, ShareAcross, ShareInGroup, SharePlain atomic.Uint64 }
}

// Tally counts one command.
type Tally struct {
	Ended [outcomes]Counter
	// Nested counts the command inside scripts and transactions. INFO includes these, and the metrics do not.
	Nested [outcomes]Counter
	Took   Counter                 // ns, all together
	Times  [LatencyBuckets]Counter // how many took so long; see bucketOf
}

// New returns counters that stand at 0.
func New() *Stats {
	return &Stats{counts: make([]Tally, len(command.All()))}
}

// Of returns where a command is counted, or nil for what a container holds.
func (s *Stats) Of(spec *command.Spec) *Tally {
	if spec.Number < 0 {
		return nil
	}
	return &s.counts[spec.Number]
}

// Count counts a command that took so long.
func (s *Stats) Count(spec *command.Spec, o Outcome, took time.Duration) {
	s.CountMany(spec, o, took, 1)
}

// CountNested counts a command inside a script or transaction.
func (s *Stats) CountNested(spec *command.Spec, o Outcome, took time.Duration) {
	if c := s.Of(spec); c != nil {
		c.Nested[o].Add(1)
		c.addTime(took, 1)
	}
}

func (t *Tally) addTime(took time.Duration, n uint64) {
	t.Took.Add(n * uint64(took)) //nolint:gosec // not negative
	t.Times[bucketOf(took)].Add(n)
}

// CountMany counts n such commands, or none.
func (s *Stats) CountMany(spec *command.Spec, o Outcome, took time.Duration, n uint64) {
	if n == 0 {
		return
	}
	if c := s.Of(spec); c != nil {
		c.Ended[o].Add(n)
		c.addTime(took, n)
	}
}

// Reset begins to count anew what INFO and LATENCY HISTOGRAM tell. So many keys have expired
// and were evicted by now.
func (s *Stats) Reset(expired, evicted int64) {
	for _, c := range []*Counter{&s.Accepted, &s.Rejected, &s.Commands, &s.BytesIn, &s.BytesOut, &s.Found, &s.Missing} {
		c.reset()
	}
	s.Expired.Store(expired)
	s.Evicted.Store(evicted)
	s.Errors.reset()
	for i := range s.counts {
		t := &s.counts[i]
		t.Took.reset()
		for i := range t.Ended {
			t.Ended[i].reset()
			t.Nested[i].reset()
		}
		for i := range t.Times {
			t.Times[i].reset()
		}
	}
}

// Each calls fn for every command that a client has sent, with its outcomes.
func (s *Stats) Each(fn func(name string, outcome Outcome, n uint64)) {
	for _, spec := range command.All() {
		for o := range outcomes {
			if n := s.Of(spec).Ended[o].Load(); n > 0 {
				fn(spec.Name, o, n)
			}
		}
	}
}

// Latency is a histogram of durations in powers of two of microseconds. It
// takes n equal observations at the price of one.
type Latency struct {
	buckets [LatencyBuckets]atomic.Uint64
	sum     atomic.Int64 // ns
}

// LatencyBuckets is how many powers of two there are; the last one: over 16 s.
const LatencyBuckets = 26

// bucketOf returns where a time is counted: bucket i has those below 1<<i µs, the last one the
// rest.
func bucketOf(took time.Duration) int {
	return min(bits.Len64(uint64(took.Microseconds())), LatencyBuckets-1)
}

// Observe notes n equal times.
func (l *Latency) Observe(took time.Duration, n int) {
	l.buckets[bucketOf(took)].Add(uint64(n))
	l.sum.Add(int64(took) * int64(n))
}

// Snapshot returns the number of observations at or below each bound in
// seconds, the total number and the sum in seconds.
func (l *Latency) Snapshot() (buckets map[float64]uint64, count uint64, sum float64) {
	buckets = make(map[float64]uint64, LatencyBuckets)
	for i := range l.buckets {
		count += l.buckets[i].Load()
		if i < LatencyBuckets-1 {
			buckets[float64(uint64(1)<<i)/1e6] = count
		}
	}
	return buckets, count, time.Duration(l.sum.Load()).Seconds()
}
