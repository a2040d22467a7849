package fsm

import (
	"bytes"
	"fmt"
	"slices"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/changelog"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/shard/controller"
)

// state is all that a group replicates. It is deterministic: entries are its
// only input, and it reads no clock. Not safe for concurrent use.
type state struct {
	store    *store.Store
	sessions *sessions
	slots    *slotTable
	moves    moves
	epoch    uint64
	term     uint64 // of the last applied entry
	exec     execute.Ctx
	// controller holds the shard map, in group 0; nil in others.
	controller *controller.State
	scripts    scripts           // in group 0
	users      *storedUsers      // likewise; replaced, never changed
	settings   map[string]string // likewise
	level      int               // the group's feature level
	broken     Rules             // that do not hold
	partial    bool              // keys are missing: see Options.Partial
	vacant     bool              // it has no keys, since a snapshot is being read: see FSM.vacate
	events     sessionEvents
	expired    int            // keys that the last entry has removed, as they were due
	watched    *changelog.Log // is told of all changes, or nil
	live       Listener       // likewise
	by         any            // whose command is executed, for live
	prefetch   prefetchWindow
	budget     budget
	tx         twoPhaseState
	locks      *Locks // of tx.Prepared
	// keysChecked is set while the commands of a transaction run: their keys are served, and may be in several slots.
	keysChecked bool
}

func newState(st *store.Store) *state {
	s := &state{
		sessions: newSessions(),
		slots:    new(slotTable),
		users:    new(storedUsers),
		exec:     execute.Ctx{MaxValue: agreed.DefaultMaxValue},
	}
	s.useStore(st)
	return s
}

// useStore makes st the store of the state, and tells it the level and the slots.
func (s *state) useStore(st *store.Store) {
	s.store, s.exec.Store = st, st
	st.EnableWriteBack()
	s.useLevel()
	s.gateAll()
}

// set takes over what options say of the state itself.
func (s *state) set(o *Options) {
	s.broken, s.partial = o.Broken|plantedRules(), o.Partial
	s.exec.AnyVersion = o.Broken&NamedVersion != 0
	s.store.TrackAccess(o.NotesUse)
	s.setPrepared(s.tx.Prepared)
}

// apply executes one entry. Replies are appended to replies if wanted is set;
// without it, commands that only read are skipped. changed tells whether any
// reader could see a difference. proposed is set only on the replica that has proposed the entry.
func (s *state) apply(e Entry, index, term uint64, proposed, wanted bool, from authorCursor, replies []kv.Reply) ([]kv.Reply, bool) {
	s.term = term
	s.events.wanted = proposed
	if e.Kind == Barrier || e.Kind == Raise {
		return replies, false
	}
	if s.live != nil {
		s.live.BeginEntry(proposed)
		defer s.live.EndEntry()
	}
	due, any := s.store.NextDeadline()
	s.expired = s.store.Advance(e.Clock, index)
	s.expireFields(agreed.MaxExpiredFields)
	s.exec.Deadlines = 0
	if s.level >= agreed.LatestTimeLevel {
		s.exec.Latest = max(e.Latest, s.store.Clock())
	}
	s.budget = newBudget(e.Limit)
	s.sessions.end(s.store.Clock(), index, s.migrates, s.sessionEnds)
	changed := any && due <= s.store.Clock()

	// The client of a command that is refused for now will send it again, and its later commands must not pass it. They may be
	// anywhere in the rest of the entry, so all that is refused too.
	var blocked kv.ReplyError
	err := s.prefetch.each(e.Payload, agreed.LoggedArgs(s.level), s.store.PrefetchForWrite, func(args [][]byte) {
		var r kv.Reply
		s.exec.BeginCommand(args)
		if s.by = from.next(); s.live != nil {
			s.live.BeginCommand(nil, args, s.by) // what it executes may be another one
		}
		switch {
		case e.Kind == Admin:
			r = s.admin(args)
		case e.Kind == TwoPhase:
			r = s.twoPhase(args)
		case blocked != "":
			r = blocked.Reply()
		case s.locks != nil && s.locks.blocksCommand(args):
			r, blocked = kv.ErrLocked.Reply(), kv.ErrLocked
		default:
			s.budget.next()
			r = s.command(args, wanted)
			if r.Kind == kv.Error && kv.ReplyError(r.Str) == kv.ErrUnserved && s.level >= agreed.PipelineOrderLevel {
				blocked = kv.ErrUnserved
			}
		}
		changed = true
		if wanted {
			replies = append(replies, r)
		}
	})
	s.exec.EndRun()
	s.prefetch.reset()
	s.expireFields(2 * s.exec.Deadlines)
	if err != nil && wanted {
		replies = append(replies, kv.ErrorReply("ERR "+err.Error()))
	}
	return replies, changed
}

