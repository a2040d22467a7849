package scenario

import (
	"slices"
	"sync"
	"time"

	"raftkv/kv/replication/faultinject"
)

// expectedFaults are the faults of clients and steps that should fire, or the scenario has not tested what it says.
type expectedFaults struct {
	mu   sync.Mutex
	byID map[string]*Statement
}

// expectFiring notes a fault that the statement has injected. A percentage, or a place in a random schedule, makes firing
// a matter of chance.
func (e *env) expectFiring(f *faultinject.Fault, id string) {
	if b, ok := e.statement.action.(*background); !f.LogsUsage() || f.Chance > 0 || ok && b.scheduled() != nil {
		return
	}
	e.expected.mu.Lock()
	defer e.expected.mu.Unlock()
	if e.expected.byID == nil {
		e.expected.byID = make(map[string]*Statement)
	}
	e.expected.byID[id] = e.statement
}

// reportUnusedFaults fails the run at the first one-shot fault that never fired, or else warns of the other faults that never did.
// All statements have ended.
func (r *Runner) reportUnusedFaults() {
	if len(r.expected.byID) == 0 || r.ctx.Err() != nil {
		return
	}
	var all []faultinject.Usage
	const logDelay = time.Second // nodes write their logs in the background
	_ = r.await(r.ctx, logDelay, "", func() error {
		var logs [][]byte
		for _, n := range r.cluster.Nodes() {
			logs = append(logs, r.cluster.Log(n.ID))
		}
		all = slices.DeleteFunc(faultinject.ReadUsage(logs...), func(u faultinject.Usage) bool { return r.expected.byID[u.ID] == nil })
		if slices.ContainsFunc(all, func(u faultinject.Usage) bool { return u.Fired == 0 }) {
			return errFailed
		}
		return nil
	})
	for _, u := range all {
		if u.Fired == 0 && u.Fault.OneShot {
			e := &env{Runner: r, statement: r.expected.byID[u.ID]}
			e.fail(mismatch{"the fault fires", "it never fired; " + u.Instead()})
			return
		}
	}
	r.record.Warnings = append(r.record.Warnings, faultinject.NeverFired(all)...)
}

// warn adds a warning to the result, once.
func (r *Runner) warn(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.record.Warnings, text) {
		r.record.Warnings = append(r.record.Warnings, text)
	}
}
