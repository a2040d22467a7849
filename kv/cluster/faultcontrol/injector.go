// Package faultcontrol controls fault injection across a cluster. It accepts an operator's fault commands, refuses
// those that would destroy data for good, and has the nodes inject the rest (package faultinject). It can also switch
// off safety rules, to show the consequences.
//
// kv/node creates one Injector. Unless faults are enabled, it refuses all commands and costs nothing.
package faultcontrol

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"time"

	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/probe"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/replication/group"
	"raftkv/kv/replication/raftlog"
	"raftkv/kv/replication/transport"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/migrate"
)

// Options are the dependencies of an Injector.
type Options struct {
	Cluster *view.View
	Log     *slog.Logger
	Enabled bool
	Unsafe  string // the rule that the node breaks from start to end, see Unsafes; empty: none
	MinFree uint64 // see faultinject.Options
	Now     func() time.Time
	// OnEvent is called when a fault starts or ends on this node.
	OnEvent func(faultinject.Event)
	// Peers lists where the other nodes may be found.
	Peers func() []string
	// Status describes the cluster.
	Status func(context.Context) wire.Status
	// MoveSlots begins migrations.
	MoveSlots func(ctx context.Context, slots []shard.Range, to uint32, reason string) (wire.Move, error)
	// Processes carries out faults of processes; nil: the node refuses them.
	Processes Processes
	// CloseLog closes the node's log. Fail stops the node.
	CloseLog func()
	Fail     func(error)
}

// Injector is one node's fault injector. It is safe for concurrent use.
type Injector struct {
	Options
	ctx       context.Context  // ends with the node
	set       *faultinject.Set // nil: faults are not enabled
	corrupted sync.Map         // ids of local replicas whose files a fault has corrupted
	broken    group.Broken     // safety rules that are off, except in group 0
	peerNames sync.Map         // peer address -> node id: Learn's
}

// New returns the Injector of a node that runs until ctx ends.
func New(ctx context.Context, o Options) *Injector {
	inj := &Injector{Options: o, ctx: ctx}
	body{inj}.Break(nil)
	if o.Enabled {
		inj.set = faultinject.New(faultinject.Options{
			Node: o.Cluster.Self, MinFree: o.MinFree, Now: o.Now, Body: body{inj}, Report: inj.onEvent, Claim: inj.claim,
			Stopping: ctx.Done(), Log: o.Log,
			Reached: func(kind faultinject.Kind, step string, group uint32) {
				o.Log.Warn(string(kind)+" has reached its step", "topic", "fault", "group", group, "step", step)
			},
		})
		o.Log.Info("faults are enabled: whoever reaches this node may break it on purpose", "topic", "fault")
	}
	if warning := UnsafeWarning(o.Unsafe); warning != "" {
		o.Log.Error(warning, "topic", "node")
	}
	return inj
}

// Close ends all faults here.
func (inj *Injector) Close() {
	if inj.set != nil {
		inj.set.Close()
	}
}

// onEvent reports and logs the start or end of a fault on this node.
func (inj *Injector) onEvent(e faultinject.Event) {
	inj.OnEvent(e)
	probe.Injected(e.Fault, e.Start)
	if e.Start {
		inj.Log.Warn(logline.Fault, "topic", "fault", "id", e.ID, "fault", e.Fault)
		return
	}
	inj.Log.Warn(logline.FaultEnds, "topic", "fault", "id", e.ID, "fault", e.Fault, "reason", e.Reason)
}

// Clock returns the node's time, including injected skew.
func (inj *Injector) Clock() time.Time {
	if inj.set == nil {
		return inj.Now()
	}
	return inj.set.Now()
}

// Disk returns the fault hooks for a group's disk, or nil.
func (inj *Injector) Disk(group uint32) raftlog.Faults {
	if inj.set == nil {
		return nil
	}
	return inj.set.Disk(group)
}

// ClientFaults returns the faults for the Redis server, or nil.
func (inj *Injector) ClientFaults() *faultinject.Set { return inj.set }

// WrapTransport routes the node's peer connections through the fault injector.
func (inj *Injector) WrapTransport(o *transport.Options) {
	if inj.set != nil {
		o.Wrap, o.NodeAt = func(nc net.Conn, node func() string) net.Conn { return inj.set.Wrap(nc, node) }, inj.nodeAt
		o.Faults = inj.set
	}
}

// ReachStep is called at one of faultinject.Steps. It may block, or end the process.
func (inj *Injector) ReachStep(step string, group uint32) {
	if inj.set != nil {
		inj.set.Reach(step, group)
	}
}

// ReachMigration is ReachStep before a step of a migration from a group.
func (inj *Injector) ReachMigration(step migrate.Step, group uint32) {
	inj.ReachStep(faultinject.MigrationStep(step), group)
}

// Active lists the faults on this node.
func (inj *Injector) Active() []wire.FaultStatus {
	if inj.set == nil {
		return nil
	}
	return inj.set.List()
}

// Damaged reports whether a fault has corrupted a local replica's files.
func (inj *Injector) Damaged(replica string) bool {
	_, flipped := inj.corrupted.Load(replica)
	return flipped
}
