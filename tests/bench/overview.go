package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"time"
)

// overview has the measurements behind a table: the whole one in README.md with its picture, or the summary in docs/performance.md.
type overview struct {
	Summary      bool          `json:"summary,omitempty"`
	Conditions   conditions    `json:"conditions"`
	Load         load          `json:"load"`
	Runs         int           `json:"runs"`
	Systems      []string      `json:"systems"`
	Measurements []measurement `json:"measurements"`
	Footprints   []footprint   `json:"footprints,omitempty"` // a summary has none
}

// footprint is what a system's keys cost it.
type footprint struct {
	System   string          `json:"system"`
	Key      float64         `json:"memory_bytes_per_key"` // of the node that takes most
	Restarts []time.Duration `json:"restart_ns"`           // from the start of all nodes to the first read
}

// The points of an overview, besides the comparison's.
var (
	overviewSystems = []string{raftkvWAL, minimalName, dragonboatName, etcdName, natsName, redisName}
	overviewClients = []int{1, 16, 64, 256, 1000}
	valueSizes      = []int{1000, 10_000, 100_000, 1_000_000}
	fixedRates      = []float64{2000, 20_000} // all systems bear the first
)

// The systems and the points of a summary.
var (
	summarySystems = []string{raftkvWAL, minimalName, etcdName, redisName}
	summaryPoints  = []point{
		{Op: "SET", Clients: 1, Pipeline: 1},
		{Op: "SET", Clients: 64, Pipeline: 1},
		{Op: "SET", Clients: 1000, Pipeline: 1},
		{Op: "SET", Clients: pipelinedClients, Pipeline: pipelineDepth},
		{Op: "GET", Clients: 1, Pipeline: 1},
		{Op: "GET", Clients: 64, Pipeline: 1},
		{Op: "GET", Clients: pipelinedClients, Pipeline: pipelineDepth},
		{Op: "SET", Clients: rateClients, Pipeline: 1, Due: fixedRates[0]},
	}
)

const (
	valueClients = 16 // that write values of each size
	rateClients  = 64 // that share a fixed rate
	// rateLonger is how many times as long a fixed rate takes: one operation of a thousand counts.
	rateLonger = 2
)

// After quickTime a quick overview repeats nothing: on a slow machine the last points are measured fewer times.
// An explicit -runs has no such limit.
const quickTime = 12 * time.Minute

type overviewOptions struct {
	common
	load
	systems             list
	runs, restarts      int
	idle                time.Duration
	until               time.Time // no point is measured again after that; zero: no limit
	results, root       string
	summary             bool
	quick, draw, update bool
}

func (o *overviewOptions) add(f *flag.FlagSet) {
	o.common.add(f)
	f.Var(&o.systems, "systems",
		fmt.Sprintf("which systems, separated by commas (default: %v; %v with -summary)", overviewSystems, summarySystems))
	f.BoolVar(&o.summary, "summary", false, "only the table of docs/performance.md, in 6 minutes: three runs of 2s, 100,000 keys")
	f.BoolVar(&o.quick, "quick", false, "12 minutes instead of an hour: one second a measurement, two runs, half as many keys")
	f.StringVar(&o.results, "results", "", "file for all measurements (default: results.json; summary.json with -summary)")
	f.BoolVar(&o.draw, "draw", false, "measure nothing: take the measurements from -results")
	f.BoolVar(&o.update, "update", false, "write the table into tests/bench/README.md; with -summary, into the manual")
	f.StringVar(&o.root, "root", "../..", "root of the repository, for -update")
	f.IntVar(&o.runs, "runs", 0, "how often everything is measured (default: 5; 2 with -quick)")
	f.DurationVar(&o.Duration, "duration", 0, "how long each measurement takes (default: 3s; 1s with -quick)")
}

// sizes sets how much is measured.
func (o *overviewOptions) sizes() {
	o.Value, o.Keys, o.Warmup, o.restarts, o.idle = 100, 1_000_000, 500*time.Millisecond, 5, 30*time.Second
	runs, duration := 5, 3*time.Second
	systems, results := overviewSystems, "results.json"
	switch {
	case o.summary:
		o.Keys, runs, duration = 100_000, 3, 2*time.Second
		systems, results = summarySystems, "summary.json"
	case o.quick:
		o.Keys, o.Warmup, o.restarts, o.idle = 500_000, 250*time.Millisecond, 2, 5*time.Second
		runs, duration = 2, time.Second
		if o.runs == 0 {
			o.until = time.Now().Add(quickTime)
		}
	}
	o.runs, o.Duration = cmp.Or(o.runs, runs), cmp.Or(o.Duration, duration)
	o.results = cmp.Or(o.results, results)
	if len(o.systems) == 0 {
		o.systems = systems
	}
}

// table measures all systems at all points and prints one table.
func table(ctx context.Context, args []string, out io.Writer) error {
	var o overviewOptions
	if err := parse("table", o.add, args); err != nil {
		return err
	}
	if o.summary && o.quick {
		return errors.New("-quick shortens the whole table, and does not go with -summary")
	}
	o.sizes()
	var v *overview
	var err error
	if o.draw {
		v, err = readOverview(o.results)
	} else if v, err = measureOverview(ctx, o); v != nil {
		err = errors.Join(err, v.write(o.results)) // also what an interrupted run has measured
	}
	if err != nil {
		return err
	}
	v.writeTable(out)
	if o.update {
		return v.update(o.root)
	}
	return nil
}

