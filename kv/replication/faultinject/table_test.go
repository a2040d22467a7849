package faultinject

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const inForms = "in forms (kv/replication/faultinject/table.go)"

func TestEveryFaultHasACompleteRow(t *testing.T) {
	source, err := os.ReadFile("fault.go")
	constants := regexp.MustCompile(`Kind += "(.+?)"`).FindAllSubmatch(source, -1)
	if err != nil || len(constants) < len(forms) {
		t.Errorf("%d kinds have a row, but only %d a constant in fault.go (error: %v)", len(forms), len(constants), err)
	}
	for _, match := range constants {
		if formOf(Kind(match[1])) == nil {
			t.Errorf("%s needs a row %s", match[1], inForms)
		}
	}
	for _, row := range forms {
		for field, missing := range map[string]bool{"family": row.family == 0, "damage": row.damage == 0, "meaning": row.meaning == ""} {
			if missing {
				t.Errorf("%s needs its %s %s", row.kind, field, inForms)
			}
		}
		f, err := Parse(row.example)
		if err != nil || f.Kind != row.kind || f.String() != row.example || len(f.Nodes) > 0 && !f.Concerns(f.Nodes[0]) {
			t.Errorf("%s needs an example %s that prints as it is written: %q becomes %q, %v", row.kind, inForms, row.example, f, err)
		}
	}
}

// effectIn names the code of the families that act in this package. The packages of the others have tests of their own.
var effectIn = map[family]string{
	linkFault: "cuts or judge in links.go", shapeFault: "Resolve in resolve.go", messageFault: "Intercept in messages.go",
	stepFault: "Reach in steps.go", diskFault: "Before, Free or Torn in disk.go", clockFault: "offset in clock.go",
	instantFault: "act in set.go", stormFault: "storm in storm.go", ruleFault: "publish in set.go",
}

func TestEveryFaultHasItsEffect(t *testing.T) {
	for _, row := range forms {
		f, err := Parse(row.example)
		if err != nil || effectIn[row.family] == "" {
			continue // TestEveryFaultHasACompleteRow reports an invalid row
		}
		if f.Chance > 0 {
			f.Chance = 0.5 // so that a few attempts are enough
		}
		var runs [][]string
		for seed := range uint64(4) {
			f.Seed = seed + 1
			synctest.Test(t, func(t *testing.T) { runs = append(runs, effectsOf(t, f)) })
		}
		all := slices.Concat(runs...)
		if len(all) == 0 {
			t.Errorf("%q has no effect: add it to %s (kv/replication/faultinject)", row.example, effectIn[row.family])
			continue
		}
		if len(slices.CompactFunc(runs, slices.Equal)) > 1 && !f.ByChance() {
			t.Errorf("the effect of %s depends on the seed: set random %s", row.kind, inForms)
		}
		if slices.Contains(all, "die") && !f.EndsProcess() {
			t.Errorf("%s makes the node exit: set its damage to nodeExits or diesInWrite %s", row.kind, inForms)
		}
	}
}

// effectsOf injects a fault into five nodes, and returns all their deviations from healthy nodes. It needs virtual time.
func effectsOf(t *testing.T, f Fault) []string {
	nodes := []string{"n1", "n2", "n3", "n4", "n5"}
	f, err := f.Resolve(World{Nodes: nodes, Leader: func(uint32) string { return "n1" }})
	if err != nil {
		t.Fatalf("%s: %v", f, err)
	}
	p := new(probe)
	for _, node := range nodes {
		s := New(Options{Node: node, MinFree: 1000, Now: time.Now, Body: p})
		if result, err := s.Start(Order{ID: "f", Fault: f.String()}); err == nil && result != "" {
			p.note(result)
		}
		for range 8 {
			time.Sleep(f.period() + time.Microsecond) // never at the same instant as a storm
			p.network(s, nodes)
			if skew := time.Until(s.Now()); skew != 0 {
				p.note(fmt.Sprint("clock ", skew))
			}
		}
		s.begin(func() { p.disk(s) })
		s.begin(func() { p.timed("step", func() { s.Reach(f.Step, 1) }) })
		time.Sleep(hung)
		s.Close()
	}
	return slices.Sorted(slices.Values(p.done))
}

// hung is longer than the delays in examples.
const hung = time.Minute

// probe calls the hooks of a Set as a node does, and notes their effects.
type probe struct{ body }

func (p *probe) FlipLog(_ *uint32, r *rand.Rand) (string, error) { return fmt.Sprint(r.Int()), nil }
func (p *probe) FlipSnapshot(_ *uint32, r *rand.Rand) (string, error) {
	return fmt.Sprint(r.Int()), nil
}
func (p *probe) Migrate(_ context.Context, r *rand.Rand) { p.note(fmt.Sprint(r.Int())) }

func (p *probe) Break(rules []string) {
	for _, rule := range rules {
		p.note(rule)
	}
}

func (p *probe) timed(name string, hook func()) time.Duration {
	began := time.Now()
	hook()
	took := time.Since(began)
	if took > 0 {
		p.note(fmt.Sprint(name, " takes ", took))
	}
	return took
}

func (p *probe) network(s *Set, peers []string) {
	for _, peer := range peers {
		if v := s.judge(peer, 1000, time.Now()); v != (verdict{flip: -1}) {
			p.note(fmt.Sprint(s.opts.Node, peer, v))
		}
		for _, m := range messageKinds {
			if discard, released := s.Intercept(m, peer, 1); discard || released != nil {
				p.note(fmt.Sprint(s.opts.Node, peer, m, discard))
			}
		}
	}
}

func (p *probe) disk(s *Set) {
	d := disk{s, 1}
	if free, ok := d.Free(); ok {
		p.note(fmt.Sprint("free ", free))
	}
	if share, die, ok := d.Torn(); ok {
		p.note(fmt.Sprint("torn ", share))
		die()
	}
	for _, operation := range slices.Repeat([]string{"append", "delete", "stable"}, 4) {
		var err error
		if took := p.timed(operation, func() { err = d.Before(operation) }); err != nil || took >= hung {
			p.Die() // as a node does whose disk fails or hangs
		}
	}
}
