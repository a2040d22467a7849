package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// titles are the systems' names in the table and the picture.
var titles = map[string]string{
	raftkvWAL: "raftkv", raftkvBolt: "raftkv with boltdb", minimalName: "minimal", dragonboatName: "dragonboat",
	etcdName: "etcd", natsName: "NATS KV", redisName: "redis-server",
}

// runs are all measurements of a point of a system.
func (v *overview) runs(system string, p point) (out cell) {
	for _, m := range v.Measurements {
		if m.System == system && m.point == p {
			out = append(out, m)
		}
	}
	return out
}

// rate returns the median of a system's operations a second at a point, 0 if there is none.
func (v *overview) rate(system string, p point) float64 {
	return v.runs(system, p).spread(func(m measurement) float64 { return m.Rate }).median
}

// quantiles are the latencies of a point with a fixed rate.
type quantiles struct{ p50, p99, p999 time.Duration }

// late returns a system's quantiles at a point with a fixed rate, and false if it did not keep up.
func (v *overview) late(system string, p point) (quantiles, bool) {
	c := v.runs(system, p)
	if len(c) == 0 || v.rate(system, p) < 0.95*p.Due {
		return quantiles{}, false
	}
	median := func(of func(measurement) time.Duration) time.Duration {
		return time.Duration(c.spread(func(m measurement) float64 { return float64(of(m)) }).median)
	}
	return quantiles{
		median(func(m measurement) time.Duration { return m.P50 }),
		median(func(m measurement) time.Duration { return m.P99 }),
		median(func(m measurement) time.Duration { return m.P999 }),
	}, true
}

// writeTable prints one row for each point and one column for each system, and then what the figures depend on.
func (v *overview) writeTable(out io.Writer) {
	row := func(name string, cell func(system string) string) {
		fmt.Fprintf(out, "| %s |", name)
		for _, s := range v.Systems {
			fmt.Fprintf(out, " %s |", cell(s))
		}
		fmt.Fprintln(out)
	}
	row("", func(system string) string { return titles[system] })
	fmt.Fprintln(out, "|---"+strings.Repeat("|---", len(v.Systems))+"|")
	for _, p := range v.points() {
		row(rowTitle(p), func(system string) string {
			if len(v.runs(system, p)) == 0 {
				return "-"
			}
			if p.Due == 0 {
				return v.runs(system, p).spread(func(m measurement) float64 { return m.Rate }).text(count)
			}
			l, ok := v.late(system, p)
			if !ok {
				return "too slow"
			}
			p99 := v.runs(system, p).latency(func(m measurement) time.Duration { return m.P99 })
			return fmt.Sprintf("%s, %s, %s", ms(l.p50), p99, ms(l.p999))
		})
	}
	if !v.Summary {
		v.writeCosts(row)
	}
	fmt.Fprintf(out, "\n%s", v.Conditions.describe(v.Systems))
}

// writeCosts adds the rows of processor time, restarts and memory.
func (v *overview) writeCosts(row func(name string, cell func(system string) string)) {
	for _, p := range []point{
		{Op: "SET", Clients: 64, Pipeline: 1}, {Op: "GET", Clients: 64, Pipeline: 1},
		{Op: "SET", Clients: valueClients, Pipeline: 1, Value: 100_000},
	} {
		name, _, _ := strings.Cut(rowTitle(p), "/s")
		row("processor time of a "+name+strings.TrimPrefix(rowTitle(p), name+"/s")+", us", func(system string) string {
			c := v.runs(system, p)
			if len(c) == 0 {
				return "-"
			}
			return c.spread(func(m measurement) float64 { return float64(m.ServerCPU) / 1e3 }).text(count)
		})
	}
	row("restart with "+count(float64(v.Load.Keys))+" keys, s", func(system string) string {
		var times []float64
		for _, f := range v.Footprints {
			for _, t := range f.Restarts {
				if f.System == system {
					times = append(times, t.Seconds())
				}
			}
		}
		if len(times) == 0 {
			return "-"
		}
		return spreadOf(times).text(func(s float64) string { return fmt.Sprintf("%.2f", s) })
	})
	row(fmt.Sprintf("memory a key with a value of %d bytes, bytes", v.Load.Value), func(system string) string {
		for _, f := range v.Footprints {
			if f.System == system {
				return fmt.Sprintf("%.0f", f.Key)
			}
		}
		return "-"
	})
}

func rowTitle(p point) string {
	switch {
	case p.Due > 0:
		return fmt.Sprintf("%s at %s/s: p50, p99, p99.9 in ms", p.Op, count(p.Due))
	case p.Value > 0:
		return fmt.Sprintf("%s/s of %s, %d clients", p.Op, bytesText(p.Value), p.Clients)
	case p.Pipeline > 1:
		return fmt.Sprintf("%s/s, %d clients x %d pipelined", p.Op, p.Clients, p.Pipeline)
	case p.Clients == 1:
		return fmt.Sprintf("%s/s, 1 client", p.Op)
	}
	return fmt.Sprintf("%s/s, %d clients", p.Op, p.Clients)
}

// A table stands between these lines of its page.
const (
	tableBegins   = "<!-- table: go run . table -update -->\n"
	summaryBegins = "<!-- table: go run . table -summary -update -->\n"
	tableEnds     = "<!-- end of table -->\n"
)

const pictureLink = "\n![raftkv next to other stores, by clients, size of values and latency](table.svg)\n"

// update writes a summary into docs/performance.md and the README, or the whole table and its picture into tests/bench.
func (v *overview) update(root string) error {
	var table strings.Builder
	v.writeTable(&table)
	if v.Summary {
		return errors.Join(
			replaceTable(filepath.Join(root, "docs", "performance.md"), summaryBegins, "\n"+table.String()),
			v.updateReadme(filepath.Join(root, "README.md")),
		)
	}
	bench := filepath.Join(root, "tests", "bench")
	return errors.Join(
		replaceTable(filepath.Join(bench, "README.md"), tableBegins, pictureLink+"\n"+table.String()),
		os.WriteFile(filepath.Join(bench, "table.svg"), v.picture(), 0o644),
	)
}

// replaceTable replaces the text between the lines firstLine and tableEnds of a page.
func replaceTable(path, firstLine, table string) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, rest, begins := strings.Cut(string(page), firstLine)
	_, after, ends := strings.Cut(rest, tableEnds)
	if !begins || !ends {
		return fmt.Errorf("%s has no lines %q and %q, between which the table belongs",
			path, strings.TrimSpace(firstLine), strings.TrimSpace(tableEnds))
	}
	return os.WriteFile(path, []byte(before+firstLine+table+"\n"+tableEnds+after), 0o644)
}

// readmeRow matches the README's row of throughput. Its groups are the text before the figures of raftkv, etcd and Redis.
// The figure of several groups, before a semicolon, comes from another benchmark and stays.
var readmeRow = regexp.MustCompile(`(?m)^(\| writes a second, [^|]*\| (?:[^|;]*; )?)\S+([^|]*\| )\S+([^|]*\| )\S+`)

func (v *overview) updateReadme(path string) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if !readmeRow.Match(page) {
		return fmt.Errorf("%s has no table row of writes a second", path)
	}
	var row string
	for i, system := range []string{raftkvWAL, etcdName, redisName} {
		figure := "-"
		if rate := v.rate(system, point{Op: "SET", Clients: 64, Pipeline: 1}); rate > 0 {
			figure = count(rate)
		}
		row += fmt.Sprintf("${%d}%s", i+1, figure)
	}
	return os.WriteFile(path, readmeRow.ReplaceAll(page, []byte(row)), 0o644)
}
