package scenario

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/spelling"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/processfault"
	"raftkv/kv/verify/sim/trial"
	"raftkv/kv/wire"
)

// fault is "LINE [+ LINE...] [for TIME] [seed N]", or a sequence. The lines are those that check.Resolve takes.
type fault struct {
	lines    [][]value
	sequence string

	length        time.Duration
	seed          uint64
	timed, seeded bool
	scheduled     bool // see background.scheduled
}

// cutOptions takes "for TIME" and "seed N" off the end of a statement, in either order.
func (f *fault) cutOptions(words []word) (_ []word, err error) {
	for n := len(words); n >= 3 && err == nil; n = len(words) {
		switch {
		case words[n-2].is("seed") && !f.seeded:
			f.seed, err = parseSeed(words[n-1].text)
			f.seeded = true
		case words[n-2].is("for") && !f.timed:
			f.length, err = parseDuration(words[n-1].text)
			f.timed = true
		default:
			return words, nil
		}
		words = words[:n-2]
	}
	return words, err
}

func (p *parser) parseFault(words []word) (action, error) {
	f := new(fault)
	words, err := f.cutOptions(words)
	if err != nil {
		return nil, err
	}
	for _, line := range splitAt(words, "+") {
		atStep := len(line) > 1 && (line[0].is(string(faultinject.CrashAt)) || line[0].is(string(faultinject.StopAt)))
		if atStep && functions[line[1].text] != nil { // such as commit
			return nil, spelling.Unknown("step", line[1].text, faultinject.Steps())
		}
		values, samples, err := p.parseValues(joinGroups(line))
		if err != nil {
			return nil, err
		}
		parsed, err := check.Resolve([]string{faultLine(samples)}, []string{"leader", "node", "other"}, "leader", 1, 1)
		switch {
		case err != nil:
			return nil, err
		case !parsed[0].Kind.TakenBy(faultinject.Scenario):
			return nil, fmt.Errorf("%s is not available in a scenario: write restart NODE for each node", parsed[0].Kind)
		case parsed[0].For > 0:
			return nil, errors.New("`for TIME` must come at the end of the statement")
		}
		f.lines = append(f.lines, values)
	}
	return f, nil
}

// joinGroups turns "leader 2" into the call "leader(2)", unless the number can be the fault's own.
func joinGroups(line []word) (out []word) {
	for _, w := range line {
		last := len(out) - 1
		if last > 0 && functions[out[last].text] != nil && faultinject.NamesGroup(out[last].text, w.text) &&
			!faultinject.Kind(line[0].text).TakesNumber() {
			out[last].text += "(" + w.text + ")"
		} else {
			out = append(out, w)
		}
	}
	return out
}

// faultLine joins words. Where a fault takes several nodes, they may come as one list.
func faultLine(words []string) string {
	line := strings.Join(words, " ")
	if len(words) > 0 && (&faultinject.Fault{Kind: faultinject.Kind(words[0])}).TakesNodeList() {
		line = strings.ReplaceAll(line, ",", " ")
	}
	return line
}

// moveSlot is the one of trial.Sequences that needs no simulator.
const moveSlot = "move-slot"

func (p *parser) parseSequence(args []word) (action, error) {
	f := new(fault)
	args, err := f.cutOptions(args)
	switch {
	case err != nil:
		return nil, err
	case len(args) != 1 || !f.timed:
		return nil, errSyntax
	case !slices.Contains(trial.Sequences, args[0].text):
		return nil, spelling.Unknown("sequence", args[0].text, trial.Sequences)
	}
	if f.sequence = args[0].text; f.sequence != moveSlot && p.needsSimulator == 0 {
		p.needsSimulator = p.line
	}
	return f, nil
}

