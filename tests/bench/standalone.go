package main

import (
	"context"
	"encoding/csv"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

type standaloneOptions struct {
	ops, others   list
	groups        numbers
	runs, clients int
	duration      time.Duration
	redis         bool
}

func (o *standaloneOptions) add(f *flag.FlagSet) {
	o.ops, o.groups = list{"SET", "GET", "SET:16", "GET:16", "LPUSH:16", "HSET:16", "ZADD:16"}, numbers{1, manyGroups}
	f.Var(&o.ops, "ops", "tests of redis-benchmark; :16 asks for pipelines of 16")
	f.Var(&o.groups, "groups", "numbers of groups")
	f.Var(&o.others, "others", "other raftkv programs to compare with")
	f.BoolVar(&o.redis, "redis", true, "measure redis-server, too")
	f.IntVar(&o.runs, "runs", 5, "how often everything is measured")
	f.IntVar(&o.clients, "clients", 64, "number of clients")
	f.DurationVar(&o.duration, "duration", 2*time.Second, "about how long each measurement takes")
}

// startupTime is how long a new replica records changes for watchers that it may not know of yet.
const startupTime = 6 * time.Second

// contender is a system at the one address that redis-benchmark uses.
type contender struct {
	system
	addr string
	base *contender // the denominator of its ratio, or nil
	runs []benchmarkRun
}

// benchmarkRun is one run of redis-benchmark. Processor times are in microseconds for a command.
type benchmarkRun struct {
	rate                 float64
	busiest, all, client float64
}

// standalone measures what redis-benchmark gets from the standalone port of one node, beside redis-server.
func standalone(ctx context.Context, args []string, out io.Writer) error {
	var o standaloneOptions
	l, err := labFor(ctx, "standalone", args, o.add)
	if err != nil {
		return err
	}
	defer l.close()
	all, err := l.contenders(ctx, &o)
	if err != nil {
		return err
	}
	if err := sleep(ctx, startupTime); err != nil {
		return err
	}
	fmt.Fprintln(out, "| test | system | a second | ratio | to | us of the busiest node | of all nodes | cores in use |")
	fmt.Fprintln(out, "|---|---|---|---|---|---|---|---|")
	for _, op := range o.ops {
		note("%s", op)
		if err := o.measure(ctx, all, op); err != nil {
			return err
		}
		for _, c := range all {
			c.writeRow(out, op)
		}
	}
	return nil
}

// contenders starts all systems. The first cluster is compared with redis-server, those with more groups with the first,
// and those of other programs with their counterparts.
func (l *lab) contenders(ctx context.Context, o *standaloneOptions) (all []*contender, _ error) {
	var base *contender
	if o.redis {
		s, err := l.system(ctx, redisName)
		if err != nil {
			return nil, err
		}
		base = &contender{system: s, addr: localAddr(s.(*redis).port)}
		all = append(all, base)
	}
	for i, groups := range o.groups {
		name := fmt.Sprintf("groups=%d", groups)
		own, err := l.standaloneCluster(ctx, name, l.binary, groups, base)
		if err != nil {
			return nil, err
		}
		if all = append(all, own); i == 0 {
			base = own
		}
		for _, program := range o.others {
			other, err := l.standaloneCluster(ctx, name+" "+filepath.Base(program), program, groups, own)
			if err != nil {
				return nil, err
			}
			all = append(all, other)
		}
	}
	return all, nil
}

// standaloneCluster starts a cluster. Its address is that of the leader if there is only one.
func (l *lab) standaloneCluster(ctx context.Context, name, program string, groups int, base *contender) (*contender, error) {
	program, err := filepath.Abs(program)
	if err != nil {
		return nil, err
	}
	r, err := newRaftkv(name, filepath.Join(l.dir, name), program, &l.ports, nodes, groups, nil)
	if err != nil {
		return nil, err
	}
	l.made = append(l.made, r)
	port, err := l.ports.take(nodes)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(r.cluster.Standalone(port), r.start(ctx), r.spread(ctx, groups)); err != nil {
		return nil, err
	}
	leader, err := r.leader(ctx)
	return &contender{system: r, addr: localAddr(port + leader), base: base}, err
}

// measure lets the contenders take turns. A first run of each warms it up, and sizes the others.
func (o *standaloneOptions) measure(ctx context.Context, all []*contender, op string) error {
	requests := make([]int, len(all))
	for i, c := range all {
		first, err := c.benchmark(ctx, op, o.clients, 1000*o.clients)
		if err != nil {
			return err
		}
		requests[i], c.runs = int(first.rate*o.duration.Seconds()), nil
	}
	for run := range o.runs {
		for i := range all {
			at := (i + run) % len(all)
			result, err := all[at].benchmark(ctx, op, o.clients, requests[at])
			if err != nil {
				return err
			}
			all[at].runs = append(all[at].runs, result)
		}
	}
	return nil
}

func (c *contender) benchmark(ctx context.Context, op string, clients, requests int) (r benchmarkRun, _ error) {
	if err := awaitQuiet(ctx); err != nil {
		return r, err
	}
	_, port, _ := net.SplitHostPort(c.addr)
	test, depth, pipelined := strings.Cut(op, ":")
	if !pipelined {
		depth = "1"
	}
	cmd := exec.CommandContext(ctx, "redis-benchmark", "--csv", "-p", port, "-t", test, "-P", depth, //nolint:gosec // the user's flags
		"-c", strconv.Itoa(clients), "-n", strconv.Itoa(requests), "-r", "100000", "-d", "100")
	pids := c.pids()
	times := make([]time.Duration, len(pids))
	for i, pid := range pids {
		times[i] = -cpuTime(pid)
	}
	output, err := cmd.Output()
	if err != nil {
		return r, fmt.Errorf("redis-benchmark, %s at %s: %w", op, c.name(), errors.Join(err, c.alive()))
	}
	each := func(d time.Duration) float64 { return float64(d.Microseconds()) / float64(requests) }
	for i, pid := range pids {
		times[i] += cpuTime(pid)
		r.all += each(times[i])
	}
	r.busiest, r.client = each(slices.Max(times)), each(cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
	rows, err := csv.NewReader(strings.NewReader(string(output))).ReadAll()
	if err != nil || len(rows) != 2 || len(rows[1]) < 2 {
		return r, fmt.Errorf("redis-benchmark has printed %q for %s", output, op)
	}
	r.rate, err = strconv.ParseFloat(rows[1][1], 64)
	return r, err
}

func (c *contender) writeRow(out io.Writer, op string) {
	of := func(value func(run int, r benchmarkRun) float64) spread {
		values := make([]float64, len(c.runs))
		for i, r := range c.runs {
			values[i] = value(i, r)
		}
		return spreadOf(values)
	}
	ratio, base := "", ""
	if c.base != nil {
		ratio, base = of(func(i int, r benchmarkRun) float64 { return r.rate / c.base.runs[i].rate }).text(twoDigits), c.base.name()
	}
	fmt.Fprintf(out, "| %s | %s | %s | %s | %s | %.1f | %.1f | %.2f |\n", op, c.name(),
		count(of(func(_ int, r benchmarkRun) float64 { return r.rate }).median), ratio, base,
		of(func(_ int, r benchmarkRun) float64 { return r.busiest }).median,
		of(func(_ int, r benchmarkRun) float64 { return r.all }).median,
		of(func(_ int, r benchmarkRun) float64 { return (r.all + r.client) * r.rate / 1e6 }).median)
}
