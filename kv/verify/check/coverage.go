package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/history"
	"raftkv/kv/wire"
)

// A run must not pass without the faults that it was asked for. Those that can never work are refused before it (KeepPossible), and
// those that were tried in vain withhold the verdict (FailedFaults). Those that no command or step has triggered get a warning.

// KeepPossible removes the Classes that the cluster can never have. It fails if one of them is Named.
func (c *Config) KeepPossible(ctx context.Context) error {
	status, err := c.Breaker.cluster.status(ctx)
	if err != nil {
		return err
	}
	var possible []Class
	for _, class := range c.Classes {
		switch err := c.Breaker.checkClass(class, &status); {
		case err == nil:
			possible = append(possible, class)
		case slices.Contains(c.Named, class):
			return fmt.Errorf("the fault %q cannot be injected: %w", class, err)
		}
	}
	c.Classes = possible
	return nil
}

func (b *Breaker) checkClass(class Class, status *wire.Status) error {
	switch {
	case b.local == nil && slices.Contains([]Class{Kills, Pauses, Elections, Failovers}, class):
		return errNotLocal
	case class == Migrations && len(status.Groups) <= 2: // with group 0
		return errOneGroup
	case slices.Contains(Classes, class):
		return nil
	}
	var err error
	for shift := range len(status.Nodes) * len(status.Nodes) { // a line such as "cut leader n1" works only while some nodes lead
		err = b.checkLines(strings.Split(string(class), joint), status, shift)
		if err == nil {
			break
		}
	}
	return err
}

// checkLines tests lines with one distribution of the roles over the nodes.
func (b *Breaker) checkLines(lines []string, status *wire.Status, shift int) error {
	names := faultinject.NamesOf(status)
	leader := func(group uint32) string { return names.Nodes[(shift+int(group))%len(names.Nodes)] }
	world := faultinject.World{Nodes: names.Nodes, Leader: leader, HasGroup: func(id uint32) bool { return status.Group(id) != nil }}
	names.InRole = func(role string, group uint32) ([]string, error) {
		if !world.HasGroup(group) || role == wire.RoleFollower && len(names.Nodes) == 1 {
			return nil, fmt.Errorf("group %d has no %s", group, role)
		}
		if role == wire.RoleFollower {
			group++
		}
		return []string{leader(group)}, nil
	}
	faults, err := ResolveNames(lines, names, leader(1), shift/len(names.Nodes), 1)
	if len(faults) == 0 {
		return cmp.Or(err, errors.New("no matching node in this cluster"))
	}
	for _, f := range faults {
		switch {
		case !f.Kind.TakenBy(faultinject.Check):
			return fmt.Errorf("%s cannot be used as a random fault: to stop and restart a node, use kill", f.Kind)
		case f.OfProcess() && b.local == nil:
			return errNotLocal
		case f.Kind == faultinject.MigrationStorm && len(status.Groups) <= 2:
			return errOneGroup
		}
		if _, err := f.Resolve(world); err != nil {
			return err
		}
	}
	return nil
}

// FailedFaults returns an error if a named class was tried and never worked, or if that is true of all faults together.
func FailedFaults(named []Class, faults []Injected) error {
	for _, f := range faults {
		worked := slices.ContainsFunc(faults, func(other Injected) bool {
			return other.Error == "" && (other.Class == f.Class || !slices.Contains(named, f.Class))
		})
		if !worked {
			reason, _, _ := strings.Cut(f.Error, "\n") // each node has added a line
			return fmt.Errorf("every attempt to inject the fault %q failed: %s", f.Class, reason)
		}
	}
	return nil
}

// UntriedFaults returns an error if a run has ended before its first fault, or before that of a named class.
func UntriedFaults(named []Class, faults []Injected) error {
	const advice = "run longer, or lower --gap"
	if len(faults) == 0 {
		return errors.New("the run ended before any fault was injected: " + advice)
	}
	for _, class := range named {
		if !slices.ContainsFunc(faults, func(f Injected) bool { return f.Class == class }) {
			return fmt.Errorf("the run ended before the fault %q was injected: %s", class, advice)
		}
	}
	return nil
}

// unfiredFaults describes the injected faults of clients and steps that are not known to have fired.
func (b *Breaker) unfiredFaults() (texts []string) {
	var lines []string
	for _, f := range b.begun {
		if f.LogsUsage() {
			lines = append(lines, (&faultinject.Usage{Fault: f}).Line())
		}
	}
	if len(lines) == 0 {
		return nil
	}
	var logs [][]byte
	if b.local != nil {
		time.Sleep(faultinject.UsageInterval) // nodes write their logs in the background
		logs, _ = b.local.Cluster.Logs()      // without them all usage is unknown
	}
	usage := slices.DeleteFunc(faultinject.ReadUsage(logs...), func(u faultinject.Usage) bool { return !b.hasBegun(u.ID) })
	if len(usage) > 0 {
		return faultinject.NeverFired(usage)
	}
	slices.Sort(lines)
	for _, line := range slices.Compact(lines) {
		texts = append(texts, fmt.Sprintf("it is unknown whether %q fired: the nodes' logs cannot be read from here", line))
	}
	return texts
}

// judgeCoverage withholds the verdict if the run has not done what it was asked for.
func (r *run) judgeCoverage() {
	c, report := &r.config, &r.report
	var failed error
	if len(c.Classes) > 0 {
		failed = FailedFaults(c.Named, report.Faults)
		if err := UntriedFaults(c.Named, report.Faults); err != nil {
			report.Notes = append(report.Notes, "warning: "+err.Error())
		}
		for _, text := range c.Breaker.unfiredFaults() {
			report.Notes = append(report.Notes, "warning: "+text)
		}
	}
	if failed == nil && c.StrictMoves && report.Moves == 0 {
		failed = errors.New("the consistency check could not test slot migration: the cluster refused every attempt")
	}
	if failed != nil {
		report.Checks = append(report.Checks, Check{Name: FaultsInjected, Result: history.Undecided, Detail: failed.Error()})
	}
}
