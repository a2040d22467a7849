//go:build long

package manual

import (
	"net"
	"strings"
	"testing"

	"raftkv/kv/client"
	"raftkv/kv/kvtest"
	"raftkv/tests/cluster"
)

func TestFaultAndHealReturnWhenDone(t *testing.T) {
	installPrograms(t)
	c := kvtest.Start(t)
	for _, test := range []struct {
		lines string
		dead  int
	}{
		{"kill leader; delay 1ms", 1}, {"kill leader; kill leader", 2}, {"kill follower", 1},
		{"kill-all", 3}, {"kill-all for 1h", 3}, {"kill-all for 1ms; delay 1ms", -1}, {"pause leader", 0},
		{"isolate leader; kill leader", 1}, {"kill n2; restart n1 n3", 1},
	} {
		for line := range strings.SplitSeq(test.lines, ";") {
			c.Fault(line)
		}
		dead := 0
		for _, n := range c.Nodes {
			if conn, err := net.Dial("tcp", n.Standalone); err == nil {
				conn.Close()
			} else {
				dead++
			}
		}
		if test.dead >= 0 && dead != test.dead {
			t.Errorf("%s: %d nodes are dead", test.lines, dead)
		}
		c.Heal()
		for _, n := range c.Nodes {
			if reply, err := cluster.DoAt(n.Standalone, "GET", "k"); err != nil || reply.Err() != nil {
				t.Fatalf("%s: after Heal %s answers %s, %v", test.lines, n.ID, reply.Str, err)
			}
		}
	}
	for _, line := range []string{"lose-reply 5%", "isolate follower", "HEAL lose-reply", "HEAL isolate"} {
		if reply, err := cluster.DoAt(c.Addr, strings.Fields("RAFTKV.FAULT "+line)...); err != nil || len(reply.Elems) != 1 {
			t.Errorf("%s: %s, %v", line, reply.String(), err)
		}
	}
}

func TestClientOutlivesItsStandaloneAddress(t *testing.T) {
	installPrograms(t)
	for _, line := range []string{"kill n1", "pause n1", "isolate n1"} {
		t.Run(line, func(t *testing.T) {
			c := kvtest.Start(t)
			r, err := client.New(client.Options{Addrs: []string{c.Addr}})
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close()
			c.Fault(line)
			for want := range int64(5) {
				if n, err := r.Incr(t.Context(), "visits"); n != want+1 {
					t.Fatal(n, err)
				}
			}
		})
	}
}
