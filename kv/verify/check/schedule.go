package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
)

// Class is a sort of faults.
type Class string

// The classes.
const (
	Kills      Class = "kill"
	Pauses     Class = "pause"
	Partitions Class = "partition"
	Disks      Class = "disk"
	Elections  Class = "election"
	Failovers  Class = "failover"
	Migrations Class = "migrate"
	Clocks     Class = "clock"
	Storms     Class = "raft"
)

// makeup says what each class is, and which faults it has: lines of package faultinject, of which
// next draws one; those of Elections and Failovers come together. LEADER, NODE and OTHERS
// stand for nodes, VICTIM for LEADER or NODE, and ERROR for how wrong a clock is.
var makeup = []struct {
	class   Class
	meaning string
	lines   []string
}{
	{Kills, "kill -9 of a node, often the leader, or of all", []string{"kill VICTIM", "kill VICTIM", "kill VICTIM", "kill-all"}},
	{Pauses, "a node, often the leader, hangs", []string{"pause VICTIM"}},
	{Partitions, "links are cut, late or break", []string{
		"isolate VICTIM", "isolate VICTIM reset", "isolate VICTIM one-way", "halves", "minority 0",
		"flapping every 400ms", "drop 3%", "delay 30ms±30ms", "flip 2%", "cut LEADER NODE",
	}},
	{Disks, "slow, hung, full and failing disks, torn and lost writes", []string{
		"slow-fsync VICTIM 100ms", "slow-fsync VICTIM 400ms", "hang-fsync VICTIM", "full VICTIM",
		"torn-write VICTIM", "lost-write VICTIM", "fail-fsync VICTIM",
	}},
	{Elections, "the leader hangs, and the others reach each other only through it", []string{"bridge LEADER", "pause LEADER"}},
	{Failovers, "the leader dies, and the disks of the others are slow meanwhile", []string{"kill LEADER", "slow-fsync OTHERS 80ms"}},
	{Migrations, "the slots of the keys in use move to another group", nil},
	{Clocks, "clocks are wrong, and jump", []string{"clock VICTIM ERROR", "clock-jumps VICTIM " + clockError.String() + " every 200ms"}},
	{Storms, "leaders hand over and snapshots are taken, again and again; entries are pipelined", []string{
		"transfer-storm every 300ms", "snapshot-storm every 200ms", "delay 15ms + slow-fsync VICTIM 15ms",
	}},
}

// Classes lists them.
var Classes = func() (out []Class) {
	for _, c := range makeup {
		out = append(out, c.class)
	}
	return out
}()

// Help is a class as a person is told of it.
type Help struct {
	Class   Class
	Meaning string
	Kinds   []faultinject.Kind // each once
}

// Explain lists the classes with what they are.
func Explain() (out []Help) {
	for _, c := range makeup {
		h := Help{Class: c.class, Meaning: c.meaning}
		for _, line := range singleFaults(c.lines) {
			kind, _, _ := strings.Cut(line, " ")
			if !slices.Contains(h.Kinds, faultinject.Kind(kind)) {
				h.Kinds = append(h.Kinds, faultinject.Kind(kind))
			}
		}
		out = append(out, h)
	}
	return out
}

// singleFaults splits the lines that join several faults.
func singleFaults(lines []string) (out []string) {
	for _, line := range lines {
		out = append(out, strings.Split(line, joint)...)
	}
	return out
}

// linesOf returns the faults of a class.
func linesOf(class Class) []string {
	for _, c := range makeup {
		if c.class == class {
			return c.lines
		}
	}
	return nil
}

// ParseClasses reads lists such as "kill,pause"; "all" and "none" are lists, too. A
// line of package faultinject is a class of its own, such as "pause LEADER": in it, LEADER
// stands for the node that leads keys in use, and NODE for another one. Since a
// line may hold commas, as "split n1,n2 n3" does, lines are best separated by
// semicolons: what stands between two of them is one line if it reads as one, and not as a list.
// Lines that are joined by " + " come together.
func ParseClasses(lists []string) ([]Class, error) { return parseClasses(lists, true) }

