// Package clients holds the connection state behind CLIENT LIST, CLIENT INFO, CLIENT KILL and CLIENT PAUSE.
package clients

import (
	"cmp"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/tracking"
	"raftkv/kv/security/access"
)

// Entry is the part of a connection that other goroutines can see. All methods but PublishState are safe for concurrent
// use.
type Entry struct {
	ID            uint64
	Created       time.Time
	Remote, Local net.Addr

	LastActive  atomic.Int64           // Unix ns
	LastCommand atomic.Pointer[string] // its name, or nil
	Unread      atomic.Int64           // bytes of input when the turn began
	Unsent      atomic.Int64           // bytes of replies that wait for the client

	shown State // what state has
	state atomic.Pointer[State]

	user atomic.Pointer[access.User]

	mu                            sync.Mutex // guards the words
	name, library, libraryVersion string
}

// State is what commands have made of a connection.
type State struct {
	Protocol      int // 2 or 3
	Database      int
	Readonly      bool
	Queued        int // commands since MULTI, or -1
	Bytes         int // of them
	Subscriptions pubsub.Counts
	Blocked       bool // the client waits for an element

	Tracked   bool              // the client keeps what it reads
	Broadcast *tracking.Request // immutable; nil without BCAST
	Redirect  int64             // ID of the client that gets the invalidations; 0: no redirect, -1: tracking is off
}

// initialState is the state of a connection that nothing was said of.
var initialState = State{Protocol: 2, Queued: -1, Redirect: -1}

// PublishState makes a state visible. Only the owner of the connection's turn may call it.
func (e *Entry) PublishState(now State) {
	if now != e.shown {
		e.shown = now
		e.state.Store(&now)
	}
}

// PublishedState returns the state that others see.
func (e *Entry) PublishedState() State {
	if p := e.state.Load(); p != nil {
		return *p
	}
	return initialState
}

// Protocol returns the connection's version of the protocol.
func (e *Entry) Protocol() int {
	if p := e.state.Load(); p != nil {
		return p.Protocol
	}
	return initialState.Protocol
}

// kind is the connection's type to CLIENT LIST and KILL.
func (e *Entry) kind() string {
	if e.PublishedState().Subscriptions.Any() {
		return "pubsub"
	}
	return "normal"
}

// Name returns what CLIENT SETNAME has named the connection.
func (e *Entry) Name() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.name
}

// SetName changes the name, if it can be shown; "" ends that.
func (e *Entry) SetName(name string) kv.ReplyError {
	if !isWord(name) {
		return "ERR Client names cannot contain spaces, newlines or special characters."
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.name = name
	return ""
}

// UserName returns the name of the connection's user. An unauthenticated client shows as "default", as in Redis.
func (e *Entry) UserName() string {
	if u := e.user.Load(); u != nil {
		return u.Name
	}
	return access.DefaultName
}

// User returns the connection's user, or nil if nobody has logged in.
func (e *Entry) User() *access.User { return e.user.Load() }

// SetUser changes the user; nil: nobody has logged in.
func (e *Entry) SetUser(u *access.User) { e.user.Store(u) }

// SetInfo answers CLIENT SETINFO.
func (e *Entry) SetInfo(attribute, value string) kv.Reply {
	field := map[string]*string{"lib-name": &e.library, "lib-ver": &e.libraryVersion}[strings.ToLower(attribute)]
	if field == nil {
		return kv.ErrorReply(fmt.Sprintf("ERR Unrecognized option '%s'", attribute))
	}
	if !isWord(value) {
		return kv.ErrorReply(fmt.Sprintf("ERR %s cannot contain spaces, newlines or special characters.", attribute))
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	*field = value
	return kv.OK
}

// isWord tells whether CLIENT LIST can show a text as one word.
func isWord(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r < '!' || r > '~' })
}

// Line is the connection's line in CLIENT LIST.
func (e *Entry) Line() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	last, now := "NULL", e.PublishedState()
	if p := e.LastCommand.Load(); p != nil {
		last = *p
	}
	waiting := e.Unsent.Load()
	events, parts := "r", 0
	if waiting > 0 {
		events, parts = "rw", 1
	}
	idle := time.Since(time.Unix(0, e.LastActive.Load()))
	return fmt.Sprintf("id=%d addr=%s laddr=%s fd=0 name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d"+
		" qbuf=%d qbuf-free=0 argv-mem=0 multi-mem=%d rbs=0 rbp=0 obl=0 oll=%d omem=%d tot-mem=%d"+
		" events=%s cmd=%s user=%s redir=%d resp=%d lib-name=%s lib-ver=%s\n",
		e.ID, e.Remote, e.Local, e.name, int(time.Since(e.Created).Seconds()), int(idle.Seconds()), now.flags(), now.Database,
		now.Subscriptions[pubsub.Channels], now.Subscriptions[pubsub.Patterns], now.Subscriptions[pubsub.ShardChannels], now.Queued,
		e.Unread.Load(), now.Bytes, parts, waiting, e.Unread.Load()+int64(now.Bytes)+waiting,
		events, last, e.UserName(), now.Redirect, now.Protocol, e.library, e.libraryVersion)
}

// flags are those of Redis.
func (s *State) flags() (flags string) {
	for _, f := range []struct {
		flag string
		is   bool
	}{
		{"x", s.Queued >= 0}, {"b", s.Blocked}, {"r", s.Readonly}, {"P", s.Subscriptions.Any()},
		{"t", s.Tracked}, {"B", s.Broadcast != nil},
	} {
		if f.is {
			flags += f.flag
		}
	}
	return cmp.Or(flags, "N")
}
