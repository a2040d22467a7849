package summary

import (
	"strings"
	"testing"

	"raftkv/kv/wire"
)

var fullDisk = []wire.Problem{{Kind: wire.ProblemDiskFull, MissingBytes: 98 << 20}}

func TestAmountToFreeIncludesCatchingUp(t *testing.T) {
	const mib = 1 << 20
	lagging := func(total, own string) string {
		return "Free " + total + " MiB, or delete keys; writes resume automatically. n3 lags, and catching up takes about " + own +
			" MiB of that. Until then, deleting only some keys may free nothing."
	}
	leader := wire.ReplicaStatus{Node: "n1", First: 100, Last: 200, Bytes: 50 * mib, LogBytes: 30 * mib}
	leader.Snapshot.Bytes = 40 * mib
	for name, c := range map[string]struct {
		replica wire.ReplicaStatus
		lagging []uint32
		want    string
	}{
		"a step behind":      {wire.ReplicaStatus{First: 100, Last: 199}, nil, "Free 98 MiB, or delete keys; writes resume automatically."},
		"needs the snapshot": {wire.ReplicaStatus{First: 1, Last: 98, Bytes: mib, LogBytes: mib}, []uint32{1}, lagging("278", "180")},
		"needs the whole log": {
			wire.ReplicaStatus{First: 1, Last: 99, Bytes: 60 * mib, LogBytes: 20 * mib}, []uint32{1}, lagging("228", "130"),
		},
		"has half of the log": {
			wire.ReplicaStatus{First: 100, Last: 150, Bytes: 45 * mib, LogBytes: 15 * mib}, []uint32{1}, lagging("218", "120"),
		},
	} {
		c.replica.Node = "n3"
		s := Scene{
			Nodes:  []Node{{ID: "n1", State: Up, Problems: fullDisk}, {ID: "n3", State: Up, Problems: fullDisk, Lagging: c.lagging}},
			Status: wire.Status{Groups: []wire.GroupStatus{{ID: 1, Leader: "n1", Replicas: []wire.ReplicaStatus{leader, c.replica}}}},
		}
		if got := Summarize(&s).Detail; !strings.HasPrefix(got, c.want+" The disk of ") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestAmountToFreeIncludesASnapshotOfEachCopyOnAFullDisk(t *testing.T) {
	for want, problems := range map[string][2][]wire.Problem{
		"Free 228 MiB": {nil, nil}, "Free 278 MiB": {fullDisk, nil}, "Free 328 MiB": {fullDisk, fullDisk},
	} {
		s := Scene{
			Nodes: []Node{
				{ID: "n1", State: Up, Problems: problems[0]},
				{ID: "n2", State: Up, Problems: problems[1]},
				{ID: "n3", State: Up, Problems: fullDisk, Lagging: []uint32{1}},
				{ID: "n4", State: Up, Problems: fullDisk}, // it has no copy
			},
			Status: wire.Status{Groups: []wire.GroupStatus{{ID: 1, Leader: "n1", Replicas: []wire.ReplicaStatus{
				{Node: "n1", First: 100, Last: 200, Bytes: 50 << 20, LogBytes: 30 << 20}, {Node: "n2"}, {Node: "n3", First: 1, Last: 9},
			}}}},
		}
		if got := Summarize(&s).Detail; !strings.HasPrefix(got, want) {
			t.Errorf("%s; want %s", got, want)
		}
	}
}

// Without n3 the group commits nothing, also no delete, and no election changes that.
func TestAmountToFreeIfTheMajorityNeedsTheLaggingCopy(t *testing.T) {
	const needed = "The disk of n3 is nearly full, and group 1 cannot commit until n3 has caught up. " +
		"Free 278 MiB; writes resume automatically. Catching up takes about 180 MiB of that."
	const notNeeded = "The disk of n3 is nearly full, so its groups take writes only while a majority of their copies has room. " +
		"Free 278 MiB, or delete keys;"
	for name, c := range map[string]struct {
		n1                 State
		leader, role, want string
	}{
		"no leader":   {Dead, "", wire.RoleFollower, needed},
		"a leader":    {Dead, "n2", wire.RoleFollower, needed},
		"all are up":  {Up, "n2", wire.RoleFollower, notNeeded},
		"is damaged":  {Up, "n2", wire.RoleFollower, notNeeded},
		"has no vote": {Up, "n2", wire.RoleLearner, notNeeded},
	} {
		s := Scene{
			Nodes: []Node{
				{ID: "n1", State: c.n1}, {ID: "n2", State: Up, Problems: fullDisk}, {ID: "n3", State: Up, Problems: fullDisk, Lagging: []uint32{1}},
			},
			Groups: []Group{{ID: 1, Leader: c.leader, Replicas: []Replica{{Node: "n1"}, {Node: "n2"}, {Node: "n3", Role: c.role}}}},
			Status: wire.Status{Groups: []wire.GroupStatus{{ID: 1, Leader: c.leader, Replicas: []wire.ReplicaStatus{
				{Node: "n1"}, {Node: "n2", First: 100, Last: 200, Bytes: 50 << 20, LogBytes: 30 << 20}, {Node: "n3", First: 1, Last: 9},
			}}}},
		}
		if name == "is damaged" {
			s.Nodes[2].Damaged = []uint32{1}
		}
		if c.leader == "" {
			s.Gaps = []Gap{{Group: 1}}
		}
		if got := Summarize(&s); !strings.HasPrefix(got.Text+" "+got.Detail, c.want) {
			t.Errorf("%s: %s %s", name, got.Text, got.Detail)
		}
	}
}