// NamedClasses returns the classes of valid lists, without those that only "all" adds.
func NamedClasses(lists []string) []Class {
	named, _ := parseClasses(lists, false)
	return named
}

func parseClasses(lists []string, withAll bool) ([]Class, error) {
	var out []Class
	for _, list := range lists {
		for part := range strings.SplitSeq(list, ";") {
			words := strings.Split(part, ",")
			if slices.ContainsFunc(words, func(word string) bool { return !isClass(word) }) && isClass(part) {
				words = []string{part}
			}
			for _, word := range words {
				classes, err := parseClass(word)
				if err != nil && len(words) > 1 {
					err = fmt.Errorf("%w; if a fault contains commas, separate faults with semicolons", err)
				}
				if err != nil {
					return nil, err
				}
				if withAll || len(classes) == 1 {
					out = append(out, classes...)
				}
			}
		}
	}
	if alone := !strings.ContainsAny(strings.Join(lists, ","), ",;"); slices.Contains(out, none) && !alone {
		return nil, errors.New("the fault class \"none\" cannot be combined with other faults")
	}
	out = slices.DeleteFunc(out, func(c Class) bool { return c == none })
	slices.Sort(out)
	return slices.Compact(out), nil
}

// none is no class.
const none Class = "none"

// parseClass reads one class, or all of them.
func parseClass(word string) ([]Class, error) {
	word = strings.TrimSpace(word)
	switch class := Class(word); {
	case word == "all":
		return Classes, nil
	case class == none || slices.Contains(Classes, class):
		return []Class{class}, nil
	}
	names := faultinject.Names{Chosen: map[string]string{"LEADER": "the-leader"}} // as in the run, where a number after it is the fault's
	for line := range strings.SplitSeq(word, joint) {
		if _, err := names.Parse(strings.Fields(line)); err != nil {
			return nil, fmt.Errorf("%w; valid fault classes: all, none, %s", err, ClassNames())
		}
	}
	return []Class{Class(word)}, nil
}

func isClass(word string) bool {
	_, err := parseClass(word)
	return err == nil
}

// joint stands between the lines of faults that come together.
const joint = " + "

// ClassNames lists the classes for a person.
func ClassNames() string {
	var out []string
	for _, c := range Classes {
		out = append(out, string(c))
	}
	return strings.Join(out, ", ")
}

// clockError is how wrong a clock may become, by the class Clocks.
const clockError = 3 * time.Second

// planned is a fault of the schedule. Chance has decided all of it but who leads.
type planned struct {
	class     Class
	gap, last time.Duration // before it, and how long
	after     time.Duration // by which what nodes do lasts longer than what processes do
	lines     []string      // begun together; LEADER, NODE and OTHERS stand for nodes
	move      bool          // of a slot
	node, tag int           // which ones
}

// parts returns the fault for a report. The lines that last longer are a second part, which begins with the first.
func (p *planned) parts() []Planned {
	parts := []Planned{{Lines: p.lines, For: p.last, Seed: uint64(p.tag) + 1}}
	if p.after > 0 {
		lines := slices.DeleteFunc(slices.Clone(p.lines), func(line string) bool { return strings.HasPrefix(line, "pause") })
		parts = append(parts, Planned{Lines: lines, For: p.last + p.after, Seed: parts[0].Seed})
	}
	return parts
}

// turnDuration is that of a fault of Config.InTurn. Healing a fault also ends the delays that it has caused.
const turnDuration = 2500 * time.Millisecond

// plan draws the fault with the number i.
func (c *Config) plan(rnd *rand.Rand, i int) planned {
	if len(c.InTurn) == 0 || i%2 == 1 {
		return next(rnd, c.Classes, c.Gap)
	}
	p := next(rnd, []Class{c.InTurn[i/2%len(c.InTurn)]}, c.Gap)
	p.last = turnDuration
	return p
}

