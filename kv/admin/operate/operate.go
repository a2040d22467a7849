// Package operate implements the operations on a running cluster: killing and starting nodes, injecting faults, moving
// slots, reading status and events. The raftkv commands, the prompt and the page all call it. An operation blocks until
// it is complete, and reports progress meanwhile.
package operate

import (
	"context"
	"fmt"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// PasswordVariable is the environment variable with the cluster's password. A command line would show it to every user
// of the machine.
const PasswordVariable = "RAFTKV_PASSWORD"

const (
	// StopGrace is the time that nodes get for a graceful shutdown. A node gives up by itself after 10 s, and logs why.
	StopGrace = 15 * time.Second
	// pollInterval is the interval at which a waiting operation polls the cluster.
	pollInterval = 200 * time.Millisecond
)

// Target is an operator's handle on a cluster. Its methods are safe for concurrent use if Progress is.
type Target struct {
	// Addrs lists the HTTP addresses of nodes, in the order in which they are asked.
	Addrs    func() ([]string, error)
	Web      nodeclient.Web
	Password string // of the cluster; empty: none
	// Local manages the nodes' processes. If it is nil, only addresses are known and operations on processes fail.
	Local *localcluster.Cluster
	// Command returns the command line that the operator would type for words such as "node", "start", "n1". It is used
	// in errors and advice.
	Command func(words ...string) string
	// Progress receives a line for each piece of progress while an operation waits.
	Progress func(line string)
	// These, if set, are called when the nodes have noted a fault of processes, just before it kills or pauses them, and when it is in
	// effect. Commands that heal wait for BeforeStrike, which must return within a few seconds. A rolling restart does not call it.
	Noted        func(wire.FaultStatus)
	BeforeStrike func()
	AfterStrike  func()
	// ForNode says that faults are injected at the request of a node. A heal through any node then undoes those of processes.
	ForNode bool
	// DeliverFault, if set, hands a fault to the nodes without the network's delay. If it reports false, HTTP is used.
	DeliverFault func(faultinject.Fault) (wire.FaultStatus, bool)
}

func (c *Target) progressf(format string, args ...any) { c.Progress(fmt.Sprintf(format, args...)) }

// Await polls done until it returns true or limit has passed.
func Await(ctx context.Context, limit time.Duration, what string, done func(context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("timed out after %v waiting for %s", limit, what))
	defer cancel()
	defer nodeclient.ReportWait(ctx, what)()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	var last error
	for {
		ok, err := done(ctx)
		if ok {
			return err
		}
		if ctx.Err() == nil {
			last = err
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			if last != nil {
				return fmt.Errorf("%w: %w", context.Cause(ctx), last)
			}
			return context.Cause(ctx)
		}
	}
}
