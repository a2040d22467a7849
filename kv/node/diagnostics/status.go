package diagnostics

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/platform/memory"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/replication/group"
	"raftkv/kv/replication/transport"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// localStatus is what a node knows of itself and of its groups.
type localStatus struct {
	Node   wire.NodeStatus    `json:"node"`
	Epoch  uint64             `json:"epoch"` // of the newest map that it has
	Groups []localGroup       `json:"groups"`
	Faults []wire.FaultStatus `json:"faults"`
}

type localGroup struct {
	ID      uint32             `json:"id"`
	Leader  string             `json:"leader"` // node id
	Serving bool               `json:"serving"`
	Slots   []shard.Range      `json:"slots"`
	Replica wire.ReplicaStatus `json:"replica"`
	Matches map[string]uint64  `json:"matches"` // by replica id, on the leader
	Members []string           `json:"members"` // replica ids
	Level   int                `json:"level"`   // that the group has reached
}

// ServeStatus tells another node.
func (sr *StatusReporter) ServeStatus() ([]byte, error) { return json.Marshal(sr.localStatus()) }

func (sr *StatusReporter) localStatus() localStatus {
	s := localStatus{Epoch: sr.cluster.Map().Epoch, Node: wire.NodeStatus{
		ID: sr.cluster.Self, Redis: sr.o.Node.Redis, HTTP: sr.o.Node.HTTP, Peer: sr.o.Node.Peer, Standalone: sr.o.Standalone,
		PID: os.Getpid(), State: wire.NodeUp, Version: sr.o.Version, Level: agreed.NewestLevel,
		UptimeMS: time.Since(sr.o.Started).Milliseconds(),
		Memory:   memory.Resident(), Disk: diskUsage(sr.o.Dir), DiskFree: sr.diskFree(), MemoryRoom: sr.o.Evictor.Room(),
	}}
	s.Node.Problems = sr.Problems()
	s.Node.Problem, s.Node.Unsafe, s.Node.Certificate = wire.FirstProblem(s.Node.Problems), sr.o.Unsafe, sr.o.Certificate.Status()
	s.Node.Damaged, s.Node.Degraded = sr.o.ClosedGroups(), sr.degraded()
	s.Faults = sr.o.Faults()
	for _, g := range sr.cluster.Groups() {
		s.Groups = append(s.Groups, sr.localGroup(g))
	}
	return s
}

func (sr *StatusReporter) localGroup(g *group.Group) localGroup {
	slots, _ := g.State().Ownership()
	out := localGroup{
		ID: g.ID(), Leader: shard.NodeOf(g.Leader()), Serving: g.Serving(), Slots: slots,
		Replica: g.Status(sr.cluster.Self), Matches: make(map[string]uint64), Members: group.ReplicaIDs(g.Servers()), Level: g.Level(),
	}
	out.Replica.Damaged = sr.o.Damaged(out.Replica.Replica)
	for id, match := range g.Matches() {
		out.Matches[string(id)] = match
	}
	return out
}

// Status describes the cluster: every node is asked, and those that do not
// answer in time are shown as unreachable.
func (sr *StatusReporter) Status(ctx context.Context) wire.Status {
	all := sr.askAll(ctx)
	var status wire.Status
	groups := make(map[uint32]*wire.GroupStatus)
	var faults [][]wire.FaultStatus
	for _, s := range all {
		faults = append(faults, s.Faults)
		status.Nodes = append(status.Nodes, s.Node)
		status.Epoch = max(status.Epoch, s.Epoch)
		for _, g := range s.Groups {
			known := groups[g.ID]
			if known == nil {
				known = &wire.GroupStatus{ID: g.ID}
				groups[g.ID] = known
			}
			known.Replicas = append(known.Replicas, g.Replica)
			// Whoever serves as leader in the newest term knows best.
			if g.Replica.Term > known.Term || g.Replica.Term == known.Term && g.Serving {
				known.Term, known.Leader, known.Slots, known.Keys = g.Replica.Term, g.Leader, g.Slots, g.Replica.Keys
			}
		}
	}
	if g := sr.cluster.Group(shard.Controller); g != nil {
		status.FeatureLevel = followed(g.Level(), all)
	}
	m := sr.cluster.Map()
	status.Copies = m.WantedCopies()
	status.MayDie = m.FaultTolerance(func(n *shard.Node) bool {
		told := status.Node(n.ID)
		return told != nil && told.State == wire.NodeUp
	})
	for i := range m.Groups {
		if placed := &m.Groups[i]; placed.Founded && groups[placed.ID] == nil {
			groups[placed.ID] = &wire.GroupStatus{ID: placed.ID, Slots: m.SlotsOf(placed.ID)} // all its nodes are silent
		}
	}
	for _, g := range groups {
		if !completeGroup(g, all) {
			addPlaced(g, m)
		}
		sortReplicas(g)
		status.Groups = append(status.Groups, *g)
	}
	status.Faults = faultinject.Merge(faults...)
	slices.SortFunc(status.Groups, func(a, b wire.GroupStatus) int { return cmp.Compare(a.ID, b.ID) })
	return status
}

