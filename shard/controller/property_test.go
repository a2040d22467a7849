package controller

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"raftkv/shard"
)

// drawCommand draws a command that makes sense often enough: it names what is
// there, what was there and what never was.
func drawCommand(t *rapid.T, m *shard.Map, seen []string) []byte {
	node := func() string {
		return rapid.SampledFrom([]string{"n1", "n2", "n3", "n4", "n5", "n6", "n7"}).Draw(t, "node")
	}
	group := func() uint32 {
		if len(m.Groups) > 1 && rapid.IntRange(0, 9).Draw(t, "there") > 0 {
			return rapid.SampledFrom(m.Groups).Draw(t, "group").ID
		}
		return rapid.Uint32Range(0, 8).Draw(t, "any group")
	}
	// replica returns a group and a replica that is, if possible, its own.
	replica := func() (uint32, string) {
		g := m.Group(group())
		if g != nil && len(g.Replicas) > 0 && rapid.IntRange(0, 9).Draw(t, "its own") > 0 {
			return g.ID, rapid.SampledFrom(g.Replicas).Draw(t, "replica").ID
		}
		return group(), rapid.SampledFrom(append([]string{"n1.1", "zz"}, seen...)).Draw(t, "any replica")
	}
	some := func() []shard.Range {
		var out []shard.Range
		for range rapid.IntRange(0, 3).Draw(t, "ranges") {
			// Slots are few and in blocks, so that ranges meet each other.
			from := uint16(rapid.SampledFrom([]int{0, 2, 3, 10, 17, 18, 20, 25, 40, 60}).Draw(t, "from")) * 10
			out = append(out, shard.Range{from, from + uint16(rapid.SampledFrom([]int{9, 9, 29, 0}).Draw(t, "more"))})
		}
		return out
	}
	owned := func(group uint32) []shard.Range {
		if all := m.SlotsOf(group); len(all) > 0 && rapid.IntRange(0, 3).Draw(t, "its slots") > 0 {
			return []shard.Range{rapid.SampledFrom(all).Draw(t, "range")}
		}
		return some()
	}
	migration := func() uint64 {
		if len(m.Migrations) > 0 && rapid.IntRange(0, 3).Draw(t, "under way") > 0 {
			return rapid.SampledFrom(m.Migrations).Draw(t, "migration").Epoch
		}
		return rapid.Uint64Range(0, m.Epoch+2).Draw(t, "any epoch")
	}
	var cmd []byte
	// Small numbers are drawn more often.
	switch rapid.IntRange(0, 21).Draw(t, "op") {
	case 0, 1, 2:
		from := group()
		cmd = StartMigration(owned(from), from, group(), rapid.SampledFrom([]string{"heat", "a <person> said so"}).Draw(t, "reason"))
	case 3:
		cmd = FinishMigration(migration())
	case 4:
		cmd = rapid.SampledFrom([]func(uint64) []byte{CancelMigration, AbortMigration}).Draw(t, "stop")(migration())
	case 5:
		slots := some()
		if rapid.Bool().Draw(t, "elsewhere") { // where no migration has been
			from := uint16(rapid.IntRange(700, 9000).Draw(t, "slot"))
			slots = []shard.Range{{from, from + 3}}
		}
		cmd = AssignSlots(group(), slots)
	case 6:
		cmd = PromoteReplica(replica())
		for _, g := range m.Groups {
			for _, r := range g.Replicas {
				if !r.Voter {
					cmd = PromoteReplica(g.ID, r.ID)
				}
			}
		}
	case 7:
		cmd = AddReplica(group(), node())
	case 8:
		cmd = ReplaceReplica(replica())
	case 9:
		cmd = RemoveReplica(replica())
	case 10, 11:
		cmd = FoundGroup(group())
		if n := len(m.Groups); n > 0 && !m.Groups[n-1].Founded {
			cmd = FoundGroup(m.Groups[n-1].ID)
		}
	case 12, 13:
		cmd = PutNode(shard.Node{
			ID:          node(),
			Redis:       rapid.SampledFrom([]string{"h:1", "h:2", "<&>"}).Draw(t, "address"),
			Incarnation: rapid.SampledFrom([]string{"first", "first", "first", "second", ""}).Draw(t, "incarnation"),
		})
	case 14, 15:
		cmd = AddGroup(rapid.SliceOfN(rapid.Custom(func(t *rapid.T) string {
			return rapid.SampledFrom([]string{"n1", "n2", "n3", "n4"}).Draw(t, "node")
		}), 0, 3).Draw(t, "nodes"))
	case 16:
		cmd = RemoveGroup(group())
		if n := len(m.Groups); n > 0 {
			cmd = RemoveGroup(m.Groups[n-1].ID) // which may be new and empty
		}
	case 17:
		cmd = RemoveNode(rapid.SampledFrom([]string{"n5", "n6", "n7", "n1"}).Draw(t, "node"))
	case 18:
		cmd = Drain(node())
	case 19:
		cmd = Undrain(node())
		for _, n := range m.Nodes {
			if n.State == shard.Draining {
				cmd = Undrain(n.ID)
			}
		}
	case 20:
		cmd = SetBalance(rapid.Bool().Draw(t, "on"))
	case 21:
		cmd = SetCopies(rapid.IntRange(0, 8).Draw(t, "copies"))
	}
	if rapid.IntRange(0, 9).Draw(t, "guarded") == 0 {
		cmd = At(m.Epoch-min(m.Epoch, rapid.Uint64Range(0, 1).Draw(t, "behind")), cmd)
	}
	return cmd
}

