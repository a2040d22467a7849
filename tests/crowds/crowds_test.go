//go:build long && !race

// Package crowds brings a node to its limit of clients, which all act at the same moment. That must cause no election and no error.
package crowds

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/frontend/httpapi"
	"raftkv/kv/redis/resp"
	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// maxClients is the default of --max-clients.
const maxClients = 10_000

// crowd is all connections that a node accepts.
type crowd struct {
	*testing.T
	admin   client
	clients []client
}

func (c crowd) must(line string) kv.Reply {
	r, err := c.admin.do(line)
	if err != nil {
		c.Fatalf("%.40s: %v", line, err)
	}
	return r
}

// send has each client send the lines, with its number in place of #.
func (c crowd) send(lines ...string) {
	for i, client := range c.clients {
		if err := client.send(strings.ReplaceAll(strings.Join(lines, "\r\n"), "#", strconv.Itoa(i))); err != nil {
			c.Fatal(err)
		}
	}
}

// receive reads a reply of each client, which must contain want in RESP. It returns the number of distinct replies.
func (c crowd) receive(want string) int {
	distinct, wrong := make(map[string]bool), make(map[string]int)
	for _, client := range c.clients {
		r, err := client.receive()
		text := string(resp.AppendReply(nil, &r, 2))
		distinct[text] = true
		if err != nil || !strings.Contains(text, want) {
			wrong[fmt.Sprintf("%q, %v", text, err)]++
		}
	}
	if len(wrong) > 0 {
		c.Fatalf("instead of %q: %.500v", want, fmt.Sprint(wrong))
	}
	return len(distinct)
}

func (c crowd) do(line, want string) int {
	c.send(line)
	return c.receive(want)
}

func (c crowd) awaitInfo(field string, want int) {
	cluster.Eventually(c, field, func() error {
		if info := string(c.must("INFO clients").Str); !strings.Contains(info, fmt.Sprint(field, ":", want, "\r")) {
			return fmt.Errorf("not %d in %s", want, info)
		}
		return nil
	})
}

func (c crowd) block(line string) {
	c.send(line)
	c.awaitInfo("blocked_clients", len(c.clients))
}

// fill runs a Lua statement for each client's number i, in one transaction.
func (c crowd) fill(key, statement string) {
	c.must(fmt.Sprintf(`EVAL "for i = 0, %d do %s end" 1 %s`, len(c.clients)-1, statement, key))
}

const push = "redis.call('RPUSH', KEYS[1], 'job' .. i)"

// wantJobs demands a different job for each client.
func (c crowd) wantJobs() {
	if n := c.receive("job"); n != len(c.clients) {
		c.Errorf("%d clients have got %d different jobs", len(c.clients), n)
	}
}

