//go:build wasip1

package module

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/node"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/probe"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/sim/guest"
	"raftkv/kv/verify/sim/protocol"
	"raftkv/kv/verify/sim/trial"
	"raftkv/shard"
)

const modeNode = "node"

// nodeSpec stands for the flags of `raftkv serve`.
type nodeSpec struct {
	trial.Cluster
	Number int      // from 1
	Join   []string // empty: it bootstraps the cluster, unless it Restarts

	Restarts  bool           `json:",omitempty"`
	Addresses *nodeAddresses `json:",omitempty"` // nil: those of its number
	Sampled   bool           `json:",omitempty"` // it traces as `raftkv serve` does by default
	Audited   bool           `json:",omitempty"` // it reports each probe.Event
	Watched   bool           `json:",omitempty"` // it reports its replicas to the playground
	Limits    limits         `json:",omitzero"`
}

// limits are lower than usual. Zero values are not.
type limits struct {
	Probed       map[probe.Limit]int64 `json:",omitempty"`
	ReplaceAfter time.Duration         `json:",omitempty"`
}

type nodeAddresses struct{ Redis, HTTP, Peer, Standalone string }

// The ports are those of `raftkv up`, plus a node's number.
const standalonePort, redisPort, httpPort, peerPort = 6000, 7000, 8000, 9000

func address(port, number int) string { return fmt.Sprintf("127.0.0.1:%d", port+number) }

func nodeName(number int) string { return fmt.Sprint("n", number) }

// runNode runs a node until it fails or is asked to stop.
func runNode(spec nodeSpec) error {
	config := node.Config{
		ID: nodeName(spec.Number), Dir: protocol.DataDir, Network: guest.Network{}, Version: "simulated", Faults: true,
		Redis: address(redisPort, spec.Number), HTTP: address(httpPort, spec.Number), Peer: address(peerPort, spec.Number),
		Standalone: address(standalonePort, spec.Number), History: node.DefaultHistory,
		Bootstrap: len(spec.Join) == 0 && !spec.Restarts, Join: spec.Join, Groups: spec.Groups, InitialNodes: spec.Nodes,
		Copies: (&localcluster.Spec{Nodes: spec.Nodes, Copies: spec.Copies}).InitialCopies(), Profile: spec.Profile,
	}
	if probes.bug = probe.Bug(spec.Unsafe); faultcontrol.CheckUnsafe(spec.Unsafe, true) == nil {
		config.Unsafe = spec.Unsafe
	}
	// The rules of --unsafe are there to test the checker of histories, so their consequences must reach the clients.
	probes.audited, probes.limits = spec.Audited && config.Unsafe == "", spec.Limits.Probed
	config.ReplayBudget, config.ReplaceAfter = spec.ReplayBudget, spec.Limits.ReplaceAfter
	if spec.Trace {
		config.Trace, config.TraceSample = eventlog.TraceTopics(), 1
	}
	if spec.Sampled {
		config.Trace, config.TraceSample = eventlog.TraceTopics(), eventlog.DefaultTraceSample
	}
	if a := spec.Addresses; a != nil {
		config.Redis, config.HTTP, config.Peer, config.Standalone = a.Redis, a.HTTP, a.Peer, a.Standalone
	}
	n, err := node.Open(config)
	if err != nil {
		return err
	}
	if spec.Watched {
		watchNode(n)
	} else if spec.Audited {
		reportLeadership(n)
	}
	fmt.Printf("node %s%s%s/node.jsonl\n", n.ID(), logline.ConsoleRuns, protocol.LogDir)
	serveJSON(func(r nodeRequest) nodeAnswer { return answerDriver(n, &config.Reloadable, r) })
	err = n.Wait(guest.Terminated)
	reportChange(protocol.Change{Kind: protocol.ShutsDown})
	if err != nil {
		probe.Stall(probe.Failing)
	}
	return errors.Join(err, n.Close())
}

