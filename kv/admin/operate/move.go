package operate

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"time"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// MigrationOutcome is the outcome of one migration.
type MigrationOutcome struct {
	shard.Migration
	State string `json:"state"`
	// Progress is the last progress report, if the migration took long.
	Progress *wire.MoveProgress `json:"progress,omitempty"`
}

// States of a migration that was asked for.
const (
	moveUnderWay = "under way"
	moveDone     = "done"
	moveUndone   = "undone"
)

// MoveResult is the JSON of `raftkv slots move`.
type MoveResult struct {
	Epoch      uint64             `json:"epoch"`
	There      []shard.Range      `json:"there"` // slots that were there before
	Migrations []MigrationOutcome `json:"migrations"`

	to   uint32
	list string // the command line that shows migrations
}

// Move moves slots to a group. reason appears in the list of migrations. With wait it blocks until the migrations have
// ended.
func (c *Target) Move(ctx context.Context, slots []shard.Range, to uint32, reason string, wait bool) (MoveResult, error) {
	var move wire.Move
	order := map[string]any{"slots": slots, "to": to, "reason": reason}
	if err := c.Update(ctx, http.MethodPost, "/v1/migrations", order, &move); err != nil {
		return MoveResult{}, err
	}
	result := MoveResult{Epoch: move.Epoch, There: move.There, Migrations: []MigrationOutcome{}, to: to, list: c.Command("migrations")}
	for _, x := range move.Migrations {
		result.Migrations = append(result.Migrations, MigrationOutcome{Migration: x, State: moveUnderWay})
		c.Progress(MigrationText(x))
	}
	if !wait || len(move.Migrations) == 0 {
		return result, nil
	}
	err := c.awaitMoves(ctx, &result)
	return result, err
}

// awaitMoves waits until all migrations of result have ended, and reports each.
func (c *Target) awaitMoves(ctx context.Context, result *MoveResult) error {
	start := time.Now()
	told := start
	err := Await(ctx, math.MaxInt64, "the migrations", func(ctx context.Context) (bool, error) {
		m := new(shard.Map)
		if _, err := c.Fetch(ctx, "/v1/map", m); err != nil {
			return false, nil // the next node may answer
		}
		left := 0
		for i := range result.Migrations {
			x := &result.Migrations[i]
			if x.State == moveUnderWay {
				x.updateState(m)
				if x.State != moveUnderWay {
					c.progressf("migration %d: %s after %v", x.Epoch, x.State, time.Since(start).Round(time.Millisecond))
				}
			}
			if x.State == moveUnderWay {
				left++
			}
		}
		result.Epoch = max(result.Epoch, m.Epoch)
		if left > 0 && time.Since(told) > 2*time.Second {
			told = time.Now()
			c.reportMoveProgress(ctx, result)
		}
		return left == 0, nil
	})
	if errors.Is(err, context.Canceled) {
		return fmt.Errorf("interrupted; the slot migrations continue in the background: use `%s` to list or cancel them", result.list)
	}
	return err
}

// reportMoveProgress reports the progress of the migrations.
func (c *Target) reportMoveProgress(ctx context.Context, result *MoveResult) {
	var list []wire.Migration
	if _, err := c.Fetch(ctx, "/v1/migrations", &list); err != nil {
		return // the controller changes its leader
	}
	for i := range result.Migrations {
		x := &result.Migrations[i]
		for _, now := range list {
			if x.State == moveUnderWay && now.Epoch == x.Epoch && now.Progress != nil {
				x.Progress = now.Progress
				c.progressf("migration %d %v after %v", x.Epoch, now.Progress, Elapsed(*now.Progress))
			}
		}
	}
}

// Elapsed is how long a migration has taken so far.
func Elapsed(p wire.MoveProgress) time.Duration {
	return (time.Duration(p.ElapsedMS) * time.Millisecond).Round(100 * time.Millisecond)
}

// updateState derives the migration's state from a shard map.
func (x *MigrationOutcome) updateState(m *shard.Map) {
	if m.Epoch <= x.Epoch {
		return // the map of a node that lags behind
	}
	for _, other := range m.Migrations {
		if other.Epoch == x.Epoch {
			x.Canceled = other.Canceled
			return
		}
	}
	// Slots that have moved on since have been there.
	x.State = moveDone
	for slot := range shard.Each(x.Slots) {
		if m.Owner[slot] == x.From {
			x.State = moveUndone
		}
	}
}

// String describes the outcome of the move.
func (r MoveResult) String() string {
	if len(r.Migrations) == 0 {
		return fmt.Sprintf("nothing to do: group %d owns these slots", r.to)
	}
	slots, states := 0, make(map[string]int)
	for _, x := range r.Migrations {
		states[x.State]++
		slots += shard.SlotCount(x.Slots)
	}
	text := fmt.Sprintf("%s moved to group %d", humanize.Count(slots, "slot"), r.to)
	if states[moveUnderWay] > 0 {
		text = fmt.Sprintf("%s on the way to group %d: `%s` shows them", humanize.Count(slots, "slot"), r.to, r.list)
	}
	if states[moveUndone] > 0 {
		text = fmt.Sprintf("%d of %s undone; the slots stay where they were", states[moveUndone],
			humanize.Count(len(r.Migrations), "migration"))
	}
	if there := shard.SlotCount(r.There); there > 0 {
		were := "were"
		if there == 1 {
			were = "was"
		}
		text += fmt.Sprintf("; %d %s there before", there, were)
	}
	return text
}

// Err is not nil if a migration was undone.
func (r MoveResult) Err() error {
	for _, x := range r.Migrations {
		if x.State == moveUndone {
			return fmt.Errorf("a slot migration was rolled back, so not all slots were moved to group %d: see the nodes' logs", r.to)
		}
	}
	return nil
}

// MigrationText describes a migration in a line.
func MigrationText(x shard.Migration) string {
	text := fmt.Sprintf("migration %d: %s %s from group %d to group %d", x.Epoch, shard.Noun(x.Slots), shard.FormatRanges(x.Slots), x.From, x.To)
	if x.Reason != "" {
		text += " (" + sanitize.Line(x.Reason) + ")"
	}
	if x.Canceled {
		text += ", is being undone"
	}
	return text
}
