package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"time"

	"raftkv/kv/redis/resp"
)

// longList prints what a very long list costs its user, and a small client next to it.
func longList(ctx context.Context, args []string, out io.Writer) error {
	elements, runs, duration := 10_000_000, 5, 3*time.Second
	lab, err := labFor(ctx, "large", args, func(f *flag.FlagSet) {
		f.IntVar(&elements, "elements", elements, "length of the list")
		f.IntVar(&runs, "runs", runs, "how often everything is measured")
		f.DurationVar(&duration, "duration", duration, "how long each measurement takes")
	})
	if err != nil {
		return err
	}
	defer lab.close()
	s, err := lab.system(ctx, raftkvWAL)
	if err != nil {
		return err
	}
	note("push %d elements", elements)
	for list, n := range map[string]int{"short": 1000, "long": elements} {
		push := append([]string{"RPUSH", list}, slices.Repeat([]string{"%s"}, 1000)...)
		if err := (crowd{2, 1}).fill(ctx, s, words(push...), n/1000); err != nil {
			return err
		}
	}
	cases := []*smallClient{{name: "a list of 1000", list: "short"}, {name: fmt.Sprint("a list of ", elements), list: "long"}, {name: "a list of 1000, after DEL of a long one", list: "short", deletes: true}}
	for run := range runs {
		note("run %d of %d", run+1, runs)
		for turn := range cases {
			if err := cases[(turn+run)%len(cases)].measure(ctx, s, duration); err != nil {
				return err
			}
		}
	}
	fmt.Fprintln(out, "| 4 clients push and pop at | a second | processor time, us | another client's SET and GET: p50, ms | p99.9 | x the first |\n|---|---|---|---|---|---|")
	for _, c := range cases {
		fmt.Fprintf(out, "| %s | %s | %.0f | %s | %s | %s |\n", c.name, count(spreadOf(c.rates).median), spreadOf(c.cpus).median,
			ms(c.wait(0.5)), ms(c.wait(0.999)), ratio(int64(c.wait(0.999)), int64(cases[0].wait(0.999))))
	}
	return nil
}

// smallClient is a small client next to others that push and pop.
type smallClient struct {
	name, list  string
	deletes     bool // a copy of the long list goes when each measurement begins
	rates, cpus []float64
	waits       []time.Duration
}

func (b *smallClient) wait(share float64) time.Duration {
	slices.Sort(b.waits)
	return b.waits[int(share*float64(len(b.waits)))]
}

func (b *smallClient) measure(ctx context.Context, s system, duration time.Duration) error {
	c, err := callLeader(ctx, s)
	if err != nil {
		return err
	}
	defer c.Close()
	commands := [][]byte{resp.AppendCommand(nil, "SET", "small", hundredBytes), resp.AppendCommand(nil, "GET", "small")}
	first := commands[0]
	if b.deletes {
		if err := cmp.Or(c.ask(resp.AppendCommand(nil, "COPY", "long", "{long}copy"), 1), sleep(ctx, duration)); err != nil {
			return err
		}
		first = resp.AppendCommand(nil, "DEL", "{long}copy")
	}
	var small sync.WaitGroup
	var failed error
	small.Go(func() {
		for n, next, end := 0, first, time.Now().Add(duration); failed == nil && time.Now().Before(end); next = commands[n%2] {
			start := time.Now()
			failed = c.ask(next, 1)
			b.waits = append(b.waits, time.Since(start))
			n++
		}
	})
	push, pop := words("LPUSH", b.list, "%s"), words("RPOP", b.list)
	p, err := crowd{4, 1}.pace(ctx, s, func(dst []byte, n int) []byte { return [2]commandFunc{push, pop}[n%2](dst, n) }, 0, duration)
	small.Wait()
	b.rates, b.cpus = append(b.rates, p.rate), append(b.cpus, float64(p.cpu)/1e3)
	return cmp.Or(err, failed)
}

// waiters prints what clients cost that wait in BLPOP.
func waiters(ctx context.Context, args []string, out io.Writer) error {
	most, duration := 10_000, 5*time.Second
	lab, err := labFor(ctx, "waiters", args, func(f *flag.FlagSet) {
		f.IntVar(&most, "clients", most, "how many clients wait")
		f.DurationVar(&duration, "duration", duration, "how long each measurement takes")
	})
	if err != nil {
		return err
	}
	defer lab.close()
	s, err := lab.system(ctx, raftkvWAL, "--max-clients="+strconv.Itoa(most+1000))
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "| clients that wait | % of a core at rest | memory of the largest node | processor time of a SET, us | of a job, us |\n|---|---|---|---|---|")
	var workers sync.WaitGroup
	defer workers.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	addr, err := leaderAddr(ctx, s)
	if err != nil {
		return err
	}
	have := 0
	for _, want := range []int{10, most} {
		for ; have < want; have++ {
			c, err := callAt(ctx, addr)
			if err != nil {
				return cmp.Or(context.Cause(ctx), err)
			}
			context.AfterFunc(ctx, func() { c.Close() })
			workers.Go(func() {
				for pop := resp.AppendCommand(nil, "BLPOP", "jobs", "0"); ctx.Err() == nil; {
					if err := c.ask(pop, 1); err != nil {
						stop(fmt.Errorf("a waiting client: %w", err))
					}
				}
			})
		}
		line, err := whileTheyWait(ctx, s, duration)
		if err := cmp.Or(context.Cause(ctx), err); err != nil {
			return err
		}
		fmt.Fprintf(out, "| %d | %s |\n", want, line)
	}
	return nil
}

// whileTheyWait measures a system at rest, with other keys written, and with jobs for those who wait.
func whileTheyWait(ctx context.Context, s system, duration time.Duration) (line string, err error) {
	if err := sleep(ctx, duration); err != nil { // until all have come
		return "", err
	}
	before := cpuTime(s.pids()...)
	if err := sleep(ctx, duration); err != nil {
		return "", err
	}
	idle := cpuTime(s.pids()...) - before
	each, err := memoryOf(s)
	if err != nil {
		return "", err
	}
	set, err := crowd{16, 1}.pace(ctx, s, words("SET", "key:%d", hundredBytes).among(1000), 0, duration)
	if err != nil {
		return "", err
	}
	job, err := crowd{1, 1}.pace(ctx, s, words("RPUSH", "jobs", "%d"), 0, duration)
	return fmt.Sprintf("%.1f | %s MiB | %d | %d", 100*idle.Seconds()/duration.Seconds(), mib(slices.Max(each)), set.cpu.Microseconds(), job.cpu.Microseconds()), err
}