func (f *fault) run(ctx context.Context, e *env) (outcome string, err error) {
	seed := f.seed
	if !f.seeded {
		e.mu.Lock()
		seed = e.chance.Uint64N(1_000_000) + 1
		e.mu.Unlock()
	}
	defer func() {
		if ctx.Err() == nil { // the end of the run may interrupt a scheduled fault
			e.faults.count(err)
		}
	}()
	if simulator, ok := e.cluster.(Simulator); ok && f.belongsToSimulator(e.scenario) {
		return f.simulate(ctx, e, simulator, seed)
	}
	if f.sequence != "" {
		return f.runSequence(ctx, e, seed)
	}
	faults, err := f.resolve(ctx, e, seed)
	var begun []*activeFault
	var lines []string
	for i := 0; i < len(faults) && err == nil; i++ {
		var active []*activeFault
		if active, err = e.inject(ctx, faults[i]); err == nil {
			begun, lines = append(begun, active...), append(lines, active[0].line)
			e.expectFiring(&faults[i], active[0].id)
		}
	}
	if f.timed && len(begun) > 0 {
		e.timers.Go(func() {
			if timing.Pause(e.timersCtx, f.length); e.timersCtx.Err() != nil {
				return
			}
			err := e.end(e.timersCtx, func(a *activeFault) bool { return slices.Contains(begun, a) })
			if err != nil && e.timersCtx.Err() == nil {
				e.fail(err)
			}
		})
	}
	return strings.Join(lines, " + "), err
}

func (f *fault) evaluate(ctx context.Context, e *env) (lines []string, err error) {
	for _, values := range f.lines {
		words, err := e.evaluate(ctx, values...)
		if err != nil {
			return nil, err
		}
		lines = append(lines, faultLine(words))
	}
	return lines, nil
}

// resolve evaluates the lines. LEADER is the leader of keys in use.
func (f *fault) resolve(ctx context.Context, e *env, seed uint64) ([]faultinject.Fault, error) {
	lines, err := f.evaluate(ctx, e)
	if err != nil {
		return nil, err
	}
	leader, choice := "", int(seed%(1<<20))
	if all := strings.Join(lines, " "); strings.Contains(all, "LEADER") || strings.Contains(all, "NODE") || strings.Contains(all, "OTHERS") {
		if m, err := e.shardMap(ctx); err == nil {
			leader, _, _ = e.leadership(ctx, m.Owner[e.slotInUse(choice)]) // without one, any node will do
		}
	}
	names := faultinject.Names{Nodes: nodeIDs(e.cluster.Nodes()), InRole: func(role string, group uint32) ([]string, error) {
		call := value{word: word{text: role}, function: functions[role], args: []value{{word: word{text: fmt.Sprint(group)}}}}
		nodes, err := e.evaluate(ctx, call)
		return strings.Split(strings.Join(nodes, ","), ","), err
	}}
	faults, err := check.ResolveNames(lines, names, leader, choice, max(seed, 1))
	if err != nil {
		return nil, mistake{err}
	}
	for i := range faults {
		if f.timed { // a node that misses the healing, because it is paused, ends the fault by itself
			faults[i].For = max(f.length, time.Millisecond)
		}
	}
	return faults, nil
}

// belongsToSimulator reports whether a Simulator injects the fault itself. It knows no restart.
func (f *fault) belongsToSimulator(s *Scenario) bool {
	restarts := slices.ContainsFunc(f.lines, func(line []value) bool { return line[0].word.text == string(faultinject.Restart) })
	return s.Schedule && f.scheduled && !restarts || f.sequence != "" && f.sequence != moveSlot
}

// simulate returns when the fault is undone.
func (f *fault) simulate(ctx context.Context, e *env, simulator Simulator, seed uint64) (string, error) {
	lines, err := f.evaluate(ctx, e)
	if err != nil {
		return "", err
	}
	a := &activeFault{began: e.now()}
	planned := trial.Fault{For: f.length, Lines: lines, Sequence: f.sequence, Seed: seed}
	resolved, end := e.beginSimulated(&planned)
	defer end()
	story, err := simulator.Inject(ctx, planned, e.slotInUse, resolved)
	if a.line = cmp.Or(story, "(nothing: the cluster was not in the state for "+f.sequence+")"); err != nil {
		a.line, a.failure = f.sequence+strings.Join(lines, " + "), err.Error()
	}
	e.faults.addEnded(a, e.now())
	return story, err
}

