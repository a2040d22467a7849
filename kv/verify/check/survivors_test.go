package check

import (
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/replication/faultinject"
	"raftkv/shard"
)

func TestWhichRepliesCountAsThoseOfSurvivors(t *testing.T) {
	span := func(line string, from, to time.Duration) FaultSpan {
		f, err := faultinject.Parse(line)
		if err != nil {
			t.Fatal(err)
		}
		return FaultSpan{f, from, to}
	}
	var replies []nodeReply
	for _, outcome := range []nodeclient.Outcome{nodeclient.Done, nodeclient.Refused, nodeclient.Unknown} {
		replies = append(replies, nodeReply{"n1", 10, 20, outcome}, nodeReply{"n4", 10, 20, outcome})
	}
	for name, test := range map[string]struct {
		faults []FaultSpan
		counts bool
	}{
		"a kill after the request":    {[]FaultSpan{span("kill n2", 15, Active)}, true},
		"a pause that has ended":      {[]FaultSpan{span("pause n2", 0, 15)}, true},
		"two faults of one node":      {[]FaultSpan{span("isolate n2", 0, 15), span("kill n2", 12, 30)}, true},
		"other faults at other times": {[]FaultSpan{span("kill n3", 0, 9), span("isolate n2", 12, 14), span("halves", 21, 30)}, true},
		"no fault":                    {nil, false},
		"the client's node":           {[]FaultSpan{span("isolate n1", 0, 30)}, false},
		"two nodes at once":           {[]FaultSpan{span("kill n2 n3", 0, 30)}, false},
		"two nodes in turn":           {[]FaultSpan{span("kill n2", 0, 12), span("pause n3", 18, 30)}, false},
		"another kind":                {[]FaultSpan{span("slow-fsync n2 1s", 0, 30)}, false},
		"another kind besides":        {[]FaultSpan{span("kill n2", 0, 30), span("drop 1%", 19, 30)}, false},
	} {
		var got, want Survivors
		if test.counts {
			want = Survivors{Replies: 3, Errors: 2, Uncertain: 1}
		}
		got.add(replies, test.faults, []string{"n1", "n2", "n3"})
		if got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

func TestSurvivorsNeedEveryGroup(t *testing.T) {
	mapOf := func(groups string) *shard.Map {
		m := new(shard.Map)
		for ids := range strings.SplitSeq(groups, ";") {
			g := shard.Group{ID: uint32(len(m.Groups))} //nolint:gosec // few
			for id := range strings.FieldsSeq(ids) {
				g.Replicas = append(g.Replicas, shard.Replica{Node: shard.NodeOf(id), ID: id, Voter: true})
			}
			m.Groups = append(m.Groups, g)
		}
		return m
	}
	for _, test := range []struct{ before, after, want string }{
		{"a.1 b.1 c.1 d.1; a.1 b.1 c.1; b.1 c.1 d.1", "a.1 b.1 c.1 d.1; a.1 b.1 c.1; b.1 c.1 d.1", "b c"},
		{"a.1 b.1 c.1 d.1; a.1 b.1 c.1 d.1", "a.1 b.1 c.1 d.1; a.1 b.1 c.1 d.9", "a b c"},
		{"a.1 b.1 c.1; a.1 b.1", "a.1 b.1 c.1; a.1 b.1", ""},
		{"a.1 b.1 c.1", "a.1 b.1 c.1; a.2 b.2 c.2", ""},
	} {
		if got := nodesWithAllGroups(mapOf(test.before), mapOf(test.after)); !slices.Equal(got, strings.Fields(test.want)) {
			t.Errorf("from %q to %q: got %v, want %q", test.before, test.after, got, test.want)
		}
	}
}
