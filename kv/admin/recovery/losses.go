package recovery

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/redis/database"
	"raftkv/kv/replication/dump"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/shard"
)

// A log may have lost its end. That loses nothing if it hits one of three voters, because one of the other two has each committed write. If
// it hits more than half of the voters, it counts as a loss.

// maxLostKeys bounds the memory for counting the keys of lost entries.
const maxLostKeys = 1 << 20

// lostEntries describes the entries that cannot be applied, because an earlier one is damaged.
type lostEntries struct {
	last    position // zero: none is known
	until   time.Time
	keys    map[string]struct{} // that the intact ones name
	example string
	endLost bool // see logEnds.mayLackWrites
}

// logEnds says for the replicas of a group, by id, whether the end of their log is lost.
type logEnds map[string]bool

// add notes the copy in a folder, for which Read has returned err. Of two folders of one replica, the intact one may be older.
func (e logEnds) add(dir string, err error) {
	if errors.Is(err, errEmpty) {
		return
	}
	id := "" // counts for no voter
	if file, err := datadir.ReadReplica(dir); err == nil && file != nil {
		id = file.Replica
	}
	e[id] = e[id] || errors.Is(err, raftlog.ErrEndLost) || err != nil && raftlog.EndUnreadable(dir)
}

// mayLackWrites reports whether a lost end may have had committed entries that the other copies lack. Half of the voters
// overlap with every quorum. g is nil if the map lacks the group.
func (e logEnds) mayLackWrites(g *shard.Group) bool {
	anyLost := slices.Contains(slices.Collect(maps.Values(e)), true)
	if !anyLost || g == nil {
		return anyLost
	}
	voters, intact := 0, 0
	for _, r := range g.Replicas {
		if !r.Voter {
			continue
		}
		voters++
		if lost, given := e[r.ID]; given && !lost {
			intact++
		}
	}
	return 2*intact < voters
}

func (l *lostEntries) add(log *raft.Log) {
	if log.Index > l.last.index {
		l.last = position{log.Index, log.Term}
	}
	e, err := fsm.DecodeLog(log)
	if log.Type != raft.LogCommand || err != nil {
		return
	}
	if at := time.UnixMilli(e.Clock); at.After(l.until) {
		l.until = at
	}
	if e.Kind != fsm.Commands || len(l.keys) >= maxLostKeys {
		return
	}
	_ = fsm.EachCommand(e.Payload, func(args [][]byte) { // a malformed rest has changed no key
		words := make([]string, len(args))
		for i, arg := range args {
			words[i] = string(arg)
		}
		for _, key := range dump.Keys(words) {
			if l.keys == nil {
				l.keys, l.example = make(map[string]struct{}), key
			}
			l.keys[key] = struct{}{}
		}
	})
}

// Losses describes each loss that the folders show. They cannot show the last writes, which only other nodes had received.
func (r *LostCluster) Losses() []string {
	losses := []string{}
	add := func(slots []shard.Range, text string) {
		if len(slots) > 0 {
			losses = append(losses, fmt.Sprintf("%s %s: %s", shard.Noun(slots), shard.BriefRanges(slots), text))
		}
	}
	add(r.copies.Lost, "all keys are GONE")
	for _, g := range r.Groups() {
		c := r.copies.Copies[g.ID]
		if c == nil {
			continue
		}
		partial, stale := shard.Common(g.Slots, r.copies.Partial), shard.Common(g.Slots, r.copies.Stale)
		add(partial, fmt.Sprintf("they were moving, and only %s had arrived in this copy by %s", c.keysIn(partial), c.endText()))
		add(stale, fmt.Sprintf("an older copy with %s is left, from before they moved to another group", c.keysIn(stale)))
		if g.Behind {
			add(g.Slots, fmt.Sprintf("this copy was still being filled, and has %s as of %s", c.keysIn(g.Slots), c.endText()))
		}
		switch {
		case c.lost.last.index == 0 && !c.lost.endLost:
		case g.ID == shard.Controller:
			losses = append(losses, "users, scripts and settings: "+c.damageText())
		default:
			add(g.Slots, c.damageText())
		}
	}
	return losses
}

func (c *Copy) keysIn(slots []shard.Range) string {
	keys, sum := c.State.SlotKeys(), int64(0)
	for slot := range shard.Each(slots) {
		sum += int64(keys[slot])
	}
	return humanize.Count(sum, "key")
}

func (c *Copy) endText() string {
	if c.At().IsZero() {
		return "the group's beginning"
	}
	return c.At().Format(time.DateTime)
}

func (c *Copy) damageText() string {
	if c.lost.last.index == 0 {
		return "damaged files may have lost writes after " + c.endText()
	}
	text := "damaged files have lost the writes after " + c.endText()
	if !c.lost.until.IsZero() {
		text += ", until " + c.lost.until.Format(time.DateTime) + " or later"
	}
	if n := len(c.lost.keys); n > 0 {
		text += fmt.Sprintf(", to at least %s such as %s", humanize.Count(n, "key"), dump.Word(database.DisplayName(c.lost.example)))
	}
	return text
}
