package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// This file measures the latency of raftkv, with three groups and with one, and of etcd, with a delay between their nodes.
// Clients have none.

// loneRequests is the number of requests that a single client makes in a run.
const loneRequests = 9

type latencyOptions struct {
	roundTrips numbers // ms
	runs, rate int
	duration   time.Duration
}

func (o *latencyOptions) add(f *flag.FlagSet) {
	o.roundTrips = numbers{4, 20}
	f.Var(&o.roundTrips, "rtt", "round trips between the nodes in ms, separated by commas")
	f.IntVar(&o.runs, "runs", 3, "how often everything is measured")
	f.IntVar(&o.rate, "rate", 300, "requests a second under load")
	f.DurationVar(&o.duration, "duration", 2*time.Second, "how long each measurement under load takes")
}

// latencyCell has a value in ns for each run of one system.
type latencyCell struct{ alone, p50, p99 []float64 }

func (c latencyCell) String() string {
	if len(c.alone) == 0 {
		return "- | - | -"
	}
	return fmt.Sprintf("%s | %s | %s", msOf(spreadOf(c.alone).median), spreadOf(c.p50).text(msOf), msOf(spreadOf(c.p99).median))
}

func latency(ctx context.Context, args []string, out io.Writer) error {
	var o latencyOptions
	l, err := labFor(ctx, "latency", args, o.add)
	if err != nil {
		return err
	}
	var d distance
	ctx, cancel := context.WithCancel(ctx)
	defer d.running.Wait()
	defer cancel()
	defer l.close()
	if o.runs < 1 || o.rate < 1 || o.duration <= 0 {
		return errors.New("-runs, -rate and -duration must be positive")
	}
	var clients latencyClients
	defer clients.close()
	if err := errors.Join(clients.startRaftkv(ctx, l, &d), clients.startEtcd(ctx, l, &d)); err != nil {
		return err
	}
	tables := make([]string, len(o.roundTrips))
	for _, row := range clients.rows() { // each row once for all distances, because the last one leaves the disks slow
		note("%s", row.title)
		for i, rtt := range o.roundTrips {
			roundTrip := time.Duration(rtt) * time.Millisecond
			d.roundTrip.Store(int64(roundTrip))
			cells, err := o.measureRow(ctx, row, roundTrip)
			if err != nil {
				return fmt.Errorf("%s, %v: %w", row.title, roundTrip, err)
			}
			tables[i] += fmt.Sprintf("| %s | %s | %s | %s |\n", row.title, cells[0], cells[1], cells[2])
		}
	}
	fmt.Fprintf(out, "In ms: one client alone, and p50 (lowest..highest of %d runs) and p99 at %d requests a second\n", o.runs, o.rate)
	for i, rtt := range o.roundTrips {
		fmt.Fprintf(out, "\n| %d ms apart | three groups: alone | p50 | p99 | one group: alone | p50 | p99 | etcd: alone | p50 | p99 |\n", rtt)
		fmt.Fprint(out, "|---|---|---|---|---|---|---|---|---|---|\n", tables[i])
	}
	return clients.checkLeaders(ctx)
}

// measureRow lets the three clusters take turns.
func (o *latencyOptions) measureRow(ctx context.Context, row latencyRow, roundTrip time.Duration) (cells [3]latencyCell, _ error) {
	if err := sleep(ctx, time.Second); err != nil { // heartbeats measure the new distance
		return cells, err
	}
	for range o.runs {
		if row.prepare != nil {
			if err := row.prepare(ctx, o.duration+4*loneRequests*roundTrip+time.Second); err != nil {
				return cells, err
			}
		}
		for i, do := range []timedRequest{row.raftkv, row.oneGroup, row.etcd} {
			if do == nil {
				continue
			}
			alone, err := timeAlone(ctx, do, 2*roundTrip)
			if err != nil {
				return cells, err
			}
			busy, err := o.timeUnderLoad(ctx, do)
			if err != nil {
				return cells, err
			}
			c := &cells[i]
			c.alone, c.p50, c.p99 = append(c.alone, alone), append(c.p50, busy[len(busy)/2]), append(c.p99, busy[len(busy)*99/100])
		}
	}
	return cells, nil
}

// timeAlone returns the median latency of one client that pauses before each request.
func timeAlone(ctx context.Context, do timedRequest, pause time.Duration) (float64, error) {
	var all []float64
	for range loneRequests {
		if err := sleep(ctx, pause); err != nil {
			return 0, err
		}
		took, err := do.since(ctx, time.Now())
		if err != nil {
			return 0, err
		}
		all = append(all, took)
	}
	return spreadOf(all).median, nil
}

// timeUnderLoad returns the sorted latencies of Poisson arrivals. No request waits for another, and each counts from when it was due.
func (o *latencyOptions) timeUnderLoad(ctx context.Context, do timedRequest) ([]float64, error) {
	timer, err := newExactTimer()
	if err != nil {
		return nil, err
	}
	defer timer.file.Close()
	n := max(1, int(o.duration.Seconds()*float64(o.rate)))
	all, failures, next := make([]float64, n), make([]error, n), time.Now()
	var requests sync.WaitGroup
	for i := 0; i < n && err == nil; i++ {
		due := next
		requests.Go(func() { all[i], failures[i] = do.since(ctx, due) })
		next = next.Add(time.Duration(rand.ExpFloat64() / float64(o.rate) * float64(time.Second)))
		err = cmp.Or(ctx.Err(), timer.sleepUntil(next))
	}
	requests.Wait()
	slices.Sort(all)
	return all, cmp.Or(err, cmp.Or(failures...))
}
