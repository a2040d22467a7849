package restore

import (
	"context"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// Conn is a connection to a node's Redis port, as nodeclient.Conn.
type Conn interface {
	Pipeline(timeout time.Duration, commands []byte, n int, fn func(i int, reply kv.Reply)) error
	Close()
}

// routedPool is a connection pool with a routing table from slots to leaders. It is safe for concurrent use.
type routedPool struct {
	cluster   Destination
	keys      int64 // in the cluster at the last refresh
	level     int   // its feature level
	databases bool  // it has the databases 1 to 15

	mu     sync.Mutex
	owners [shard.Slots]string
	idle   map[string][]Conn
}

// refresh reloads the routing table from the cluster's status.
func (t *routedPool) refresh(ctx context.Context) error {
	is, err := t.cluster.Status(ctx)
	if err != nil {
		return err
	}
	addrs := make(map[string]string)
	for _, n := range is.Nodes {
		addrs[n.ID] = n.Redis
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.keys, t.level = 0, is.FeatureLevel
	divisions := 0
	for _, g := range is.Groups {
		if g.ID != shard.Controller {
			divisions++
		}
		t.keys += g.Keys
		for slot := range shard.Each(g.Slots) {
			t.owners[slot] = addrs[g.Leader]
		}
	}
	t.databases = divisions == 1 && t.level >= agreed.UndividedLevel || t.level >= agreed.TransactionsLevel
	return nil
}

// owner returns the address of the node that serves a key, or "" if none is known.
func (t *routedPool) owner(key []byte) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.owners[shard.Slot(key)]
}

// get returns a connection. The caller returns it with put unless it has failed.
func (t *routedPool) get(addr string) (Conn, error) {
	t.mu.Lock()
	if free := t.idle[addr]; len(free) > 0 {
		c := free[len(free)-1]
		t.idle[addr] = free[:len(free)-1]
		t.mu.Unlock()
		return c, nil
	}
	t.mu.Unlock()
	return t.cluster.Dial(addr)
}

func (t *routedPool) put(addr string, c Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.idle == nil {
		t.idle = make(map[string][]Conn)
	}
	t.idle[addr] = append(t.idle[addr], c)
}

// close closes the connections, all of which have been given back.
func (t *routedPool) close() {
	for _, free := range t.idle {
		for _, c := range free {
			c.Close()
		}
	}
}
