package redisserver

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/keylist"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/replication/changelog"
)

// The default and the maximum wait of RAFTKV.CHANGES. A disconnected client is noticed only after the wait.
const (
	changesTimeout    = time.Second
	maxChangesTimeout = 10 * time.Second
	// watchStartTimeout bounds the setup of a watch.
	watchStartTimeout = 5 * time.Second
)

// This file serves raftkv's change feed (RAFTKV.WATCH, RAFTKV.CHANGES) and ordered listing (RAFTKV.LIST). The WATCH of
// Redis transactions is in transaction.go.
//
// A connection has at most one feed, which the client reads by long polling. Every reply carries a position from which
// the feed can resume on any node. Permissions are checked again after each wait, so a user never receives changes of
// keys that were revoked meanwhile.

// watchKeys serves RAFTKV.WATCH prefix [STATE | SINCE position]. It opens the feed that RAFTKV.CHANGES reads.
func watchKeys(c *conn, a [][]byte) kv.Reply {
	o := changelog.Options{Prefix: string(a[1])}
	o.Allowed = database.Within(o.Prefix, func(name string) bool { return c.user.MayTouch([]byte(name)) })
	switch {
	case len(a) == 2:
	case len(a) == 3 && command.Is(a[2], "state"):
		o.State = true
	case len(a) == 4 && command.Is(a[2], "since"):
		o.Since = string(a[3])
	default:
		return command.ErrSyntax.Reply()
	}
	c.unwatchKeys()
	ctx, cancel := context.WithTimeout(c.server.ctx, watchStartTimeout)
	defer cancel()
	reader, err := c.node.Watch(ctx, o)
	if errors.Is(err, changelog.ErrPosition) {
		return kv.ErrorReply("ERR " + err.Error())
	}
	if err != nil {
		return kv.Down(err).Reply()
	}
	c.watched, c.mayWatch = reader, o.Allowed
	return kv.OK
}

// changes serves RAFTKV.CHANGES [BLOCK milliseconds].
func changes(c *conn, a [][]byte) kv.Reply {
	timeout := changesTimeout
	switch {
	case c.watched == nil:
		return kv.ErrorReply("ERR RAFTKV.CHANGES without RAFTKV.WATCH")
	case len(a) == 3 && command.Is(a[1], "block"):
		ms, err := strconv.ParseInt(string(a[2]), 10, 64)
		if err != nil || ms < 0 {
			return kv.ErrorReply("ERR timeout is not an integer or out of range")
		}
		timeout = time.Duration(min(ms, maxChangesTimeout.Milliseconds())) * time.Millisecond
	case len(a) != 1:
		return command.ErrSyntax.Reply()
	}
	batch, err := c.watched.Next(c.server.ctx, timeout)
	if err != nil {
		c.unwatchKeys()
		return kv.Down(err).Reply()
	}
	if !c.awaitCredit(batch.Size()) { // the feed has moved on, so the client must resume it from its last position
		c.unwatchKeys()
		return kv.Down(errNoCredit).Reply()
	}
	if c.expired.Load() {
		return errNoUser.Reply()
	}
	user := c.user
	if err := c.checkAuthenticated(); err != "" {
		c.unwatchKeys()
		return err.Reply()
	}
	if user != c.user {
		if err := c.denied(command.Parse(a)); err != "" {
			c.unwatchKeys()
			return err.Reply()
		}
		batch.Filter(c.mayWatch)
	}
	out := kv.Reply{Kind: kv.Array, Elems: make([]kv.Reply, 0, len(batch.Changes)+1)}
	for _, change := range batch.Changes {
		change.Key = database.Name(change.Key)
		out.Elems = append(out.Elems, changeReply(&change))
	}
	if len(batch.Changes) == 0 {
		out.Elems = append(out.Elems, changeReply(&kv.Change{Kind: kv.ChangeNone, Position: batch.Position}))
	}
	return out
}

// changeReply encodes a change in the field order that package client expects. Released clients accept only six elements, so
// the reason of a reset and the type of a collection share the last one.
func changeReply(c *kv.Change) kv.Reply {
	return kv.ArrayReply(kv.BulkString(string(c.Kind)), kv.BulkString(c.Key), kv.BulkString(c.Value), kv.IntReply(c.ExpireAtMS),
		kv.BulkString(c.Position), kv.BulkString(cmp.Or(c.Reason, c.Type)))
}

// unwatchKeys closes the connection's change feed, if it has one.
func (c *conn) unwatchKeys() {
	if c.watched != nil {
		c.watched.Close()
		c.watched = nil
	}
}

// listTimeout bounds the time for one page of RAFTKV.LIST.
const listTimeout = 30 * time.Second

// list serves RAFTKV.LIST prefix [AFTER key | POSITION position] [LIMIT count] [VALUES].
func list(c *conn, a [][]byte) kv.Reply {
	o := keylist.Options{Prefix: string(a[1]), May: func(name string) bool { return c.user.MayTouch([]byte(name)) }, Seek: c.user.Seek}
	for a = a[2:]; len(a) > 0; a = a[1:] {
		switch word := a[0]; {
		case command.Is(word, "values"):
			o.Values = true
		case len(a) == 1:
			return command.ErrSyntax.Reply()
		case command.Is(word, "after") && o.Position == "":
			a = a[1:]
			o.After = string(a[0])
		case command.Is(word, "position") && o.After == "":
			a = a[1:]
			o.Position = string(a[0])
		case command.Is(word, "limit"):
			a = a[1:]
			limit, err := strconv.Atoi(string(a[0]))
			if err != nil || limit < 1 || limit > keylist.MaxLimit {
				return kv.ErrorReply("ERR LIMIT must be a number from 1 to " + strconv.Itoa(keylist.MaxLimit))
			}
			o.Limit = limit
		default:
			return command.ErrSyntax.Reply()
		}
	}
	return c.readWithCredit(o.ExpectedBytes(), func() kv.Reply { return c.listPage(o) })
}

func (c *conn) listPage(o keylist.Options) kv.Reply {
	ctx, cancel := context.WithTimeout(c.server.ctx, listTimeout)
	defer cancel()
	page, err := c.node.List(ctx, o)
	if err != nil {
		return keylist.Refusal(err).Reply()
	}
	out := kv.ArrayReply(kv.BulkString(page.Position))
	for _, l := range page.Keys {
		out.Elems = append(out.Elems, kv.ArrayReply(kv.BulkString(database.Name(l.Key)), kv.BulkString(l.Value), kv.IntReply(int64(l.Version)), kv.IntReply(l.ExpireAtMS)))
	}
	return out
}