// expireFields removes up to so many fields of hashes that are due.
func (s *state) expireFields(most int) {
	if most == 0 || !s.store.HasExpiredFields() {
		return
	}
	if s.live != nil {
		s.live.BeginCommand(nil, nil, FieldExpiry{})
	}
	s.expired += s.store.ExpireFields(most)
}

// Names of the commands that the state machine handles itself.
var (
	nameOnce = []byte("RAFTKV.ONCE")
	nameExec = []byte(command.ExecName)
)

// isCommand compares letters of ASCII alone: others fold, too, and are of several bytes.
func isCommand(name, want []byte) bool { return len(name) == len(want) && bytes.EqualFold(name, want) }

// command executes one client command. With wanted unset the reply of a read
// is nobody's business, and it is skipped.
func (s *state) command(args [][]byte, wanted bool) kv.Reply {
	if name := args[0]; len(name) >= len(nameOnce) && (name[0]|0x20) == 'r' {
		switch {
		case isCommand(name, nameOnce):
			return s.once(args)
		case isCommand(name, nameExec):
			return s.transaction(args, wanted)
		case isCommand(name, nameBring):
			return s.bring(args)
		case isCommand(name, nameShow):
			return s.show(args)
		}
	}
	spec := s.lookup(args[0])
	if spec == nil || !spec.OnStore {
		return command.UnknownCommand(args).Reply()
	}
	if !wanted && !spec.Write() {
		return s.refusal(spec, args) // it may concern the rest of the entry
	}
	return s.run(spec, args)
}

// lookup returns a command that all replicas know at this level, or nil.
func (s *state) lookup(name []byte) *command.Spec {
	if spec := command.Lookup(name); spec != nil && (spec.Level < agreed.CollectionsLevel || s.level >= spec.Level) {
		return spec
	}
	return nil
}

// undivided tells whether a command's keys may be in several slots: all of them are here.
func (s *state) undivided() bool {
	return s.level >= agreed.UndividedLevel && s.slots.served == shard.Slots
}

// run checks and executes one data command.
func (s *state) run(spec *command.Spec, args [][]byte) kv.Reply {
	if r := s.refusal(spec, args); r.Kind == kv.Error {
		return r
	}
	if s.live != nil {
		s.live.BeginCommand(spec, args, s.by)
	}
	return s.execute(spec, args)
}

// refusal returns an error if a data command has the wrong number of arguments, or keys that the group cannot serve.
func (s *state) refusal(spec *command.Spec, args [][]byte) kv.Reply {
	if err := spec.CheckArity(len(args)); err != nil {
		return kv.ErrorReply(err.Error())
	}
	if !s.undivided() && !s.keysChecked {
		slot, hasKeys, err := spec.SlotAt(s.level, args)
		if err != "" {
			return err.Reply()
		}
		if hasKeys && !s.slots.state[slot].Serves() || !hasKeys && s.missesSlotsOfFlush(args) {
			return kv.ErrUnserved.Reply()
		}
	}
	return kv.Reply{}
}

// missesSlotsOfFlush reports whether a command is a database.Flush that names other slots than the group serves.
func (s *state) missesSlotsOfFlush(args [][]byte) bool {
	f, ok := database.ParseFlush(args)
	if !ok {
		return false
	}
	if f.Database > 0 { // all its keys are in one slot
		return !s.slots.state[database.Slot(f.Database)].Serves()
	}
	for slot := range shard.Each(f.Slots) {
		if !s.slots.state[slot].Serves() {
			return true
		}
	}
	return shard.SlotCount(f.Slots) != s.slots.served
}