// runSequence runs the one sequence that needs no simulator.
func (f *fault) runSequence(ctx context.Context, e *env, seed uint64) (string, error) {
	if f.sequence != moveSlot {
		return "", mistake{errors.New("this fault sequence needs the simulator: add --sim")}
	}
	choice, began := int(seed%(1<<20)), e.now()
	story, err := e.breaker().Move(ctx, e.slotInUse(choice), choice)
	if err == nil {
		e.faults.addEnded(&activeFault{line: "sequence " + f.sequence + ": " + story, began: began}, e.now())
	}
	return story, err
}

// inject starts a fault. One of processes has a record for each node, because nodes come back one by one.
func (r *Runner) inject(ctx context.Context, f faultinject.Fault) (begun []*activeFault, err error) {
	for _, id := range slices.Concat(f.Nodes, f.Sides[0], f.Sides[1]) {
		if _, err := r.node(id); err != nil {
			return nil, err
		}
	}
	var st wire.FaultStatus
	body := map[string]any{"fault": f.String(), "noted": f.OfProcess(), "force": true}
	if f.OfMessages() {
		body["scripted"] = true
	}
	a := activeFault{kind: f.Kind, nodes: f.Nodes, began: r.now()}
	if len(a.nodes) == 0 {
		a.nodes = nodeIDs(r.cluster.Nodes())
	}
	if !f.OfProcess() {
		if err := r.order(ctx, http.MethodPost, "/v1/faults", body, &st, f.Nodes...); err != nil {
			return nil, err
		}
		a.id, a.line = st.ID, st.Fault
		if f.Once() && !f.EndsProcess() {
			r.faults.addEnded(&a, r.now())
		} else {
			r.faults.add(&a)
		}
		return []*activeFault{&a}, nil
	}
	if !r.faults.anyPaused() { // the nodes would wait for the paused one; their note is only for logfilter
		_ = r.askAny(ctx, http.MethodPost, "/v1/faults", body, &st, f.Nodes...)
	}
	a.id, a.line = st.ID, f.String()
	for _, node := range a.nodes {
		one := a
		one.nodes = []string{node}
		begun = append(begun, &one)
	}
	if err = r.faults.strike(r.cluster, f, begun...); err == nil && f.Kind == faultinject.Restart {
		err = r.end(ctx, func(a *activeFault) bool { return slices.Contains(begun, a) })
	}
	return begun, err
}