// next draws the next fault.
func next(rnd *rand.Rand, classes []Class, gap time.Duration) planned {
	between := func(least, most time.Duration) time.Duration {
		return least + time.Duration(rnd.Int64N(int64(most-least)))
	}
	const ms = time.Millisecond
	p := planned{gap: between(gap/4, gap*7/4), last: between(300*ms, 2500*ms), node: rnd.IntN(1 << 20), tag: rnd.IntN(1 << 20)}
	victim := "NODE"
	if rnd.IntN(2) == 0 {
		victim = "LEADER"
	}
	class := classes[rnd.IntN(len(classes))]
	p.class = class
	wrong := ""
	if class == Clocks {
		wrong = fmt.Sprintf("%+dms", (time.Duration(rnd.Int64N(int64(2*clockError))) - clockError).Milliseconds())
	}
	pick := func() {
		lines := linesOf(class)
		p.lines = strings.Split(strings.NewReplacer("VICTIM", victim, "ERROR", wrong).Replace(lines[rnd.IntN(len(lines))]), joint)
	}
	switch class {
	case Pauses, Partitions, Disks, Clocks, Storms:
		pick()
	case Kills:
		pick()
		p.last = between(100*ms, 1500*ms)
	case Elections:
		p.lines = linesOf(class)
		p.last, p.after = between(500*ms, 1000*ms), between(1000*ms, 2000*ms)
	case Failovers:
		p.lines = linesOf(class)
		p.last = between(800*ms, 1500*ms)
	case Migrations:
		p.move, p.gap, p.last = true, p.gap/4, 0
	default:
		p.lines = strings.Split(string(class), joint)
	}
	return p
}

// Draw returns the lines of a random fault of a class other than Migrations, for Resolve, and how long it lasts.
func Draw(rnd *rand.Rand, class Class) (lines []string, last time.Duration) {
	p := next(rnd, []Class{class}, time.Second)
	p.prolong()
	return p.lines, p.last + p.after
}

// A node without a copy gives up on a silent leader, and answers UNCERTAIN, only after some seconds. So with the
// workload order a third of the faults that silence a node last longFault longer, unless the run is short.
const (
	longFault = 4 * time.Second
	longRun   = 30 * time.Second
)

// prolong makes some faults long that silence a node.
func (p *planned) prolong() {
	silences := func(line string) bool { return strings.HasPrefix(line, "pause") || strings.HasPrefix(line, "isolate") }
	if p.tag%3 == 0 && slices.ContainsFunc(p.lines, silences) {
		p.last += longFault
	}
}

// breakThings injects one fault after the other until ctx ends.
func (r *run) breakThings(ctx context.Context) {
	rnd := rand.New(rand.NewPCG(r.config.Seed, 0))
	for i := 0; ; i++ {
		p := r.config.plan(rnd, i)
		if r.config.For >= longRun && slices.Contains(r.mix.standalone, Ordering) {
			p.prolong()
		}
		timing.Pause(ctx, p.gap)
		if ctx.Err() != nil {
			return
		}
		r.inject(ctx, p)
	}
}

