package transport

import (
	"time"

	"github.com/cespare/xxhash/v2"
)

// A name may lead to the wrong node for a while, as when nodes have swapped their IP addresses and DNS is stale. A
// connection that was dialed then would stay wrong for ever. So the answer to a hello carries a hash of the address that
// the node announces, in place of a request's number. Earlier releases send 0.
//
// A different address is no proof of a mistake: a node may be reachable under several. So such a connection stays in use,
// but the address is dialed again now and then, and the connection is closed as soon as the address leads elsewhere.

// recheckInterval is the least time between two of these dials.
const recheckInterval = time.Second

// addrHash identifies an announced address. It is never 0.
func addrHash(addr string) uint64 { return xxhash.Sum64String(addr) | 1 }

// current returns the link's live connection, or nil, and starts a recheck if one is due. mu must be held.
func (l *link) current() *clientConn {
	c := l.conn
	if c == nil || !c.alive() {
		return nil
	}
	if c.doubtful && time.Since(l.lastDial) >= recheckInterval {
		l.startDial()
	}
	return c
}
