//go:build long

package stage

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/admin/summary"
	"raftkv/kv/ui/controls"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// Each button breaks what it says, the page tells it in words, and the same button undoes it.
func TestButtons(t *testing.T) {
	w := watch(t)
	w.await("all is well", allWell)
	w.press("freeze", "has not responded for", func() { w.awaitHeadline("now leads") })
	w.awaitHeadline("stepped down") // the balancer may already have made it a leader again
	w.press("majority", "is not a majority", func() {
		cluster.Eventually(t, "the film of a refused write", func() error {
			text, film, err := w.stage.Write(t.Context(), "SET a 1")
			if err == nil && (!strings.Contains(text, "(error)") || !strings.Contains(fmt.Sprint(film.Annotations), "goes into no log")) {
				err = fmt.Errorf("%s: %+v", text, film)
			}
			return err
		})
	})
	for _, x := range []struct{ id, says string }{
		{"cut", "cut off from the others"},
		{"disk", "'s disk is slow"},
		{"follower", "1 slow follower: writes to group 1 take"},
		{"distance", "20 ms apart: writes"},
		{"clock", "'s clock is one hour ahead"},
	} {
		w.await("each node leads a group", func(s *summary.Scene) error { // else the balancer may promote the slowed follower
			if slices.ContainsFunc(s.Nodes, func(n summary.Node) bool { return len(n.Leads) != 1 }) {
				return fmt.Errorf("%+v", s.Nodes)
			}
			return nil
		})
		w.press(x.id, x.says)
	}
}

func (w *watched) awaitHeadline(says string) {
	w.t.Helper()
	w.await(says, func(s *summary.Scene) error {
		if !strings.Contains(s.Headline.Text+s.Headline.Detail, says) {
			return fmt.Errorf("%+v", s.Headline)
		}
		return nil
	})
}

// A node whose entries the leaders have dropped receives snapshots, and the page shows that.
func TestKeepANodeAway(t *testing.T) {
	w := watch(t)
	cluster.Eventually(t, "the button", func() error { return w.stage.Press(t.Context(), controls.AwayButton) })
	s := w.await("a result", func(s *summary.Scene) error {
		if s.SnapshotRun == nil || s.SnapshotRun.Running {
			return fmt.Errorf("%+v", s.SnapshotRun)
		}
		return nil
	})
	if x := s.SnapshotRun; x.Node == pageNode || !strings.Contains(x.Text, "so it received") {
		t.Errorf("%+v", x)
	}
}

// Nobody has to stop the clients that work while somebody looks.
func TestClientsLeaveWithTheLastPage(t *testing.T) {
	w := watch(t)
	keys := func() (n int64) {
		var status wire.Status
		if _, err := w.cluster.Fetch(t.Context(), "/v1/status", &status); err != nil {
			t.Fatal(err)
		}
		for _, g := range status.Groups {
			n += g.Keys
		}
		return n
	}
	cluster.Eventually(t, "clients at work", func() error {
		if keys() == 0 {
			return errors.New("there are no keys")
		}
		return nil
	})
	w.leave()
	cluster.Eventually(t, "clients that clean up", func() error {
		if n := keys(); n > 0 {
			return fmt.Errorf("%d keys", n)
		}
		return nil
	})
}

// A broken rule is found by the traffic that is checked, and proved by a few operations.
func TestBreakARule(t *testing.T) {
	w := watch(t)
	w.await("all is well", allWell)
	if err := w.stage.Press(t.Context(), "rule"); err != nil {
		t.Fatal(err)
	}
	s := w.await("a wrong answer", func(s *summary.Scene) error {
		if s.Traffic.LastViolation == nil {
			return fmt.Errorf("%d answers, none wrong", s.Traffic.Answers)
		}
		return nil
	})
	if len(s.Traffic.LastViolation.Proof) < 2 || s.Headline.Severity != summary.Critical || s.Headline.Text != s.Traffic.LastViolation.Text {
		t.Errorf("%+v\n%+v", s.Traffic.LastViolation, s.Headline)
	}
	if err := w.stage.Press(t.Context(), "rule"); err != nil {
		t.Fatal(err)
	}
	w.await("the rule holds again", func(s *summary.Scene) error {
		if b := button(s, "rule"); b.On {
			return fmt.Errorf("%+v", b)
		}
		return nil
	})
}

func TestSlowTheLeaderOnThePagesOwnNode(t *testing.T) {
	w := watch(t)
	dir := w.cluster.Local.Dir()
	cluster.RunWithRetries(t, "balance", "off", "--data", dir)
	cluster.RunWithRetries(t, "leader", "move", "--group", "1", "--to", pageNode, "--data", dir)
	s := w.await("the page's node leads group 1", func(s *summary.Scene) error {
		if len(s.Groups) == 0 || s.Groups[0].Leader != pageNode {
			return fmt.Errorf("%+v", s.Groups)
		}
		return allWell(s)
	})
	if b := button(&s, "disk"); !strings.Contains(b.Command, pageNode) {
		t.Fatalf("the button would slow a follower of the shown group: %+v", b)
	}
	w.press("disk", pageNode+"'s disk is slow")
}

// With the leader dead, "Lose the majority" kills one node, like "Kill the leader".
func TestEachButtonUndoesItsOwnKill(t *testing.T) {
	w := watch(t)
	w.await("all is well", allWell)
	w.press("kill", "died", func() {
		w.awaitHeadline("now leads")
		if err := w.stage.Press(t.Context(), "majority"); err != nil {
			t.Fatal(err)
		}
		s := w.await("two buttons that bring a node back", func(s *summary.Scene) error {
			first, second := button(s, "kill").Text, button(s, "majority").Text
			if !strings.HasPrefix(first, "Bring") || !strings.HasPrefix(second, "Bring") || first == second {
				return fmt.Errorf("%q and %q", first, second)
			}
			return nil
		})
		first := button(&s, "kill").Text
		if err := w.stage.Press(t.Context(), "majority"); err != nil {
			t.Fatal(err)
		}
		w.await("only the second node is back", func(s *summary.Scene) error {
			if button(s, "majority").On || button(s, "kill").Text != first {
				return fmt.Errorf("%+v", s.Buttons)
			}
			return nil
		})
	})
}

// The race must not kill its node while the leader is dead, because the two are a majority.
func TestRaceSparesTheMajority(t *testing.T) {
	w := watch(t)
	w.await("all is well", allWell)
	cluster.Eventually(t, "the button", func() error { return w.stage.Press(t.Context(), controls.RaceButton) })
	before, err := w.cluster.Local.Node("n3")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.prompt.Run(t.Context(), "kill n2"); err != nil {
		t.Fatal(err)
	}
	s := w.await("the end of the race", func(s *summary.Scene) error {
		if s.SnapshotRun == nil || s.SnapshotRun.Running {
			return fmt.Errorf("%+v", s.SnapshotRun)
		}
		return nil
	})
	after, err := w.cluster.Local.Node("n3")
	if x := s.SnapshotRun; err != nil || after.PID != before.PID || x.Node != "n3" || !strings.Contains(x.Detail, "n2") {
		t.Errorf("n3 had process %d and has %d (%v): %+v", before.PID, after.PID, err, x)
	}
}
