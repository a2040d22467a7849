//go:build wasip1

package module

import (
	"fmt"
	"slices"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/node"
	"raftkv/kv/replication/transport"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/observe"
	"raftkv/kv/verify/sim/recording"
)

// nodeNews is the text of recording.OutputRaft and OutputRPC. It has one of Change, RPC, Process, Faults and Fault.
type nodeNews struct {
	AtUS    int64                 `json:"at_us"` // Unix time
	Node    string                `json:"node"`
	Change  *observe.Change       `json:"change,omitempty"`
	RPC     *observe.RPC          `json:"rpc,omitempty"`
	Process string                `json:"process,omitempty"` // "down", "paused" or "running"
	Faults  []*summary.FaultFacts `json:"faults,omitzero"`   // the active ones that the node knows of
	Fault   *summary.FaultFacts   `json:"fault,omitempty"`   // a new one that the node finds at its next step
}

func (n nodeNews) show() {
	name := recording.OutputRaft
	if n.Change != nil {
		name += fmt.Sprint(" ", n.Change.Group)
	}
	if n.RPC != nil {
		name = recording.OutputRPC
	}
	n.AtUS = time.Now().UnixMicro()
	show(name, encode(n))
}

// watchNode reports the changes of a node's replicas and faults after each step of this process.
func watchNode(n *node.Node) {
	observer := observe.New(n.ID(), func(c observe.Change) { nodeNews{Node: n.ID(), Change: &c}.show() })
	transport.Watch = observer.Record // the simulator has one thread
	transport.WatchRPC = observe.RPCs(n.ID(), func(rpc observe.RPC) { nodeNews{Node: n.ID(), RPC: &rpc}.show() })
	var reported []string
	guest.AfterEachStep(func() {
		faults := []string{}
		for _, f := range n.FaultInjector().Active() {
			faults = append(faults, f.Fault)
		}
		if !slices.Equal(faults, reported) {
			reported = faults
			facts := []*summary.FaultFacts{}
			for _, line := range faults {
				facts = append(facts, summary.FactsOf(line))
			}
			nodeNews{Node: n.ID(), Faults: facts}.show()
		}
		observer.Look(n.OpenReplicas())
	})
}
