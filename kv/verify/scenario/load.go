package scenario

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/spelling"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/resp"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/shard"
)

// workload runs the clients of `raftkv check` until the scenario ends.
type workload struct {
	names              []check.Workload
	clients, keys      int
	think              time.Duration
	inStep, migrations bool
}

// Defaults of a workload. They are those of the simulator.
const (
	defaultClients = 3
	defaultKeys    = 2
	defaultThink   = 40 * time.Millisecond
)

func (p *parser) parseWorkload(args []word) (action, error) {
	if len(args) == 0 {
		return nil, errSyntax
	}
	if p.workload {
		return nil, errors.New("duplicate `workload` statement: list all workloads in one statement, separated by commas")
	}
	if p.depth > 1 {
		return nil, errors.New("the `workload` statement must be on a line of its own")
	}
	p.workload = true
	w := &workload{clients: defaultClients, keys: defaultKeys, think: defaultThink}
	for name := range strings.SplitSeq(args[0].text, ",") { // their order is part of a seed
		names, err := check.ParseWorkloads([]string{name})
		if err != nil {
			return nil, spelling.Unknown("workload", name, strings.Split("all, "+check.WorkloadNames(), ", "))
		}
		w.names = append(w.names, slices.DeleteFunc(names, func(n check.Workload) bool { return slices.Contains(w.names, n) })...)
	}
	return w, parseOptions(args[1:], numberOption("--clients", &w.clients, maxClients), numberOption("--keys", &w.keys, maxClients),
		option{name: "--migrations", on: &w.migrations}, option{name: "--in-step", on: &w.inStep}, durationOption("--think", &w.think))
}

type runningWorkload struct {
	names  []check.Workload
	began  time.Duration
	slot   func(choice int) uint16
	stop   context.CancelFunc
	done   chan struct{} // closed when report and err are set
	report *check.Report
	err    error
}

func (r *Runner) httpAddrs() (addrs []string) {
	for _, n := range r.members() {
		addrs = append(addrs, n.HTTP)
	}
	return addrs
}

func (r *Runner) breaker() *check.Breaker {
	return check.NewRemoteBreaker(r.httpAddrs(), "", r.opts.Web)
}

