package doctor

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/wire"
	"raftkv/shard"
)

func command(words ...string) string { return strings.Join(words, " ") }

func healthyCluster() wire.Status {
	s := wire.Status{FeatureLevel: 3, Copies: 3, MayDie: 1}
	for _, id := range []string{"n1", "n2", "n3"} {
		s.Nodes = append(s.Nodes, wire.NodeStatus{ID: id, State: wire.NodeUp, Version: "v1", Level: 3, Certificate: &wire.CertificateStatus{DaysLeft: 100}})
		s.Groups = append(s.Groups, wire.GroupStatus{ID: uint32(len(s.Nodes)), Leader: id, Slots: []shard.Range{{0, 1}}, Replicas: []wire.ReplicaStatus{{Node: id, Role: wire.RoleLeader, Commit: 5000, Applied: 5000}}})
	}
	return s
}

// sceneOf is how nodes look that are as a status says.
func sceneOf(s wire.Status) *summary.Scene {
	out := summary.Scene{Status: s, FaultTolerance: s.MayDie}
	for _, n := range s.Nodes {
		state := summary.Up
		if n.State != wire.NodeUp {
			state = summary.Unresponsive
		}
		out.Nodes = append(out.Nodes, summary.Node{ID: n.ID, State: state, Problems: n.Problems, Damaged: n.Damaged})
	}
	for _, g := range s.Groups {
		for _, r := range g.Replicas {
			if r.Applied == 0 {
				out.Node(r.Node).Lagging = []uint32{g.ID}
			}
		}
	}
	out.Headline = summary.Headline{Severity: summary.Degraded, Text: "The headline.", Advice: "raftkv fault heal"}
	return &out
}

// worst returns the one finding that is not well, or fails if there are others.
func worst(t *testing.T, all []Finding) (out Finding) {
	t.Helper()
	for _, f := range all {
		if f.Detail == "" || (f.Advice == "") != (f.Result == OK) {
			t.Errorf("%+v lacks a detail or advice, or has advice for nothing", f)
		}
		if f.Result != OK {
			if out.Check != "" {
				t.Errorf("%+v, and %+v, too", out, f)
			}
			out = f
		}
	}
	return out
}

func TestCluster(t *testing.T) {
	if f := worst(t, Cluster(sceneOf(healthyCluster()), command)); f.Check != "" {
		t.Errorf("a cluster is well: %+v", f)
	}
	for _, test := range []struct {
		check  string
		result Result
		says   string
		change func(*wire.Status)
	}{
		{"nodes", Problem, "n2 is not responding", func(s *wire.Status) { s.Nodes[1].State = wire.NodeUnreachable }},
		{"nodes", Problem, "n2: the disk hangs", func(s *wire.Status) { s.Nodes[1].Problems = []wire.Problem{{Text: "the disk hangs"}} }},
		{"nodes", Problem, "n1: it ends soon; n1: group 2 stays down; n2 is not responding", func(s *wire.Status) {
			s.Nodes[0].Problems = []wire.Problem{
				{Kind: wire.ProblemCertificate, Text: "it ends soon"}, {Kind: wire.ProblemLostGroup, Text: "group 2 stays down"}}
			s.Nodes[1].State = wire.NodeUnreachable
		}},
		{"leaders", Problem, "group 2 has none", func(s *wire.Status) { s.Groups[1].Leader = "" }},
		{"leaders", Warning, "n1 leads all", func(s *wire.Status) { s.Groups[1].Leader, s.Groups[2].Leader = "n1", "n1" }},
		{"replicas", Warning, "group 3 on n2 is behind", func(s *wire.Status) {
			s.Groups[2].Replicas = append(s.Groups[2].Replicas, wire.ReplicaStatus{Node: "n2", Role: wire.RoleFollower})
		}},
		{"copies", Warning, "another failure could make keys unavailable", func(s *wire.Status) { s.MayDie = 0 }},
		{"versions", Warning, "v1, v2", func(s *wire.Status) { s.Nodes[2].Version = "v2" }},
		{"versions", Warning, "v1", func(s *wire.Status) { s.FeatureLevel = 2 }},
		{"certificates", Warning, "n3's is valid for 9 days", func(s *wire.Status) { s.Nodes[2].Certificate.DaysLeft = 9 }},
		{"certificates", Warning, "n3's is valid for 0 days", func(s *wire.Status) { s.Nodes[2].Certificate.DaysLeft = 0 }},
		{"certificates", Problem, "n3's has ended", func(s *wire.Status) { s.Nodes[2].Certificate.DaysLeft = -1 }},
	} {
		s := healthyCluster()
		test.change(&s)
		f := worst(t, Cluster(sceneOf(s), command))
		if f.Check != test.check || f.Result != test.result || !strings.Contains(f.Detail, test.says) {
			t.Errorf("found %+v, want %s, %s: %s", f, test.check, test.result, test.says)
		}
	}
}

func TestAdviceIsThatOfStatus(t *testing.T) {
	s := healthyCluster()
	s.Nodes[0].State, s.Groups[0].Leader = wire.NodeUnreachable, ""
	for _, check := range []string{"nodes", "leaders"} {
		if f := find(t, Cluster(sceneOf(s), command), check); f.Advice != "The headline. To fix: raftkv fault heal" {
			t.Errorf("%+v", f)
		}
	}
}

func find(t *testing.T, all []Finding, check string) Finding {
	t.Helper()
	for _, f := range all {
		if f.Check == check {
			return f
		}
	}
	t.Fatalf("nobody looked at %s: %+v", check, all)
	return Finding{}
}

func TestMachine(t *testing.T) {
	dir := t.TempDir()
	all := Machine(t.Context(), dir, 1)
	if f := find(t, all, "disk speed"); !strings.Contains(f.Detail, "a flush takes") {
		t.Errorf("%+v", f)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "*")); err != nil || len(left) > 0 {
		t.Errorf("it leaves %v, %v", left, err)
	}
	if f := find(t, Machine(t.Context(), dir, 1<<60), "disk space"); f.Result != Problem || !strings.Contains(f.Advice, "make room") {
		t.Errorf("no disk has so much room: %+v", f)
	}
	if f := find(t, Machine(t.Context(), filepath.Join(dir, "none"), 1), "disk speed"); f.Result != Problem {
		t.Errorf("a folder that is not there: %+v", f)
	}
}

// A disk that hangs is found, too, and not waited for.
func TestDiskThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hangs := make(chan struct{})
		defer close(hangs)
		f := checkDisk(t.Context(), func() ([]time.Duration, error) { <-hangs; return nil, nil })
		if f.Result != Problem || !strings.Contains(f.Detail, "has not ended") {
			t.Errorf("%+v", f)
		}
	})
}
