// Package access authenticates users and holds their permissions: a role, and optionally a set of key prefixes. Group 0
// stores the users, except for the user "default", which may do everything and has the node's own password.
package access

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"raftkv/kv/security/password"
	"raftkv/shard/agreed"
)

// Role is what a user may do. Each includes those before it.
type Role string

// The roles.
const (
	None  Role = ""      // log in, and no more
	Read  Role = "read"  // read keys, and see how the cluster is
	Write Role = "write" // change keys, too
	Admin Role = "admin" // everything
)

var roles = []Role{None, Read, Write, Admin}

// Includes reports whether r permits everything that other does.
func (r Role) Includes(other Role) bool {
	return slices.Index(roles, r) >= slices.Index(roles, other)
}

// DefaultName is the user whose password the nodes are started with.
const DefaultName = "default"

// defaultUser is the user default.
var defaultUser = &User{Name: DefaultName, Role: Admin, On: true}

// Default returns the user named "default". Clients that give no password are this user.
func Default() *User { return defaultUser }

// defaultBy returns the default user, authenticated by the password with this hash.
func defaultBy(proof [sha256.Size]byte) *User {
	u := *defaultUser
	u.proof = proof
	return &u
}

// User is an account. It is immutable: a change creates a new value.
type User struct {
	Name string `json:"name"`
	Role Role   `json:"role,omitempty"`
	// Keys are the keys of the user, and if they end with *, all that begin so. None: no keys.
	Keys []string `json:"keys,omitempty"`
	// Passwords are all valid: during a change there are two.
	Passwords []password.Hash `json:"passwords,omitempty"`
	On        bool            `json:"on,omitempty"`
	// Denied is an ACL category whose commands the user may not run though the role permits them: "@admin", or
	// "@dangerous", which includes it. It needs agreed.RestrictionsLevel, as NoChannels does.
	Denied string `json:"denied,omitempty"`
	// NoChannels forbids all channels. Otherwise the user has those that Keys match.
	NoChannels bool `json:"no_channels,omitempty"`

	proof [sha256.Size]byte // of default: the hash of the password that was given
}

// Restricted reports whether the user has a restriction that needs agreed.RestrictionsLevel: older nodes would ignore it.
func (u *User) Restricted() bool { return u.Denied != "" || u.NoChannels }

// IsDefault reports whether this is the user default, who may do everything.
func (u *User) IsDefault() bool { return u.Name == DefaultName }

// May reports whether the user may do what takes a role. An admin with some keys alone is a writer:
// what admins do concerns all keys. One without any is there for other things than keys.
func (u *User) May(role Role) bool {
	if u.Role == Admin && len(u.Keys) > 0 && !u.HasAllKeys() {
		return Write.Includes(role)
	}
	return u.Role.Includes(role)
}

// AllKeys is the pattern of a user who may touch every key.
const AllKeys = "*"

// HasAllKeys reports whether the user may touch every key, and so see the names of all.
func (u *User) HasAllKeys() bool { return u.IsDefault() || slices.Contains(u.Keys, AllKeys) }

// MayTouch reports whether a key is one of the user's.
func (u *User) MayTouch(key []byte) bool {
	return u.IsDefault() || slices.ContainsFunc(u.Keys, func(pattern string) bool {
		if start, open := strings.CutSuffix(pattern, "*"); open {
			return bytes.HasPrefix(key, []byte(start))
		}
		return string(key) == pattern
	})
}

// Seek returns the first name, from one on, that a key of the user's can have; false: there is none.
func (u *User) Seek(from string) (first string, found bool) {
	if u.HasAllKeys() {
		return from, true
	}
	for _, pattern := range u.Keys {
		start, open := strings.CutSuffix(pattern, "*")
		name := max(start, from)
		if name > start && !(open && strings.HasPrefix(name, start)) {
			continue // all of these lie before
		}
		if !found || name < first {
			first, found = name, true
		}
	}
	return first, found
}

