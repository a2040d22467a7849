package node

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// tripCounter sends requests to n1 of newDistant, each with keys of its own, and measures them in round trips.
type tripCounter struct {
	*sharded
	sent atomic.Int64
	mu   sync.Mutex
	idle []client
}

// request sends a pipeline whose lines are separated by semicolons. @ stands for the number of the request.
func (p *tripCounter) request(pipeline string) (trips float64) {
	p.mu.Lock()
	if len(p.idle) == 0 {
		p.idle = append(p.idle, p.dial(p.list[0]))
	}
	c := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	p.mu.Unlock()
	start := time.Now()
	for _, reply := range c.pipeline(strings.Split(strings.ReplaceAll(pipeline, "@", fmt.Sprint(p.sent.Add(1))), ";")...) {
		if strings.HasPrefix(reply, "-") {
			p.t.Errorf("%s: %s", pipeline, reply)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, c)
	return float64(time.Since(start)) / float64(20*time.Millisecond)
}

// alone is request at an idle cluster.
func (p *tripCounter) alone(pipeline string) float64 {
	time.Sleep(200 * time.Millisecond)
	return p.request(pipeline)
}

// atRate sends n requests at random times, and returns the sorted round trips of the last two thirds.
func (p *tripCounter) atRate(pipeline string, perSecond, n int) []float64 {
	var requests sync.WaitGroup
	trips, rng := make([]float64, n), rand.New(rand.NewPCG(1, uint64(perSecond)))
	for i := range n {
		requests.Go(func() { trips[i] = p.request(pipeline) })
		time.Sleep(time.Duration(rng.ExpFloat64() * float64(time.Second) / float64(perSecond)))
	}
	requests.Wait()
	return slices.Sorted(slices.Values(trips[n/3:]))
}

const msetAcross = "MSET {a}@ v {b}@ v {c}@ v"

func tenSets(options string) string {
	var lines []string
	for i := range 10 {
		lines = append(lines, fmt.Sprintf("SET {%c}@-%d v%s", 'a'+i%3, i, options))
	}
	return strings.Join(lines, ";")
}

// docs/internals/transactions.md has these counts.
func TestRoundTripsAcrossGroups(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		p := &tripCounter{sharded: newDistant(t)}
		p.request(msetAcross) // these open the connections between the nodes
		p.request("SET b 0")
		for _, x := range []struct {
			pipeline    string
			alone, busy float64
		}{
			{msetAcross, 3, 5.8},
			{tenSets(""), 3, 5.8},
			{tenSets(" EX 3600"), 3, 5.8},
			{"MULTI;HINCRBY {a}h@ f 1;HINCRBY {b}h@ f 1;HINCRBY {c}h@ f 1;EXEC", 4, 7.2},
			{"EVAL|redis.call('incr', KEYS[1]) return redis.call('lpush', KEYS[2], 1)|2|{a}id|{b}jobs", 4, 7.2},
		} {
			alone, busy := p.alone(x.pipeline), p.atRate(x.pipeline, 300, 450)
			if median := busy[len(busy)/2]; alone > x.alone+0.05 || median > x.busy+0.1 {
				t.Errorf("%.40s takes %.2f round trips alone and %.2f when busy, want %v and %v", x.pipeline, alone, median, x.alone, x.busy)
			}
		}
		p.request("MSET a 1 b 1 c 1")
		if trips := p.alone("DEL a b c"); trips > 4.05 {
			t.Errorf("DEL takes %.2f round trips", trips)
		}
		// What follows a write waits for its resolve step, but no longer than a later reply would have taken.
		for next, most := range map[string]float64{"GET b": 5, "MGET a b c": 6, "SET b 2": 5, "MSET a 2 b 2 c 2": 8} {
			if trips := p.alone("MSET a 1 b 1 c 1") + p.request(next); trips > most+0.15 {
				t.Errorf("MSET and %s take %.2f round trips, want %v", next, trips, most)
			}
		}
	})
}

func TestWritesOfOtherSlotsDoNotWaitForSteps(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		p := &tripCounter{sharded: newDistant(t)}
		set := "SET {" + p.keyBeside("a") + "}@ v"
		p.atRate(set, 20, 9) // the window opens when it knows the usual time of a batch
		var transactions sync.WaitGroup
		defer transactions.Wait()
		transactions.Go(func() { p.atRate(msetAcross, 100, 300) })
		if worst := slices.Max(p.atRate(set, 50, 120)); worst > 1.3 {
			t.Errorf("a SET takes up to %.2f round trips", worst)
		}
	})
}

// The state machine would refuse a write that follows a prepare step, and with it the rest of its entry.
func TestWriteOfALockedSlotWaitsForTheStepInFlight(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		p := &tripCounter{sharded: newDistant(t)}
		p.atRate("SET {a}@ 1", 20, 12) // the window opens
		time.Sleep(time.Second)
		g := p.list[0].cluster.Group(p.groupOf("a"))
		before := g.State().Applied()
		var transaction sync.WaitGroup
		transaction.Go(func() { p.request("MSET a 1 b 1") })
		time.Sleep(5 * time.Millisecond)
		p.dial(p.list[0]).want("INCR a", ":2")
		transaction.Wait()
		if entries := g.State().Applied() - before; entries != 3 {
			t.Errorf("two steps and a write have taken %d entries", entries)
		}
	})
}
