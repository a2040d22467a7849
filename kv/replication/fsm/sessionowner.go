package fsm

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"raftkv/shard/agreed"
)

// From agreed.SessionOwnersLevel on, RAFTKV.ONCE may name the user who sent it (command.WithOwner), and the session then has
// a name such as "web-1 of user shop". Two users never share a session.
//
// A command names no user if the cluster has no password, or if the sending node had not yet applied the level. So the
// first try of a command and its retry may differ in this, in either order. Therefore a session or command without a
// user matches those of all users. A command with a user never prolongs a session without one, so these end
// agreed.SessionIdle after an upgrade.
//
// A session without a user is named by its client id, unless that could be the name of a restore's record
// (pendingrecord.go). It is then named as for a user with an empty name.

const (
	ownerSeparator = " of user "
	// maxOwnedID is the longest client id that stands as it is in the name of a user's session. Names of users have at
	// most 64 bytes and no spaces.
	maxOwnedID = agreed.MaxClientID - len(ownerSeparator) - 64
)

// ownedPrefix returns the common beginning of the names of all users' sessions with a client id.
func ownedPrefix(id []byte) string {
	if len(id) > maxOwnedID || bytes.Contains(id, []byte(ownerSeparator)) {
		sum := sha256.Sum256(id)
		return hex.EncodeToString(sum[:maxOwnedID/2]) + ownerSeparator
	}
	return string(id) + ownerSeparator
}

// sessionFor returns the name under which a command is remembered, and the matching session with the highest sequence
// number, or nil. owner is empty if the command names no user.
func (s *state) sessionFor(slot uint16, id, owner []byte) (name string, last *session) {
	if s.level < agreed.SessionOwnersLevel {
		return string(id), s.sessions.find(slot, id)
	}
	match := func(x *session) {
		if x != nil && (last == nil || x.seq > last.seq) {
			last = x
		}
	}
	prefix := ownedPrefix(id)
	if len(owner) == 0 {
		match(s.sessions.find(slot, id))
		s.sessions.byKey.Ascend(&session{slot: slot, id: prefix}, func(x *session) bool {
			matches := x.slot == slot && strings.HasPrefix(x.id, prefix)
			if matches {
				match(x)
			}
			return matches
		})
		if name = string(id); strings.HasPrefix(name, decisionPrefix) || strings.HasPrefix(name, pendingPrefix) {
			name = prefix
		}
		return name, last
	}
	name = prefix + string(owner)
	match(s.sessions.find(slot, []byte(name)))
	match(s.sessions.find(slot, []byte(prefix)))
	if !bytes.Contains(id, []byte(ownerSeparator)) { // else the id could be the name of another user's session
		match(s.sessions.find(slot, id))
	}
	return name, last
}
