package redisserver

import (
	"crypto/tls"
	"strconv"
	"strings"

	"raftkv/kv"
	"raftkv/kv/frontend/clients"
	"raftkv/kv/redis/command"
)

// client answers CLIENT, which is about connections.
func client(c *conn, a [][]byte) kv.Reply {
	switch strings.ToLower(string(a[1])) {
	case "id":
		return kv.IntReply(int64(c.ID))
	case "getname":
		if name := c.Name(); name != "" {
			return kv.BulkString(name)
		}
		return kv.Reply{}
	case "setname":
		if err := c.SetName(string(a[2])); err != "" {
			return err.Reply()
		}
		return kv.OK
	case "setinfo":
		return c.SetInfo(string(a[2]), string(a[3]))
	case "list":
		return clients.Answer(c.server.entries(), a[2:])
	case "info":
		return kv.Reply{Kind: kv.Verbatim, Str: []byte(c.Line())}
	case "kill":
		return c.server.kill(c, a[2:])
	case "no-evict", "no-touch":
		if command.Is(a[2], "on") || command.Is(a[2], "off") {
			return kv.OK
		}
		return command.ErrSyntax.Reply()
	case "reply":
		return c.setReplies(a[2])
	case "pause":
		return c.server.pause.Begin(a)
	case "unpause":
		c.server.pause.End()
		return kv.OK
	case "unblock":
		return c.server.clientUnblock(a)
	case "caching":
		return caching(c, a)
	case "getredir":
		return kv.IntReply(c.redirects())
	case "tracking":
		return trackClient(c, a)
	case "trackinginfo":
		return trackingInfo(c)
	}
	return unknownSub(a)
}

// replies says which commands of a connection are answered: see CLIENT REPLY.
type replies uint8

const (
	allReplies replies = iota
	noReplies
	skipThis // none to the command that is being executed
	skipNext // nor to the one behind it
)

func (c *conn) setReplies(mode []byte) kv.Reply {
	switch {
	case command.Is(mode, "on"):
		c.replies = allReplies
	case command.Is(mode, "off"):
		c.replies = noReplies
	case command.Is(mode, "skip"):
		if c.replies != noReplies {
			c.replies = skipNext
		}
	default:
		return command.ErrSyntax.Reply()
	}
	return kv.OK
}

// silent tells whether the reply that is due is not sent.
func (c *conn) silent() bool {
	switch c.replies {
	case allReplies:
		return false
	case skipThis:
		c.replies = allReplies
	case skipNext:
		c.replies = skipThis
	}
	return true
}

// clientUnblock answers CLIENT UNBLOCK.
func (s *Server) clientUnblock(a [][]byte) kv.Reply {
	if len(a) > 4 {
		return command.WrongSubArity(a).Reply()
	}
	if len(a) == 4 && !command.Is(a[3], "timeout") && !command.Is(a[3], "error") {
		return kv.ErrorReply("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
	}
	id, err := strconv.ParseInt(string(a[2]), 10, 64)
	if err != nil {
		return command.ErrNotInteger.Reply()
	}
	return s.unblock(a, id)
}

// publishState makes the connection's state visible to other goroutines, for CLIENT LIST.
func (c *conn) publishState() {
	c.updateUnauthenticated()
	now := clients.State{
		Protocol: c.protocol, Database: c.db, Readonly: c.readonly, Queued: -1, Subscriptions: c.hears, Redirect: c.redirects(), Blocked: c.blocked.Load() != nil,
	}
	if t := c.tracked; t != nil {
		now.Tracked = true
		if t.request.Broadcast {
			now.Broadcast = &t.request
		}
	}
	if c.multi.active {
		now.Queued, now.Bytes = len(c.multi.queue), c.multi.bytes
	}
	c.PublishState(now)
}

// entries returns what others see of all connections.
func (s *Server) entries() []*clients.Entry {
	var out []*clients.Entry
	for _, c := range s.list() {
		out = append(out, &c.Entry)
	}
	return out
}

// kill answers CLIENT KILL: it ends the connection of an address, or all that every filter lets
// through.
func (s *Server) kill(self *conn, a [][]byte) kv.Reply {
	if len(a) == 1 {
		if s.closeClients(self, clients.At(string(a[0]))) == 0 {
			return kv.ErrorReply("ERR No such client")
		}
		return kv.OK
	}
	match, err := clients.KillFilter(&self.Entry, s.opts.Access.Users(), a)
	if err != "" {
		return err.Reply()
	}
	return kv.IntReply(s.closeClients(self, match))
}

// closeClients closes the matching connections and returns their number. self is closed after its reply.
func (s *Server) closeClients(self *conn, match clients.Filter) (n int64) {
	for _, c := range s.list() {
		switch {
		case !match(&c.Entry):
			continue
		case c == self:
			c.closing = true
		default:
			c.Expel()
		}
		n++
	}
	return n
}

// Expel closes the connection. It is safe for concurrent use.
func (c *conn) Expel() {
	if t, ok := c.nc.(*tls.Conn); ok {
		_ = t.NetConn().Close() // Close would first say so to a client that may take nothing
		return
	}
	c.nc.Close()
}