// nodeRequest is the driver's request to a node. It does not use the network, so no fault delays it.
type nodeRequest struct {
	Fault  *faultinject.Order            `json:",omitempty"`
	Heal   string                        `json:",omitempty"` // a fault's ID
	Stalls map[probe.Point]time.Duration `json:",omitempty"`
	// Room sets the node's memory limit so many bytes above its use, with eviction of keys that expire. 0 removes it.
	Room     *int64  `json:",omitempty"`
	Limits   *limits `json:",omitempty"`
	Losing   *int    `json:",omitempty"` // percent of the answers to its calls
	Replicas bool    `json:",omitempty"` // the answer is to describe them
}

type nodeAnswer struct {
	Leads map[uint32]uint64 // the term, by group; nil: the node has not answered
	Has   []uint32          `json:",omitempty"` // groups with a replica here
	Votes bool              `json:",omitempty"` // in one of them
	Error string            `json:",omitempty"`

	Stopping bool `json:",omitempty"`

	Replicas map[uint32]replicaState `json:",omitempty"`
	Stalled  map[probe.Point]bool    `json:",omitempty"` // with Replicas; true: a goroutine waits there
}

// replicaState has the latest configuration that a replica knows, with sorted ids.
type replicaState struct {
	ID              string
	Applied         uint64
	Members, Voters []string
	Slots           []shard.Range // that it serves
}

func describeReplicas(n *node.Node) map[uint32]replicaState {
	states := make(map[uint32]replicaState)
	for _, g := range n.OpenReplicas() {
		state := replicaState{ID: string(g.Replica()), Applied: g.State().Applied()}
		state.Slots, _ = g.State().Ownership()
		for _, s := range g.Servers() {
			if state.Members = append(state.Members, string(s.ID)); s.Suffrage == raft.Voter {
				state.Voters = append(state.Voters, string(s.ID))
			}
		}
		slices.Sort(state.Members)
		slices.Sort(state.Voters)
		states[g.ID()] = state
	}
	return states
}

func answerDriver(n *node.Node, settings *node.Reloadable, r nodeRequest) nodeAnswer {
	answer := nodeAnswer{Leads: make(map[uint32]uint64), Stopping: guest.Terminated.Err() != nil}
	var err error
	switch {
	case r.Fault != nil:
		_, err = n.FaultInjector().Serve(calls.Fault, encode(r.Fault))
	case r.Heal != "":
		_, err = n.FaultInjector().Serve(calls.Heal, []byte(r.Heal))
	case r.Room != nil:
		if settings.MaxMemory, settings.MemoryPolicy = 0, ""; *r.Room > 0 {
			settings.MaxMemory, settings.MemoryPolicy = *r.Room, "volatile-lru"
			for _, g := range n.OpenReplicas() {
				settings.MaxMemory += g.State().Footprint()
			}
		}
		err = n.Reload(*settings)
	case r.Limits != nil:
		probes.locked(func() { probes.limits = r.Limits.Probed })
		settings.ReplaceAfter = r.Limits.ReplaceAfter
		err = n.Reload(*settings)
	case r.Losing != nil:
		probes.locked(func() { probes.losing = *r.Losing })
		reportChange(protocol.Change{Kind: protocol.LosesAnswers, Percent: *r.Losing})
	case r.Replicas:
		probes.locked(func() { answer.Stalled = maps.Clone(probes.stalled) })
		answer.Replicas = describeReplicas(n)
	}
	probes.setStalls(r.Stalls)
	if err != nil {
		answer.Error = err.Error()
	}
	for _, g := range n.OpenReplicas() {
		votes := func(s raft.Server) bool { return s.ID == g.Replica() && s.Suffrage == raft.Voter }
		answer.Votes = answer.Votes || slices.ContainsFunc(g.Servers(), votes)
		if answer.Has = append(answer.Has, g.ID()); g.Serving() {
			answer.Leads[g.ID()] = g.Term()
		}
	}
	return answer
}
