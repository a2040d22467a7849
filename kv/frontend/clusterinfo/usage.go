package clusterinfo

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"raftkv/kv/frontend/stats"
	"raftkv/kv/redis/command"
)

// operationsPerSecond returns what clients were answered within the last second that is over.
func (s *Source) operationsPerSecond() (n uint64) {
	const steps = 4 // of a quarter of a second
	now := time.Now().UnixMilli()
	for _, step := range s.Recent.Since(now - 250*(steps+1)) {
		n += uint64(step.Reads) + uint64(step.Writes)
	}
	return n
}

// commands has the time from the arrival of a command to its reply: it includes the log and
// the other nodes.
func (s *Source) commands(line func(string, any)) {
	for _, spec := range command.All() {
		t := s.Stats.Of(spec)
		ended := func(o stats.Outcome) uint64 { return t.Ended[o].Lately() + t.Nested[o].Lately() }
		failed, rejected := ended(stats.Failed)+ended(stats.Unknown), ended(stats.Redirected)
		calls := ended(stats.Succeeded) + failed
		if calls+rejected == 0 {
			continue
		}
		took := float64(t.Took.Lately()) / 1000
		line("cmdstat_"+spec.Name, fmt.Sprintf("calls=%d,usec=%.0f,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d", calls, took, took/float64(max(calls, 1)), rejected, failed))
	}
}

func (s *Source) errors(line func(string, any)) {
	byCode, _ := s.Stats.Errors.All()
	for _, code := range slices.Sorted(maps.Keys(byCode)) {
		line("errorstat_"+strings.ReplaceAll(code, ":", "_"), fmt.Sprintf("count=%d", byCode[code]))
	}
}

// latencies has about the same in another form: each percentile is the end of its bucket.
func (s *Source) latencies(line func(string, any)) {
	for _, spec := range command.All() {
		t, calls := s.Stats.Of(spec), uint64(0)
		for i := range t.Times {
			calls += t.Times[i].Lately()
		}
		if calls == 0 {
			continue
		}
		below := func(share float64) int64 {
			rest := share * float64(calls)
			for i := range t.Times {
				if rest -= float64(t.Times[i].Lately()); rest <= 0 {
					return 1 << i
				}
			}
			return 1 << (stats.LatencyBuckets - 1)
		}
		line("latency_percentiles_usec_"+spec.Name, fmt.Sprintf("p50=%d,p99=%d,p99.9=%d", below(0.5), below(0.99), below(0.999)))
	}
}
