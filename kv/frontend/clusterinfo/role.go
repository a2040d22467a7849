package clusterinfo

import (
	"cmp"
	"fmt"
	"strconv"

	"raftkv/kv"
)

// SelfIsReplica tells whether the node that is asked follows another one.
func (t Topology) SelfIsReplica() bool { return t.Follows(t.Self) != "" || t.Demoted != nil }

// master returns the node that this one is shown to follow, or nil. Alive tells the state of the link.
func (t Topology) master() *Node {
	if t.Demoted != nil {
		port, _ := strconv.Atoi(t.Demoted.Port) // 0 without a master
		return &Node{Host: cmp.Or(t.Demoted.Host, "?"), Port: port}
	}
	if n := t.find(t.Follows(t.Self)); n != nil {
		return &Node{Host: n.Host, Port: n.Port, Alive: true}
	}
	return nil
}

// Role answers ROLE. The epoch stands for the offset of a replication that has none, as in
// CLUSTER SHARDS.
func (t Topology) Role() kv.Reply {
	offset := kv.IntReply(int64(t.Epoch))
	if master := t.master(); master != nil {
		link := "connected"
		if !master.Alive {
			link = "connect"
		}
		return kv.ArrayReply(kv.BulkString("slave"), kv.BulkString(master.Host), kv.IntReply(int64(master.Port)), kv.BulkString(link), offset)
	}
	replicas := kv.ArrayReply()
	for _, n := range t.replicas(t.Self) {
		replicas.Elems = append(replicas.Elems, kv.ArrayReply(kv.BulkString(n.Host), kv.BulkString(strconv.Itoa(n.Port)), kv.BulkString(strconv.FormatUint(t.Epoch, 10))))
	}
	return kv.ArrayReply(kv.BulkString("master"), offset, replicas)
}

// Replication writes the section of INFO that clients and exporters read the role from.
func (t Topology) Replication(line func(name string, value any)) {
	if master := t.master(); master != nil {
		link := "up"
		if !master.Alive {
			link = "down"
		}
		line("role", "slave")
		line("master_host", master.Host)
		line("master_port", master.Port)
		line("master_link_status", link)
		line("slave_read_only", 1)
		line("connected_slaves", 0)
	} else {
		replicas := t.replicas(t.Self)
		line("role", "master")
		line("connected_slaves", len(replicas))
		for i, n := range replicas {
			line(fmt.Sprintf("slave%d", i), fmt.Sprintf("ip=%s,port=%d,state=online,offset=%d,lag=0", n.Host, n.Port, t.Epoch))
		}
	}
	line("master_repl_offset", t.Epoch)
}
