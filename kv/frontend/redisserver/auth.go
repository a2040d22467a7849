package redisserver

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"raftkv/kv"
	"raftkv/kv/frontend/acl"
	"raftkv/kv/frontend/clusterinfo"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/security/access"
	"raftkv/shard/agreed"
)

// maxAuthFailures is the number of wrong passwords after which a connection is closed.
const maxAuthFailures = 5

// setAuthenticatedUser sets the connection's user. nil means unauthenticated.
func (c *conn) setAuthenticatedUser(u *access.User) {
	c.user, c.usersSeen, c.inbox.Unauthenticated = u, nil, u == nil
	c.SetUser(u)
}

// resetAuth puts the connection in its initial state: unauthenticated, or the default user if there is no password.
func (c *conn) resetAuth() {
	if c.server.opts.Access.Open() {
		c.setAuthenticatedUser(access.Default())
		return
	}
	c.setAuthenticatedUser(nil)
}

// login checks a user's name and password.
func (c *conn) login(name, password []byte) kv.ReplyError {
	from := c.nc.RemoteAddr().String()
	u, err := c.server.opts.Access.Login(from, string(name), string(password))
	if err == nil {
		if c.user == nil { // checkAuthenticated may just have ended an earlier login
			c.expired.Store(false)
		}
		c.wrong = 0
		c.setAuthenticatedUser(u)
		return ""
	}
	if errors.Is(err, access.ErrUsersStale) {
		if c.standalone { // it may be a library that is about to ask for the master
			c.hangUp()
		}
		c.closing = true // see connstate.go
		return kv.Down(err)
	}
	c.server.opts.Access.Refused(from, string(name))
	c.server.acl.WrongPassword(string(name), from)
	if c.wrong++; c.wrong >= maxAuthFailures {
		c.closing = true
	}
	return kv.ReplyError("WRONGPASS " + err.Error() + ".")
}

// checkAuthenticated returns an error unless the connection's user is still valid. Users can change at any time.
func (c *conn) checkAuthenticated() kv.ReplyError {
	gate := c.server.opts.Access
	switch {
	case c.user == nil:
		return errNoUser
	case c.user.IsDefault(): // recheckSubscribers closes its connection if the password is revoked
		return ""
	}
	now := gate.StoredUsers()
	if now == c.usersSeen && gate.UsersFresh() {
		return ""
	}
	if c.turn.hasJobs { // they run as c.user
		c.turn.settle()
	}
	u, err := gate.Revalidate(c.user)
	switch {
	case errors.Is(err, access.ErrUsersStale):
		return kv.Down(err)
	case err != nil:
		c.setAuthenticatedUser(nil)
		c.expired.Store(true) // pools log in only on new connections
		return errNoUser
	}
	c.user, c.usersSeen = u, now
	c.SetUser(u)
	return ""
}

// refuseUnauthenticated answers the current command with the error of checkAuthenticated. It returns false if it would block.
func (c *conn) refuseUnauthenticated(spec *command.Spec, err kv.ReplyError) bool {
	usersStale := c.user != nil            // the node does not know whether the user still exists
	if usersStale && spec.Name == "exec" { // the client takes its transaction for ended
		discard(c, nil)
		c.publishState()
	} else if usersStale && c.proxy == nil && (spec.Name == "sentinel" || changesState(c.args)) {
		if !c.turn.settled() {
			return false
		}
		c.closing = true
		if spec.Name == "sentinel" {
			c.hangUp()
		}
	}
	return c.refuse(spec, err)
}

// recheckSubscribers closes connections that receive pushes which their user may no longer see, and connections of the
// default user whose password was revoked.
func (s *Server) recheckSubscribers() {
	for _, c := range s.list() {
		u := c.User()
		if u == nil {
			continue
		}
		switch now, err := s.opts.Access.Revalidate(u); {
		case u.IsDefault():
			if err != nil {
				c.expired.Store(true)
				if !c.served() || c.isSubscriberOrMonitor() { // otherwise the turn's owner closes it after the replies
					c.Expel()
				}
			}
		case !c.receivesPushes():
		case err != nil || !s.mayKeepReceiving(c, now):
			c.Expel()
		}
	}
}

// CurrentUser returns the connection's user with the latest rights, or nil. It is safe for concurrent use.
func (c *conn) CurrentUser() *access.User {
	gate, u := c.server.opts.Access, c.User()
	if gate.Open() {
		return access.Default()
	}
	if u != nil {
		u, _ = gate.Revalidate(u)
	}
	return u
}

