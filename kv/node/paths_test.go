package node

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/redis/command"
	"raftkv/shard"
)

// A command's result, and the bound on its cost, depend neither on its neighbours nor on the node that it reaches.
// docs/internals/commands.md lists the paths.

// exchange is a command and its reply, in which "..." matches any rest. @A and @B stand for two new keys.
type exchange struct{ line, reply string }

const (
	debitScript   = "return redis.call('decr', KEYS[1]) -- @A"
	publishScript = "EVAL|redis.call('incr', KEYS[2]) redis.call('publish', 'news', ARGV[1])|2|@A|@B|"
	timeScript    = "EVAL|local function now() return table.concat(redis.call('time'), '.') end " +
		"return redis.call('sadd', KEYS[1], now(), now())|2|@A|@B"
)

// returnsError is a script that writes, and returns the text of an error after which a node would try again.
func returnsError(text kv.ReplyError) exchange {
	return exchange{"EVAL|redis.call('incr', KEYS[1]) return {err = ARGV[1]}|1|@B|" + string(text), "-" + string(text)}
}

var pathCases = []struct {
	name      string
	commands  []exchange
	afterward []exchange // are sent one by one
	messages  string
}{
	{
		name: "strings",
		commands: []exchange{
			{"SET @A 1 PXAT 9000000000000", "+OK"}, {"INCR @B", ":1"}, {"MSETNX @A 7 @B 7", ":0"}, {"INCR @A", ":2"}, {"GET @B", "$1 1"},
			{"MGET @A @B", "*2 $1 2 $1 1"}, {"RENAME @A @B", "+OK"}, {"APPEND @B 0", ":2"},
		},
		afterward: []exchange{{"MGET @A @B", "*2 $-1 $2 20"}, {"PEXPIRETIME @B", ":9000000000000"}},
	},
	{
		name: "collections",
		commands: []exchange{
			{"RPUSH @A" + strings.Repeat(" "+strings.Repeat("v", 300), 100) + " last", ":101"}, {"RPOPLPUSH @A @B", "$4 last"},
			{"EVAL|return #redis.call('lrange', KEYS[1], 0, -1)|1|@A", ":100"}, {"LREM @A 0 none", ":0"}, {"BLPOP @B @A 1", "*2 $9 @B $4 last"},
		},
		afterward: []exchange{{"LLEN @A", ":100"}, {"EXISTS @B", ":0"}},
	},
	{
		name: "errors",
		commands: []exchange{
			{"HSET @A f " + strings.Repeat("v", 100), ":1"}, {"INCR @A", "-WRONGTYPE ..."},
			{"EVAL|redis.call('del', ARGV[1]) error('undone')|1|@B|@A", "-ERR ..."}, {"HSTRLEN @A f", ":100"},
			returnsError(kv.ErrCrossSlot), returnsError(txn.ErrTooManyConflicts), returnsError(routing.ErrUndelivered),
			{"EVALSHA none 1 @A", "-NOSCRIPT ..."}, {"MOVE @A 0", "-ERR source and destination objects are the same"}, {"INCR @B", ":4"},
		},
		afterward: []exchange{{"HLEN @A", ":1"}, {"GET @B", "$1 4"}},
	},
	{
		name: "cached scripts",
		commands: []exchange{
			{"EVAL|" + debitScript + "|1|@A", ":-1"}, {"INCR @B", ":1"}, {"EVALSHA @SHA 1 @A", ":-2"}, {"EVALSHA @SHA 1 @B", ":0"},
			{"EVAL_RO|return redis.call('get', ARGV[1])|0|@A", "$2 -2"},
			{"EVAL|local t = 1 for i = 1, 15 do t = {t} end return t|2|@A|@B", strings.Repeat("*1 ", 15) + ":1"},
		},
		afterward: []exchange{{"SCRIPT EXISTS @SHA", "*1 :1"}, {"EVALSHA @SHA 1 @A", ":-3"}},
	},
	{
		name: "long write",
		commands: []exchange{
			{"SET @A v", "+OK"}, {"EVAL|return redis.call('append', KEYS[1], 'w')|1|@A", ":2"}, {"BITOP OR @B" + strings.Repeat(" @A", 70), ":2"},
		},
		afterward: []exchange{{"GET @B", "$2 vw"}},
	},
	{
		name:      "time",
		commands:  slices.Repeat([]exchange{{timeScript, ":1"}}, 3),
		afterward: []exchange{{"SCARD @A", ":3"}},
	},
	{
		name: "messages",
		commands: []exchange{
			{publishScript + "0", "$-1"}, {"PUBLISH news 1", ":1"}, {publishScript + "2", "$-1"},
			{"EVAL|redis.call('publish', 'news', 'never') error('undone')|1|@A", "-ERR ..."}, {"PUBLISH news 3", ":1"}, {publishScript + "4", "$-1"},
		},
		messages: "01234",
	},
}

