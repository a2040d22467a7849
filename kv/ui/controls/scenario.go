package controls

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/spelling"
	"raftkv/kv/platform/timing"
	"raftkv/kv/ui/page"
	"raftkv/kv/verify/scenario"
	"raftkv/kv/verify/sim/recording"
)

// The buttons of a scenario.
const (
	stepButton    = "scenario-step" // with a suffix such as "-3" it begins only that step, so a press can be repeated
	abandonButton = "scenario-abandon"
	playButton    = "scenario-play" // a second press stops after the current step
)

const (
	// stepDelay is the time for reading a caption while a scenario plays.
	stepDelay = 3 * time.Second
	// settleTime ends each step, so that followers learn the commit index and the scene shows the step's effect.
	settleTime = 600 * time.Millisecond
	// maxExchanges are kept for the page, with texts of up to maxExchangeText characters.
	maxExchanges, maxExchangeText = 12, 200
)

// scenarioName matches a text that is meant as the name of a built-in scenario.
var scenarioName = regexp.MustCompile(`^[a-z0-9-]+$`)

// ParseScenario reads a scenario that the page can play, from its text or the name of a built-in one.
func ParseScenario(text string) (*scenario.Scenario, error) {
	if len(text) > recording.MaxScenario {
		return nil, fmt.Errorf("the scenario exceeds the web UI's limit of %d bytes: run it with `raftkv run`", recording.MaxScenario)
	}
	s, err := scenario.Parse("scenario", text)
	if names := scenario.BuiltinNames(); slices.Contains(names, text) {
		s, err = scenario.Builtin(text)
	} else if err != nil && scenarioName.MatchString(text) {
		err = spelling.Unknown("scenario", text, names)
	}
	if err == nil { // the page's cluster may be simulated, or in slow motion
		err = s.CheckSimulated()
	}
	if err == nil && s.CheckReal() != nil {
		err = errors.New("this scenario needs the simulator: run it with `raftkv run --sim`")
	}
	return s, err
}

// Scenarios implements page.Scenarios with a function that starts a scenario's cluster. A nil scenario only ends the last one.
type Scenarios func(context.Context, *scenario.Scenario) error

