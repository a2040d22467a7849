//go:build long

package clients

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/tests/cluster"
)

// roles are what one node has told: role by address, in the words of Redis 7.
type roles map[string]string

func (r roles) add(t testing.TB, view, addr, role string) {
	t.Helper()
	if role == "slave" {
		role = "replica"
	}
	if was := r[addr]; was != "" && was != role {
		t.Errorf("%s: %s is %s, and %s elsewhere", view, addr, role, was)
	}
	r[addr] = role
}

// field returns the value behind a name in a list of pairs.
func field(r kv.Reply, name string) (out kv.Reply) {
	for i := 0; i+1 < len(r.Elems); i += 2 {
		if string(r.Elems[i].Str) == name {
			return r.Elems[i+1]
		}
	}
	return out
}

// see has a node describe the cluster and itself by every command that tells roles, and returns
// how many slots each master has by CLUSTER NODES.
func (r roles) see(t testing.TB, addr string) (slots int) {
	t.Helper()
	for _, s := range ask(t, addr, "CLUSTER", "SLOTS").Elems {
		for i, n := range s.Elems[2:] {
			r.add(t, "CLUSTER SLOTS", fmt.Sprintf("%s:%d", n.Elems[0].Str, n.Elems[1].Int), map[bool]string{true: "master", false: "replica"}[i == 0])
		}
		slots += int(s.Elems[1].Int - s.Elems[0].Int + 1)
	}
	for _, s := range ask(t, addr, "CLUSTER", "SHARDS").Elems {
		for _, n := range field(s, "nodes").Elems {
			r.add(t, "CLUSTER SHARDS", fmt.Sprintf("%s:%d", field(n, "ip").Str, field(n, "port").Int), string(field(n, "role").Str))
		}
	}
	for line := range strings.Lines(string(ask(t, addr, "CLUSTER", "NODES").Str)) {
		words := strings.Fields(line)
		at, _, _ := strings.Cut(words[1], "@")
		flags := strings.TrimPrefix(words[2], "myself,")
		r.add(t, "CLUSTER NODES", at, flags)
		if (flags != words[2]) != (at == addr) {
			t.Errorf("%s says of itself %q", addr, line)
		}
		if flags == "master" {
			for _, replica := range ask(t, addr, "CLUSTER", "REPLICAS", words[0]).Elems {
				at, _, _ := strings.Cut(strings.Fields(string(replica.Str))[1], "@")
				r.add(t, "CLUSTER REPLICAS", at, "replica")
			}
		}
	}
	r.add(t, "HELLO", addr, string(field(ask(t, addr, "HELLO"), "role").Str))
	r.add(t, "ROLE", addr, string(ask(t, addr, "ROLE").Elems[0].Str))
	_, info, _ := strings.Cut(string(ask(t, addr, "INFO", "replication").Str), "role:")
	info, _, _ = strings.Cut(info, "\r\n")
	r.add(t, "INFO", addr, info)
	return slots
}

// whileLeadersStay runs a check again if leaders have changed meanwhile, as on a machine that is
// busy with other things. With spread, each node leads one group of its own.
func whileLeadersStay(t *testing.T, c *cluster.Cluster, spread bool, check func(testing.TB)) {
	t.Helper()
	terms := func() (out []uint64) {
		s, err := c.Status()
		if err != nil {
			return nil
		}
		for _, g := range s.Groups {
			if g.Leader == "" {
				return nil // the next one has another term
			}
			out = append(out, g.Term)
		}
		return out
	}
	for deadline := time.Now().Add(cluster.Patience); ; {
		for i, id := range c.IDs() {
			if spread {
				order(t, c, fmt.Sprintf("leader move --group %d --to %s", i+1, id))
			}
		}
		before, seen := terms(), &complaints{TB: t}
		check(seen)
		if len(seen.texts) == 0 {
			return
		}
		if slices.Equal(before, terms()) && before != nil || time.Now().After(deadline) {
			t.Error(strings.Join(seen.texts, "\n"))
			return
		}
	}
}

// complaints keeps what a check finds wrong.
type complaints struct {
	testing.TB
	texts []string
}

func (c *complaints) Error(args ...any) { c.texts = append(c.texts, fmt.Sprint(args...)) }

func (c *complaints) Errorf(format string, args ...any) {
	c.texts = append(c.texts, fmt.Sprintf(format, args...))
}

// checkReplica uses an address as clients use a replica's.
func checkReplica(t testing.TB, addr string) {
	t.Helper()
	conn := cluster.MustDial(t, addr)
	defer conn.Close()
	do := func(args ...string) kv.Reply {
		t.Helper()
		r, err := conn.Do(args...)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	n := do("DBSIZE")
	if keys := do("KEYS", "*"); n.Int != int64(len(keys.Elems)) || n.Int == 0 {
		t.Errorf("%s has %d keys, and lists %d", addr, n.Int, len(keys.Elems))
	}
	if r := do("RANDOMKEY"); r.Kind != kv.Bulk {
		t.Errorf("%s: RANDOMKEY: %s", addr, r.Str)
	}
	if r := do("FLUSHALL"); string(r.Str) != string(kv.ErrReadOnly) {
		t.Errorf("%s: FLUSHALL: %s", addr, r.Str)
	}
	moved := do("GET", "key:1")
	words := strings.Fields(string(moved.Str))
	if len(words) != 3 || words[0] != "MOVED" || words[2] == addr {
		t.Errorf("%s: GET: %s", addr, moved.Str)
	} else if _, _, err := net.SplitHostPort(words[2]); err != nil {
		t.Error(err)
	}
	do("READONLY")
	if r := do("GET", "key:1"); string(r.Str) != "x" {
		t.Errorf("%s: GET after READONLY: %s", addr, r.Str)
	}
	if r := do("SET", "key:1", "x"); !strings.HasPrefix(string(r.Str), "MOVED") {
		t.Errorf("%s: SET after READONLY: %s", addr, r.Str)
	}
	do("WATCH", "key:1")
	do("MULTI")
	do("GET", "key:1")
	do("OBJECT", "REFCOUNT", "key:1")
	if r := do("EXEC"); r.Kind != kv.Array || len(r.Elems) != 2 || string(r.Elems[0].Str) != "x" || r.Elems[1].Int != 1 {
		t.Errorf("%s: a transaction after READONLY: %s", addr, r.String())
	}
	do("WATCH", "key:1")
	master := cluster.ClientOf(words[2])
	defer master.Close()
	if r, err := master.Must("SET", "key:1", "x"); err != nil || r.Kind == kv.Error {
		t.Errorf("%s: SET: %s, %v", words[2], r.Str, err)
	}
	do("MULTI")
	do("GET", "key:1")
	if r := do("EXEC"); r.Kind != kv.Nil && r.Kind != kv.NilArray {
		t.Errorf("%s: a transaction whose key was changed: %s", addr, r.String())
	}
	do("MULTI")
	if r := do("SET", "key:1", "x"); !strings.HasPrefix(string(r.Str), "MOVED") {
		t.Errorf("%s: SET in a transaction after READONLY: %s", addr, r.Str)
	}
	do("DISCARD")
	do("READWRITE")
	if r := do("GET", "key:1"); !strings.HasPrefix(string(r.Str), "MOVED") {
		t.Errorf("%s: GET after READWRITE: %s", addr, r.Str)
	}
}