// senders send commands in different ways, and return their replies.
var senders = []struct {
	name string
	send func(c client, lines []string) []string
}{
	{"alone", sendAlone},
	{"pipelined", func(c client, lines []string) []string { return c.pipeline(lines...) }},
	{"among other groups", func(c client, lines []string) []string { return sendEachBetween(c, "SET b 1", lines, "SET c 1", 1) }},
	{"each in MULTI", func(c client, lines []string) []string {
		replies := sendEachBetween(c, "MULTI", lines, "EXEC", 2)
		for i := range replies {
			replies[i] = strings.TrimPrefix(replies[i], "*1 ")
		}
		return replies
	}},
	{"in one MULTI", func(c client, lines []string) (replies []string) {
		c.pipeline(append([]string{"MULTI"}, lines...)...)
		all, err := c.Do("EXEC")
		if err != nil || len(all.Elems) != len(lines) {
			return slices.Repeat([]string{fmt.Sprint("EXEC: ", showReply(all), err)}, len(lines))
		}
		for _, r := range all.Elems {
			replies = append(replies, showReply(r))
		}
		return replies
	}},
}

func sendAlone(c client, lines []string) (replies []string) {
	for _, line := range lines {
		replies = append(replies, c.do(line))
	}
	return replies
}

// sendEachBetween pipelines each command between two others, and returns one of each three replies.
func sendEachBetween(c client, before string, lines []string, after string, reply int) (replies []string) {
	var all []string
	for _, line := range lines {
		all = append(all, before, line, after)
	}
	for three := range slices.Chunk(c.pipeline(all...), 3) {
		replies = append(replies, three[reply])
	}
	return replies
}

func (c client) check(path string, names *strings.Replacer, all []exchange, send func(client, []string) []string) {
	var lines []string
	for _, e := range all {
		lines = append(lines, names.Replace(e.line))
	}
	for i, got := range send(c, lines) {
		want, isPrefix := strings.CutSuffix(names.Replace(all[i].reply), "...")
		if got != want && (!isPrefix || !strings.HasPrefix(got, want)) {
			c.t.Errorf("%s: %.70s: got %.100q, want %q", path, lines[i], got, want)
		}
	}
}

// messagesUntil returns the messages of a subscriber before the given one.
func (c client) messagesUntil(last string) (all string) {
	for {
		r, err := c.Receive()
		if err != nil {
			c.t.Fatal(err)
		}
		if string(r.Elems[2].Str) == last {
			return all
		}
		all += string(r.Elems[2].Str)
	}
}

// roleOf returns the role of a node in the group of the key a.
func (s *sharded) roleOf(n *Node) string {
	switch g := n.cluster.Group(s.groupOf("a")); {
	case g == nil:
		return "no copy"
	case g.Serving():
		return "leader"
	}
	return "follower"
}

// The test is not parallel, because it measures the allocations of the process.
func TestEveryPath(t *testing.T) {
	for name, start := range map[string]func(*testing.T) (*sharded, []string){
		"divided": func(t *testing.T) (*sharded, []string) {
			return newShardedOn(t, 4, 3), []string{"no copy", "follower", "leader"}
		},
		"undivided": func(t *testing.T) (*sharded, []string) {
			c := openStandalone(t, 2, func(*Config) {})
			return &sharded{nodes: c, list: []*Node{c.all["n1"], c.all["n2"]}}, []string{"follower", "leader"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, roles := start(t)
				for i, role := range roles {
					at := slices.IndexFunc(s.list, func(n *Node) bool { return s.roleOf(n) == role })
					if at < 0 {
						t.Fatalf("no node has the role %q", role)
					}
					if i == 0 { // the coordinator reads some groups at other nodes
						s.lead(s.list[at].ID(), shard.Controller)
						s.settle()
					}
					testResultsOfPaths(s, s.list[at], 1000*i)
					testChoiceOfPaths(s, s.list[at])
					testEntriesOfMixtures(s, s.list[at])
					testAllocationsOfPaths(s, s.list[at])
				}
			})
		})
	}
}

