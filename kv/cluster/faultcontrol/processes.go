package faultcontrol

import (
	"context"

	"raftkv/kv"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// Processes kills, pauses and starts the processes of a cluster on behalf of one of its nodes. Its methods are safe for
// concurrent use.
type Processes interface {
	// Prepare has the nodes note a fault. The caller must soon call strike, which carries it out and returns when it is in
	// effect. Until then Heal waits, on all nodes. The fault is undone after its time, even if this node is dead by then.
	Prepare(ctx context.Context, f faultinject.Fault) (st wire.FaultStatus, strike func() error, err error)
	// Revives reports whether nodes heal by Heal. See localcluster.Revival.
	Revives() bool
	// Heal is Injector.Heal that also resumes and starts the nodes of the faults, and waits until they serve.
	Heal(ctx context.Context, id string) ([]string, error)
}

// breakProcesses carries out a fault of processes. If the fault hits this node, that happens when ctx ends, so the
// caller must send its reply first. Until then the node executes no Redis commands.
func (inj *Injector) breakProcesses(ctx context.Context, f faultinject.Fault) (wire.FaultStatus, error) {
	if inj.Processes == nil || !f.Kind.TakenBy(faultinject.Node) {
		return wire.FaultStatus{}, kv.Refused("this node cannot carry out %s: run `raftkv fault %s` on the machine of a cluster "+
			"that `raftkv up` has started", f.Kind, f)
	}
	st, strike, err := inj.Processes.Prepare(ctx, f)
	switch {
	case err != nil:
	case !f.Concerns(inj.Cluster.Self):
		err = strike()
	default:
		release := inj.set.HoldClients()
		context.AfterFunc(ctx, func() { // the process ends or stops in here
			defer release()
			if err := strike(); err != nil {
				inj.Log.Warn("a fault could not be injected", "topic", "fault", "fault", st.Fault, "error", err)
			}
		})
	}
	if err != nil {
		return st, kv.Refused("%v", err)
	}
	return st, nil
}

// HealAndRevive is Heal that also brings back the nodes that the faults have killed or paused, if this node can.
func (inj *Injector) HealAndRevive(ctx context.Context, id string) ([]string, error) {
	if inj.set == nil || inj.Processes == nil || !inj.Processes.Revives() {
		return inj.Heal(ctx, id)
	}
	lines, err := inj.Processes.Heal(ctx, id)
	if err != nil {
		return nil, kv.Refused("%v", err)
	}
	return lines, nil
}
