package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"path/filepath"
	"time"
)

type standaloneOptions struct {
	ops, others     list
	groups          numbers
	runs, clients   int
	duration        time.Duration
	redis, follower bool
}

func (o *standaloneOptions) add(f *flag.FlagSet) {
	o.ops, o.groups = list{"SET", "GET", "SET:16", "GET:16", "LPUSH:16", "HSET:16", "ZADD:16"}, numbers{1, manyGroups}
	o.ops = append(o.ops, applications...)
	f.Var(&o.ops, "ops", "tests of redis-benchmark, where :16 asks for pipelines of 16, and workloads of applications.js with their sizes")
	f.Var(&o.groups, "groups", "numbers of groups")
	f.Var(&o.others, "others", "other raftkv programs to compare with")
	f.BoolVar(&o.redis, "redis", true, "measure redis-server, too")
	f.BoolVar(&o.follower, "follower", true, "measure one group at a follower's port, too")
	f.IntVar(&o.runs, "runs", 5, "how often everything is measured")
	f.IntVar(&o.clients, "clients", 64, "number of clients of redis-benchmark")
	f.DurationVar(&o.duration, "duration", 2*time.Second, "about how long each measurement takes")
}

// startupTime is how long a new replica records changes for watchers that it may not know of yet.
const startupTime = 6 * time.Second

// contender is a system at the one address that its clients use.
type contender struct {
	system
	label    string
	addr     string
	follower string     // the address of a follower, if there is one group
	base     *contender // the denominator of its ratio, or nil
	runs     []benchmarkRun
}

// standalone measures what redis-benchmark and applications get from the standalone port of one node, beside redis-server.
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

// contenders starts all systems. The first cluster is compared with redis-server, its follower and the clusters with more
// groups with the first, and those of other programs with their counterparts.
func (l *lab) contenders(ctx context.Context, o *standaloneOptions) (all []*contender, _ error) {
	var base *contender
	if o.redis {
		s, err := l.system(ctx, redisName)
		if err != nil {
			return nil, err
		}
		base = &contender{system: s, label: redisName, addr: localAddr(s.(*redis).port)}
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
		follower, withFollower := own.atFollower(own), groups == 1 && o.follower
		if withFollower {
			all = append(all, follower)
		}
		for _, program := range o.others {
			other, err := l.standaloneCluster(ctx, name+" "+filepath.Base(program), program, groups, own)
			if err != nil {
				return nil, err
			}
			all = append(all, other)
			if withFollower {
				all = append(all, other.atFollower(follower))
			}
		}
	}
	return all, nil
}

func (c *contender) atFollower(base *contender) *contender {
	return &contender{system: c.system, label: c.label + " follower", addr: c.follower, base: base}
}

// standaloneCluster starts a cluster. Its address is that of n1, which leads the groups 0 and 1.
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
	return &contender{system: r, label: name, addr: localAddr(port), follower: localAddr(port + 1), base: base}, r.orderLeaders(ctx)
}

// measure lets the contenders take turns. A first run of each warms it up, and sizes the others.
func (o *standaloneOptions) measure(ctx context.Context, all []*contender, op string) error {
	rates := make([]float64, len(all))
	for i, c := range all {
		first, err := o.run(ctx, c, op, 0)
		if err != nil {
			return err
		}
		rates[i], c.runs = first.rate, nil
	}
	for run := range o.runs {
		for i := range all {
			at := (i + run) % len(all)
			result, err := o.run(ctx, all[at], op, rates[at])
			if err != nil {
				return err
			}
			all[at].runs = append(all[at].runs, result)
		}
	}
	return nil
}

// run measures once. The number of requests follows from the rate of an earlier run, or is a first guess if that is 0.
func (o *standaloneOptions) run(ctx context.Context, c *contender, op string, rate float64) (benchmarkRun, error) {
	if err := awaitQuiet(ctx); err != nil {
		return benchmarkRun{}, err
	}
	if isApplication(op) {
		return c.application(ctx, op, o.duration)
	}
	return c.redisBenchmark(ctx, op, o.clients, cmp.Or(int(rate*o.duration.Seconds()), 1000*o.clients))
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
		ratio, base = of(func(i int, r benchmarkRun) float64 { return r.rate / c.base.runs[i].rate }).text(twoDigits), c.base.label
	}
	fmt.Fprintf(out, "| %s | %s | %s | %s | %s | %.1f | %.1f | %.2f |\n", op, c.label,
		count(of(func(_ int, r benchmarkRun) float64 { return r.rate }).median), ratio, base,
		of(func(_ int, r benchmarkRun) float64 { return r.busiest }).median,
		of(func(_ int, r benchmarkRun) float64 { return r.all }).median,
		of(func(_ int, r benchmarkRun) float64 { return (r.all + r.client) * r.rate / 1e6 }).median)
}
