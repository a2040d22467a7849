//go:build long

package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/clusterreply"
	"raftkv/tests/cluster"
)

// sweep is a scan over all masters, one after the other, of a list that the client got before.
type sweep struct {
	t       *testing.T
	masters []string // addresses that are left
	cursor  string   // in the first of them
	found   map[string]bool
}

// order has raftkv do what an operator types, and again if it could not be done now.
func order(t *testing.T, c *cluster.Cluster, line string) {
	t.Helper()
	cluster.RunWithRetries(t, append(strings.Fields(line), "--addr", c.At(c.IDs()[0]).HTTP)...)
}

// ask sends a command to one node, which must answer.
func ask(t testing.TB, addr string, args ...string) kv.Reply {
	t.Helper()
	reply, err := cluster.DoAt(addr, args...)
	if err != nil {
		t.Fatalf("%s: %v: %v", addr, args, err)
	}
	return reply
}

// fill writes n keys.
func fill(t *testing.T, c *cluster.Cluster, n int) (keys []string) {
	t.Helper()
	client := c.Client()
	defer client.Close()
	for i := range n {
		keys = append(keys, fmt.Sprint("key:", i))
		if _, err := client.Must("SET", keys[i], "x"); err != nil {
			t.Fatal(err)
		}
	}
	return keys
}

// masterOf returns the address of the master of a slot.
func masterOf(t *testing.T, c *cluster.Cluster, slot int64) string {
	t.Helper()
	table, err := clusterreply.ParseSlots(ask(t, c.RedisAddrs()[0], "CLUSTER", "SLOTS"), c.RedisAddrs()[0])
	if err != nil || table.Owner[slot] < 0 {
		t.Fatalf("slot %d has no master: %v", slot, err)
	}
	return table.Addrs[table.Owner[slot]]
}

func beginSweep(t *testing.T, masters ...string) *sweep {
	return &sweep{t: t, masters: masters, cursor: "0", found: make(map[string]bool)}
}

// step scans a page.
func (s *sweep) step() {
	s.t.Helper()
	page := ask(s.t, s.masters[0], "SCAN", s.cursor, "COUNT", "50")
	if page.Kind == kv.Error {
		s.t.Fatalf("SCAN %s on %s: %s", s.cursor, s.masters[0], page.Str)
	}
	for _, key := range page.Elems[1].Elems {
		s.found[string(key.Str)] = true
	}
	if s.cursor = string(page.Elems[0].Str); s.cursor == "0" {
		s.masters = s.masters[1:]
	}
}

// end scans what is left, and tells which keys it has missed.
func (s *sweep) end(what string, keys []string) {
	s.t.Helper()
	for len(s.masters) > 0 {
		s.step()
	}
	missed := 0
	for _, key := range keys {
		if !s.found[key] {
			missed++
		}
	}
	if missed > 0 {
		s.t.Errorf("%s: the scan has missed %d of %d keys", what, missed, len(keys))
	}
}

// A scan over the masters returns every key that was there all the time, though leaders change
// while it is under way, and so does KEYS.
func TestScanOverChangesOfLeaders(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 3, Flags: []string{cluster.Steady}})
	order(t, c, "balance off")
	for i, id := range c.IDs() {
		order(t, c, fmt.Sprintf("leader move --group %d --to %s", i+1, id))
	}
	keys := fill(t, c, 900)
	masters := c.RedisAddrs()
	scan := beginSweep(t, masters...)
	for len(scan.masters) == 3 {
		scan.step()
	}
	scan.step() // the second one is under way
	before := ask(t, masters[0], "KEYS", "*").Elems
	for group, to := range map[int]string{1: "n2", 2: "n3", 3: "n1"} {
		order(t, c, fmt.Sprintf("leader move --group %d --to %s", group, to))
	}
	scan.end("after a move of all leaders", keys)
	for _, addr := range masters[1:] {
		before = append(before, ask(t, addr, "KEYS", "*").Elems...)
	}
	var found []string
	for _, key := range before {
		found = append(found, string(key.Str))
	}
	slices.Sort(found)
	if n := len(slices.Compact(found)); n != len(keys) {
		t.Errorf("KEYS has found %d of %d keys", n, len(keys))
	}
	total := int64(0)
	for _, addr := range masters {
		total += ask(t, addr, "DBSIZE").Int
	}
	if total != int64(len(keys)) {
		t.Errorf("DBSIZE of all nodes adds up to %d, there are %d keys", total, len(keys))
	}
}
