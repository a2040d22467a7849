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
	fmt.Fprintln(out, "| clients that wait | % of a core at rest | memory of the largest node | processor time of a SET, us | of a job, us |")
	fmt.Fprintln(out, "|---|---|---|---|---|")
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
	return fmt.Sprintf("%.1f | %s MiB | %d | %d",
		100*idle.Seconds()/duration.Seconds(), mib(slices.Max(each)), set.cpu.Microseconds(), job.cpu.Microseconds()), err
}
