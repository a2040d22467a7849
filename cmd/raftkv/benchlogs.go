package main

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/wire"
)

// logWork is what the Raft logs of the groups with keys have done. Leaders count entries, and all replicas count fsyncs.
type logWork struct {
	entries, commands    float64
	fsyncs, fsyncSeconds float64
}

func (w logWork) known() bool               { return w.entries > 0 && w.fsyncs > 0 }
func (w logWork) commandsPerEntry() float64 { return w.commands / w.entries }

func (w logWork) meanFsync() time.Duration {
	return time.Duration(w.fsyncSeconds / w.fsyncs * float64(time.Second))
}

// addGrowth adds what one node has done between two readings. It leaves out a node whose counters have begun anew.
func (w *logWork) addGrowth(before, after *logWork) {
	if before == nil || after == nil || after.entries < before.entries || after.fsyncs < before.fsyncs {
		return
	}
	w.entries += after.entries - before.entries
	w.commands += after.commands - before.commands
	w.fsyncs += after.fsyncs - before.fsyncs
	w.fsyncSeconds += after.fsyncSeconds - before.fsyncSeconds
}

const logMetricsPath = "/metrics?name[]=raftkv_entry_commands&name[]=raftkv_log_fsync_seconds"

// parseLogWork sums a node's metrics, which are in the text format of Prometheus.
func parseLogWork(metrics string) *logWork {
	w := new(logWork)
	sums := map[string]*float64{
		"raftkv_entry_commands_count": &w.entries, "raftkv_entry_commands_sum": &w.commands,
		"raftkv_log_fsync_seconds_count": &w.fsyncs, "raftkv_log_fsync_seconds_sum": &w.fsyncSeconds,
	}
	for line := range strings.Lines(metrics) {
		name, rest, _ := strings.Cut(line, "{")
		labels, number, _ := strings.Cut(rest, "}")
		n, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		if sum := sums[name]; sum != nil && err == nil && !strings.Contains(labels, `group="0"`) {
			*sum += n
		}
	}
	return w
}

// logMeter measures the logWork during a run of bench. The figures are an extra, so a node that does not answer is left out. The
// zero value has no nodes and measures nothing.
type logMeter struct {
	nodes  []nodeclient.Question
	before []*logWork
	during logWork
}

// logMeterTimeout bounds one reading of all nodes.
const logMeterTimeout = 2 * time.Second

// watch chooses the nodes of a status that are up.
func (m *logMeter) watch(where *askedNode, status *wire.Status) error {
	web, err := where.web()
	for _, n := range status.Nodes {
		if n.State == wire.NodeUp {
			m.nodes = append(m.nodes, nodeclient.Question{Addr: n.HTTP, Path: logMetricsPath, Web: web})
		}
	}
	return err
}

func (m *logMeter) begin(ctx context.Context) { m.before = m.read(ctx) }

func (m *logMeter) end(ctx context.Context) {
	for i, after := range m.read(context.WithoutCancel(ctx)) { // an interrupted run has a result too
		m.during.addGrowth(m.before[i], after)
	}
}

// read returns the work of each node since its start, or nil for one that does not answer.
func (m *logMeter) read(ctx context.Context) []*logWork {
	ctx, cancel := context.WithTimeout(ctx, logMeterTimeout)
	defer cancel()
	work := make([]*logWork, len(m.nodes))
	var all sync.WaitGroup
	for i, node := range m.nodes {
		all.Go(func() {
			if metrics, err := node.Raw(ctx); err == nil {
				work[i] = parseLogWork(string(metrics))
			}
		})
	}
	all.Wait()
	return work
}
