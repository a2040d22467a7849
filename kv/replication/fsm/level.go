package fsm

import (
	"fmt"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/shard/agreed"
)

// This file raises the feature level of a group. shard/agreed/levels.go lists the levels.

const adminLevel = "RAFTKV.LEVEL" // the feature level from here on, in entries of kind Raise

// RaiseLevel makes the command of an entry of kind Raise. A level never falls.
func RaiseLevel(level int) []byte {
	return resp.AppendCommand(nil, adminLevel, strconv.Itoa(level))
}

// Level returns the feature level that the group has reached here. It takes no lock.
func (f *FSM) Level() int { return int(f.level.Load()) }

// raise applies an entry of kind Raise. After an error this program must stop: it would apply later entries differently
// from newer programs.
func (s *state) raise(e Entry, index uint64) (reply kv.Reply, err error) {
	reply = kv.ErrorReply("ERR want " + adminLevel + " and a number")
	bad := EachCommand(e.Payload, func(args [][]byte) {
		if len(args) != 2 || string(args[0]) != adminLevel {
			return
		}
		level, wrong := strconv.Atoi(string(args[1]))
		switch {
		case wrong != nil:
		case level > agreed.NewestLevel:
			err = tooNew(level)
		default:
			if s.level < agreed.DatabasesLevel && level >= agreed.DatabasesLevel {
				s.store.Advance(s.store.Clock(), index)
				s.renameReservedKeys()
			}
			if s.level < agreed.BoundsLevel && level >= agreed.BoundsLevel {
				s.store.Advance(s.store.Clock(), index)
				s.dropLargeReplies()
			}
			s.level, reply = max(s.level, level), kv.OK
			s.useLevel()
		}
	})
	if bad != nil {
		reply = kv.ErrorReply("ERR " + bad.Error())
	}
	return reply, err
}

// renameReservedKeys renames keys whose names are reserved for the numbered databases from now on. They stay in their
// slot.
func (s *state) renameReservedKeys() {
	type entry struct {
		key []byte
		store.Item
	}
	var taken []entry
	for db := 1; db < database.Count; db++ {
		if keys, _ := s.store.Database(db); keys > 0 {
			s.store.AscendSlot(database.Slot(db), func(key []byte, it store.Item) bool {
				if database.IsReserved(key) {
					taken = append(taken, entry{key, it})
				}
				return true
			})
		}
	}
	for _, e := range taken {
		to := append([]byte{0}, e.key...)
		for _, found := s.store.Get(to); found; _, found = s.store.Get(to) {
			to = append([]byte{0}, to...)
		}
		s.store.Delete(e.key)
		s.store.Set(to, e.Value, e.ExpireAt)
	}
}

// useLevel configures the store and the commands for the group's level.
func (s *state) useLevel() {
	s.exec.Level = s.level
	if s.level >= agreed.UndividedLevel {
		s.store.TrackDeletions()
	}
	if s.level >= agreed.VersionsLevel {
		s.store.EnableVersions()
	}
}

func tooNew(level int) error {
	return fmt.Errorf("%w: %w", ErrVersion, TooNew(level, agreed.NewestLevel))
}

// TooNew returns the error for a node whose program does not support the cluster's feature level.
func TooNew(level, known int) error {
	return fmt.Errorf("the cluster needs a newer release (feature level %d; highest supported level: %d)%s", level, known, UpgradeAdvice)
}

// UpgradeAdvice ends the error messages for a node whose program is too old.
const UpgradeAdvice = ": upgrade raftkv on this node"
