package summary

import (
	"fmt"
	"strings"
	"testing"

	"raftkv/kv/wire"
)

// The conclusion of a race follows from its times, also if they are not the expected ones.
func TestConcludeRace(t *testing.T) {
	report := func(entries uint64, restoreUS, applyUS int64) Restart {
		r, complete := MeasureRestart(&wire.Past{Groups: []wire.PastGroup{
			{ID: 0}, {ID: 1, Replay: &wire.Replay{Entries: entries, RestoreUS: restoreUS, ApplyUS: applyUS}},
			{ID: 2, Replay: &wire.Replay{Entries: 1, ApplyUS: 10}},
		}})
		if !complete || r.Entries != entries+1 {
			t.Errorf("%+v, complete: %v", r, complete)
		}
		return r
	}
	for restoreUS, want := range map[int64]string{
		4000:    "With a snapshot n3 rebuilt its keys 60 times as fast: 5.0 ms instead of 0.30 s.",
		249_000: "The snapshot brought n3 no clear gain this time: 0.25 s with it, 0.30 s without.",
		699_000: "The snapshot brought n3 no clear gain this time: 0.70 s with it, 0.30 s without.",
	} {
		x := SnapshotRun{Node: "n3", Restarts: []Restart{report(4000, 0, 300_000), report(20, restoreUS, 1000)}}
		if x.ConcludeRace(); x.Text != want {
			t.Errorf("%q, want %q", x.Text, want)
		}
	}
	if _, complete := MeasureRestart(&wire.Past{Groups: []wire.PastGroup{{ID: 1, Replay: new(wire.Replay)}, {ID: 2}}}); complete {
		t.Error("a restart counts as measured while a group is replaying")
	}
}

// A cure is reported only after slots have moved and the load has stayed level.
func TestBalanceRun(t *testing.T) {
	type phase struct {
		ms    int64
		ops   []int // of n1, n2 and so on
		moves bool
		says  string
	}
	for name, test := range map[string]struct {
		kind   BalanceKind
		phases []phase
		end    string
	}{
		"cured": {HotSpot, []phase{
			{3000, []int{900, 50, 50}, false, "A hot spot: n1 serves 90%"},
			{3000, []int{600, 350, 50}, true, "the busiest node, n1, serves 60%"},
			{1000, []int{340, 330, 330}, true, "The balancer moves"},
			{2000, []int{340, 330, 330}, false, "resolved: the busiest node's share fell from 90% to 34%"},
			{2000, []int{0, 500, 500}, false, "from 90% to 34%"},
		}, "from 90% to 34%"},
		"level without a move": {HotSpot, []phase{
			{3000, []int{900, 50, 50}, false, "A hot spot"}, {5000, []int{340, 330, 330}, false, ""},
		}, "after 0 moves"},
		"moved to the next node": {HotSpot, []phase{
			{3000, []int{900, 50, 50}, false, ""}, {5000, []int{50, 900, 50}, true, "n2, serves 90%"},
		}, "before it was level: after 1 move, n2 served 90%"},
		"no node serves": {HotSpot, []phase{
			{3000, []int{900, 50, 50}, false, ""}, {3000, []int{0, 0, 0}, true, "No requests are served"},
		}, "no requests were served"},
		"one key": {HotKey, []phase{{9000, []int{50, 900, 50}, true, "n2 serves 90% of all requests. No move"}}, "n2 served 90%"},
		"a new node": {NewNode, []phase{
			{3000, []int{340, 330, 330}, false, "A new node is starting"},
			{3000, []int{340, 330, 330, 0}, true, "n4 has joined, and serves 0%"},
			{3000, []int{250, 250, 260, 240}, true, "n4 took its share: 24%"},
			{4000, []int{250, 250, 250, 250}, true, "n4 took its share: 25%"},
			{3000, []int{230, 250, 250, 270}, false, "n4 took its share: 25%"},
		}, "n4 took its share: 25%"},
	} {
		x, s := BalanceRun{Kind: test.kind, FromMS: began, Running: true}, Scene{AtMS: began}
		for _, p := range test.phases {
			s.Nodes, s.Groups = nil, nil
			for i, ops := range p.ops {
				n := Node{ID: fmt.Sprintf("n%d", i+1)}
				if i == 3 {
					n.JoinedMS = began + 3000
				}
				s.Nodes, s.Groups = append(s.Nodes, n), append(s.Groups, Group{Leader: n.ID, Ops: ops})
			}
			if p.moves {
				s.RecentMoves = append(s.RecentMoves, RecentMove{AtMS: s.AtMS})
			}
			for until := s.AtMS + p.ms; s.AtMS < until; s.AtMS += stepMS {
				x.Update(&s)
			}
			if !strings.Contains(x.Text, p.says) {
				t.Errorf("%s: %q, want %q", name, x.Text, p.says)
			}
		}
		if x.End(&s); !strings.Contains(x.Text, test.end) {
			t.Errorf("%s, at the end: %q, want %q", name, x.Text, test.end)
		}
	}
}