func (s *state) sessionEnds(x *session) { s.events.add(sayForgot, x, nil, 0) }

// describe is the snapshot's meta section.
type describe struct {
	Slots      []SlotRange       `json:"slots"`
	Had        []shard.Range     `json:"had,omitempty"` // slots that have ever been here
	Limit      int               `json:"max_value"`
	Controller *controller.State `json:"controller,omitempty"`

	Scripts   [][]byte `json:"scripts,omitempty"` // the latest last
	ScriptEra uint64   `json:"script_era,omitempty"`

	Users *storedUsers `json:"users,omitempty"` // nil: never changed

	Settings map[string]string `json:"settings,omitempty"`

	Moves []migration      `json:"migrations,omitempty"`
	Ended []endedMigration `json:"ended_migrations,omitempty"`
	Floor uint64           `json:"migrations_forgotten,omitempty"` // up to this number

	TwoPhase twoPhaseState `json:"two_phase,omitzero"`
}

// describe returns what the meta section holds. It shares nothing with the state
// that the state changes.
func (s *state) describe() describe {
	d := describe{
		Slots: s.slots.ranges(), Had: s.slots.had.ranges(), Limit: s.exec.MaxValue,
		Ended: slices.Clone(s.moves.ended), Floor: s.moves.floor, TwoPhase: s.tx,
	}
	if s.controller != nil {
		d.Controller = s.controller.Clone()
	}
	d.Scripts, d.ScriptEra = s.scripts.texts(), s.scripts.generation
	d.Settings = s.settings
	if s.users.Version > 0 {
		d.Users = s.users
	}
	for _, m := range s.moves.active {
		c := *m
		c.Base, c.Cleared = s.store.Trail(m.Number)
		d.Moves = append(d.Moves, c)
	}
	return d
}

func (s *state) restoreDescription(d describe) error {
	if err := s.slots.load(d.Slots); err != nil {
		return fmt.Errorf("meta section: %w", err)
	}
	for _, r := range d.Had {
		if r.From() > r.To() || r.To() >= shard.Slots {
			return fmt.Errorf("meta section: slot range %v makes no sense", r)
		}
		for slot := int(r.From()); slot <= int(r.To()); slot++ {
			s.slots.had.add(uint16(slot))
		}
	}
	if d.Limit <= 0 {
		return fmt.Errorf("meta section: max_value is %d", d.Limit)
	}
	s.exec.MaxValue, s.controller = d.Limit, d.Controller
	for _, r := range d.Slots {
		s.epoch = max(s.epoch, r.Epoch)
	}
	for _, m := range d.Moves {
		if len(m.Slots) == 0 || m.Phase.Ended() {
			return fmt.Errorf("meta section: migration %d of %d slot ranges is %q", m.Number, len(m.Slots), m.Phase)
		}
		for _, r := range m.Slots {
			if r.From() > r.To() || r.To() >= shard.Slots {
				return fmt.Errorf("meta section: migration %d has slots %v", m.Number, r)
			}
		}
		s.moves.add(&m)
	}
	if d.Users != nil {
		if err := d.Users.List.Check(); err != nil {
			return fmt.Errorf("meta section: %w", err)
		}
		s.users = d.Users
	}
	s.scripts.generation, s.settings = d.ScriptEra, d.Settings
	for _, text := range d.Scripts {
		s.scripts.add(text)
	}
	s.moves.ended, s.moves.floor = d.Ended, d.Floor
	if err := d.TwoPhase.check(); err != nil {
		return fmt.Errorf("meta section: %w", err)
	}
	s.tx = d.TwoPhase // set takes its locks
	return nil
}

// migrates tells whether a slot is in a migration in which it is, or may come to
// be, this group's.
func (s *state) migrates(slot uint16) bool {
	switch s.slots.state[slot] {
	case Installing, Exporting, Frozen:
		return true
	}
	return false
}

// gateAll tells the store what the slot table says of all slots.
func (s *state) gateAll() {
	for slot := range uint16(shard.Slots) {
		s.gate(slot)
	}
}