// MayTouchAll reports whether all keys that a pattern of Redis matches are the user's.
func (u *User) MayTouchAll(pattern []byte) bool {
	start := pattern
	if special := bytes.IndexAny(pattern, `*?[\`); special >= 0 {
		start = pattern[:special]
	}
	// All keys that begin with start are the user's if start itself is one by a prefix.
	return u.HasAllKeys() || slices.ContainsFunc(u.Keys, func(own string) bool {
		prefix, open := strings.CutSuffix(own, "*")
		return open && bytes.HasPrefix(start, []byte(prefix))
	})
}

// Users are all but default, sorted by name. The list is never changed.
type Users []User

var validName = regexp.MustCompile(`^[!-~]{1,64}$`)

// ParseUsers reads users as group 0 keeps them: as JSON.
func ParseUsers(text []byte) (Users, error) {
	var list Users
	if err := json.Unmarshal(text, &list); err != nil {
		return nil, fmt.Errorf("cannot decode the list of ACL users: %w", err)
	}
	return list, list.Check()
}

// Check returns what is wrong with users that came from elsewhere.
func (l Users) Check() error {
	if len(l) > agreed.MaxUsers {
		return fmt.Errorf("too many users: the limit is %d", agreed.MaxUsers)
	}
	for i, u := range l {
		switch {
		case !validName.MatchString(u.Name):
			return fmt.Errorf("invalid username %.70q: expected 1 to 64 printable ASCII characters without spaces", u.Name)
		case u.Name == DefaultName:
			return fmt.Errorf("invalid username %q: the name is reserved", u.Name)
		case i > 0 && l[i-1].Name == u.Name:
			return fmt.Errorf("invalid list of users: user %q is listed twice", u.Name)
		case i > 0 && l[i-1].Name > u.Name:
			return fmt.Errorf("the list of users is not sorted by name: %q is listed before %q", l[i-1].Name, u.Name)
		case !slices.Contains(roles, u.Role):
			return fmt.Errorf("user %s: unknown role %q", u.Name, u.Role)
		case len(u.Keys) > agreed.MaxUserKeys:
			return fmt.Errorf("user %s has %d key patterns: the limit is %d", u.Name, len(u.Keys), agreed.MaxUserKeys)
		case len(u.Passwords) > agreed.MaxPasswords:
			return fmt.Errorf("user %s has %d passwords: the limit is %d", u.Name, len(u.Passwords), agreed.MaxPasswords)
		case slices.ContainsFunc(u.Keys, func(k string) bool { return len(k) > agreed.MaxUserPattern }):
			return fmt.Errorf("user %s: key pattern is too long: the limit is %d bytes", u.Name, agreed.MaxUserPattern)
		}
		for _, h := range u.Passwords {
			if err := h.Check(); err != nil {
				return fmt.Errorf("user %s: %w", u.Name, err)
			}
		}
	}
	return nil
}

func (l Users) find(name string) (int, bool) {
	return slices.BinarySearchFunc(l, name, func(u User, name string) int { return cmp.Compare(u.Name, name) })
}

// Get returns a user, or nil.
func (l Users) Get(name string) *User {
	if at, found := l.find(name); found {
		return &l[at]
	}
	return nil
}

// Is reports whether both are the same list, which never changes.
func (l Users) Is(other Users) bool {
	return len(l) == len(other) && (len(l) == 0 || &l[0] == &other[0])
}

// same reports whether a user is in both lists as the same one, or in neither.
func (l Users) same(other Users, name string) bool {
	a, b := l.Get(name), other.Get(name)
	return a == b || a != nil && b != nil && a.On == b.On && slices.Equal(a.Passwords, b.Passwords)
}

// With returns the users with one more, or with one replaced.
func (l Users) With(u User) Users {
	at, found := l.find(u.Name)
	out := slices.Clone(l)
	if found {
		out[at] = u
		return out
	}
	return slices.Insert(out, at, u)
}

// Without returns the users without some.
func (l Users) Without(names ...string) Users {
	return slices.DeleteFunc(slices.Clone(l), func(u User) bool { return slices.Contains(names, u.Name) })
}

// MayLosePermissions reports whether next may revoke a permission. Any change of an existing user counts, as that is
// rare.
func (l Users) MayLosePermissions(next Users) bool {
	return slices.ContainsFunc(l, func(u User) bool {
		now := next.Get(u.Name)
		return now == nil || now.Line() != u.Line()
	})
}
