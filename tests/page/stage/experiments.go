package stage

import (
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// experimentButtons are those that only the tabs have. Pressing them is refused.
var experimentButtons = []summary.Button{
	{ID: "race", Tab: "snapshots", Text: "Race two restarts", Hint: "without and with a snapshot"},
	{ID: "away", Tab: "snapshots", Text: "Keep a node away", Hint: "until the log has moved on"},
	{ID: "hot-key", Tab: "load", Text: "Make one key hot", Hint: "can moving slots help?"},
	{ID: "add", Tab: "load", Text: "Add a node", Hint: "and see it take its share"},
}

func (w *world) moveSlots(at time.Time) {
	w.addEvent(at, "start-migration", "migration 14 begins: slots 8192-8447 from group 2 to group 3",
		"n2 has more load than n3: 2.18 and 0.27 of a node's share")
	move := shard.Migration{Epoch: 14, From: 2, To: 3, Slots: []shard.Range{{8192, 8447}}}
	w.events[len(w.events)-1].Migration = wire.NewEventMigration(&move)
}

// addExperiments gives a world of three nodes a race of restarts and a cured hot spot, which began at a time.
func (w *world) addExperiments(at time.Time) {
	w.snapshotRun = &summary.SnapshotRun{Button: "race", Node: "n3", Restarts: []summary.Restart{
		{Entries: 3728, ApplyUS: 620_000}, {Entries: 4, RestoreUS: 30_000, ApplyUS: 1000},
	}}
	w.snapshotRun.ConcludeRace()
	w.moveSlots(at.Add(2 * time.Second))
	w.balanceRun = &summary.BalanceRun{
		Kind: summary.HotSpot, Node: "n2", FromMS: at.UnixMilli(),
		Text:   "The hot spot was resolved: the busiest node's share fell from 92% to 36%.",
		Before: []summary.NodeLoad{{Node: "n1", Ops: 40}, {Node: "n2", Ops: 920}, {Node: "n3", Ops: 40}},
		After:  []summary.NodeLoad{{Node: "n1", Ops: 310}, {Node: "n2", Ops: 360}, {Node: "n3", Ops: 330}},
	}
}
