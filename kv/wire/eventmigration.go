package wire

import (
	"fmt"

	"raftkv/shard"
)

// The kinds of changes of the map that tools tell apart.
const (
	EventPutNode         EventKind = "put-node"
	EventStartMigration  EventKind = "start-migration"
	EventFinishMigration EventKind = "finish-migration"
)

// EventMigration is the migration that an event is about.
type EventMigration struct {
	Epoch     uint64        `json:"epoch"` // at which it began; names it
	From      uint32        `json:"from"`  // group
	To        uint32        `json:"to"`
	Slots     []shard.Range `json:"slots,omitempty"`
	SlotCount int           `json:"slot_count"`
}

// NewEventMigration describes a migration of the map.
func NewEventMigration(m *shard.Migration) *EventMigration {
	return &EventMigration{Epoch: m.Epoch, From: m.From, To: m.To, Slots: m.Slots, SlotCount: shard.SlotCount(m.Slots)}
}

// Describe returns, for example, "slots 0-99 move from group 1 to group 2", with the verb for one slot or for several.
func (m *EventMigration) Describe(singular, plural string) string {
	slots, verb := shard.Noun(m.Slots)+" "+shard.BriefRanges(m.Slots), plural
	if m.SlotCount == 1 {
		verb = singular
	}
	return fmt.Sprintf("%s %s from group %d to group %d", slots, verb, m.From, m.To)
}