// growth returns the commands that make a cluster in which most commands have something to do.
func growth() [][]byte {
	return [][]byte{
		PutNode(node("n1")), PutNode(node("n2")), PutNode(node("n3")), PutNode(node("n4")), PutNode(node("n5")),
		AddGroup([]string{"n1", "n2"}), AddGroup([]string{"n2", "n3"}), AddGroup([]string{"n4"}),
		FoundGroup(1), FoundGroup(2), FoundGroup(3),
		AssignSlots(1, []shard.Range{{0, 99}}), AssignSlots(2, []shard.Range{{100, 179}}),
		StartMigration([]shard.Range{{20, 39}}, 1, 2, "heat"), AddReplica(3, "n1"),
	}
}

// plain is a map as JSON but for its epoch, which comes first.
func plain(t rapid.TB, m *shard.Map) string {
	_, rest, _ := strings.Cut(text(t, m), ",")
	return rest
}

func TestAnyCommandsKeepThePromises(t *testing.T) {
	grown := newChecked(t)
	for _, cmd := range growth() {
		grown.mustChange(t, cmd)
	}
	rapid.Check(t, func(t *rapid.T) {
		c := newChecked(t)
		if rapid.IntRange(0, 3).Draw(t, "grown") > 0 {
			c = grown.clone()
		}
		for range rapid.IntRange(15, 50).Draw(t, "commands") {
			accepted := c.apply(t, drawCommand(t, c.state.Map(), c.replicas)) == nil
			if accepted && rapid.IntRange(0, 9).Draw(t, "restart") == 0 {
				c.restartTwin(t)
			}
		}
		c.checkHistory(t)
	})
}

// Random commands of some kinds are rarely accepted, so a fixed sequence covers every kind.
func TestEveryCommandKeepsThePromises(t *testing.T) {
	c, covered := newChecked(t), map[string]bool{}
	run := func(cmds ...[]byte) {
		t.Helper()
		for _, cmd := range cmds {
			c.mustChange(t, cmd)
			c.restartTwin(t)
			decoded, _ := decode(cmd)
			covered[decoded.Op] = true
		}
	}
	migration := func() uint64 { return c.state.Map().Migrations[0].Epoch }
	replica := func(node string) string { return c.state.Map().Group(3).On(node).ID }

	run(growth()...)
	run(FinishMigration(migration()), StartMigration([]shard.Range{{40, 49}}, 1, 2, "heat"))
	run(CancelMigration(migration()), AbortMigration(migration()))
	run(PromoteReplica(3, replica("n1")), ReplaceReplica(3, replica("n4")))
	run(RemoveReplica(3, replica("n4")), RemoveGroup(3))
	run(Drain("n5"), Undrain("n5"), RemoveNode("n5"))
	run(SetBalance(!c.state.Map().Balance), SetCopies(5))
	c.checkHistory(t)
	for op := range rules {
		if !covered[op] {
			t.Errorf("the sequence lacks the command %s", op)
		}
	}
}
