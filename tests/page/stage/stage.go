// Package stage is a fake cluster for tests of the web page. It plays scenarios that are hard to produce with a real
// one.
package stage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/summary"
	"raftkv/kv/ui/page"
)

// Stage runs a scenario, and records the commands that it receives for tests.
type Stage struct {
	mu       sync.Mutex
	world    *world
	pressed  map[string]time.Time
	traffic  bool
	last     string   // command line of the last order
	commands []string // all of them
}

var _ page.Backend = (*Stage)(nil)

// Scenarios lists the names that New accepts.
func Scenarios() []string { return slices.Sorted(maps.Keys(scenarios)) }

// New starts a scenario.
func New(play string) (*Stage, error) {
	begin := scenarios[play]
	if begin == nil {
		return nil, fmt.Errorf("no play is called %q: there are %s", play, strings.Join(Scenarios(), ", "))
	}
	now := time.Now()
	s := &Stage{world: begin(now), pressed: map[string]time.Time{}, traffic: play != "starting", last: "raftkv up"}
	pressed := map[string]string{"killed": "kill", "cut": "cut", "majority": "majority", "rule": "rule"}[play]
	if pressed != "" {
		s.pressed[pressed] = now.Add(-21 * time.Second)
		s.last = faults[pressed].command
	}
	return s, nil
}

// Follow implements page.Backend.
func (s *Stage) Follow(ctx context.Context, show func(*summary.Scene) error) error {
	tick := time.NewTicker(stepMS * time.Millisecond)
	defer tick.Stop()
	var shown time.Time
	for {
		now := time.Now()
		if err := show(s.Scene(now, shown)); err != nil {
			return err
		}
		shown = now
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Scene is what Follow shows at a time, with what is new since another one.
func (s *Stage) Scene(now, shown time.Time) *summary.Scene {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, at := range s.pressed {
		if now.Sub(at) > faultDuration {
			delete(s.pressed, id)
			s.world.heal(now)
		}
	}
	v := s.world.scene(now, shown)
	v.LastCommand = s.last
	v.Traffic = summary.Traffic{On: s.traffic, LastViolation: s.world.wrong}
	if s.traffic {
		v.Traffic.Answers = 184203 + now.Sub(s.world.began).Milliseconds()/3
	}
	for _, id := range buttonOrder {
		f := faults[id]
		b := summary.Button{ID: id, Text: f.text, Hint: f.hint, Command: f.command, PendingText: f.text + " …", First: id == buttonOrder[0] && len(s.commands) == 0 && len(s.pressed) == 0}
		if at, on := s.pressed[id]; on {
			b.On, b.Text, b.UntilMS = true, f.undo, at.Add(faultDuration).UnixMilli()
		} else if len(s.world.nodes) == 1 && id != "hot" && id != "kill" {
			b.DisabledReason = "it takes at least three nodes"
		}
		if id == "hot" {
			b.Tab = "load"
		}
		v.Buttons = append(v.Buttons, b)
	}
	v.Buttons = append(v.Buttons, experimentButtons...)
	return v
}

// Press implements page.Backend.
func (s *Stage) Press(_ context.Context, button string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if strings.HasSuffix(button, "-traffic") {
		s.commands = append(s.commands, "press "+button)
		return nil
	}
	f, known := faults[button]
	if !known {
		return kv.ReplyError("ERR unknown web UI button " + button)
	}
	now := time.Now()
	s.commands = append(s.commands, "press "+button)
	s.last = f.command
	if _, on := s.pressed[button]; on {
		delete(s.pressed, button)
		s.world.heal(now)
		return nil
	}
	if len(s.pressed) > 0 && button == "majority" {
		return kv.ReplyError("ERR something is broken already: heal it first")
	}
	s.pressed[button] = now
	f.do(s.world, now)
	return nil
}

// Traffic implements page.Backend.
func (s *Stage) Traffic(_ context.Context, on bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.traffic = on
	s.commands = append(s.commands, fmt.Sprint("traffic ", on))
	return nil
}

// SetHTTPAddr sets the HTTP address of a node.
func (s *Stage) SetHTTPAddr(node, addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.world.node(node).HTTP = addr
}

// Commands lists what was pressed, switched and typed.
func (s *Stage) Commands() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.commands)
}