// followed returns the level, up to that of group 0, which all groups have reached that
// somebody leads.
func followed(level int, all []localStatus) int {
	for _, s := range all {
		for _, g := range s.Groups {
			if g.Serving {
				level = min(level, g.Level)
			}
		}
	}
	return level
}

// completeGroup adds replicas whose nodes are silent, and what else the leader knows. It
// tells whether there is one.
func completeGroup(g *wire.GroupStatus, all []localStatus) (led bool) {
	for _, s := range all {
		for _, local := range s.Groups {
			if local.ID != g.ID || !local.Serving || local.Replica.Term != g.Term {
				continue
			}
			led = true
			for _, member := range local.Members {
				at := slices.IndexFunc(g.Replicas, func(r wire.ReplicaStatus) bool { return r.Replica == member })
				if at < 0 {
					g.Replicas = append(g.Replicas, wire.ReplicaStatus{Node: shard.NodeOf(raft.ServerID(member)), Replica: member, Role: wire.RoleUnknown})
					at = len(g.Replicas) - 1
				}
				g.Replicas[at].Match = local.Matches[member]
			}
		}
	}
	return led
}

// addPlaced adds replicas whose nodes are silent to a group that nobody leads: without
// them one would not see what it lacks.
func addPlaced(g *wire.GroupStatus, m *shard.Map) {
	placed := m.Group(g.ID)
	if placed == nil {
		return
	}
	for _, r := range placed.Replicas {
		if !slices.ContainsFunc(g.Replicas, func(is wire.ReplicaStatus) bool { return is.Node == r.Node }) {
			g.Replicas = append(g.Replicas, wire.ReplicaStatus{Node: r.Node, Replica: r.ID, Role: wire.RoleUnknown})
		}
	}
}

func sortReplicas(g *wire.GroupStatus) {
	slices.SortFunc(g.Replicas, func(a, b wire.ReplicaStatus) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Replica, b.Replica))
	})
}

// askAll asks all nodes of the map, this one included, in order of id.
func (sr *StatusReporter) askAll(ctx context.Context) []localStatus {
	self := sr.localStatus()
	ctx, cancel := context.WithTimeout(ctx, reports.AnswersWithin)
	defer cancel()
	all := calls.FanOut(sr.cluster.OtherNodes(sr.cluster.Map()), func(info shard.Node) localStatus {
		s := localStatus{Epoch: sr.cluster.Map().Epoch,
			Node: wire.NodeStatus{ID: info.ID, Redis: info.Redis, HTTP: info.HTTP, Peer: info.Peer, State: wire.NodeUnreachable}}
		answer, err := sr.cluster.Transport.Call(ctx, info.Peer, calls.Status, nil)
		var told localStatus
		if err == nil {
			err = json.Unmarshal(answer, &told)
		}
		if err == nil && told.Node.ID != info.ID {
			err = fmt.Errorf("peer address %s answered as node %s, expected node %s", info.Peer, told.Node.ID, info.ID)
		}
		if err != nil {
			s.Node.Problem, s.Node.Ended = err.Error(), sr.ended(info.ID, err)
			s.Node.Problems = problemIf(wire.ProblemUnreachable, s.Node.Problem)
			if errors.As(err, new(transport.Refusal)) {
				s.Node.Version, s.Node.Level = sr.releaseOfRefused(ctx, info.Peer)
			}
			return s
		}
		return told
	})
	all = append(all, self)
	slices.SortFunc(all, func(a, b localStatus) int { return cmp.Compare(a.Node.ID, b.Node.ID) })
	return all
}

// releaseOfRefused returns the version and the highest feature level of a node that the transport refuses, if it answers.
func (sr *StatusReporter) releaseOfRefused(ctx context.Context, peer string) (version string, level int) {
	var told localStatus
	answer, err := sr.cluster.Transport.Control(ctx, peer, calls.Status, nil)
	if err != nil || json.Unmarshal(answer, &told) != nil {
		return "", 0
	}
	return told.Node.Version, told.Node.Level
}

// ended says how a node has ended that was asked in vain.
func (sr *StatusReporter) ended(id string, err error) wire.ExitKind {
	leaving, heard := sr.cluster.Bulletin().Leaving[id]
	switch {
	case leaving:
		return wire.CleanExit
	case heard && errors.Is(err, syscall.ECONNREFUSED): // its machine is there, and no process of it
		return wire.Crashed
	}
	return ""
}
