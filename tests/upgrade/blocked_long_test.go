//go:build long

package upgrade

import (
	"fmt"
	"slices"
	"strings"

	"raftkv/tests/cluster"
)

// blockClients has a client wait in BLPOP at the standalone port of each node, for a list in the slot that moves.
func (u *upgraded) blockClients() map[string]*cluster.Conn {
	blocked := map[string]*cluster.Conn{}
	for _, n := range u.nodes {
		conn := cluster.MustDial(u.t, n.Standalone)
		conn.Timeout = cluster.Patience
		if err := conn.Send("BLPOP", "{a}queue", "0"); err != nil {
			u.t.Fatal(err)
		}
		cluster.Eventually(u.t, "a client is blocked at "+n.ID, func() error {
			if reply, err := cluster.DoAt(n.Standalone, "INFO", "clients"); !strings.Contains(string(reply.Str), "blocked_clients:1\r") {
				return fmt.Errorf("%s, %v", reply.Str, err)
			}
			return nil
		})
		blocked[n.ID] = conn
	}
	return blocked
}

// serveBlocked pushes an element for each blocked client after a node has been restarted. The clients of the other nodes
// get one each. The client of the restarted node has lost its connection, so its element stays in the list.
func (c *collections) serveBlocked(blocked map[string]*cluster.Conn, restarted string) {
	t := c.u.t
	t.Helper()
	var pushed, got []string
	for i := range len(blocked) {
		pushed = append(pushed, fmt.Sprint("job-", c.seq, "-", i))
	}
	c.write(append([]string{"RPUSH", "{a}queue"}, pushed...)...)
	for id, conn := range blocked {
		reply, err := conn.Receive()
		if len(reply.Elems) == 2 {
			got = append(got, string(reply.Elems[1].Str))
		} else if id != restarted {
			t.Fatalf("the client that was blocked at %s gets %v, %v", id, reply, err)
		}
		conn.Close()
	}
	rest, err := c.u.client.Must("LRANGE", "{a}queue", "0", "-1")
	for _, e := range rest.Elems {
		got = append(got, string(e.Str))
	}
	if slices.Sort(got); err != nil || !slices.Equal(got, pushed) {
		t.Errorf("the blocked clients and the list have %q, want %q; %v", got, pushed, err)
	}
	c.write("DEL", "{a}queue")
}