func readOverview(path string) (*overview, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	v := &overview{}
	if err := json.Unmarshal(b, v); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return v, nil
}

func (v *overview) write(path string) error {
	b, err := json.MarshalIndent(v, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(b, '\n'), 0o644)
}

// points lists the rows of the table.
func (v *overview) points() []point {
	if v.Summary {
		return summaryPoints
	}
	return overviewPoints()
}

// overviewPoints lists what is measured for the whole table.
func overviewPoints() []point {
	out, _ := points([]string{"set", "get", "pipelined"}, overviewClients) // these operations exist
	for _, rate := range fixedRates {
		out = append(out, point{Op: "SET", Clients: rateClients, Pipeline: 1, Due: rate}, point{Op: "GET", Clients: rateClients, Pipeline: 1, Due: rate})
	}
	for _, size := range valueSizes {
		out = append(out, point{Op: "SET", Clients: valueClients, Pipeline: 1, Value: size})
	}
	return out
}

func measureOverview(ctx context.Context, o overviewOptions) (*overview, error) {
	l, err := newLab(ctx, o.dir, o.raftkv)
	if err != nil {
		return nil, err
	}
	defer l.close()
	v := &overview{Summary: o.summary, Load: o.load, Runs: o.runs}
	if v.Conditions, err = look(l); err != nil {
		return nil, err
	}
	var systems []system
	for i, name := range o.systems {
		if _, err := exec.LookPath("redis-server"); name == redisName && err != nil {
			note("redis-server is not installed and is left out")
			continue
		}
		note("system %d of %d: %s: start, write %d keys", i+1, len(o.systems), name, o.Keys)
		s, f, err := settle(ctx, l, name, o)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			note("%s is left out: %v", name, err)
			for _, made := range slices.Clone(l.made) {
				if !slices.Contains(systems, made) {
					l.drop(made)
				}
			}
			continue
		}
		systems, v.Systems = append(systems, s), append(v.Systems, name)
		if !o.summary {
			note("%s: %.0f bytes a key, restarts in %v", name, f.Key, f.Restarts)
			v.Footprints = append(v.Footprints, f)
		}
	}
	if len(systems) == 0 {
		return nil, errors.New("no system serves")
	}
	v.Measurements, err = takeTurns(ctx, systems, schedule(v.points(), o.runs), o)
	return v, err
}

// settle starts a system, fills it with keys, measures what they cost (not for a summary) and leaves it paused.
func settle(ctx context.Context, l *lab, name string, o overviewOptions) (s system, f footprint, err error) {
	if s, err = l.system(ctx, name); err != nil {
		return nil, f, err
	}
	f.System = name
	before, err := memoryOf(s)
	if err != nil {
		return nil, f, err
	}
	if err := fill(ctx, s, o.load); err != nil {
		return nil, f, err
	}
	if o.summary {
		return s, f, rest(ctx, s)
	}
	if err := sleep(ctx, o.idle); err != nil {
		return nil, f, err
	}
	after, err := memoryOf(s)
	if err != nil {
		return nil, f, err
	}
	f.Key = float64(slices.Max(after)-slices.Max(before)) / float64(o.Keys)
	for range o.restarts {
		took, err := restartOnce(ctx, s)
		if err != nil {
			return nil, f, err
		}
		f.Restarts = append(f.Restarts, took)
	}
	if err := serving(ctx, s); err != nil {
		return nil, f, err
	}
	return s, f, rest(ctx, s)
}

// step is one run of one point.
type step struct {
	point
	run int
}

// schedule puts all runs of an overview's points in order. Large values come after the last run of the
// others: they stay in the state, and would make it more than half as large again.
func schedule(points []point, runs int) []step {
	var small, large []step
	for run := range runs {
		for _, p := range points {
			if p.Value > 0 {
				large = append(large, step{p, run})
			} else {
				small = append(small, step{p, run})
			}
		}
	}
	return append(small, large...)
}

// takeTurns measures all points as interleave does. A system that fails at one is left out there.
func takeTurns(ctx context.Context, systems []system, todo []step, o overviewOptions) ([]measurement, error) {
	var out []measurement
	start := time.Now()
	for at, p := range todo {
		if p.run > 0 && !o.until.IsZero() && time.Now().After(o.until) {
			note("the time is over: %s %s is not measured again", p.Op, p.label())
			continue
		}
		l := o.load
		if p.Due > 0 {
			l.Duration *= rateLonger
		}
		for i := range systems {
			s := systems[(i+p.run)%len(systems)]
			if p.Pipeline > 1 && !s.pipelines() {
				continue
			}
			m, err := turn(ctx, s, l, p.point)
			if ctx.Err() != nil {
				return out, ctx.Err()
			}
			if err != nil {
				note("%s %s at %s is left out: %v", p.Op, p.label(), s.name(), err)
				continue
			}
			m.Run = p.run
			out = append(out, m)
			note("%s %s %s: %s/s, p99 %s ms%s", p.Op, p.label(), s.name(), count(m.Rate), ms(m.P99), failures(m))
		}
		done := at + 1
		note("%d of %d points; about %v left", done, len(todo), (time.Since(start) * time.Duration(len(todo)-done) / time.Duration(done)).Round(time.Second))
	}
	return out, nil
}
