package controls

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/ui/page"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim/recording"
)

// The buttons of a scenario.
const (
	stepButton = "scenario-step"
	playButton = "scenario-play" // a second press stops after the current statement
)

// A playing scenario waits before each statement, and longer before one with a caption.
const (
	statementDelay = 400 * time.Millisecond
	captionDelay   = 2500 * time.Millisecond
)

// ParseScenario reads a scenario that the page can play.
func ParseScenario(text string) (*scenario.Scenario, error) {
	if len(text) > recording.MaxScenario {
		return nil, fmt.Errorf("the page plays scenarios of up to %d bytes; `raftkv run` takes larger ones", recording.MaxScenario)
	}
	s, err := scenario.Parse("scenario", text)
	if err == nil && s.CheckReal() != nil {
		err = errors.New("only `raftkv run --sim` executes this scenario")
	}
	return s, err
}

// Scenarios implements page.Scenarios with a function that starts a scenario's cluster. A nil scenario only ends the last one.
type Scenarios func(context.Context, *scenario.Scenario) error

// Library returns the built-in scenarios.
func (Scenarios) Library() (files []page.ScenarioFile) {
	for _, name := range scenario.BuiltinNames() {
		if s, err := scenario.Builtin(name); err == nil {
			files = append(files, page.ScenarioFile{Name: name, Text: s.Text})
		}
	}
	return files
}

// Open implements page.Scenarios.
func (open Scenarios) Open(ctx context.Context, text string) error {
	if text == "" {
		return open(ctx, nil)
	}
	s, err := ParseScenario(text)
	if err != nil {
		return err
	}
	return open(ctx, s)
}

// playScenario executes Options.Scenario at the pace of its buttons, until it ends or the panel closes.
func (s *Panel) playScenario(ctx context.Context) {
	file, options := s.opts.Scenario, scenario.Options{Web: s.opts.Cluster.Web, Dir: s.opts.Cluster.Local.Dir()}
	options.OnEvent = func(e scenario.Event) {
		s.updateScenario(func(x *summary.ScenarioRun) {
			x.Outcomes = maps.Clone(x.Outcomes)
			x.Outcomes[e.Line] = e.Outcome
		})
	}
	r := scenario.Start(ctx, file, scenario.Local{Target: s.opts.Cluster}, options)
	for st := r.Next(); st != nil; st = r.Next() {
		s.updateScenario(func(x *summary.ScenarioRun) { x.Line, x.Busy = st.Line, false })
		delay := statementDelay
		if st.Comment != "" {
			delay = captionDelay
		}
		s.awaitTurn(ctx, delay)
		s.updateScenario(func(x *summary.ScenarioRun) {
			if x.Busy = true; st.Comment != "" {
				x.Caption = st.Comment
			}
		})
		r.Step()
	}
	result := r.Finish().Judge(ctx)
	s.updateScenario(func(x *summary.ScenarioRun) {
		x.Line, x.Busy, x.Playing, x.Verdict = 0, false, false, string(result.Verdict)
		if result.Failure != nil {
			x.Line = result.Failure.Line
		}
		result.Steps, result.Faults, result.Events = nil, nil, nil // the page shows these itself
		x.Explanation, x.Operations = strings.TrimSpace(result.Explanation()), result.Operations
	})
}

// awaitTurn waits until stepButton has made the run busy, or for a delay while the scenario plays.
func (s *Panel) awaitTurn(ctx context.Context, delay time.Duration) {
	for {
		s.mu.Lock()
		x := s.scenarioRun
		s.mu.Unlock()
		if x.Busy {
			return
		}
		var elapsed <-chan time.Time
		if x.Playing {
			elapsed = time.After(delay)
		}
		select {
		case <-s.scenarioPressed:
			delay = 0
			continue
		case <-elapsed:
		case <-ctx.Done():
		}
		return
	}
}

func (s *Panel) updateScenario(change func(*summary.ScenarioRun)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := *s.scenarioRun
	change(&next)
	s.scenarioRun = &next
}

// pressScenario handles all presses while a scenario has the cluster. A step during a statement is ignored.
func (s *Panel) pressScenario(id string) error {
	if id != stepButton && id != playButton {
		return errors.New("not now: a scenario controls this cluster")
	}
	s.updateScenario(func(x *summary.ScenarioRun) {
		if x.Verdict == "" {
			x.Playing, x.Busy = id == playButton && !x.Playing, x.Busy || id == stepButton
		}
	})
	select {
	case s.scenarioPressed <- struct{}{}:
	default:
	}
	return nil
}
