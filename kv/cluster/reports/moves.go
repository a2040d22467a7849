package reports

import (
	"fmt"
	"maps"
	"time"

	"raftkv/kv/wire"
	"raftkv/shard"
)

const (
	// slowMove is how long a migration runs before its steps are published as events. Most finish sooner.
	slowMove = time.Second
	// moveEventInterval is the time between progress events while a migration stays in one step.
	moveEventInterval = 10 * time.Second
)

// Move is the progress that a migration's driver reports.
type Move struct {
	Group uint32 `json:"group"` // the source group
	wire.MoveProgress
}

// moveState is the last reported state of a migration.
type moveState struct {
	Move
	node      string    // that drives it
	lastEvent string    // the last event without its numbers
	at        time.Time // of the last event
	heard     time.Time // of the last report
}

// RecordMoves records the progress of the reporter's migrations and forgets those that it no longer drives. For slow
// migrations it publishes an event at each step, and periodically within a step.
func (b *Board) RecordMoves(r Report) {
	var news []wire.Event
	b.mu.Lock()
	if b.moves == nil {
		b.moves = make(map[uint64]moveState)
	}
	maps.DeleteFunc(b.moves, func(epoch uint64, told moveState) bool {
		_, still := r.Moves[epoch]
		return told.node == r.Node && !still
	})
	for epoch, state := range r.Moves {
		told := b.moves[epoch]
		told.Move, told.node, told.heard = state, r.Node, time.Now()
		said := state.String()
		if state.Copying() {
			said = "copies"
		}
		slow := time.Duration(state.ElapsedMS)*time.Millisecond >= slowMove
		if slow && (said != told.lastEvent || time.Since(told.at) > moveEventInterval) {
			told.lastEvent, told.at = said, time.Now()
			news = append(news, wire.Event{Kind: wire.EventMoving, Node: r.Node, Group: state.Group,
				Migration: &wire.EventMigration{Epoch: epoch}, Text: fmt.Sprintf("migration %d %s", epoch, state.MoveProgress)})
		}
		b.moves[epoch] = told
	}
	b.mu.Unlock()
	if len(news) > 0 {
		b.edit(func(*Bulletin) bool {
			for _, e := range news {
				b.tell(b.term, e)
			}
			return true
		})
	}
}

// Migrations returns the migrations in m with their progress if a live node reports it, and forgets all others.
func (b *Board) Migrations(m *shard.Map) []wire.Migration {
	b.mu.Lock()
	defer b.mu.Unlock()
	out, known := []wire.Migration{}, make(map[uint64]moveState)
	for _, x := range m.Migrations {
		one := wire.Migration{Migration: x}
		if told, ok := b.moves[x.Epoch]; ok && time.Since(told.heard) < AliveFor {
			known[x.Epoch] = told
			one.Progress = &told.MoveProgress
		}
		out = append(out, one)
	}
	b.moves = known
	return out
}
