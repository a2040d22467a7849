package access

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"log/slog"
	"slices"
	"sync"

	"raftkv/kv/security/password"
)

// Authenticator checks credentials. A zero or nil Authenticator allows everything. It is safe for concurrent use.
type Authenticator struct {
	// Passwords are those of the default user. Without any, no authentication is required.
	Passwords *password.Source
	// StoredUsers returns the other users, as group 0 has them; nil: there are none.
	StoredUsers func() *Users
	// CatchUp waits, for a bounded time, until StoredUsers has all changes that were acknowledged before.
	CatchUp func()
	// Fresh reports whether StoredUsers was recently up to date; nil means always. If it was not, only the default user
	// is accepted, because any permission may have been revoked.
	Fresh func() bool
	// Change has group 0 keep other users: those that change makes of its own. It may call
	// change several times.
	Change func(ctx context.Context, change func(Users) (Users, error)) error

	// Logger logs wrong passwords. It may be nil.
	Logger *slog.Logger

	verified   passwordCache
	complaints logLimiter
	reviews    reviews
}

// Authentication errors.
var (
	ErrInvalidCredentials = errors.New("invalid username-password pair or user is disabled")
	ErrUsersStale         = errors.New("cannot check permissions: this node's list of users may be outdated; try another node")
)

// Open reports whether clients need no password.
func (g *Authenticator) Open() bool { return g == nil || len(g.Passwords.Valid()) == 0 }

// Users returns all users but default.
func (g *Authenticator) Users() Users {
	if g == nil || g.StoredUsers == nil {
		return nil
	}
	if kept := g.StoredUsers(); kept != nil {
		return *kept
	}
	return nil
}

// UsersFresh reports whether this node's copy of the users is recent enough to be trusted.
func (g *Authenticator) UsersFresh() bool { return g.Fresh == nil || g.Fresh() }

// Login returns the user with the name and password, or ErrInvalidCredentials or ErrUsersStale. from is the client's
// address, host:port.
func (g *Authenticator) Login(from, name, text string) (*User, error) {
	if name == DefaultName {
		if g.Open() {
			return defaultUser, nil
		}
		given := sha256.Sum256([]byte(text))
		if g.isDefault(given) {
			return defaultBy(given), nil
		}
		// Clients may have read the new password a moment before this node.
		if changed, _ := g.Passwords.Refresh(); changed && g.isDefault(given) {
			return defaultBy(given), nil
		}
		return nil, ErrInvalidCredentials
	}
	if !g.UsersFresh() {
		if g.CatchUp != nil {
			g.CatchUp()
		}
		if !g.UsersFresh() {
			return nil, ErrUsersStale
		}
	}
	before := g.Users()
	if u := g.find(before, from, name, text); u != nil {
		return u, nil
	}
	if g.CatchUp == nil {
		return nil, ErrInvalidCredentials
	}
	// Another node may have made the user, or the password, a moment ago.
	g.CatchUp()
	if now := g.Users(); !now.same(before, name) {
		if u := g.find(now, from, name, text); u != nil {
			return u, nil
		}
	}
	return nil, ErrInvalidCredentials
}

// find returns the user of a name if the password is right and the user is on.
func (g *Authenticator) find(users Users, from, name, text string) *User {
	if u := users.Get(name); u != nil && u.On && g.verified.verify(u, from, text) {
		return u
	}
	return nil
}

// isDefault reports whether a valid password of the user default has this hash. How long that takes
// says nothing of the passwords.
func (g *Authenticator) isDefault(given [sha256.Size]byte) bool {
	right := 0
	for _, valid := range g.Passwords.Valid() {
		want := sha256.Sum256([]byte(valid))
		right |= subtle.ConstantTimeCompare(given[:], want[:])
	}
	return right == 1
}

// Revalidate returns the current version of an authenticated user. It fails with ErrInvalidCredentials if the user was
// deleted or disabled, or has none of its former passwords.
func (g *Authenticator) Revalidate(u *User) (*User, error) {
	if u.IsDefault() {
		if u == defaultUser || g.isDefault(u.proof) {
			return u, nil
		}
		return nil, ErrInvalidCredentials
	}
	now := g.Users().Get(u.Name)
	if now == nil || !now.On { // nobody need be sure for that, and without any users nobody is
		return nil, ErrInvalidCredentials
	}
	if !g.UsersFresh() {
		return nil, ErrUsersStale
	}
	for _, h := range u.Passwords {
		if slices.Contains(now.Passwords, h) {
			return now, nil
		}
	}
	return nil, ErrInvalidCredentials
}

// passwordCache remembers verified passwords, because hashing is slow on purpose and clients authenticate on every
// connection or request.
type passwordCache struct {
	mu    sync.Mutex
	known map[[sha256.Size]byte]bool
	salt  [sha256.Size]byte // of this process, so that known gives no password away

	trying fairLock // one at a time: guesses must not take all processors
}

const maxCachedPasswords = 10_000

func (p *passwordCache) verify(u *User, from, text string) bool {
	for _, h := range u.Passwords {
		if p.has(h, text) {
			return true
		}
	}
	p.trying.lock(from)
	defer p.trying.unlock()
	for _, h := range u.Passwords {
		if p.has(h, text) { // since another one has tried
			return true
		}
		if h.Matches(text) {
			p.add(h, text)
			return true
		}
	}
	return false
}

// key must be called with mu held.
func (p *passwordCache) key(h password.Hash, text string) [sha256.Size]byte {
	if p.known == nil {
		p.known = make(map[[sha256.Size]byte]bool)
		rand.Read(p.salt[:]) // never fails (crypto/rand)
	}
	sum := sha256.New()
	sum.Write(p.salt[:])
	sum.Write([]byte(h))
	sum.Write([]byte{0})
	sum.Write([]byte(text))
	return [sha256.Size]byte(sum.Sum(nil))
}

func (p *passwordCache) has(h password.Hash, text string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.known[p.key(h, text)]
}

func (p *passwordCache) add(h password.Hash, text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	k := p.key(h, text)
	if len(p.known) >= maxCachedPasswords {
		clear(p.known)
	}
	p.known[k] = true
}