func testResultsOfPaths(s *sharded, n *Node, serial int) {
	c, subscriber, jobs := s.dial(n), s.dial(n), &s.coordinator().Stats.Jobs
	subscriber.do("SUBSCRIBE news")
	defer subscriber.Close()
	divided := s.groupOf("a") != s.groupOf("b")
	for _, tag := range []string{"a", s.keyBeside("a"), "b"} {
		var entriesAlone uint64
		for _, sender := range senders {
			path := fmt.Sprintf("%s, keys {a} and {%s}, %s", s.roleOf(n), tag, sender.name)
			jobsBefore, entriesBefore := jobs.Load(), s.entries()
			for _, test := range pathCases {
				serial++
				a, b := fmt.Sprint("{a}a", serial), fmt.Sprintf("{%s}%0*d", tag, 7-len(tag), serial)
				names := strings.NewReplacer("@A", a, "@B", b, "@SHA", command.ScriptSHA(strings.Replace(debitScript, "@A", a, 1)))
				c.check(test.name+", "+path, names, test.commands, sender.send)
				c.check("after "+test.name+", "+path, names, test.afterward, sendAlone)
				c.do("PUBLISH news end")
				if got := subscriber.messagesUntil("end"); got != test.messages {
					s.t.Errorf("%s, %s: the messages are %q, want %q", test.name, path, got, test.messages)
				}
			}

			// The counters show that the paths differ.
			coordinated, entries := jobs.Load() > jobsBefore, s.entries()-entriesBefore
			must := divided && (tag == "b" || sender.name == "among other groups")
			mustNot := !must && (!divided || sender.name == "alone" || sender.name == "in one MULTI" || tag == "a")
			if must && !coordinated || mustNot && coordinated {
				s.t.Errorf("%s: the coordinator has run %d jobs", path, jobs.Load()-jobsBefore)
			}
			if sender.name == "alone" {
				entriesAlone = entries
			} else if (sender.name == "in one MULTI" || sender.name == "pipelined" && !coordinated) && entries >= entriesAlone {
				s.t.Errorf("%s: %d entries, and %d for single commands", path, entries, entriesAlone)
			}
		}
	}
}

// Each pipeline moves exactly the counters of its path.
func testChoiceOfPaths(s *sharded, n *Node) {
	c, paths, coordinator := s.dial(n), &n.redis.Stats.Paths, &s.coordinator().Stats
	counters := map[string]*atomic.Uint64{
		"addPop": &paths.AddPop, "readInPlace": &paths.ReadInPlace, "shareAcross": &paths.ShareAcross, "shareInGroup": &paths.ShareInGroup,
		"sharePlain": &paths.SharePlain, "blind": &coordinator.BlindRuns, "coordinator": &coordinator.Jobs,
	}
	other := "b" // a key of another group with a replica on this node
	divided := s.groupOf("a") != s.groupOf(other)
	for divided && (s.groupOf(other) == s.groupOf("a") || n.cluster.Group(s.groupOf(other)) == nil) {
		other += "b"
	}
	names := strings.NewReplacer("@A", "{a}path", "@B", "{"+other+"}path", "SCRIPT ", "EVAL|return redis.call('incr', KEYS[1])|1|")
	for _, test := range []struct{ lines, replies, undivided, withCopy, withoutCopy string }{
		{"RPUSH @A v", ":1", "", "", ""},
		{"BLPOP @A 1", "*2 $7 @A $1 v", "addPop", "addPop", ""},
		{"SET @A 0;SET @B 0", "+OK +OK", "", "", ""},
		{"MSET @A 0 @B 0", "+OK", "", "coordinator", "coordinator"},
		{"SET @A 0;SET @B 0;SET @A 1;SET @B 2", "+OK +OK +OK +OK", "", "blind coordinator sharePlain", "blind coordinator sharePlain"},
		{"INCR @A;INCR @B;INCR @A;INCR @B", ":2 :3 :3 :4", "", "coordinator sharePlain", "coordinator sharePlain"},
		{"GET @A;GET @B;GET @A;GET @B", "$1 3 $1 4 $1 3 $1 4", "", "readInPlace", "sharePlain"},
		{"SCRIPT @A", ":4", "", "", ""},
		{"SCRIPT @A;SCRIPT @A", ":5 :6", "shareInGroup", "shareInGroup", ""},
		{"SCRIPT @A;INCR @B;SCRIPT @A;INCR @B", ":7 :5 :8 :6", "shareInGroup", "coordinator shareAcross", "coordinator shareAcross"},
		{"DEL @A;DEL @B", ":1 :1", "", "", ""},
	} {
		want := test.withCopy
		if !divided {
			want = test.undivided
		} else if s.roleOf(n) == "no copy" {
			want = test.withoutCopy
		}
		time.Sleep(100 * time.Millisecond) // followers apply the earlier writes
		for _, counter := range counters {
			counter.Store(0)
		}
		replies := strings.Join(c.pipeline(strings.Split(names.Replace(test.lines), ";")...), " ")
		taken := slices.DeleteFunc(slices.Sorted(maps.Keys(counters)), func(name string) bool { return counters[name].Load() == 0 })
		if replies != names.Replace(test.replies) || strings.Join(taken, " ") != want {
			s.t.Errorf("%s: %s: got %q by %q, want %q by %q", s.roleOf(n), test.lines, replies, taken, test.replies, want)
		}
	}
}

