package faultinject

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"raftkv/kv/replication/transport"
	"raftkv/shard/migrate"
)

// Steps of snapshots.
const (
	StepSnapshotWritten  = "snapshot-written"  // all of it is written, but it is neither synced nor in place
	StepSnapshotStored   = "snapshot-stored"   // it is in place, and the log is not compacted yet
	StepSnapshotReceived = "snapshot-received" // a leader's snapshot is in place, and the state is not replaced yet
)

// Steps of the coordinator of a transaction across groups.
const (
	StepTransactionPrepared = "transaction-prepared" // all groups have voted yes, and nothing is decided yet
	StepTransactionDecided  = "transaction-decided"  // it has committed, and no group knows that yet
)

// MigrationStep returns the name of the moment before a step of a migration.
func MigrationStep(step migrate.Step) string { return "migration-" + string(step) }

// Steps lists the steps that CrashAt and StopAt take.
func Steps() []string {
	names := []string{transport.StepVoted, transport.StepElected, StepSnapshotWritten, StepSnapshotStored, StepSnapshotReceived}
	names = append(names, StepTransactionPrepared, StepTransactionDecided)
	for _, step := range migrate.Steps {
		names = append(names, MigrationStep(step))
	}
	return names
}

// Crashed is the reason of a CrashAt's end on the node that crashes.
const Crashed = "the process ends at this step"

func (f *Fault) ofSteps() bool { return f.form().family == stepFault }

func (f *Fault) parseStep(words []string) (err error) {
	if len(words) == 0 {
		return fmt.Errorf("missing argument: expected the step that triggers the fault (choose from %s)", strings.Join(Steps(), ", "))
	}
	if !slices.Contains(Steps(), strings.ToLower(words[0])) {
		return fmt.Errorf("unknown step %.40q (choose from %s)", words[0], strings.Join(Steps(), ", "))
	}
	f.Step = strings.ToLower(words[0])
	f.Nodes, err = parseNodes(words[1:])
	return err
}

// Reach implements transport.Faults. Once a crash has begun, no goroutine passes any step, because ending the process
// takes a moment.
func (s *Set) Reach(step string, group uint32) {
	faults := s.steps.Load()
	if s.crashing.Load() { // set before the fault leaves steps
		s.block(s.ctx)
	}
	if faults == nil {
		return
	}
	for _, a := range *faults {
		if a.fault.Step != step || !a.fault.ofGroup(group) || a.ctx.Err() != nil {
			continue
		}
		if s.opts.Reached != nil {
			s.opts.Reached(a.fault.Kind, step, group)
		}
		switch a.fault.Kind {
		case StopAt:
			s.recordHit(a, Target{})
			s.block(a.ctx)
		case CrashAt:
			if s.crashing.CompareAndSwap(false, true) {
				s.recordHit(a, Target{})
				s.end(a.id, Crashed)
				if s.opts.Claim != nil {
					s.opts.Claim(a.id) // or the next node to reach the step, and this one's next process, would crash too
				}
				s.opts.Body.Die()
			}
			s.block(s.ctx)
		}
	}
}

func (s *Set) block(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-s.opts.Stopping:
	}
}
