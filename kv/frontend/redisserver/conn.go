package redisserver

import (
	"errors"
	"net"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/clients"
	"raftkv/kv/frontend/inbox"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/replication/changelog"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/security/access"
)

// Bounds of one turn of a connection: a turn takes what lies in the socket,
// executes it, and writes all replies at once. What is beyond waits in the
// socket, so that a client that sends faster than it is served slows down; see package inbox
// for one that does not read meanwhile.
const (
	maxTurnCommands = 1024
	maxTurnBytes    = 256 << 10
	// writeBufferBytes is the input buffer of a client whose pipelined writes fill the smallest one. Each turn waits for
	// a log entry.
	writeBufferBytes = 64 << 10
)

// conn is one client. Only the goroutine that runs its turn may touch it. Entry and the atomic
// fields are safe for all.
type conn struct {
	clients.Entry // what others see

	*endpoint
	server *Server
	nc     net.Conn
	proxy  *proxyConn     // nc, if the client is another node's
	single *singleCommand // nc, if the command has come without a Redis connection: see do.go

	// See memory.go and memory_replies.go.
	memory           *budget.Account // nil: the connection is the node's own
	aheadRequest     *budget.Request // for the credit to read ahead, while a write is blocked
	owesWriteReply   atomic.Bool     // a write is pending, or the output or the socket may hold its reply
	departed         bool            // the client has closed its side during a wait for credit: see wouldLose
	lastProxiedBytes int64           // the expected replies of the next proxied read
	outpaces         bool            // a receiver of its last messages is behind
	bulky            atomic.Bool     // it has buffers that trim would free

	inbox        inbox.Inbox
	out          []byte    // replies not yet written
	answered     time.Time // when the last write got its reply; see group.Proposal.Answered
	args         [][]byte
	protocol     int  // 2 or 3
	closing      bool // after the replies
	gone         bool // the client does not take replies any more
	mapOverdue   bool // see resolve
	hasPublished bool // this node has published a message of the client
	beside       backgroundReader
	pushes       pushes
	holding      bool // pushes, until the replies have gone
	midReply     bool // a part of a reply has gone, and not all of it
	monitors     bool
	watched      changelog.Reader // of RAFTKV.WATCH, or nil
	mayWatch     func(key string) bool
	hears        pubsub.Counts  // names that it listens to
	tracked      *trackingState // nil: the client keeps nothing
	// writeUntil is the deadline of writes to a client that does not read.
	writeUntil time.Time
	// inline says that the turn is run by who has others to serve: what would have to
	// wait is left undone then, and reported by false or errMustWait. A goroutine of the
	// connection's own goes on there (loop_conn_linux.go).
	inline bool
	loop   looped

	user      *access.User  // nil: nobody has logged in
	usersSeen *access.Users // those of which user is; nil: none have been looked at
	wrong     int           // passwords that were given
	expired   atomic.Bool   // the password is none any more: closing
	readonly  bool
	db        int // the database of the commands that come next
	scanned   scanned
	replies   replies
	turn      turn
	multi     transaction
	// fenced is nil until a reply is UNCERTAIN. Then it has the groups in which that command can no longer take effect.
	fenced map[uint32]bool
	// unfenced says that a request to the coordinator may still take effect: see fencing.go.
	unfenced bool

	replyFault  *faultinject.Hit // applies to the next reply; see clientfaults.go
	newestFault uint64           // the number of the last fault that the pending commands met on arrival
	delayed     delayedReplies
	endOrder    func() // set while the reply to RAFTKV.FAULT waits to be flushed

	blocked atomic.Pointer[blockedCommand] // nil: it does not wait for an element
	// arrival numbers the last blocking command. redispatch says that it has left the event loop, and will be dispatched again.
	arrival    uint64
	redispatch bool
	// streamStart is that of the last XREAD BLOCK with $, or nil.
	streamStart *blocking.StreamBarrier

	unauthenticatedSince atomic.Int64 // Unix ns; 0: the client has logged in, or need not
	redirectedAt         atomic.Int64 // Unix ns of its last MOVED
	toldReplica          atomic.Bool  // see noteRole
	roleOutdated         atomic.Bool  // it closes after its replies
	reading              atomic.Bool  // a goroutine waits for the client
}

func newConn(s *Server, f *endpoint, nc net.Conn, id uint64) *conn {
	c := &conn{
		endpoint: f,
		server:   s,
		nc:       nc,
		inbox:    inbox.New(&s.inboxes),
		protocol: 2,
	}
	c.ID, c.Created, c.Remote, c.Local = id, time.Now(), nc.RemoteAddr(), nc.LocalAddr()
	c.resetAuth()
	c.turn.conn = c
	c.LastActive.Store(c.Created.UnixNano())
	c.updateUnauthenticated()
	return c
}

// serve runs turns until the client leaves or misbehaves.
func (c *conn) serve() {
	if client, ok := c.nc.(handshaker); ok && c.server.handshakeTLS(client) != nil {
		return
	}
	for c.fill() == nil && (c.inbox.Len() == 0 || c.runTurn()) {
	}
}

// runTurn executes what is in the buffer, waiting for whatever it takes. False: the
// connection is to be closed.
func (c *conn) runTurn() bool {
	c.begin(time.Now())
	return c.finishTurn()
}

func (c *conn) begin(now time.Time) {
	c.memory.Resume()
	c.LastActive.Store(now.UnixNano())
	c.Unread.Store(int64(c.inbox.Len()))
	c.turn.begin(now)
	if c.tracked != nil {
		c.server.opts.Tracking.CheckStall(now)
	}
	if c.inLoop() {
		c.putPushes()
	}
}

// finishTurn is runTurn for a turn that has begun.
func (c *conn) finishTurn() bool {
	err := c.execute()
	c.turn.settle()
	for err == nil && c.awaitInputWhileDelayed() {
		c.begin(time.Now())
		err = c.execute()
		c.turn.settle()
	}
	if err != nil {
		c.violated(err)
	}
	if c.flush() != nil {
		return false
	}
	c.awaitSubscribersRoom()
	return !c.ending()
}

// violated answers a protocol error, after which nothing is understood any more.
func (c *conn) violated(err error) {
	c.server.Stats.ProtocolErrors.Add(1)
	c.reply(kv.ErrorReply(err.Error()))
	c.closing = true
}

// ending tells whether the connection is to be closed after the replies.
func (c *conn) ending() bool {
	return c.closing || c.expired.Load() || c.roleOutdated.Load() || c.server.ctx.Err() != nil
}

// errMustWait ends a turn before a command that has to wait; see conn.inline.
var errMustWait = errors.New("cannot run the command on the event loop: operation would block")

// fill reads input. If the inbox holds whole commands that the last turn had
// no room for, it returns at once.
func (c *conn) fill() error {
	if c.inbox.Ready() {
		return nil
	}
	for !c.admitInput() {
		if !c.awaitInputCredit() {
			return net.ErrClosed
		}
	}
	room := c.inbox.ReadBuffer()
	c.reading.Store(true)
	n, err := c.readOrTrim(room)
	c.reading.Store(false)
	c.inbox.CommitRead(n)
	c.server.Stats.BytesIn.Add(uint64(n))
	if n > 0 {
		return nil
	}
	return err
}
