package scenario

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/shard"
)

const (
	writerValueBytes = 1000
	writerTimeout    = 5 * time.Second
	maxMeasurement   = time.Minute // all its latencies are kept
)

// writerStats collects the results of the writers during a measurement.
type writerStats struct {
	mu        sync.Mutex
	current   *measurement // nil between measurements
	firstRate float64
}

type measurement struct {
	latencies []time.Duration
	failed    int
}

func (w *writerStats) record(latency time.Duration, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch m := w.current; {
	case m == nil:
	case ok:
		m.latencies = append(m.latencies, latency)
	default:
		m.failed++
	}
}

func (w *writerStats) collectInto(m *measurement) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.current = m
}

// CheckSimulated returns an error if the scenario needs real processes. Writers do: they measure speed.
func (s *Scenario) CheckSimulated() error {
	if s.writersLine > 0 {
		return fmt.Errorf("%s:%d: the `writers` statement cannot run in the simulator: use `raftkv run` without --sim", s.Name, s.writersLine)
	}
	return nil
}

// parseWriters's statement starts clients that write without a pause until the scenario ends. Nothing judges their keys.
func (p *parser) parseWriters(args []word) (action, error) {
	if len(args) != 2 {
		return nil, errSyntax
	}
	if p.writersLine > 0 {
		return nil, errors.New("duplicate `writers` statement: a scenario may have only one")
	}
	if p.depth > 1 {
		return nil, errors.New("the `writers` statement must be on a line of its own")
	}
	p.writersLine = p.line
	ranges, errSlots := shard.ParseRanges(args[0].text)
	clients, err := parseNumber(args[1].text, 1, maxClients)
	if errSlots == nil && len(ranges) == 0 {
		return nil, errSyntax
	}
	return actionFunc(func(_ context.Context, e *env) (string, error) {
		slots := slices.Collect(shard.Each(ranges))
		for i := range clients {
			e.timers.Go(func() { e.keepWriting(e.timersCtx, slots, rand.New(rand.NewPCG(e.scenario.Seed, uint64(i)))) })
		}
		if len(e.faults.lines(func(a *activeFault) bool { return a.kind == faultinject.Bandwidth })) > 0 {
			return "the links are limited, to stand for separate machines", nil
		}
		return "", nil
	}), errors.Join(errSlots, err)
}

// keepWriting is one cluster client. The latency of a write includes its redirects.
func (r *Runner) keepWriting(ctx context.Context, slots []uint16, rng *rand.Rand) {
	homes, conns, value := make(map[uint16]string), make(map[string]*nodeclient.Conn), strings.Repeat("x", writerValueBytes)
	defer func() {
		for _, conn := range conns {
			conn.Close()
		}
	}()
	for ctx.Err() == nil {
		slot, start, ok := slots[rng.IntN(len(slots))], time.Now(), false
		if homes[slot] == "" {
			nodes := r.cluster.Nodes()
			homes[slot] = nodes[rng.IntN(len(nodes))].Redis
		}
		for addr := homes[slot]; addr != "" && time.Since(start) < writerTimeout; {
			reply, err := sendTo(ctx, conns, addr, "SET", "writers{"+shard.KeyOf(slot)+"}", value)
			homes[slot], ok = addr, err == nil && reply.Kind != kv.Error
			_, addr = nodeclient.OutcomeOf(reply, err)
		}
		r.writers.record(time.Since(start), ok)
		if !ok {
			delete(homes, slot)
			timing.Pause(ctx, trafficInterval)
		}
	}
}

// sendTo executes a command at a node. It keeps the working connections in conns.
func sendTo(ctx context.Context, conns map[string]*nodeclient.Conn, addr string, command ...string) (kv.Reply, error) {
	if conns[addr] == nil {
		conn, err := nodeclient.Redis{Name: "writers"}.Dial(addr)
		if err != nil {
			return kv.Reply{}, err
		}
		conns[addr] = conn
	}
	defer context.AfterFunc(ctx, conns[addr].Close)()
	reply, err := conns[addr].Do(writerTimeout, command)
	if err != nil {
		conns[addr].Close()
		delete(conns, addr)
	}
	return reply, err
}

// parseMeasure's statement has the rate and latency of the writers as its outcome.
func (p *parser) parseMeasure(args []word) (action, error) {
	if len(args) != 1 {
		return nil, errSyntax
	}
	if p.writersLine == 0 {
		return nil, errors.New("`measure` requires an earlier `writers` statement")
	}
	if p.depth > 1 {
		return nil, errors.New("the `measure` statement must be on a line of its own")
	}
	length, err := parseDuration(args[0].text)
	if err == nil && (length <= 0 || length > maxMeasurement) {
		err = errors.New("the duration of `measure` must be positive and at most a minute")
	}
	return actionFunc(func(ctx context.Context, e *env) (string, error) {
		m, start := new(measurement), time.Now()
		e.writers.collectInto(m)
		timing.Pause(ctx, length)
		e.writers.collectInto(nil)
		return e.writers.describe(m, time.Since(start)), context.Cause(ctx)
	}), err
}

// describe compares a measurement with the first one that had writes. Only the goroutine of Runner.Step calls it.
func (w *writerStats) describe(m *measurement, took time.Duration) string {
	n := len(m.latencies)
	rate := float64(n) / took.Seconds()
	text := fmt.Sprintf("%.0f writes/s", rate)
	if n > 0 {
		slices.Sort(m.latencies)
		text += fmt.Sprintf(", median %.1f ms, p99 %.1f ms", m.latencies[n/2].Seconds()*1000, m.latencies[n*99/100].Seconds()*1000)
	}
	if m.failed > 0 {
		text += fmt.Sprintf(", %d failed", m.failed)
	}
	if w.firstRate == 0 {
		w.firstRate = rate
		return text
	}
	return text + fmt.Sprintf(": %.2f times the first rate", rate/w.firstRate)
}
