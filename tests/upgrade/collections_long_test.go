//go:build long

package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
)

// rollWithCollections upgrades a cluster node by node, takes one node back and forth, and finishes the upgrade. Meanwhile
// clients count, others are blocked, and slots move all the time. Between the steps collections of all types grow from
// one record to trees, and a script runs that the earlier release has stored. At the end every replica has every element.
// Below transactionsLevel, writes across groups begin only with the end of the upgrade.
func rollWithCollections(t *testing.T, u *upgraded, level int) {
	acrossGroups := "OK"
	if level < transactionsLevel {
		acrossGroups = "CROSSSLOT"
	}
	c := &collections{u: u}
	c.grow(5)
	c.loadScript()
	counting := count(t, u.nodes)
	moving := u.moveAllTheTime()
	for _, step := range []struct {
		program *localcluster.Cluster
		node    string
	}{{u.now, "n1"}, {u.now, "n2"}, {u.now, "n3"}, {u.before, "n1"}, {u.now, "n1"}} {
		blocked := u.blockClients()
		if step.program == u.now { // a node waits 5 s for its blocked client when it stops, so only one step keeps that
			blocked[step.node].Close()
		}
		replace(t, step.program, step.node)
		c.repeatLast()
		c.grow(400)
		c.runScript()
		moving.goOn()
		c.serveBlocked(blocked, step.node)
		counting.goOn()
		c.verify()
		u.writeAllGroups(acrossGroups)
	}
	if level < transactionsLevel {
		u.writeAllGroups("raftkv upgrade --finish")
	}
	u.do("upgrade", "--finish")
	u.writeAllGroups("OK")
	c.repeatLast()
	c.grow(400)
	c.runScript()
	moving.goOn()
	moving.stop()
	counting.goOn()
	counting.finish()
	u.refusesEarlierProgram("n2") // and then replays entries of both levels
	owner := u.owner()
	for _, n := range u.nodes {
		u.do("leader", "move", "--group", fmt.Sprint(owner), "--to", n.ID)
		c.verify()
	}
}

// writeAllGroups waits until each standalone port answers an MSET across groups with a text. No other reply may be OK.
func (u *upgraded) writeAllGroups(want string) {
	for _, n := range u.nodes {
		cluster.Eventually(u.t, n.ID+" answers "+want, func() error {
			reply, err := cluster.DoAt(n.Standalone, "MSET", "b", "1", "c", "1", "d", "1")
			switch got := string(reply.Str); {
			case strings.Contains(got, want):
				return nil
			case got == "OK":
				u.t.Fatalf("%s writes to several groups during the upgrade", n.ID)
			}
			return fmt.Errorf("%s, %v", reply.Str, err)
		})
	}
}

// collections are one key of each type in the slot that moves, with their expected content.
type collections struct {
	u        *upgraded
	elements []string // of the list, set, hash and sorted set, in order
	batches  int      // entries of the stream
	seq      int
	last     []string // the last write
	script   string   // its SHA-1
	runs     int      // of the script
}

// loadScript stores a script that adds its argument to a set, and returns the set's size. So it may be retried.
func (c *collections) loadScript() {
	reply, err := c.u.client.Must("SCRIPT", "LOAD", "redis.call('sadd', KEYS[1], ARGV[1]) return redis.call('scard', KEYS[1])")
	if err != nil || reply.Err() != nil {
		c.u.t.Fatal(reply, err)
	}
	c.script = string(reply.Str)
}

// runScript runs that script through every node.
func (c *collections) runScript() {
	for _, n := range c.u.nodes {
		c.runs++
		cluster.Eventually(c.u.t, "the script runs through "+n.ID, func() error {
			reply, err := cluster.DoAt(n.Standalone, "EVALSHA", c.script, "1", "{a}runs", fmt.Sprint(c.runs))
			if err != nil || reply.Int != int64(c.runs) {
				return fmt.Errorf("%v, want %d; %v", reply, c.runs, err)
			}
			return nil
		})
	}
}

// write executes a command exactly once.
func (c *collections) write(args ...string) {
	c.seq++
	c.last = append([]string{"RAFTKV.ONCE", "a", "collections", fmt.Sprint(c.seq)}, args...)
	c.repeatLast()
}

// repeatLast sends the last write again, which the session must recognise.
func (c *collections) repeatLast() {
	if reply, err := c.u.client.Must(c.last...); err != nil || reply.Err() != nil {
		c.u.t.Fatalf("%v: %v, %v", c.last[:6], reply, err)
	}
}

func (c *collections) grow(n int) {
	var added, fields, scored []string
	for i := range n {
		number := len(c.elements) + i
		e := fmt.Sprintf("element-%05d", number)
		added, fields, scored = append(added, e), append(fields, e, e), append(scored, fmt.Sprint(number), e)
	}
	c.elements = append(c.elements, added...)
	c.batches++
	c.write(append([]string{"SADD", "{a}set"}, added...)...)
	c.write(append([]string{"HSET", "{a}hash"}, fields...)...)
	c.write("HEXPIRE", "{a}hash", "3600", "FIELDS", "1", added[0])
	c.write(append([]string{"ZADD", "{a}zset"}, scored...)...)
	c.write(append([]string{"XADD", "{a}stream", "*"}, fields...)...)
	c.write("COPY", "{a}zset", "{a}copy", "REPLACE")
	c.write("SORT", "{a}set", "ALPHA", "STORE", "{a}sorted")
	c.write(append([]string{"RPUSH", "{a}list"}, added...)...)
}

func (c *collections) verify() {
	t := c.u.t
	t.Helper()
	for _, command := range []string{"LRANGE {a}list 0 -1", "SMEMBERS {a}set", "HVALS {a}hash", "ZRANGE {a}zset 0 -1", "ZRANGE {a}copy 0 -1", "LRANGE {a}sorted 0 -1"} {
		reply, err := c.u.client.Must(strings.Fields(command)...)
		var got []string
		for _, e := range reply.Elems {
			got = append(got, string(e.Str))
		}
		if !strings.Contains(command, "RANGE") {
			slices.Sort(got)
		}
		if err != nil || !slices.Equal(got, c.elements) {
			t.Errorf("%s: %d elements, want %d: %.200v, %v", command, len(got), len(c.elements), reply, err)
		}
	}
	if reply, err := c.u.client.Must("XLEN", "{a}stream"); err != nil || reply.Int != int64(c.batches) {
		t.Errorf("the stream has %v entries, want %d; %v", reply, c.batches, err)
	}
}
