package controller

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"pgregory.net/rapid"

	"raftkv/shard"
)

// wholeHistory is a limit at which a state forgets no map.
const wholeHistory = 1 << 30

// checked applies commands to two replicas of a state, and checks the controller's invariants after each.
type checked struct {
	state, twin *State
	encoded     string            // state as JSON
	maps        []*shard.Map      // by epoch; they must never change
	texts       []string          // those maps as JSON, when they were new
	replicas    []string          // ids, in the order of their creation
	homes       map[string]string // replica id -> group and node
}

func newChecked(t rapid.TB) *checked {
	s := New()
	s.history.limit = wholeHistory
	return &checked{
		state: s, twin: s.Clone(), encoded: text(t, s),
		maps: []*shard.Map{s.Map()}, texts: []string{text(t, s.Map())}, homes: map[string]string{},
	}
}

func (c *checked) clone() *checked {
	return &checked{
		state: c.state.Clone(), twin: c.twin.Clone(), encoded: c.encoded,
		maps: slices.Clone(c.maps), texts: slices.Clone(c.texts), replicas: slices.Clone(c.replicas), homes: maps.Clone(c.homes),
	}
}

// mustChange applies a command that must make a new epoch.
func (c *checked) mustChange(t rapid.TB, cmd []byte) {
	t.Helper()
	old := c.state.Map()
	if err := c.apply(t, cmd); err != nil || c.state.Map() == old {
		t.Fatalf("%s changes nothing: %v", cmd, err)
	}
}

// apply returns the error with which the state refuses the command, or nil.
func (c *checked) apply(t rapid.TB, cmd []byte) error {
	old, before := c.state.Map(), c.encoded
	reply, err := c.state.Apply(cmd, 0)
	again, errAgain := c.twin.Apply(cmd, 0)
	if string(reply) != string(again) || fmt.Sprint(err) != fmt.Sprint(errAgain) {
		t.Fatalf("%s: one state answers %s, %v, its twin %s, %v", cmd, reply, err, again, errAgain)
	}
	m := c.state.Map()
	if err := m.Check(); err != nil {
		t.Fatalf("%s: %v", cmd, err)
	}
	c.encoded = text(t, c.state)
	changed := c.encoded != before || m != old
	switch {
	case err != nil:
		if changed {
			t.Fatalf("%s: refused (%v), but the state changed", cmd, err)
		}
		return err
	case m.Epoch == old.Epoch:
		if changed {
			t.Fatalf("%s: changed the state without a new epoch", cmd)
		}
	case m.Epoch == old.Epoch+1:
		if plain(t, m) == plain(t, old) {
			t.Fatalf("%s: made epoch %d of nothing", cmd, m.Epoch)
		}
		c.maps, c.texts = append(c.maps, m), append(c.texts, text(t, m))
	default:
		t.Fatalf("%s: from epoch %d to %d", cmd, old.Epoch, m.Epoch)
	}
	var r Reply
	if err := json.Unmarshal(reply, &r); err != nil || r.Epoch != m.Epoch {
		t.Fatalf("%s: reply %s at epoch %d, %v", cmd, reply, m.Epoch, err)
	}
	c.checkReplicaIDs(t, cmd)
	checkVoters(t, cmd, old, m)
	return nil
}

// checkReplicaIDs checks that an id keeps its group and node, and never returns after its removal.
func (c *checked) checkReplicaIDs(t rapid.TB, cmd []byte) {
	present := map[string]bool{}
	for _, g := range c.state.Map().Groups {
		for _, r := range g.Replicas {
			home := fmt.Sprint(g.ID, "/", r.Node)
			was, ok := c.homes[r.ID]
			if ok && was != home {
				t.Fatalf("%s: replica %s of %s is one of %s now", cmd, r.ID, was, home)
			}
			if !ok {
				c.homes[r.ID] = home
				c.replicas = append(c.replicas, r.ID)
			}
			present[r.ID] = true
		}
	}
	for id := range c.homes {
		if !present[id] {
			c.homes[id] = "one that was removed"
		}
	}
}

func checkVoters(t rapid.TB, cmd []byte, old, m *shard.Map) {
	if g := m.Group(shard.Controller); g != nil && voters(g) == 0 {
		t.Fatalf("%s: group 0 has no voters", cmd)
	}
	decoded, _ := decode(cmd)
	for _, g := range old.Groups {
		now := m.Group(g.ID)
		if now != nil && decoded.Op != "put-node" && voters(&g) > 0 && voters(now) == 0 {
			t.Fatalf("%s: took the last vote of group %d", cmd, g.ID)
		}
	}
}

// restartTwin lets the twin continue from a snapshot.
func (c *checked) restartTwin(t rapid.TB) {
	snapshot := text(t, c.twin)
	c.twin = New()
	if err := json.Unmarshal([]byte(snapshot), c.twin); err != nil {
		t.Fatal(err)
	}
	c.twin.history.limit = wholeHistory
	if got := text(t, c.twin); got != snapshot {
		t.Fatalf("%s\nbecomes %s", snapshot, got)
	}
}

// checkHistory checks that the replicas are equal, and that the map of each epoch is unchanged and can be rebuilt.
func (c *checked) checkHistory(t rapid.TB) {
	if a, b := text(t, c.state), text(t, c.twin); a != b {
		t.Fatalf("twins differ:\n%s\n%s", a, b)
	}
	for epoch, want := range c.texts {
		if got := text(t, c.maps[epoch]); got != want {
			t.Fatalf("the map of epoch %d has been changed, from %s to %s", epoch, want, got)
		}
		m, err := c.twin.MapAt(uint64(epoch))
		if err != nil {
			t.Fatal(err)
		}
		if got := text(t, m); got != want {
			t.Fatalf("MapAt(%d) = %s, want %s", epoch, got, want)
		}
	}
}
