package operate

import (
	"strings"
	"testing"

	"raftkv/kv/admin/summary"
	"raftkv/kv/wire"
)

const now = 1_700_000_060_000

// overviewOf is three nodes, each of which leads a group.
func overviewOf() *Overview {
	var o Overview
	o.AtMS = now
	o.Headline = summary.Headline{Text: "All is well: 3 of 3 nodes are up and all keys are available."}
	for i, id := range []string{"n1", "n2", "n3"} {
		group := uint32(i + 1)
		o.Nodes = append(o.Nodes, summary.Node{ID: id, Redis: "127.0.0.1:700" + string(id[1]), State: summary.Up, Leads: []uint32{group}, Memory: 28e6})
		o.Groups = append(o.Groups, summary.Group{ID: group, Leader: id, Keys: 16_204, Replicas: []summary.Replica{{Node: "n1", Role: wire.RoleLeader}, {Node: "n3"}}})
	}
	return &o
}

func TestOverview(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*Overview)
		want   string
	}{
		"all is well": {func(o *Overview) {
			o.Nodes[1].Leads, o.Groups[2].Leader = []uint32{2, 3}, "n2"
			o.Nodes[2].Leads = nil
		}, `All is well: 3 of 3 nodes are up and all keys are available.
  n1  leads group 1      16,204 keys  26 MiB RAM  127.0.0.1:7001
  n2  leads groups 2, 3  32,408 keys  26 MiB RAM  127.0.0.1:7002
  n3  follower                        26 MiB RAM  127.0.0.1:7003
`},
		"learners": {func(o *Overview) {
			o.Nodes[1].Leads, o.Groups[2].Leader, o.Nodes[2].Leads = []uint32{2, 3}, "n2", nil
			o.Groups[1].Replicas[0].Role, o.Groups[1].Replicas[1].Role = wire.RoleLearner, wire.RoleLearner
		}, `All is well: 3 of 3 nodes are up and all keys are available.
  n1  leads group 1, learner in group 2  16,204 keys  26 MiB RAM  127.0.0.1:7001
  n2  leads groups 2, 3                  32,408 keys  26 MiB RAM  127.0.0.1:7002
  n3  learner in group 2                              26 MiB RAM  127.0.0.1:7003
`},
		"trouble comes first": {func(o *Overview) {
			o.Headline = summary.Headline{Severity: summary.Degraded, Text: "n1 died 3 s ago.", Detail: "n3 now leads group 1.",
				Advice: "raftkv node start n1"}
			o.Nodes[0].State, o.Nodes[0].Leads, o.Groups[0].Leader, o.Groups[0].Keys = summary.Dead, nil, "", 0
			o.Nodes[1].Problems, o.Nodes[2].Unsafe = []wire.Problem{{Text: "the disk is slow"}, {Text: "its memory is full"}}, "no-fsync"
			o.Faults = []summary.FaultRecord{{Spec: "kill n1"}, {Spec: "drop 1% for 10s", UntilMS: now + 7000}, {Spec: "over", ToMS: now}, {Text: "n1 dead"}}
			o.Groups[1].Keys, o.Nodes[2].Leads = 1, []uint32{3, 4, 5, 6, 7, 8}
		}, `n1 died 3 s ago.
  n3 now leads group 1.
  To fix:  raftkv node start n1
  n2: the disk is slow
  n2: its memory is full
  n3: --unsafe no-fsync is on, so its replies may be wrong
  active fault: kill n1
  active fault: drop 1% for 10s, 7s left
  n1  is not running                           127.0.0.1:7001
  n2  leads group 2        1 key   26 MiB RAM  127.0.0.1:7002
  n3  leads 6 groups  16,204 keys  26 MiB RAM  127.0.0.1:7003
`},
	} {
		o := overviewOf()
		test.change(o)
		var out strings.Builder
		if err := o.Write(&out); err != nil || out.String() != test.want {
			t.Errorf("%s: %v\n%s\nwant\n%s", name, err, out.String(), test.want)
		}
	}
}

func TestOverviewShowsVersions(t *testing.T) {
	for second, want := range map[string]string{
		"1.0.0 aaa": "  version 1.0.0 aaa\n",
		"":          "  version 1.0.0 aaa\n",
		"1.0.0 bbb": "  version 1.0.0 aaa on n1, n3\n  version 1.0.0 bbb on n2\n",
	} {
		o := overviewOf()
		o.Nodes[0].Version, o.Nodes[1].Version, o.Nodes[2].Version = "1.0.0 aaa", second, "1.0.0 aaa"
		var out strings.Builder
		if err := o.Write(&out); err != nil || !strings.HasSuffix(out.String(), ":7003\n"+want) {
			t.Errorf("n2 runs %q: %v\n%s", second, err, out.String())
		}
	}
}

// Advice can be typed as it stands, or is not given.
func TestAdvice(t *testing.T) {
	for _, test := range []struct{ says, want string }{{"raftkv node start n1", ""}, {"raftkv events", "now: events"}, {"", ""}} {
		c := Target{Command: func(words ...string) string { return "now: " + strings.Join(words, " ") }}
		s := summary.Scene{Headline: summary.Headline{Advice: test.says}}
		if c.Advise(&s); s.Headline.Advice != test.want {
			t.Errorf("%q became %q", test.says, s.Headline.Advice)
		}
	}
}
