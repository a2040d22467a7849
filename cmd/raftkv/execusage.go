package main

import (
	"fmt"
	"io"
	"slices"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/replication/faultinject"
)

const failUnusedFlag = "fail-unused-faults"

// reportUsage prints and returns how often the faults have fired. With --fail-unused-faults, an unused one is an error.
func (o *execOptions) reportUsage(out io.Writer, c *localcluster.Cluster) ([]faultinject.Usage, error) {
	all, err := readUsage(c)
	if err == nil && (len(all) > 0 || o.failUnused) {
		time.Sleep(2 * faultinject.UsageInterval) // until the last hits are in the logs
		all, err = readUsage(c)
	}
	unused := writeUsage(out, all, len(o.schedule.Classes) > 0)
	switch {
	case o.failUnused && err != nil:
		return all, fmt.Errorf("cannot determine whether the injected faults fired: %w", err)
	case o.failUnused && unused > 0:
		return all, fmt.Errorf("%s never fired", humanize.Count(unused, "injected fault"))
	case unused > 0:
		fmt.Fprintf(out, "raftkv: --%s makes this a failure\n", failUnusedFlag)
	}
	return all, nil
}

func readUsage(c *localcluster.Cluster) ([]faultinject.Usage, error) {
	logs, err := c.Logs()
	return faultinject.ReadUsage(logs...), err
}

// writeUsage prints one line per fault, with repetitions added up, and returns the number of unused faults. With random
// set, a schedule may have injected a timed fault many times, and only one of those injections has to fire.
func writeUsage(out io.Writer, all []faultinject.Usage, random bool) (unused int) {
	var lines []string
	repetitions := make(map[string][]faultinject.Usage)
	for _, u := range all {
		line := u.Line()
		if repetitions[line] == nil {
			lines = append(lines, line)
		}
		repetitions[line] = append(repetitions[line], u)
	}
	for _, line := range lines {
		fired, idle, same := 0, 0, repetitions[line]
		missed := faultinject.Usage{Fault: same[0].Fault}
		for _, u := range same {
			fired += u.Fired
		}
		for _, u := range same {
			if u.Fired == 0 && (fired == 0 || !random || u.Fault.For == 0) {
				idle, missed.Missed = idle+1, append(missed.Missed, u.Missed...)
			}
		}
		slices.Sort(missed.Missed)
		missed.Missed = slices.Compact(missed.Missed)
		byChance := missed.Fault.Chance > 0
		switch {
		case fired == 0 && byChance:
			fmt.Fprintf(out, "raftkv: %q fired 0 times; %s\n", line, missed.Instead())
		case fired == 0:
			fmt.Fprintf(out, "raftkv: warning: %q never fired; %s\n", line, missed.Instead())
		case idle == 0 || byChance:
			fmt.Fprintf(out, "raftkv: %q fired %s\n", line, humanize.Count(fired, "time"))
		default:
			fmt.Fprintf(out, "raftkv: warning: %q fired %s, but never after %d of its %d injections; %s\n", line,
				humanize.Count(fired, "time"), idle, len(same), missed.Instead())
		}
		if !byChance {
			unused += idle
		}
	}
	return unused
}
