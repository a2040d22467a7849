package check

import (
	"context"
	"fmt"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/replication/faultinject"
	"raftkv/shard"
)

// Survivors counts the replies of nodes while one other node was killed, paused or isolated. docs/reference/checks.md has the
// definition. It changes no verdict, because a long election or a snapshot excuses an error, and a client cannot see those.
type Survivors struct {
	Replies   int `json:"replies"`
	Errors    int `json:"errors"`    // of those
	Uncertain int `json:"uncertain"` // of those errors
}

func (s Survivors) String() string {
	text := fmt.Sprintf("errors at surviving nodes: %d of %d replies", s.Errors, s.Replies)
	if s.Errors > 0 {
		text += fmt.Sprintf(" (%d UNCERTAIN)", s.Uncertain)
	}
	return text
}

// nodeReply is a reply at a standalone port or over HTTP. Its times are since the work began.
type nodeReply struct {
	node           string
	sent, received time.Duration
	outcome        nodeclient.Outcome
}

// noteReply records a reply that has just arrived. The faults that decide whether it counts may not be known yet.
func (r *run) noteReply(addr string, sent int64, outcome nodeclient.Outcome) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.replies = append(r.replies, nodeReply{r.nodeName(addr), time.Duration(sent), time.Duration(r.now()), outcome})
}

// outcomeOfReply also looks at the replies within that of EXEC.
func outcomeOfReply(reply kv.Reply) nodeclient.Outcome {
	if i := slices.IndexFunc(reply.Elems, isError); i >= 0 {
		reply = reply.Elems[i]
	}
	outcome, _ := nodeclient.OutcomeOf(reply, nil)
	return outcome
}

// countSurvivors counts the replies since its last call. Without a map they wait for the next call.
func (r *run) countSurvivors(ctx context.Context) {
	r.mu.Lock()
	replies := r.replies
	r.mu.Unlock()
	m, err := r.cluster.shardMap(ctx)
	if err != nil {
		return
	}
	faults := r.faultSpans()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Survivors.add(replies, faults, nodesWithAllGroups(r.lastMap, m))
	r.replies, r.lastMap = slices.Clone(r.replies[len(replies):]), m
}

// add counts those replies of some nodes that the promise covers.
func (s *Survivors) add(replies []nodeReply, faults []FaultSpan, nodes []string) {
	for _, reply := range replies {
		if failed := onlyFailedNode(faults, reply.sent, reply.received); failed == "" || failed == reply.node ||
			!slices.Contains(nodes, reply.node) {
			continue
		}
		s.Replies++
		if reply.outcome != nodeclient.Done {
			s.Errors++
		}
		if reply.outcome == nodeclient.Unknown {
			s.Uncertain++
		}
	}
}

// onlyFailedNode returns the node that was killed, paused or isolated during an interval, if there was no other fault. Otherwise
// it returns "".
func onlyFailedNode(faults []FaultSpan, from, to time.Duration) (node string) {
	for i := range faults {
		f := &faults[i]
		if f.To < from || to < f.From {
			continue
		}
		covered := f.Kind == faultinject.Kill || f.Kind == faultinject.Pause || f.Kind == faultinject.Isolate
		if !covered || len(f.Nodes) != 1 || node != "" && node != f.Nodes[0] {
			return ""
		}
		node = f.Nodes[0]
	}
	return node
}

// nodesWithAllGroups lists the nodes that have had a replica of every group from one map to the other. It lists none if a group
// cannot lose a voter.
func nodesWithAllGroups(before, after *shard.Map) (nodes []string) {
	const leastVoters = 3
	kept := make(map[string]int) // replicas, by node
	for _, g := range after.Groups {
		old, voters := before.Group(g.ID), 0
		for _, replica := range g.Replicas {
			if old == nil || !slices.ContainsFunc(old.Replicas, func(r shard.Replica) bool { return r.ID == replica.ID }) {
				continue
			}
			kept[replica.Node]++
			if kept[replica.Node] == len(after.Groups) {
				nodes = append(nodes, replica.Node)
			}
			if replica.Voter {
				voters++
			}
		}
		if voters < leastVoters {
			return nil
		}
	}
	return nodes
}
