package summary

import (
	"testing"

	"raftkv/kv/wire"
)

func TestHotKeyOfAnEarlierReleaseGetsItsLeader(t *testing.T) {
	observer := new(Observer)
	observer.RecordHeat(0, wire.HotStatus{Slots: []wire.HotSlot{{Slot: 7, Node: "n3"}}, Keys: []wire.HotKey{{Key: "a", Slot: 7, Node: "n1"}}})
	if keys := observer.Load().Keys; len(keys) != 1 || keys[0].Leader != "n3" {
		t.Errorf("the keys are %+v", keys)
	}
}