// The tags a, b and c are in different groups.
var kinds = []struct {
	name string
	run  func(crowd)
}{
	{"logins", func(c crowd) { c.do("AUTH worker secret", "OK") }},
	{"SET", func(c crowd) { c.do("SET k# 1", "OK") }},
	{"GET", func(c crowd) { c.do("GET k#", "1") }},
	{"distant nodes", func(c crowd) {
		c.must("RAFTKV.FAULT delay 5ms")
		defer c.must("RAFTKV.FAULT heal")
		for range 30 { // the windows open when the nodes have measured their distance
			for _, key := range []string{"{a}far", "{b}far", "{c}far"} {
				c.must("SET " + key + " 1")
				c.must("GET " + key)
			}
		}
		c.do("SET k# 1", "OK")
		c.do("GET k#", "1")
	}},
	{"scripts", func(c crowd) { c.do(`EVAL "return redis.call('INCR', KEYS[1])" 1 n#`, ":1\r") }},
	{"scripts on one key", func(c crowd) {
		c.send(`EVAL "return 'job' .. redis.call('INCR', KEYS[1])" 1 hot`)
		c.wantJobs()
	}},
	{"MSET and MGET", func(c crowd) {
		c.do("MSET a# x b# y c# z", "OK")
		c.do("MGET a# b# c#", "z")
	}},
	{"WATCH", func(c crowd) {
		c.do("WATCH w#", "OK")
		c.send("MULTI", "INCR w#", "EXEC")
		for _, want := range []string{"OK", "QUEUED", ":1\r"} {
			c.receive(want)
		}
	}},
	{"BLPOP", func(c crowd) {
		c.block("BLPOP {b}q 0")
		c.fill("{b}q", push)
		c.wantJobs()
	}},
	{"BLPOP with a backlog", func(c crowd) {
		c.fill("{b}q", push)
		c.send("BLPOP {b}q 0.001")
		c.wantJobs()
	}},
	{"BLPOP across groups", func(c crowd) {
		c.block("BLPOP {a}q {b}q 0")
		c.fill("{b}q", push)
		c.wantJobs()
	}},
	{"BLPOP on own keys", func(c crowd) {
		c.block("BLPOP {b}q# 0")
		c.fill("{b}q", "redis.call('RPUSH', KEYS[1] .. i, 'job')")
		c.wantJobs()
	}},
	{"timeouts", func(c crowd) { c.do("BLPOP {b}q 1", "*-1") }},
	{"XREAD", func(c crowd) {
		c.block("XREAD BLOCK 0 STREAMS s $")
		c.must("XADD s * f news")
		c.receive("news")
	}},
	{"XREADGROUP", func(c crowd) {
		c.must("XGROUP CREATE s g $ MKSTREAM")
		c.block("XREADGROUP GROUP g c# COUNT 1 BLOCK 0 STREAMS s >")
		c.fill("s", "redis.call('XADD', KEYS[1], '*', 'job', i)")
		c.wantJobs()
	}},
	{"subscribers", func(c crowd) {
		c.do("SUBSCRIBE channel", "subscribe")
		for range 10 {
			c.must("PUBLISH channel news")
		}
		for range 10 {
			c.receive("news")
		}
		c.do("UNSUBSCRIBE", "unsubscribe")
	}},
	{"tracking", func(c crowd) {
		c.must("SET cached old")
		c.do("HELLO 3", "proto")
		c.do("CLIENT TRACKING ON", "OK")
		c.do("GET cached", "old")
		c.must("SET cached new")
		c.receive("invalidate")
	}},
	{"disconnecting", func(c crowd) {
		c.block("BLPOP {b}q 0")
		disconnect(c.clients)
		c.fill("{b}q", push)
		c.awaitInfo("connected_clients", 1)
		if n := c.must("LLEN {b}q").Int; n != int64(len(c.clients)) {
			c.Errorf("%d of %d jobs are left", n, len(c.clients))
		}
	}},
}

func TestCrowds(t *testing.T) {
	for _, transport := range []string{"plain", "TLS"} {
		for i, role := range []string{"leader", "follower"} {
			t.Run(transport+"-"+role, func(t *testing.T) { testCrowds(t, startSite(t, transport == "TLS"), i+1) })
		}
	}
}

func testCrowds(t *testing.T, s *site, node int) {
	terms := s.terms(t)
	wantNoElection := func(t *testing.T) {
		if now := s.terms(t); now != terms {
			t.Errorf("%d new terms:\n%s", now-terms, s.recentEvents(t))
			terms = now
		}
	}
	all := s.connect(t, s.addr(node, standalonePort), maxClients, func(c client) error {
		_, err := c.do("AUTH " + password)
		return err
	})
	wantNoElection(t)
	crowd{T: t, admin: all[0]}.must("ACL SETUSER worker on >secret ~* &* +@all")
	for _, kind := range kinds {
		passed := t.Run(kind.name, func(t *testing.T) {
			defer wantNoElection(t)
			kind.run(crowd{t, all[0], all[1:]})
		})
		if !passed { // the clients may still be blocked, or have unread replies
			return
		}
	}
	t.Run("HTTP watches", func(t *testing.T) {
		defer wantNoElection(t)
		request := "GET /v1/watch?format=json&prefix=watched HTTP/1.1\r\nHost: " + s.addr(node, httpPort) +
			"\r\nAuthorization: Basic " + base64.StdEncoding.EncodeToString([]byte("default:"+password)) + "\r\n"
		watches := s.connect(t, s.addr(node, httpPort), httpapi.MaxWatches, func(c client) error {
			return cmp.Or(c.send(request), c.readUntil(`"position"`))
		})
		c := crowd{T: t, admin: all[0]}
		for i := range 10 {
			c.must(fmt.Sprint("SET watched", i, " v"))
		}
		for _, w := range watches {
			if err := w.readUntil("watched9"); err != nil {
				t.Fatal(err)
			}
		}
		disconnect(watches)
		c.must("MSET a 1 b 1 c 1")
	})
}