// receivesPushes reports whether the client receives out-of-band messages.
func (c *conn) receivesPushes() bool { return c.PublishedState().Tracked || c.isSubscriberOrMonitor() }

// mayKeepReceiving reports whether u may receive all pushes that c has signed up for.
func (s *Server) mayKeepReceiving(c *conn, u *access.User) bool {
	if all := s.monitors.Load(); all != nil && slices.Contains(*all, c) && !u.May(access.Admin) {
		return false
	}
	if request := c.PublishedState().Broadcast; request != nil && !request.AllowedFor(u) {
		return false
	}
	return s.hub.MayKeepSubscriptions(c, u)
}

const errNoUser = kv.ReplyError("NOAUTH Authentication required.")

// denied returns an error if the ACL forbids the command, and records that in the ACL log.
func (c *conn) denied(cmd command.Parsed) kv.ReplyError { return c.deniedIn(acl.TopLevel, cmd) }

func (c *conn) deniedIn(origin acl.Origin, cmd command.Parsed) kv.ReplyError {
	reason, object := acl.Denies(c.user, cmd)
	if reason == "" {
		return ""
	}
	return c.server.acl.Denied(c.user, origin, reason, object, c.nc.RemoteAddr().String())
}

// withSessionOwner returns a write as it goes into the log of g. RAFTKV.ONCE gets the connection's user name, so that
// users do not share sessions. Without a password there is only one user.
func (c *conn) withSessionOwner(g routing.Group, cmd command.Parsed, raw []byte) []byte {
	if cmd.Spec.Name != command.Once || c.server.opts.Access.Open() || g.Level() < agreed.SessionOwnersLevel {
		return raw
	}
	return resp.AppendCommand(nil, c.withUser(cmd.Args)...)
}

// withUser is withSessionOwner for the arguments of a RAFTKV.ONCE, from agreed.SessionOwnersLevel on.
func (c *conn) withUser(args [][]byte) [][]byte {
	if c.server.opts.Access.Open() || len(command.OwnerOf(args)) > 0 {
		return args
	}
	return command.WithOwner(args, c.user.Name)
}

func auth(c *conn, a [][]byte) kv.Reply {
	user, password := []byte("default"), a[1]
	switch {
	case len(a) > 3:
		return command.ErrSyntax.Reply()
	case len(a) == 3:
		user, password = a[1], a[2]
	case c.server.opts.Access.Open():
		return kv.ErrorReply("ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?")
	}
	if err := c.login(user, password); err != "" {
		return err.Reply()
	}
	return kv.OK
}

func hello(c *conn, a [][]byte) kv.Reply {
	protocol := c.protocol
	rest := a[1:]
	if len(rest) > 0 {
		n, err := strconv.Atoi(string(rest[0]))
		if err != nil {
			return kv.ErrorReply("ERR Protocol version is not an integer or out of range")
		}
		if n != 2 && n != 3 {
			return kv.ErrorReply("NOPROTO unsupported protocol version")
		}
		protocol, rest = n, rest[1:]
	}
	name, named := "", false
	for len(rest) > 0 {
		switch {
		case command.Is(rest[0], "auth") && len(rest) >= 3:
			if err := c.login(rest[1], rest[2]); err != "" {
				return err.Reply()
			}
			rest = rest[3:]
		case command.Is(rest[0], "setname") && len(rest) >= 2:
			name, named = string(rest[1]), true
			rest = rest[2:]
		default:
			return kv.ErrorReply(fmt.Sprintf("ERR Syntax error in HELLO option '%s'", rest[0]))
		}
	}
	if c.user == nil {
		return kv.ErrorReply("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time")
	}
	if named {
		if err := c.SetName(name); err != "" {
			return err.Reply()
		}
	}
	c.protocol = protocol
	topology, role := c.topology(), "master"
	if topology.SelfIsReplica() {
		role = "replica"
	}
	c.noteRole(topology)
	return kv.Reply{Kind: kv.Map, Elems: []kv.Reply{
		kv.BulkString("server"), kv.BulkString("redis"),
		kv.BulkString("version"), kv.BulkString(clusterinfo.RedisVersion),
		kv.BulkString("proto"), kv.IntReply(int64(c.protocol)),
		kv.BulkString("id"), kv.IntReply(int64(c.ID)),
		kv.BulkString("mode"), kv.BulkString(topology.Mode()),
		kv.BulkString("role"), kv.BulkString(role),
		kv.BulkString("modules"), kv.ArrayReply(),
	}}
}
