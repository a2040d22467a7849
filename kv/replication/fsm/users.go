package fsm

import (
	"encoding/json"
	"fmt"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/kv/security/access"
)

// storedUsers are the users other than "default". Group 0 stores them, since every node has a replica of it.
type storedUsers struct {
	Version uint64       `json:"version"` // incremented by each change
	List    access.Users `json:"list"`
}

// SetUsers returns the command that replaces all users in group 0. It is a compare-and-swap: if the stored version
// differs, the command has no effect and fails with ErrStale.
func SetUsers(version uint64, users access.Users) []byte {
	text, err := json.Marshal(users)
	if err != nil {
		panic(err) // a list of strings and booleans always marshals
	}
	return resp.AppendCommand(nil, adminUsers, strconv.FormatUint(version, 10), string(text))
}

// setUsers applies the command of SetUsers.
func (s *state) setUsers(version, text []byte) kv.Reply {
	users, err := access.ParseUsers(text)
	switch {
	case err != nil:
		return kv.ErrorReply("ERR " + err.Error())
	case string(version) != strconv.FormatUint(s.users.Version, 10):
		return kv.ErrorReply(fmt.Sprintf("%s the users were changed meanwhile, and have version %d", ErrStale, s.users.Version))
	}
	s.users = &storedUsers{Version: s.users.Version + 1, List: users}
	return kv.OK
}

// Users returns the users that group 0 stores, with their version. It takes no lock. The list is read-only, and each
// change yields a new pointer.
func (f *FSM) Users() (list *access.Users, version uint64) {
	kept := f.users.Load()
	return &kept.List, kept.Version
}
