package faultinject

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/wire"
)

// statusWith has the nodes n1 to n3, and a group for each leader, from group 1 on.
func statusWith(leaders ...string) wire.Status {
	s := wire.Status{Nodes: []wire.NodeStatus{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}}
	for i, leader := range leaders {
		g := wire.GroupStatus{ID: uint32(i + 1), Leader: leader}
		for _, n := range s.Nodes {
			role := wire.RoleFollower
			if n.ID == leader {
				role = wire.RoleLeader
			}
			g.Replicas = append(g.Replicas, wire.ReplicaStatus{Node: n.ID, Role: role})
		}
		s.Groups = append(s.Groups, g)
	}
	return s
}

func TestNames(t *testing.T) {
	status := func(context.Context) (wire.Status, error) { return statusWith("n1", "n3"), nil }
	for line, want := range map[string]string{
		"kill leader for 2s":                      "kill n1 for 2s",
		"KILL LEADER 2":                           "kill n3",
		"cut leader(2) follower":                  "cut n3 n2",
		"cut LEADER NODE":                         "cut n1 n2",
		"pause OTHERS":                            "pause n2 n3",
		"kill voters":                             "kill n1 n2 n3",
		"kill n1,n2":                              "kill n1 n2",
		"compact leader(2) 1":                     "compact n3 1",
		"split leader,n2 others(leader, n2)":      "split n1,n2 n3",
		"hold entries,votes to others(leader(2))": "hold entries,votes to n1,n2",
		"lose-reply key leader":                   "lose-reply key leader",
		"kill leader 9":                           "",
		"kill others(n9)":                         "",
		"delay others(voters) 1s":                 "",
		"delay leader( 1s":                        "",
	} {
		f, err := ParseNamed(t.Context(), strings.Fields(line), status)
		if (err != nil) != (want == "") || err == nil && f.String() != want {
			t.Errorf("%s: %q, want %q; %v", line, f.String(), want, err)
		}
	}
}

func TestNamesWaitForTheSuccessorOfADeadLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, dead := time.Now(), statusWith("n1")
		dead.Groups[0].Replicas[0].Role = wire.RoleUnknown
		f, err := ParseNamed(t.Context(), []string{"kill", "leader"}, func(context.Context) (wire.Status, error) {
			if time.Since(began) < time.Second {
				return dead, nil
			}
			return statusWith("n2"), nil
		})
		if err != nil || f.String() != "kill n2" {
			t.Error(f.String(), err)
		}
	})
}
