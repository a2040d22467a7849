//go:build !linux

package redisserver

import "raftkv/kv/platform/rawio"

// Where there is no epoll, every connection has a goroutine of its own.
type (
	loops       struct{}
	looped      struct{}
	subscribing struct{}
)

func (s *Server) startLoops()      {}
func (s *Server) adopt(*conn) bool { return false }
func (c *conn) awaitSubscribers()  {}
func (c *conn) trimIfIdle()        {}
func (c *conn) inLoop() bool       { return false }
func (c *conn) leave() bool        { return false }
func (c *conn) wakeToPush() bool   { return false }
func (l *looped) pushed() bool     { return false }
func (c *conn) served() bool       { return !c.reading.Load() }

func (c *conn) readCloseNotify()    {}
func (c *conn) readAvailable()      { c.readBriefly() }
func (c *conn) write() (int, error) { return c.writeWithReadAhead() }

// left tells whether the client has closed its side of the connection.
func (c *conn) left() bool { return rawio.PeerClosed(c.nc) }