// Library returns the built-in scenarios that the page can play.
func (Scenarios) Library() (files []page.ScenarioFile) {
	for _, name := range scenario.BuiltinNames() {
		if s, err := ParseScenario(name); err == nil {
			files = append(files, page.ScenarioFile{Name: name, Lesson: s.Lesson, Text: s.Text})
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

func newScenarioRun(file *scenario.Scenario) *summary.ScenarioRun {
	x := &summary.ScenarioRun{Text: file.Text, Lesson: file.Lesson, Busy: true, Outcomes: make(map[int]string)}
	for i := range file.Statements {
		if file.BeginsStep(&file.Statements[i]) {
			x.Steps++
		}
	}
	return x
}

// playScenario executes Options.Scenario at the pace of its buttons, until it ends or the panel closes. The statements before
// the first step run at once. The final check waits for a press too, because it heals all faults.
func (s *Panel) playScenario(ctx context.Context) {
	file, options := s.opts.Scenario, scenario.Options{Web: s.opts.Cluster.Web, Dir: s.opts.Cluster.Local.Dir(), OnCommand: s.recordCommand}
	options.OnEvent = func(e scenario.Event) {
		s.updateScenario(func(x *summary.ScenarioRun) {
			x.Outcomes = maps.Clone(x.Outcomes)
			x.Outcomes[e.Line] = e.Outcome
		})
	}
	cluster := scenario.NewLocal(s.opts.Cluster)
	r := scenario.Start(ctx, file, cluster, options)
	if file.Groups > 1 {
		defer timing.Background(ctx, func(ctx context.Context) { timing.Every(ctx, shardingInterval, s.recordSharding) })()
	}
	captioned := new(scenario.Statement)
	var killed leaderKill
	var stepBegan time.Time
	endStep := func(nextLine int) {
		timing.Pause(ctx, settleTime)
		s.recordFailover(ctx, killed)
		killed = leaderKill{}
		s.recordMessages(ctx, stepBegan)
		s.recordSharding(ctx)
		r.Hold(true)
		defer r.Hold(false)
		s.awaitTurn(ctx, nextLine)
		stepBegan = time.Now()
	}
	for st := r.Next(); st != nil; st = r.Next() {
		if file.BeginsStep(st) {
			endStep(st.Line)
			captioned = st
			s.updateScenario(func(x *summary.ScenarioRun) { x.Step, x.Messages = x.Step+1, nil })
		}
		s.showStatement(st.Line, r.Caption(captioned))
		before, began := s.currentScene(), time.Now()
		r.Step()
		if leader := before.Leader(1); file.Trace && leader != "" && killed.node == "" && !cluster.Running(leader) {
			killed = leaderKill{leader, began, time.Now()}
		}
		if s.currentRun().Abandoned {
			<-ctx.Done() // the final check would heal the user's faults
		}
		s.showStatement(st.Line, r.Caption(captioned)) // the statement may have set a variable
	}
	if !r.Failed() {
		if file.Unsafe != "" {
			violation := r.CheckSoFar(ctx)
			s.updateScenario(func(x *summary.ScenarioRun) { x.Violation = violation })
		}
		endStep(0)
		s.showStatement(0, r.Caption(captioned))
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

func (s *Panel) showStatement(line int, caption string) {
	s.updateScenario(func(x *summary.ScenarioRun) { x.Line, x.Busy, x.Caption = line, true, caption })
}

// awaitTurn ends a step, and waits until stepButton has made the run busy, or for a delay while the scenario plays.
func (s *Panel) awaitTurn(ctx context.Context, line int) {
	s.updateScenario(func(x *summary.ScenarioRun) { x.Line, x.Busy = line, false })
	for delay := stepDelay; ; {
		x := s.currentRun()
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

// recordCommand implements scenario.Options.OnCommand.
func (s *Panel) recordCommand(client, node, command string) func(reply string, lost bool) {
	e := summary.Exchange{Client: client, Node: node, Command: fmt.Sprintf("%.*s", maxExchangeText, command), SentUS: time.Now().UnixMicro()}
	s.updateScenario(func(x *summary.ScenarioRun) {
		if n := len(x.Exchanges); n > 0 {
			e.Number = x.Exchanges[n-1].Number + 1
		}
		x.Exchanges = append(slices.Clone(x.Exchanges[max(0, len(x.Exchanges)+1-maxExchanges):]), e)
	})
	return func(reply string, lost bool) {
		e.Reply, e.Lost, e.RepliedUS = fmt.Sprintf("%.*s", maxExchangeText, reply), lost, time.Now().UnixMicro()
		s.updateScenario(func(x *summary.ScenarioRun) {
			if at := slices.IndexFunc(x.Exchanges, func(old summary.Exchange) bool { return old.Number == e.Number }); at >= 0 {
				x.Exchanges = slices.Clone(x.Exchanges)
				x.Exchanges[at] = e
			}
		})
	}
}

func (s *Panel) currentRun() *summary.ScenarioRun {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.scenarioRun
}

func (s *Panel) updateScenario(change func(*summary.ScenarioRun)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := *s.scenarioRun
	change(&next)
	s.scenarioRun = &next
}

// pressScenario handles all presses while a scenario has the cluster. A step during another one is ignored.
func (s *Panel) pressScenario(id string) error {
	if id == RaceButton {
		return s.startRaceOnce()
	}
	if !strings.HasPrefix(id, stepButton) && id != playButton && id != abandonButton {
		return errors.New("the button is disabled while a scenario controls this cluster")
	}
	s.updateScenario(func(x *summary.ScenarioRun) {
		switch {
		case x.Verdict != "" || x.Abandoned:
		case id == abandonButton:
			x.Abandoned, x.Playing = true, false
		case id == playButton:
			x.Playing = !x.Playing
		case id == stepButton || id == fmt.Sprint(stepButton, "-", x.Step+1):
			x.Playing, x.Busy = false, true
		}
	})
	if id == abandonButton {
		s.cancelRace()
	}
	select {
	case s.scenarioPressed <- struct{}{}:
	default:
	}
	return nil
}