// runNemesis runs Config.Nemesis, and adds its faults to the report.
func (r *run) runNemesis(ctx context.Context) {
	injected := r.config.Nemesis(ctx, func(choice int) uint16 {
		w := r.current.Load()
		return w.tags[choice%len(w.tags)].slot
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Faults = append(r.report.Faults, injected...)
}

// moveThings begins to move one slot after the other until ctx ends. What the cluster
// refuses meanwhile, as while it has no leader, is no fault of anybody.
func (r *run) moveThings(ctx context.Context) {
	rnd := rand.New(rand.NewPCG(r.config.Seed, 1<<32)) // clients count from 1, faults have 0
	for ctx.Err() == nil {
		tag, choice := rnd.IntN(1<<20), rnd.IntN(1<<20)
		w := r.current.Load()
		if _, err := r.config.Breaker.Move(ctx, w.tags[tag%len(w.tags)].slot, choice); err == nil {
			r.moves.Add(1)
		}
		timing.Pause(ctx, r.config.Gap/8+time.Duration(rnd.Int64N(int64(r.config.Gap/4)+1)))
	}
}

// inject carries out a fault of the schedule.
func (r *run) inject(ctx context.Context, p planned) {
	w := r.current.Load()
	slot := w.tags[p.tag%len(w.tags)].slot
	at := r.now()
	begun := false
	note := func(what string, err error) {
		if err != nil && ctx.Err() != nil && !begun {
			return // the end of the run came first
		}
		i := Injected{Fault: what, At: seconds(time.Duration(at)), For: seconds(time.Duration(r.now() - at)), Planned: p.parts()}
		i.Class = p.class
		if err != nil && ctx.Err() == nil {
			i.Error = err.Error()
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.fault = ""
		r.report.Faults = append(r.report.Faults, i)
	}
	if p.move {
		what, err := r.config.Breaker.Move(ctx, slot, p.node)
		note(cmp.Or(what, "move a slot"), err)
		return
	}
	faults, err := r.resolve(ctx, &p, slot)
	if err != nil {
		note(strings.Join(p.lines, ", "), err)
		return
	}
	var text []string
	for _, f := range faults {
		text = append(text, f.String())
	}
	what := strings.Join(text, ", ")
	endSpans := r.beginSpans(faults)
	err = r.config.Breaker.Break(ctx, faults, p.last, p.after, func() {
		begun = true
		r.mu.Lock()
		r.fault = what
		r.mu.Unlock()
		if r.config.OnFault != nil {
			r.config.OnFault(what)
		}
	})
	if err != nil || ctx.Err() != nil { // Break has not waited for their end
		endSpans(p.last + p.after)
	} else {
		endSpans(0)
	}
	note(what, err)
}

// resolve turns the lines of a planned fault into faults of nodes.
func (r *run) resolve(ctx context.Context, p *planned, slot uint16) (faults []faultinject.Fault, err error) {
	b := r.config.Breaker
	err = faultinject.AwaitNames(ctx, b.cluster.status, func(names faultinject.Names) (err error) {
		faults, err = ResolveNames(p.lines, names, b.Leader(ctx, slot), p.node, uint64(p.tag)+1)
		return err
	})
	return faults, err
}

// Resolve is ResolveNames for lines that have no other names than LEADER, NODE and OTHERS.
func Resolve(planned, nodes []string, leader string, choice int, seed uint64) ([]faultinject.Fault, error) {
	return ResolveNames(planned, faultinject.Names{Nodes: nodes}, leader, choice, seed)
}

// ResolveNames parses the lines of a schedule. leader is LEADER, and may be empty; choice selects NODE; a line with OTHERS becomes one
// fault for each of them. seed is for faults that depend on chance.
func ResolveNames(planned []string, names faultinject.Names, leader string, choice int, seed uint64) ([]faultinject.Fault, error) {
	nodes := names.Nodes
	node := nodes[choice%len(nodes)]
	if leader == "" {
		leader = nodes[(choice+1)%len(nodes)]
	}
	if node == leader { // for faults that concern both
		node = nodes[(choice+1)%len(nodes)]
	}
	var out []faultinject.Fault
	for _, line := range planned {
		others := []string{""}
		if strings.Contains(line, "OTHERS") {
			others = slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return n == leader })
		}
		for _, other := range others {
			names.Chosen = map[string]string{"LEADER": leader, "NODE": node, "OTHERS": other}
			f, err := names.Parse(strings.Fields(line))
			if err != nil {
				return nil, err
			}
			if f.ByChance() {
				f.Seed = seed
			}
			out = append(out, f)
		}
	}
	return out, nil
}