func (w *workload) run(ctx context.Context, e *env) (string, error) {
	running, begun := &runningWorkload{names: w.names, done: make(chan struct{})}, make(chan struct{})
	config := check.Config{
		HTTP: e.httpAddrs(), Members: e.httpAddrs, Web: e.opts.Web, Breaker: e.breaker(), Out: filepath.Join(e.opts.Dir, "workload"),
		For: 1000 * time.Hour, Within: max(e.opts.Timeout, time.Minute), Seed: e.scenario.Seed, Hurry: ctx.Done(), SkipSearch: true,
		Workloads: w.names, Clients: w.clients, Keys: w.keys, Think: w.think, InStep: w.inStep, Moves: w.migrations,
		Nemesis: func(_ context.Context, slot func(int) uint16) []check.Injected {
			running.began, running.slot = e.now(), slot
			close(begun)
			return nil
		},
		OtherFaults: func(began time.Time) []check.FaultSpan { return e.faults.spans(max(e.now()-time.Since(began), 0)) },
	}
	if simulator, ok := e.cluster.(Simulator); ok {
		config.Pause = simulator.Think
		if t, ok := e.scenario.Trial(); ok && e.scenario.Schedule { // other statements may change the voters
			config.OutvotesFastClock = t.OutvotesFastClock()
		}
	}
	for _, n := range e.members() {
		config.Redis = append(config.Redis, n.Redis)
	}
	ctx, running.stop = context.WithCancel(ctx)
	go func() {
		defer close(running.done)
		running.report, running.err = check.Run(ctx, config)
	}()
	select {
	case <-running.done:
		if running.stop(); running.report == nil {
			return "", running.err
		}
	case <-begun:
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.workload = running
	return "", nil
}

// slotInUse returns the slot of some keys of the workload. Without one it returns a slot of group 1.
func (r *Runner) slotInUse(choice int) uint16 {
	r.mu.Lock()
	w := r.workload
	r.mu.Unlock()
	if w == nil {
		return 0
	}
	return w.slot(choice)
}

// endWorkload adds the workload's findings and operations to the record.
func (r *Runner) endWorkload() {
	w, record := r.workload, &r.record
	if w == nil {
		return
	}
	w.stop()
	<-w.done
	record.Workload = &WorkloadRecord{Names: w.names, History: w.report.History, Began: w.began}
	record.Survivors = w.report.Survivors
	err := w.err
	if !r.opts.LeaveHistory {
		text, errRead := os.ReadFile(w.report.History)
		err = errors.Join(err, errRead, record.AddWorkload(text))
	}
	if err != nil {
		record.Undecided = append(record.Undecided, "the workload: "+err.Error())
	}
	record.Problems = append(record.Problems, w.report.Problems...)
	if r.ctx.Err() != nil {
		return // the checks at the end were cut short
	}
	record.addUndecided(w.report)
	if w.report.Operations == 0 {
		record.Undecided = append(record.Undecided, "no operation of the workload was answered")
	}
}

// AddWorkload adds the operations in the text of Workload.History to the history.
func (r *Record) AddWorkload(text []byte) error {
	ops, err := history.Read(bytes.NewReader(text))
	began := int64(r.Workload.Began)
	for _, op := range ops {
		op.Call, op.At = op.Call+began, op.At+began
		if op.Return != history.Never {
			op.Return += began
		}
		r.History = append(r.History, op)
	}
	return err
}

// Traffic comes in batches, which cost little in the simulator.
const (
	trafficInterval = 100 * time.Millisecond
	maxRate         = 100_000 // of all statements together
	maxTraffic      = 100     // statements, each with its own connections
)

// parseTraffic's statement reads keys of some slots in turn until the scenario ends. It is load, and nothing judges it.
func (p *parser) parseTraffic(args []word) (action, error) {
	parse := func(args []string) (slots []shard.Range, rate int, err error) {
		number, ok := strings.CutSuffix(args[1], "/s")
		if slots, err = shard.ParseRanges(args[0]); err != nil || !ok || len(slots) == 0 {
			return nil, 0, errors.Join(errors.New("invalid `traffic` statement: expected slots and a rate, e.g. traffic 0-99 1000/s"), err)
		}
		rate, err = parseNumber(number, int(time.Second/trafficInterval), maxRate)
		return slots, rate, err
	}
	check := func(args []string) error {
		_, _, err := parse(args)
		return err
	}
	return p.withValues(args, 2, 2, check, func(_ context.Context, r *Runner, args []string) (string, error) {
		slots, rate, _ := parse(args)
		if r.traffic.Add(int64(max(rate, maxRate/maxTraffic))) > maxRate {
			return "", mistake{fmt.Errorf("too much traffic for one scenario: "+
				"the limits are %d reads per second and %d `traffic` statements", maxRate, maxTraffic)}
		}
		r.timers.Go(func() {
			r.sendTraffic(r.timersCtx, slices.Collect(shard.Each(slots)), rate/int(time.Second/trafficInterval))
		})
		return "", nil
	})
}

// sendTraffic follows redirects, as a cluster client does: the balancer counts the reads that leaders serve.
func (r *Runner) sendTraffic(ctx context.Context, slots []uint16, batch int) {
	homes, conns := make(map[uint16]string), make(map[string]*nodeclient.Conn)
	defer func() {
		for _, conn := range conns {
			conn.Close()
		}
	}()
	for round := 0; ctx.Err() == nil; round++ {
		next, nodes, byAddr := time.Now().Add(trafficInterval), r.cluster.Nodes(), make(map[string][]uint16)
		for i := range batch {
			slot := slots[(round*batch+i)%len(slots)]
			addr := cmp.Or(homes[slot], nodes[round%len(nodes)].Redis)
			byAddr[addr] = append(byAddr[addr], slot)
		}
		for addr, slots := range byAddr {
			if !readSlots(ctx, conns, addr, slots, homes) {
				delete(conns, addr)
				maps.DeleteFunc(homes, func(_ uint16, home string) bool { return home == addr })
			}
		}
		timing.Pause(ctx, time.Until(next))
	}
}

// readSlots reads a key of each slot at one node, and notes redirects in homes. It reports whether the node has answered.
func readSlots(ctx context.Context, conns map[string]*nodeclient.Conn, addr string, slots []uint16, homes map[uint16]string) bool {
	if conns[addr] == nil {
		conn, err := nodeclient.Redis{Name: "traffic"}.Dial(addr)
		if err != nil {
			return false
		}
		conns[addr] = conn
	}
	defer context.AfterFunc(ctx, conns[addr].Close)()
	var commands []byte
	for _, slot := range slots {
		commands = resp.AppendCommand(commands, "GET", "traffic{"+shard.KeyOf(slot)+"}")
	}
	return conns[addr].Pipeline(time.Second, commands, len(slots), func(i int, reply kv.Reply) {
		_, moved := nodeclient.OutcomeOf(reply, nil)
		homes[slots[i]] = cmp.Or(moved, addr)
	}) == nil
}
