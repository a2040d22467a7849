package wire

import (
	"reflect"
	"testing"

	"raftkv/shard"
)

func TestProblemsOfEarlierReleases(t *testing.T) {
	const disk = "the disk is nearly full: 31 MiB are free, the mark is 128 MiB"
	for _, want := range []Problem{
		{Kind: ProblemDiskFull, Text: disk},
		{Kind: ProblemDiskFull, Text: disk + "; free 98 MiB, or delete keys", MissingBytes: 98 << 20},
		{Kind: ProblemDiskFull, Text: disk + "; free 128 MiB, or free 3 MiB and then delete keys",
			MissingBytes: 128 << 20, MissingForDeletesBytes: 3 << 20},
		{Kind: ProblemMemoryFull, Text: "its memory is full: keys and values take more than the 16 MiB of --max-memory"},
		{Kind: ProblemEmptyFolder, Text: "its data folder is empty, and the node cannot rejoin"},
		{Kind: ProblemMissingSlots, Text: "its data folder is older than a move of slots: group 2 lacks slot 3300"},
		{Kind: ProblemOutdatedSlots, Text: "its data folder is older than a move of slots: group 1 has an outdated copy of slot 3300"},
		{Kind: ProblemLostGroup, Text: "most voters of a group are lost for good: group 2 stays down"},
		{Kind: ProblemOther, Text: "its copy of group 1 is damaged"},
	} {
		if got := ProblemsOf(nil, want.Text); !reflect.DeepEqual(got, []Problem{want}) {
			t.Errorf("%+v, want %+v", got, want)
		}
	}
	sent := []Problem{{Kind: ProblemFailure, Text: disk}, {Kind: ProblemMemoryFull}}
	if got := ProblemsOf(sent, disk); !reflect.DeepEqual(got, sent) || ProblemsOf(nil, "") != nil {
		t.Errorf("the problems that a node has sent became %+v", got)
	}
}

func TestEventsOfEarlierReleases(t *testing.T) {
	for _, want := range []Event{
		{Kind: EventStartMigration, Text: "migration 9 begins: slots 0-99,200 from group 1 to group 2",
			Migration: &EventMigration{Epoch: 9, From: 1, To: 2, Slots: []shard.Range{{0, 99}, {200, 200}}, SlotCount: 101}},
		{Kind: EventFinishMigration, Text: "migration 9 is done: slots 1,3,5 and 13 more from group 3 to group 1",
			Migration: &EventMigration{Epoch: 9, From: 3, To: 1, SlotCount: 16}},
		{Kind: EventStartMigration, Text: "migration 9 begins: slots 99999 from group 1 to group 2"},
		{Kind: EventPutNode, Text: "node n4 joins, at host:7004", Joins: true},
		{Kind: EventPutNode, Text: "node n4 joins again with an empty folder: its replicas are lost"},
	} {
		got := Event{Kind: want.Kind, Text: want.Text}
		got.Fill()
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, joins: %v", want.Text, got.Migration, got.Joins)
		}
	}
}