func testEntriesOfMixtures(s *sharded, n *Node) {
	kinds := []string{"SET @A 1", "EVAL|return redis.call('incr', KEYS[1])|1|@A", "MSET @A 1 @B 1", "MULTI;INCR @A;EXPIRE @A 999;EXEC"}
	c, rng := s.dial(n), rand.New(rand.NewPCG(1, 0))
	for _, mixture := range [][]string{kinds[:1], kinds[:2], kinds[1:3], kinds[3:], kinds} {
		var lines []string
		for range 1000 {
			line := strings.ReplaceAll(mixture[rng.IntN(len(mixture))], "@A", fmt.Sprint(rng.IntN(1000)))
			lines = append(lines, strings.Split(strings.ReplaceAll(line, "@B", fmt.Sprint(rng.IntN(1000))), ";")...)
		}
		before := s.entries()
		failed := slices.DeleteFunc(c.pipeline(lines...), func(reply string) bool { return !strings.Contains(reply, "-") })
		if entries := s.entries() - before; entries > 150 || len(failed) > 0 {
			s.t.Errorf("%s: 1,000 of %q have made %d entries and %d errors", s.roleOf(n), mixture, entries, len(failed))
		}
	}
}

// Each case has a cost that would exceed the bound several times if a path paid it for each command.
func testAllocationsOfPaths(s *sharded, n *Node) {
	const bound = 16 << 20
	c, large := s.dial(n), " {a}large {"+s.keyBeside("a")+"}large"
	text := "return redis.call('incr', KEYS[1]) --" + strings.Repeat("x", 200<<10)
	c.pipeline("EVAL|"+text+"|1|{a}n", "HSET {a}hash f v")
	for key := range strings.FieldsSeq(large) {
		c.want("SETRANGE "+key+" 999999 x", ":1000000")
	}
	for _, test := range []struct {
		exchange
		senders []int
	}{
		{exchange{"EVALSHA " + command.ScriptSHA(text) + " 2 {a}n {b}n", ":..."}, []int{1, 4}},
		{exchange{"INCR {a}hash", "-WRONGTYPE ..."}, []int{1, 2, 4}},
		{exchange{"BRPOP {a}none {b}none 0.001", "*-1"}, []int{0}},
		{exchange{"EXISTS" + large, ":2"}, []int{0, 3}},
		{exchange{"EVAL_RO return(1) 2" + large, ":1"}, []int{0, 3}},
	} {
		for _, i := range test.senders {
			var before, after runtime.MemStats
			path := s.roleOf(n) + ", " + senders[i].name
			time.Sleep(100 * time.Millisecond) // followers apply the earlier writes
			runtime.ReadMemStats(&before)
			c.check(path, strings.NewReplacer(), slices.Repeat([]exchange{test.exchange}, 50), senders[i].send)
			runtime.ReadMemStats(&after)
			if bytes := after.TotalAlloc - before.TotalAlloc; bytes > bound {
				s.t.Errorf("%s: 50 of %s have allocated %d MiB", path, test.line, bytes>>20)
			}
		}
	}
}
