// Package stage tests the buttons of the web page, and the demo, on a real cluster.
package stage

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/ui/console"
	"raftkv/kv/ui/controls"
	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// pageNode is the node that is taken to serve the page. It leads group 1 at first.
const pageNode = "n1"

// watched is a cluster on the stage.
type watched struct {
	t       testing.TB
	cluster *operate.Target
	stage   *controls.Panel
	prompt  *console.Console
	redis   []string
	leave   func()             // ends the following
	scenes  chan summary.Scene // the newest one
}

func watch(t testing.TB, flags ...string) *watched {
	c := cluster.Start(t, cluster.Options{Groups: 3, Standalone: true, Flags: append(flags, "--enable-faults=true")})
	on := &operate.Target{
		Addrs: func() ([]string, error) { return operate.LocalAddrs(c.Cluster) }, Local: c.Cluster,
		Command: func(words ...string) string { return "raftkv " + strings.Join(words, " ") }, Progress: func(string) {},
	}
	prompt := console.New(console.Options{Local: c.Cluster})
	t.Cleanup(prompt.Close)
	panel := controls.New(controls.Options{Cluster: on, Node: pageNode, Console: prompt})
	w := &watched{t: t, cluster: on, stage: panel, prompt: prompt, redis: c.RedisAddrs(), scenes: make(chan summary.Scene, 1)}
	t.Cleanup(w.stage.Close)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() {
		done <- w.stage.Follow(ctx, func(s *summary.Scene) error {
			select {
			case <-w.scenes:
			default:
			}
			w.scenes <- *s
			return nil
		})
	}()
	w.leave = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(w.leave)
	return w
}

// await waits for a scene that is as wanted: check returns what is missing.
func (w *watched) await(what string, check func(*summary.Scene) error) (last summary.Scene) {
	w.t.Helper()
	cluster.Eventually(w.t, what, func() error {
		select {
		case last = <-w.scenes:
		case <-time.After(time.Second):
			return fmt.Errorf("there is no new scene")
		}
		return check(&last)
	})
	return last
}

func allWell(s *summary.Scene) error {
	if s.Headline.Severity != summary.Healthy || slices.ContainsFunc(s.Nodes, func(n summary.Node) bool { return n.State != summary.Up }) {
		return fmt.Errorf("%+v", s.Headline)
	}
	return nil
}

func button(s *summary.Scene, id string) summary.Button {
	for _, b := range s.Buttons {
		if b.ID == id {
			return b
		}
	}
	return summary.Button{}
}

// press breaks something, waits until the page says it, and undoes it by the same button.
func (w *watched) press(id, says string, meanwhile ...func()) {
	w.t.Helper()
	if err := w.stage.Press(w.t.Context(), id); err != nil {
		w.t.Fatalf("%s: %v", id, err)
	}
	w.await("the page tells of "+id, func(s *summary.Scene) error {
		if b := button(s, id); !b.On || !strings.Contains(s.Headline.Text+s.Headline.Detail, says) {
			return fmt.Errorf("%+v; %+v", s.Headline, b)
		}
		return nil
	})
	for _, do := range meanwhile {
		do()
	}
	if err := w.stage.Press(w.t.Context(), id); err != nil {
		w.t.Fatalf("undo %s: %v", id, err)
	}
	w.await("all is well after "+id, func(s *summary.Scene) error {
		if b := button(s, id); b.On {
			return fmt.Errorf("%+v", b)
		}
		return allWell(s)
	})
}

// changeOfMind presses a button twice before the page can tell of the first time: that breaks
// nothing besides, and leaves nothing broken.
func (w *watched) changeOfMind(id string) {
	w.t.Helper()
	before := w.await("a scene", func(*summary.Scene) error { return nil })
	for range 2 {
		if err := w.stage.Press(w.t.Context(), id); err != nil {
			w.t.Fatalf("%s: %v", id, err)
		}
	}
	after := w.await("it is undone", func(s *summary.Scene) error {
		if b := button(s, id); b.On || s.AtMS < before.AtMS+1000 {
			return fmt.Errorf("%+v", b)
		}
		return allWell(s)
	})
	if n := len(after.Faults) - len(before.Faults); n > 1 {
		w.t.Errorf("two presses broke %d things: %+v", n, after.Faults)
	}
}

// Whoever kills the leader reads on the page what came of it, and brings it back.
func TestKillTheLeader(t *testing.T) {
	w := watch(t)
	w.await("all is well", allWell)
	w.await("answers are judged although nobody switched that on", func(s *summary.Scene) error {
		if s.Traffic.Answers < 100 {
			return fmt.Errorf("%d", s.Traffic.Answers)
		}
		return nil
	})
	s := w.await("a scene", func(*summary.Scene) error { return nil })
	otherLeader := func(n summary.Node) bool { return n.ID != pageNode && n.State == summary.Up && len(n.Leads) > 0 }
	if b := button(&s, "kill"); strings.Contains(b.Command, pageNode) && slices.ContainsFunc(s.Nodes, otherLeader) {
		t.Errorf("the button would kill the page: %+v", b)
	}
	cluster.Eventually(t, "the film of a key in quotes", func() error {
		_, _, err := w.stage.Write(t.Context(), `SET "x y" 1`)
		return err
	})
	if _, _, err := w.stage.Write(t.Context(), `LPUSH "x y" 1`); err == nil || !strings.Contains(err.Error(), "WRONGTYPE") {
		t.Errorf("the film of a refused write: %v", err)
	}
	if text, film, err := w.stage.Write(t.Context(), "MSET a 1 b 2"); text != "OK" || strings.Contains(fmt.Sprint(film), "gets its reply") {
		t.Errorf("a write to two groups: %s, %v, %v", text, film.Annotations, err)
	}
	w.press("kill", "died", func() {
		w.await("the test clients' verdict", func(s *summary.Scene) error {
			if !strings.Contains(s.Headline.Text, "Nothing was lost") {
				return fmt.Errorf("%+v", s.Headline)
			}
			return nil
		})
	})
	w.changeOfMind("cut")
	if s := w.await("a scene", func(*summary.Scene) error { return nil }); s.Traffic.LastViolation != nil {
		t.Errorf("%+v", s.Traffic.LastViolation)
	}
}
