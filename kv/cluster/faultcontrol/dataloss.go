package faultcontrol

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"raftkv/kv"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// MayLose refuses a fault that would destroy the data of a majority of a group's voters, which cannot be undone. It
// ignores a line that does not parse: Fault reports that.
func (inj *Injector) MayLose(ctx context.Context, line string) error {
	if inj.set == nil {
		return nil
	}
	f, err := faultinject.Names{}.Parse(strings.Fields(line))
	if err != nil || !f.Destroys() {
		return nil
	}
	if f, err = inj.parse(ctx, line); err != nil {
		return kv.Refused("%v", err)
	}
	s := inj.Status(ctx)
	loss := describeDataLoss(inj.Cluster.Map(), s, append(f.Nodes, wipedNodes(s.Faults)...), f.Group)
	if loss == "" {
		return nil
	}
	return kv.Refused("%s risks permanent data loss: %s. "+
		"Bring all nodes back first (`raftkv fault heal` starts nodes that faults have stopped; a restart repairs damaged files), "+
		"or pass --force", f.Kind, loss)
}

// wipedNodes lists the nodes of active wipe faults.
func wipedNodes(faults []wire.FaultStatus) (nodes []string) {
	for _, st := range faults {
		if f, err := faultinject.Parse(st.Fault); err == nil && f.Kind == faultinject.Wipe {
			nodes = append(nodes, f.Nodes...)
		}
	}
	return nodes
}

// describeDataLoss describes the first group that would lose its quorum for good if the wiped nodes lost their folders,
// or returns "". Only healthy voters count as having the data: a replica that was wiped earlier is unreachable, or a
// non-voter until it has caught up. If only is set, other groups are ignored.
func describeDataLoss(m *shard.Map, s wire.Status, wiped []string, only *uint32) string {
	for _, g := range m.Groups {
		if only != nil && *only != g.ID {
			continue
		}
		var voters, keep []string
		concerned := false
		for _, r := range g.Replicas {
			if !r.Voter {
				continue
			}
			voters = append(voters, r.Node)
			switch {
			case slices.Contains(wiped, r.Node):
				concerned = true
			case isHealthy(s, g.ID, r.ID):
				keep = append(keep, r.Node)
			}
		}
		if needed := len(voters)/2 + 1; concerned && len(keep) < needed {
			with := "no other node that answers has"
			if len(keep) > 0 {
				with = "only " + strings.Join(keep, ", ") + " would have"
			}
			return fmt.Sprintf("%s the data of group %d, which needs %d of its voters %s", with, g.ID, needed, strings.Join(voters, ", "))
		}
	}
	return ""
}

// isHealthy reports whether a replica has reported its status and its files are undamaged.
func isHealthy(s wire.Status, group uint32, replica string) bool {
	g := s.Group(group)
	return g != nil && slices.ContainsFunc(g.Replicas, func(r wire.ReplicaStatus) bool {
		return r.Replica == replica && r.Role != wire.RoleUnknown && !r.Damaged
	})
}
