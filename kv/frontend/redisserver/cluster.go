package redisserver

import (
	"bytes"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/clusterinfo"
	"raftkv/kv/frontend/keyspace"
	"raftkv/kv/frontend/routing"
	"raftkv/shard"
)

// errNoCluster is Redis's.
const errNoCluster kv.ReplyError = "ERR This instance has cluster support disabled"

// inCluster refuses a command at an address where the node is one server by itself.
func inCluster(h handler) handler {
	return func(c *conn, a [][]byte) kv.Reply {
		if c.standalone {
			return errNoCluster.Reply()
		}
		return h(c, a)
	}
}

// cluster serves CLUSTER. Only leaders are advertised, unless the node is told
// otherwise: every node is a master of the slots whose groups it leads, since a node
// may lead some groups and follow others, and most clients know one role a node.
func cluster(c *conn, a [][]byte) kv.Reply {
	t := c.node.Topology()
	switch strings.ToLower(string(a[1])) {
	case "slots", "shards", "nodes", "replicas", "slaves":
		if t = c.settled(); t.Unassigned > 0 {
			return kv.ErrNotBegun.Reply()
		}
		return t.Answer(a)
	case "info":
		return t.Info()
	case "myid", "myshardid":
		return kv.BulkString(clusterinfo.NodeID(t.Self))
	case "links":
		return kv.ArrayReply()
	case "keyslot":
		return kv.IntReply(int64(shard.Slot(a[2])))
	case "countkeysinslot":
		return c.keys.InSlot(a[2], nil)
	case "getkeysinslot":
		return c.keys.InSlot(a[2], a[3])
	case "slot-stats":
		return c.keys.SlotStats(a)
	}
	return unknownSub(a)
}

// settleWait is how long a client waits for a picture of the cluster in which every slot has a
// leader. Some clients wait for no longer than a second.
const settleWait = 500 * time.Millisecond

// settled returns the topology once all slots have a leader, as after a start or an election.
// Clients ask seldom, and would go on for long with another node in its place. If some slots
// have none for longer, nobody waits.
func (c *conn) settled() clusterinfo.Topology {
	s := c.server
	for {
		changed, t := c.node.Changed(), c.node.Topology()
		now := time.Now().UnixNano()
		if t.Unassigned == 0 && t.Unled == 0 {
			s.unsettled.Store(0)
			return t
		}
		s.unsettled.CompareAndSwap(0, now)
		if now-s.unsettled.Load() > int64(settleWait) {
			return t
		}
		select {
		case <-changed:
		case <-time.After(routing.PollInterval):
		case <-s.ctx.Done():
			return t
		}
	}
}

// noteSettled ends what settled has noted if all slots have a leader now. Else the next election would
// pass for a part of this one if nobody had asked between.
func (s *Server) noteSettled() {
	if s.unsettled.Load() == 0 {
		return
	}
	if t := s.node.Topology(); t.Unassigned == 0 && t.Unled == 0 {
		s.unsettled.Store(0)
	}
}

func info(c *conn, a [][]byte) kv.Reply { return c.info(a, false) }

// info answers INFO. holdsLocks says that the caller is a script that runs under the locks of its own transaction.
func (c *conn) info(a [][]byte, holdsLocks bool) kv.Reply {
	s := c.server
	var away keyspace.Counts
	onlyRaftkv := len(a) == 2 && strings.EqualFold(string(a[1]), "raftkv") // clients ask when they connect; it has no counts of keys
	if c.standalone && !c.sentinelOnly && !onlyRaftkv {
		away = c.keys.CatchUp()
	}
	if !c.sentinelOnly && !holdsLocks && clusterinfo.Wants(a, "keyspace") {
		c.keys.AwaitPrepared()
	}
	source := clusterinfo.Source{
		Node: c.node.Info(), Topology: c.topology(), Stats: s.Stats, Recent: s.Recent, Tracking: s.opts.Tracking, Hub: s.hub,
		Version: s.opts.Version, Port: c.port(), Start: s.start, Clients: s.Clients(), Blocked: s.pause.Waiting() + s.opts.Blocked.Len(), Scripts: s.scripts.Len(), MaxClients: s.maxClients.Load(),
		ClientMemory: s.Memory(),
	}
	source.Awaited, source.AwaitedByGroups = s.opts.Blocked.Keys()
	for db, n := range away {
		source.Node.Keys += int64(n.Keys)
		source.Node.Databases[db].Keys += n.Keys
		source.Node.Databases[db].Expires += n.Expiring
	}
	r := source.Answer(a)
	if bytes.Contains(r.Str, []byte("\nrole:")) {
		c.noteRole(source.Topology)
	}
	return r
}