// end heals some faults, and brings their nodes back unless another fault keeps them down.
func (r *Runner) end(ctx context.Context, which func(*activeFault) bool) error {
	ended, started, err := r.faults.end(r.cluster, r.now(), which)
	if err != nil {
		return err
	}
	for _, a := range ended {
		if a.id == "" {
			continue
		}
		err := r.await(ctx, r.opts.Timeout, "the nodes heal "+a.line, func() error {
			err := r.askAny(ctx, http.MethodDelete, "/v1/faults/"+a.id, map[string]bool{"noted": true}, nil, started...)
			if refused(err) || errors.Is(err, errNoNode) { // no node has it any more
				return nil
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return r.awaitStarted(ctx, started)
}

// awaitStarted waits until new processes answer. Other faults may keep them from serving, or end them again.
func (r *Runner) awaitStarted(ctx context.Context, nodes []string) error {
	for _, id := range nodes {
		err := r.await(ctx, r.opts.Timeout, id+" answers", func() error {
			n, err := r.node(id)
			if err != nil || r.cluster.Paused(id) || !r.cluster.Running(id) {
				return err
			}
			return r.ask(ctx, n, "", "/healthz", nil, nil)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// healAll ends all faults, and waits until all nodes serve.
func (r *Runner) healAll(ctx context.Context) error {
	if _, _, err := r.faults.end(r.cluster, r.now(), func(*activeFault) bool { return true }); err != nil {
		return err
	}
	if err := r.cluster.Release(processfault.Any, nodeIDs(r.cluster.Nodes())); err != nil { // also those of the page's user
		return err
	}
	healed, limit := false, r.opts.Timeout
	if r.scenario.Schedule { // overlapping faults leave more to repair
		limit = max(limit, time.Minute)
	}
	return r.await(ctx, limit, "all nodes serve again", func() error {
		nodes := r.members()
		// A fault of the disk may end a process a moment after it was healed.
		if _, err := r.faults.revive(r.cluster, nodeIDs(nodes)); err != nil {
			return err
		}
		// Each node is asked: one that is starting may have learned a fault, and missed the request of another.
		for i := 0; i < len(nodes) && !healed; i++ {
			if err := r.ask(ctx, nodes[i], http.MethodDelete, "/v1/faults", map[string]bool{"noted": true}, nil); err != nil {
				return fmt.Errorf("%s: %w", nodes[i].ID, err)
			}
		}
		healed = true
		for _, n := range nodes {
			if err := r.ask(ctx, n, "", "/readyz", nil, nil); err != nil {
				return fmt.Errorf("%s: %w", n.ID, err)
			}
		}
		return nil
	})
}

func (p *parser) parseHeal(args []word) (action, error) {
	if len(args) > 0 && !slices.Contains(faultKinds(), args[0].text) {
		return nil, spelling.Unknown("fault", args[0].text, faultKinds())
	}
	values, _, err := p.parseValues(args)
	return actionFunc(func(ctx context.Context, e *env) (string, error) {
		if len(values) == 0 {
			return "", e.healAll(ctx)
		}
		words, err := e.evaluate(ctx, values...)
		if err != nil {
			return "", err
		}
		prefix := faultLine(words) + " "
		begins := func(a *activeFault) bool { return strings.HasPrefix(a.line+" ", prefix) }
		if active := e.faults.lines(nil); len(e.faults.lines(begins)) == 0 {
			return "", mistake{fmt.Errorf("no active fault matches the prefix %q; active faults: %s", prefix, strings.Join(active, "; "))}
		}
		return "", e.end(ctx, begins)
	}), err
}

func (p *parser) parseRelease(args []word) (action, error) {
	if len(args) > 0 {
		return nil, errSyntax
	}
	return p.parseHeal([]word{{text: string(faultinject.Hold)}})
}

// parseRevive reads start and resume. Both bring nodes back, whatever has stopped them.
func (p *parser) parseRevive(args []word) (action, error) {
	if len(args) == 0 {
		return nil, errSyntax
	}
	values, _, err := p.parseValues(args)
	return actionFunc(func(ctx context.Context, e *env) (string, error) {
		words, err := e.evaluate(ctx, values...)
		if err != nil {
			return "", err
		}
		nodes := strings.Split(strings.Join(words, ","), ",")
		for _, id := range nodes {
			if _, err := e.node(id); err != nil {
				return "", err
			}
		}
		if !e.scenario.Schedule && !slices.ContainsFunc(nodes, func(id string) bool { return e.cluster.Paused(id) || !e.cluster.Running(id) }) {
			e.warn(fmt.Sprintf("`%s` did nothing, because %s was running. A role names its current holder: to bring back a killed "+
				"leader, write `old = leader`, `kill $old` and `start $old`", e.statement.code, strings.Join(nodes, ",")))
		}
		if err := e.end(ctx, func(a *activeFault) bool { return a.ofProcess() && slices.Contains(nodes, a.nodes[0]) }); err != nil {
			return "", err
		}
		if err := e.cluster.Release(processfault.Any, nodes); err != nil {
			return "", err
		}
		started, err := e.faults.revive(e.cluster, nodes)
		return "", errors.Join(err, e.awaitStarted(ctx, started))
	}), err
}
