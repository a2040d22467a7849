package wire

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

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
	Epoch uint64 `json:"epoch"` // at which it began; names it
	From  uint32 `json:"from"`  // group
	To    uint32 `json:"to"`
	// Slots is missing if a release up to 1.4 has abbreviated the list. SlotCount is always known.
	Slots     []shard.Range `json:"slots,omitempty"`
	SlotCount int           `json:"slot_count"`
}

// NewEventMigration describes a migration of the map.
func NewEventMigration(m *shard.Migration) *EventMigration {
	return &EventMigration{Epoch: m.Epoch, From: m.From, To: m.To, Slots: m.Slots, SlotCount: shard.SlotCount(m.Slots)}
}

// Describe returns, for example, "slots 0-99 move from group 1 to group 2", with the verb for one slot or for several.
func (m *EventMigration) Describe(singular, plural string) string {
	slots, verb := fmt.Sprintf("%d slots", m.SlotCount), plural
	if len(m.Slots) > 0 {
		slots = shard.Noun(m.Slots) + " " + shard.BriefRanges(m.Slots)
	}
	if m.SlotCount == 1 {
		verb = singular
	}
	return fmt.Sprintf("%s %s from group %d to group %d", slots, verb, m.From, m.To)
}

// legacyMigration matches the words of releases up to 1.4, so it never changes.
var legacyMigration = regexp.MustCompile(
	`^migration (\d+) [a-z ]+: slots? ([\d,-]+)(?: and (\d{1,5}) more)? from group (\d{1,9}) to group (\d{1,9})$`)

// Fill derives Migration and Joins from the text of a release up to 1.4, which sends neither.
func (e *Event) Fill() {
	e.Joins = e.Joins || e.Kind == EventPutNode && strings.Contains(e.Text, " joins, ")
	if e.Migration != nil || !strings.HasSuffix(string(e.Kind), "-migration") {
		return
	}
	words := legacyMigration.FindStringSubmatch(e.Text)
	if words == nil {
		return
	}
	slots, err := shard.ParseRanges(words[2])
	if err != nil {
		return
	}
	number := func(i int) uint64 {
		n, _ := strconv.ParseUint(words[i], 10, 64) // 0 if it is absent
		return n
	}
	e.Migration = NewEventMigration(&shard.Migration{Epoch: number(1), Slots: slots, From: uint32(number(4)), To: uint32(number(5))})
	if more := int(number(3)); more > 0 {
		e.Migration.Slots, e.Migration.SlotCount = nil, e.Migration.SlotCount+more
	}
}
