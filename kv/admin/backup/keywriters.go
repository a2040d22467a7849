package backup

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/dump"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

const (
	// shownWriters is how many of an entry's commands a version names. A pipeline may have thousands on one key.
	shownWriters = 3
	shownWords   = 5

	byExpiry = "expired"
)

// keyWriters collects the commands of an entry that change a key. It listens to the state machine, because the entry does not tell: a
// command may do nothing, and the step that commits a transaction across groups does not name its effects.
type keyWriters struct {
	key    string
	exists bool

	running [][]byte // the innermost command; nil while keys and fields expire
	noted   bool     // running has changed the key already

	last  []string // shownWriters at most
	count int
	wrote bool // one of them is neither expiry nor a flush
}

var _ fsm.Listener = (*keyWriters)(nil)

// reset precedes each entry.
func (w *keyWriters) reset(exists bool) {
	*w = keyWriters{key: w.key, exists: exists, last: w.last[:0]}
}

func (*keyWriters) BeginEntry(bool)               {}
func (*keyWriters) EndEntry()                     {}
func (*keyWriters) WillChange([]byte)             {}
func (*keyWriters) InvalidateSlots([]shard.Range) {}

func (w *keyWriters) BeginCommand(_ *command.Spec, args [][]byte, _ any) {
	w.running, w.noted = args, false
}

func (w *keyWriters) RecordSet(_ uint64, key, _ string, _ store.Kind, _ int64) {
	if key == w.key {
		w.note(true)
	}
}

func (w *keyWriters) RecordDelete(_ uint64, key string, expired bool) {
	switch {
	case key != w.key:
	case expired && w.running != nil: // the command only removes a key that was gone already
		w.exists = false
	case w.exists:
		w.note(false)
	}
}

func (w *keyWriters) RecordFlush(uint64) {
	if w.exists {
		w.note(false)
	}
}

func (w *keyWriters) note(exists bool) {
	w.exists = exists
	if w.noted {
		return
	}
	if len(w.last) == shownWriters {
		w.last = slices.Delete(w.last, 0, 1)
	}
	w.last = append(w.last, describeCommand(w.running))
	w.noted, w.count = true, w.count+1
	w.wrote = w.wrote || w.running != nil && !fsm.IsFlush(w.running)
}

// describe returns the cause of the change that an entry has just made to the key.
func (w *keyWriters) describe(log *raft.Log, state *fsm.FSM) string {
	if w.count == 0 { // only time changes a key without notice: one that is due is gone before it is removed
		return byExpiry
	}
	by := strings.Join(w.last, "; ")
	if w.count > len(w.last) {
		by = fmt.Sprintf("%d more; %s", w.count-len(w.last), by)
	}
	// The log has the effects of such a transaction, which may differ from the commands that the client has sent.
	if e, _ := fsm.DecodeLog(log); e.Kind == fsm.TwoPhase && w.wrote {
		by += " (transaction " + state.LastCommit().ID.String() + " across groups)"
	}
	return by
}

// describeCommand shortens a command for display.
func describeCommand(args [][]byte) string {
	switch {
	case args == nil:
		return byExpiry
	case fsm.IsFlush(args):
		return string(args[0]) // its arguments are not the client's
	case fsm.CommitsRestore(args):
		return "a restore"
	}
	var words []string
	for _, arg := range args[:min(shownWords, len(args))] {
		words = append(words, dump.Word(database.DisplayName(string(arg))))
	}
	if len(args) > shownWords {
		words = append(words, "...")
	}
	return strings.Join(words, " ")
}
