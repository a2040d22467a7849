package summary

import (
	"strings"
	"testing"

	"raftkv/kv/wire"
)

// The texts are meaningless, because kinds and figures alone must decide.
func TestNoProblemHidesAnother(t *testing.T) {
	disk := wire.Problem{Kind: wire.ProblemDiskFull, Text: "D", MissingBytes: 65 << 20}
	memory := wire.Problem{Kind: wire.ProblemMemoryFull, Text: "M"}
	lost := wire.Problem{Kind: wire.ProblemLostGroup, Text: "L"}
	endsSoon := wire.Problem{Kind: wire.ProblemCertificate, Text: "C", DaysLeft: new(29)}
	ended := wire.Problem{Kind: wire.ProblemCertificate, Text: "C", DaysLeft: new(-1)}
	const full = "The disk of n1 is nearly full, so it refuses writes for group 1. Free 65 MiB, or delete keys; "
	for _, c := range []struct {
		n1, n2 []wire.Problem
		n3     Node
		want   string
	}{
		{n1: []wire.Problem{disk}, want: full + "writes resume automatically."},
		{n1: []wire.Problem{disk, endsSoon}, want: full + "writes resume automatically. n1 has a problem: C."},
		{n1: []wire.Problem{disk, memory}, want: full + "that alone is not enough. The memory of n1 is full, so it refuses writes for group 1."},
		{n1: []wire.Problem{disk}, n2: []wire.Problem{disk, memory}, want: full + "that alone is not enough. The memory of n2 is full"},
		{n1: []wire.Problem{endsSoon, lost}, want: "n1 has a problem: L."},
		{n1: []wire.Problem{disk}, n2: []wire.Problem{disk}, n3: Node{State: Unresponsive},
			want: full + "writes resume automatically. n3 has not"},
		{n1: []wire.Problem{endsSoon}, n2: []wire.Problem{endsSoon}, n3: Node{State: Unresponsive}, want: "n3 has not responded"},
		{n1: []wire.Problem{endsSoon}, n3: Node{Degraded: "it cannot reach n1"},
			want: "n3 is degraded: it cannot reach n1. n1 has a problem: C."},
		{n1: []wire.Problem{ended}, n3: Node{State: Unresponsive}, want: "n1 has a problem: C. n3 has not responded"},
	} {
		c.n3.ID = "n3"
		say := Summarize(&Scene{AtMS: began, Groups: []Group{{ID: 1, Leader: "n1"}, {ID: 2, Leader: "n2"}}, Nodes: []Node{
			{ID: "n1", State: Up, Leads: []uint32{1}, Problems: c.n1}, {ID: "n2", State: Up, Leads: []uint32{2}, Problems: c.n2}, c.n3,
		}})
		if got := say.Text + " " + say.Detail; !strings.HasPrefix(got, c.want) {
			t.Errorf("%s\nwant %s", got, c.want)
		}
	}
}
