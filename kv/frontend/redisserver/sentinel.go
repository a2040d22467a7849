package redisserver

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/clusterinfo"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/timing"
)

// The standalone port also answers as a Redis Sentinel, unless the node has a port for that alone. Libraries ask for the
// master when they open a connection, and some follow +switch-master. None asks again after an error reply, so a node
// that cannot serve them closes its connections, and fails their check of ROLE. When it serves again, it closes the connections
// that have seen it as a replica.
//
// A cluster whose clients have never asked for the master publishes no events and closes no connections.
//
// In an undivided cluster the master is the leader, which saves forwarding. A divided cluster picks one node that can serve all keys. A
// healthy former master keeps serving. A node that knows no master, or cannot check the user's login, closes the Sentinel connection, so
// that the library asks another node.
//
// A node that is cut off sends its clients away after about a second (8 s with --profile wan): it closes its standalone connections, and
// answers ROLE with "slave". Clients cannot publish to channels such as +switch-master.

// Sentinel is the node's side of SENTINEL. Its methods may be called from any goroutine.
type Sentinel interface {
	Sentinel() clusterinfo.Sentinel
	// UseSentinel records that a client has asked for the master.
	UseSentinel()
}

const (
	// masterNameSetting is the cluster-wide setting with the name by which clients ask for the master.
	masterNameSetting = "sentinel-master-name"
	defaultMasterName = "mymaster"
)

func (s *Server) masterName() string {
	return cmp.Or(s.node.Setting(masterNameSetting), defaultMasterName)
}

// parseMasterName refuses names that would break the space-separated events.
func parseMasterName(value string) (name, wrong string) {
	if value == "" || strings.ContainsFunc(value, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", "the name must be one word of printable ASCII characters"
	}
	return value, ""
}

// sentinel serves SENTINEL.
func sentinel(c *conn, a [][]byte) kv.Reply {
	s, sub := c.server, strings.ToLower(string(a[1]))
	name := s.masterName()
	switch {
	case s.opts.SentinelPort && !c.sentinelOnly:
		return kv.ErrorReply("ERR this node answers as a Sentinel only at --sentinel-addr")
	case !c.standalone || s.opts.Sentinel == nil:
		return kv.ErrorReply("ERR nodes answer as Sentinels at their standalone port (--standalone-addr), not at this one")
	case sub == "myid":
		return kv.BulkString(clusterinfo.NodeID(c.node.Topology().Self))
	case len(a) > 2 && string(a[2]) != name:
		return kv.ErrorReply(fmt.Sprintf("ERR No such master with that name: use '%s', or change it with CONFIG SET %s", name, masterNameSetting))
	}
	s.opts.Sentinel.UseSentinel()
	view := s.awaitMaster()
	switch known := view.Master.ID != ""; {
	case sub == "masters":
		return kv.ArrayReply(view.MasterReply(name))
	case sub == "sentinels":
		return view.OthersReply()
	case sub == "replicas", sub == "slaves": // libraries check ROLE, and every standalone port is a master
		return kv.ArrayReply()
	case sub == "master" && known:
		return view.MasterReply(name)
	case known:
		return kv.ArrayReply(kv.BulkString(view.Master.Host), kv.BulkString(view.Master.Port))
	}
	c.hangUp()
	return kv.ErrorReply("IDONTKNOW this node cannot reach a quorum; ask another one")
}

// hangUp closes the connection in place of the current reply. Only that makes all libraries ask the next Sentinel: redis-rb,
// redis-py and Lettuce raise an error reply, and Predis a nil.
func (c *conn) hangUp() { c.replies, c.closing = noReplies, true }

// WantsSentinelEvents reports false at the other ports of a node that has one for Sentinel clients.
func (c *conn) WantsSentinelEvents() bool { return c.sentinelOnly || !c.server.opts.SentinelPort }

// topology is the node's Topology with the role that this connection is shown.
func (c *conn) topology() clusterinfo.Topology {
	t := c.node.Topology()
	if c.standalone && !c.sentinelOnly && c.server.opts.Sentinel != nil {
		if view := c.server.opts.Sentinel.Sentinel(); view.Unfit() {
			t.Demoted = &view.Master
		}
	}
	return t
}

// noteRole records the role that a reply has shown. Libraries cache it, and send no writes to a replica.
func (c *conn) noteRole(shown clusterinfo.Topology) {
	c.toldReplica.Store(shown.Demoted != nil)
	if shown.Demoted != nil {
		c.server.toldReplica.Store(true)
	}
}

// closeToldReplica closes the connections that take this node for a replica, each after the replies to its current commands.
func (s *Server) closeToldReplica() {
	if !s.toldReplica.Swap(false) {
		return
	}
	for _, c := range s.list() {
		if !c.toldReplica.Load() {
			continue
		}
		s.toldReplica.Store(true) // until it is gone: its turn may be past the check of the flag
		c.roleOutdated.Store(true)
		if !c.served() {
			c.closeIfIdle()
		}
	}
}

// role serves ROLE.
func role(c *conn, _ [][]byte) kv.Reply {
	if c.sentinelOnly {
		return kv.ArrayReply(kv.BulkString("sentinel"), kv.ArrayReply(kv.BulkString(c.server.masterName())))
	}
	t := c.topology()
	c.noteRole(t)
	return t.Role()
}

// sentinelCommands are the commands of a port that is only a Sentinel.
var sentinelCommands = []string{
	"auth", "client", "command", "hello", "info", "ping", "psubscribe", "punsubscribe", "quit", "role", "sentinel", "subscribe", "unsubscribe",
}

// awaitMaster returns the node's view after waiting out an election.
func (s *Server) awaitMaster() clusterinfo.Sentinel {
	for until := time.Now().Add(routing.HandoverTimeout); ; timing.Pause(s.ctx, routing.PollInterval) {
		if view := s.opts.Sentinel.Sentinel(); !view.Electing || time.Now().After(until) || s.ctx.Err() != nil {
			return view
		}
	}
}

// sentinelState is the view at the previous call of FollowMaster.
type sentinelState struct {
	master clusterinfo.SentinelNode // the last known one
	unfit  bool
}

// FollowMaster moves Sentinel clients to the current master. One goroutine must call it several times a second.
func (s *Server) FollowMaster() {
	view, was := s.opts.Sentinel.Sentinel(), s.sentinel
	s.sentinel = sentinelState{master: cmp.Or(view.Master, was.master), unfit: view.CutOff() || view.Avoid}
	old, now := was.master, s.sentinel.master
	if !view.Unfit() {
		s.closeToldReplica()
	}
	if !view.InUse || old.ID == "" {
		return
	}
	if now != old {
		name := s.masterName()
		s.hub.Publish(pubsub.Channels, []byte("+switch-master"), fmt.Appendf(nil, "%s %s %s %s %s", name, old.Host, old.Port, now.Host, now.Port))
		// Redis follows with this event, and node-redis reacts only to it.
		demoted := fmt.Appendf(nil, "slave %s %s %s @ %s %s %s", old.Addr(), old.Host, old.Port, name, now.Host, now.Port)
		s.hub.Publish(pubsub.Channels, []byte("+slave"), demoted)
	}
	if view.Unfit() && !was.unfit {
		s.opts.Logger.Warn("the node cannot serve all keys; it closes its standalone connections, so that Sentinel clients move on",
			"topic", "server")
		for _, c := range s.list() {
			if c.standalone {
				c.Expel()
			}
		}
	}
}
