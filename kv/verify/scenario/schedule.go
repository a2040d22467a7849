package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/sim/trial"
)

// `raftkv check` and `raftkv sim` write their runs as scenarios, and `raftkv sim` executes each seed as one:
//
//	schedule
//	workload counter,cas --clients 4 --think 80ms
//	after 1.2s: kill LEADER for 800ms seed 17
//	sleep 30s
//
// The line "schedule" selects the conditions of a random test, whatever statements follow:
//
//   - The balancer stays on, and the statements begin as soon as the nodes serve.
//   - A supervisor starts nodes that have exited.
//   - A Simulator injects the scheduled faults itself. They then begin at once even while nodes are paused, and their seed
//     decides whether a killed node also loses power.

func (p *parser) parseSchedule(words []word) error {
	if p.Schedule = true; len(words) > 0 {
		return errors.New("the `schedule` statement must be on a line of its own")
	}
	return nil
}

// isOldSchedule reports whether a file has the form of a schedule that was saved without that line. A saved one has a
// seed and faults, and a user may have added conditions to it.
func (p *parser) isOldSchedule() bool {
	s := *p.Scenario
	if p.seeded {
		s.Statements = slices.DeleteFunc(slices.Clone(s.Statements), func(st Statement) bool {
			return strings.HasPrefix(st.code, "assert ") || strings.HasPrefix(st.code, "wait until ")
		})
	}
	t, ok := s.Trial()
	return ok && (len(t.Faults) > 0 || len(s.Statements) == len(p.Statements))
}

// supervise starts the nodes that have exited by themselves, as a service manager does, until ctx ends.
func (r *Runner) supervise(ctx context.Context) {
	for timing.Pause(ctx, time.Second); ctx.Err() == nil; timing.Pause(ctx, time.Second) {
		_, _ = r.faults.revive(r.cluster, nodeIDs(r.cluster.Nodes())) // healAll reports a node that does not start
	}
}

// ScheduleFile is the name under which `raftkv check` and `raftkv sim` write a schedule.
const ScheduleFile = "schedule" + Extension

// header returns the first lines of a scenario.
func header(lesson string, s Setup) string {
	text := fmt.Sprintf("cluster --nodes %d --groups %d", s.Nodes, s.Groups)
	if lesson != "" {
		text = "# " + lesson + "\n" + text
	}
	for _, flag := range []struct {
		given bool
		text  string
	}{
		{s.Copies != 0, fmt.Sprint(" --copies ", s.Copies)}, {s.Profile != "", " --profile " + s.Profile},
		{s.Unsafe != "", " --unsafe " + s.Unsafe}, {s.Trace, " --trace"},
		{s.ReplayBudget != 0, fmt.Sprint(" --replay-budget ", s.ReplayBudget)}, {s.LogStore != "", " --log-store " + s.LogStore},
	} {
		if flag.given {
			text += flag.text
		}
	}
	if text += fmt.Sprint("\nseed ", s.Seed); s.Timing != 0 {
		text += fmt.Sprint(" timing ", s.Timing)
	}
	if s.Schedule {
		text += "\nschedule"
	}
	return text + "\n"
}

func (w *workload) String() string {
	var names []string
	for _, name := range w.names {
		names = append(names, string(name))
	}
	text := fmt.Sprintf("workload %s --clients %d --think %v", strings.Join(names, ","), w.clients, w.think)
	if w.keys != defaultKeys {
		text += fmt.Sprint(" --keys ", w.keys)
	}
	if w.inStep {
		text += " --in-step"
	}
	if w.migrations {
		text += " --migrations"
	}
	return text
}

func scheduleText(lesson string, s Setup, w *workload, faults []trial.Fault, length time.Duration) string {
	var b strings.Builder
	s.Schedule = true
	fmt.Fprintln(&b, header(lesson, s)+w.String())
	for _, f := range faults {
		what := strings.Join(f.Lines, " + ")
		if what == "" {
			what = "sequence " + f.Sequence
		}
		fmt.Fprintf(&b, "after %v: %s for %v seed %d\n", f.At, what, f.For, f.Seed)
	}
	fmt.Fprintln(&b, "sleep", length)
	return b.String()
}

// FromTrial returns the scenario of a trial.
func FromTrial(t trial.Trial) string {
	w := &workload{names: t.Workloads, clients: t.Clients, think: t.Think, inStep: t.InStep, keys: defaultKeys}
	return scheduleText("A schedule of `raftkv sim`. With the same build, `raftkv run --sim` repeats it exactly.",
		Setup{Cluster: t.Cluster, Seed: t.Seed, Timing: t.Timing}, w, t.Faults, t.Length)
}

// FromCheck returns the text of the schedule that a run of `raftkv check` has followed. It names roles such as LEADER,
// because other nodes will lead in the next run. What goes beyond the limits of a scenario is cut to them.
func FromCheck(cluster trial.Cluster, config check.Config, report *check.Report) string {
	cluster.Nodes, cluster.Groups = min(cluster.Nodes, trial.MaxNodes), min(cluster.Groups, maxGroups)
	w := &workload{
		names: config.Workloads, clients: min(config.Clients, maxClients), keys: min(config.Keys, maxClients),
		think: min(max(config.Think, time.Millisecond), maxDuration), migrations: config.Moves,
	}
	length := min(config.For, time.Duration(report.Took*float64(time.Second)).Round(time.Second), maxDuration)
	var faults []trial.Fault
	for _, i := range report.Faults {
		for _, p := range i.Planned {
			at := time.Duration(i.At * float64(time.Second)).Round(time.Millisecond)
			if i.Error == "" && at < length && len(faults) < maxStatements-3 {
				faults = append(faults, trial.Fault{At: at, For: p.For.Round(time.Millisecond), Lines: p.Lines, Sequence: moveSlot, Seed: p.Seed})
			}
		}
	}
	return scheduleText("The schedule of a run of `raftkv check`. On real processes its timing differs each time.",
		Setup{Cluster: cluster, Seed: report.Seed}, w, faults, length)
}

// Trial is the inverse of FromTrial. It returns false if a scenario has other statements.
func (s *Scenario) Trial() (trial.Trial, bool) {
	t, last := trial.Trial{Seed: s.Seed, Timing: s.Timing, Cluster: s.Cluster}, len(s.Statements)-1
	if last < 0 {
		return t, false
	}
	w, begins := s.Statements[0].action.(*workload)
	length, ends := s.Statements[last].action.(sleep)
	if !begins || !ends || w.keys != defaultKeys || w.migrations {
		return t, false
	}
	t.Workloads, t.Clients, t.Think, t.InStep, t.Length = w.names, w.clients, w.think, w.inStep, time.Duration(length)
	for _, st := range s.Statements[1:last] {
		b, ok := st.action.(*background)
		if !ok || b.scheduled() == nil {
			return t, false
		}
		f := b.scheduled()
		item := trial.Fault{At: b.delay, For: f.length, Sequence: f.sequence, Seed: f.seed}
		for _, values := range f.lines {
			var words []string
			for _, v := range values {
				words = append(words, v.word.text)
			}
			kind, computed := faultinject.Kind(words[0]), slices.ContainsFunc(values, func(v value) bool { return v.function != nil })
			if computed || kind == faultinject.Restart || kind == faultinject.Wipe {
				return t, false
			}
			item.Lines = append(item.Lines, faultLine(words))
		}
		t.Faults = append(t.Faults, item)
	}
	return t, t.Check() == nil
}
