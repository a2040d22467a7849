package main

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file runs the clients of `standalone`: redis-benchmark, and the workloads of applications.js.

//go:embed applications.js
var applicationsScript string

// applications are the workloads of applications.js, each with its number of clients or the size of its backlog.
var applications = list{
	"limiter:64", "hotlimiter:64", "hotlimiter:1", "multi:64", "nomulti:64", "blmove:1000", "lmove:1000", "blmove:16",
	"bulladd:32", "bullprocess:32", "transfer:64", "transfer:1",
}

// bullMQ is where `npm ci` installs the library.
const bullMQ = "../queues/testdata/node_modules"

func isApplication(op string) bool {
	name, _, _ := strings.Cut(op, ":")
	return slices.ContainsFunc(applications, func(known string) bool { return strings.HasPrefix(known, name+":") })
}

// benchmarkRun is one run of a client. Processor times are in microseconds for an operation.
type benchmarkRun struct {
	rate                 float64
	busiest, all, client float64
}

// processorTimes returns the processor time of each server since before, which may be nil.
func (c *contender) processorTimes(before []time.Duration) (times []time.Duration) {
	for i, pid := range c.pids() {
		if times = append(times, cpuTime(pid)); before != nil {
			times[i] -= before[i]
		}
	}
	return times
}

func newBenchmarkRun(rate float64, operations int, client time.Duration, servers []time.Duration) benchmarkRun {
	each := func(d time.Duration) float64 { return float64(d.Microseconds()) / float64(operations) }
	r := benchmarkRun{rate: rate, busiest: each(slices.Max(servers)), client: each(client)}
	for _, d := range servers {
		r.all += each(d)
	}
	return r
}

func (c *contender) redisBenchmark(ctx context.Context, op string, clients, requests int) (benchmarkRun, error) {
	_, port, _ := net.SplitHostPort(c.addr)
	test, depth, _ := strings.Cut(op, ":")
	cmd := exec.CommandContext(ctx, "redis-benchmark", "--csv", "-p", port, "-t", test, //nolint:gosec // the user's flags
		"-P", cmp.Or(depth, "1"), "-c", strconv.Itoa(clients), "-n", strconv.Itoa(requests), "-r", "100000", "-d", "100")
	before := c.processorTimes(nil)
	output, err := cmd.Output()
	if err != nil {
		return benchmarkRun{}, fmt.Errorf("redis-benchmark, %s at %s: %w", op, c.label, errors.Join(err, c.alive()))
	}
	servers := c.processorTimes(before)
	rows, err := csv.NewReader(strings.NewReader(string(output))).ReadAll()
	if err != nil || len(rows) != 2 || len(rows[1]) < 2 {
		return benchmarkRun{}, fmt.Errorf("redis-benchmark has printed %q for %s", output, op)
	}
	rate, err := strconv.ParseFloat(rows[1][1], 64)
	return newBenchmarkRun(rate, requests, cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), servers), err
}

// application runs a workload of applications.js. The preparation of its data is not measured.
func (c *contender) application(ctx context.Context, op string, duration time.Duration) (benchmarkRun, error) {
	_, port, _ := net.SplitHostPort(c.addr)
	name, size, _ := strings.Cut(op, ":")
	cmd := exec.CommandContext(ctx, "node", "-", name, cmp.Or(size, "1"), port, fmt.Sprint(duration.Seconds())) //nolint:gosec // as above
	cmd.Stdin, cmd.Stderr = strings.NewReader(applicationsScript), os.Stderr
	cmd.Env = append(os.Environ(), "NODE_PATH="+cmp.Or(os.Getenv("NODE_PATH"), bullMQ))
	output, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return benchmarkRun{}, fmt.Errorf("%s needs Node.js: %w", op, err)
	}
	var result struct {
		Operations            int
		Seconds, Microseconds float64
	}
	lines := json.NewDecoder(output)
	began := lines.Decode(&result)
	before := c.processorTimes(nil)
	ended := lines.Decode(&result)
	servers := c.processorTimes(before)
	if err := cmp.Or(cmd.Wait(), began, ended); err != nil {
		return benchmarkRun{}, fmt.Errorf("%s at %s (for BullMQ run `npm ci` in tests/queues/testdata): %w",
			op, c.label, errors.Join(err, c.alive()))
	}
	client := time.Duration(result.Microseconds) * time.Microsecond
	return newBenchmarkRun(float64(result.Operations)/result.Seconds, result.Operations, client, servers), nil
}
