package scenario

import (
	"slices"
	"sync"
	"time"

	"raftkv/kv/replication/faultinject"
)

// oneShots are the faults with "once" that must fire, or the scenario has not tested what it says.
type oneShots struct {
	mu   sync.Mutex
	byID map[string]*Statement
}

// expectFiring notes a fault that the statement has injected. A percentage, or a place in a random schedule, makes firing
// a matter of chance.
func (e *env) expectFiring(f *faultinject.Fault, id string) {
	if b, ok := e.statement.action.(*background); !f.OneShot || f.Chance > 0 || ok && b.scheduled() != nil {
		return
	}
	e.oneShots.mu.Lock()
	defer e.oneShots.mu.Unlock()
	if e.oneShots.byID == nil {
		e.oneShots.byID = make(map[string]*Statement)
	}
	e.oneShots.byID[id] = e.statement
}

// failUnusedFault fails the run at the first one-shot fault that never fired. All statements have ended.
func (r *Runner) failUnusedFault() {
	if len(r.oneShots.byID) == 0 || r.ctx.Err() != nil {
		return
	}
	var unused faultinject.Usage
	const logDelay = time.Second // nodes write their logs in the background
	err := r.await(r.ctx, logDelay, "", func() error {
		var logs [][]byte
		for _, n := range r.cluster.Nodes() {
			logs = append(logs, r.cluster.Log(n.ID))
		}
		all := faultinject.ReadUsage(logs...)
		at := slices.IndexFunc(all, func(u faultinject.Usage) bool { return u.Fired == 0 && r.oneShots.byID[u.ID] != nil })
		if at < 0 {
			return nil
		}
		unused = all[at]
		return errFailed
	})
	if err != nil {
		e := &env{Runner: r, statement: r.oneShots.byID[unused.ID]}
		e.fail(mismatch{"the fault fires", "it never fired; " + unused.Instead()})
	}
}
