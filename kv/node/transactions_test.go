package node

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/platform/nettest"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/archive"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// sharded is a cluster of three groups, with standalone ports. The keys a, b and c are in different
// groups.
type sharded struct {
	*nodes
	list    []*Node
	onPhase atomic.Pointer[func(node string, p txn.Phase)]
	busy    atomic.Bool // the nodes do not tend their groups
}

func newSharded(t *testing.T, copies int) *sharded { return newShardedOn(t, 3, copies) }

func newShardedOn(t *testing.T, nodes, copies int, edits ...func(*Config)) *sharded {
	s := &sharded{nodes: newNodes(t)}
	s.edit = func(config *Config) {
		config.Standalone = fmt.Sprint("127.0.0.1:", nettest.Memory.FreePorts(1))
		config.Groups, config.InitialNodes, config.Copies, config.Faults = 3, nodes, copies, true
		config.History = archive.Limits{Age: time.Hour, Bytes: 1 << 30}
		config.noTending = s.busy.Load
		config.onPhase = func(p txn.Phase) {
			if fn := s.onPhase.Load(); fn != nil {
				(*fn)(config.ID, p)
			}
		}
		for _, edit := range edits {
			edit(config)
		}
	}
	for i := range nodes {
		s.list = append(s.list, s.start(i+1, t.TempDir()))
	}
	for _, n := range s.list {
		cluster.Eventually(t, n.ID()+" ready", func() error { return n.Ready(t.Context()) })
	}
	if nodes%2 == 1 { // otherwise one has no vote
		s.allVote(s.list[0])
	}
	s.change(s.list[0], controller.SetBalance(false))
	s.settle()
	return s
}

// client is a connection to a standalone port.
type client struct {
	*cluster.Conn
	t *testing.T
}

func (s *sharded) dial(n *Node) client {
	conn, err := dialRedis(s.t, n.config.Standalone)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { conn.Close() })
	return client{conn, s.t}
}

// words splits a command at spaces, or at | if it has one.
func words(line string) []string {
	if strings.Contains(line, "|") {
		return strings.Split(line, "|")
	}
	return strings.Fields(line)
}

func showReply(r kv.Reply) string {
	return strings.Join(strings.Fields(string(resp.AppendReply(nil, &r, 2))), " ")
}

func (c client) do(line string) string {
	r, err := c.Do(words(line)...)
	if err != nil {
		return "no reply: " + err.Error()
	}
	return showReply(r)
}

func (c client) want(line, want string) {
	c.t.Helper()
	if got := c.do(line); got != want {
		c.t.Fatalf("%s: got %q, want %q", line, got, want)
	}
}

// settle waits until every node can commit a transaction in all groups, which shows that no locks are left.
func (s *sharded) settle() {
	s.t.Helper()
	for _, n := range s.list {
		cluster.Eventually(s.t, "a transaction at "+n.ID(), func() error {
			if got := s.dial(n).do("MSET {a}probe 1 {b}probe 1 {c}probe 1"); got != "+OK" {
				return fmt.Errorf("%s", got)
			}
			return nil
		})
	}
	c := s.dial(s.list[0])
	c.want("DEL {a}probe {b}probe {c}probe", ":3")
	c.want("EXISTS {a}probe {b}probe {c}probe", ":0") // it waits for the resolve step
}

// randomCommand returns a command on several keys, or one that changes what such a command finds.
func randomCommand(rng *rand.Rand) string {
	far := strconv.FormatInt(time.Now().Add(24*time.Hour).UnixMilli()+rng.Int64N(3), 10)
	all := []string{
		"MSET S 1 S V", "MSETNX S V S V", "MSETEX 2 S V S V PXAT " + far, "MGET S S K", "DEL K K", "EXISTS K K K", "UNLINK K K", "TOUCH K K",
		"BITOP XOR S S S", "LCS S S", "PFADD P V", "PFMERGE P P P", "PFCOUNT P P", "INCR S",
		"RENAME K K", "RENAMENX K K", "COPY K K", "COPY K K REPLACE",
		"RENAME L L", "COPY Z Z REPLACE", "COPY H H REPLACE", "COPY X X REPLACE",
		"PEXPIREAT K " + far, "PERSIST K", "HSET H V V", "HPEXPIREAT H " + far + " FIELDS 1 V",
		"RPUSH L V V", "RPUSH L MANY", "LMOVE L L LEFT RIGHT", "RPOPLPUSH L L", "LMPOP 2 L L RIGHT COUNT 2", "BLPOP L L 0.01",
		"BLMOVE L L RIGHT RIGHT 0.01", "BLMPOP 0.01 2 L L LEFT", "SORT L ALPHA STORE L", "SORT L BY s* GET s* LIMIT 0 5 STORE L",
		"SADD T V V", "SADD T MANY", "SMOVE T T V", "SUNIONSTORE T T T", "SINTERCARD 2 T T", "SDIFFSTORE T T T",
		"ZADD Z V V", "ZADD Z MANY", "ZUNIONSTORE Z 2 Z Z", "ZRANGESTORE Z Z 0 300", "ZMPOP 2 Z Z MIN", "BZPOPMAX Z Z 0.01", "ZDIFF 2 Z Z",
		"XADD X 1-* f V", "XGROUP CREATE X g 0 MKSTREAM", "XREADGROUP GROUP g me COUNT 1 STREAMS X X > >", "XREAD BLOCK 10 STREAMS X X $ +",
		"EVAL|redis.call('rpush', KEYS[1], 'x') return redis.call('lmove', KEYS[1], ARGV[1], 'left', 'left')|1|L|L",
		"EVAL|redis.call('set', ARGV[1], 'lost') redis.call('del', ARGV[2]) error('undone')|0|S|K",
		"DBSIZE", "EVAL|redis.call('set', KEYS[1], 1) local all = redis.call('keys', 's*') table.sort(all) return all|1|S",
		"EVAL_RO|return {redis.call('type', KEYS[1]), redis.call('exists', ARGV[1])}|1|K|K",
	}
	line := all[rng.IntN(len(all))]
	args := words(line)
	for i, word := range args[1:] {
		switch {
		case word == "V":
			args[i+1] = strconv.Itoa(rng.IntN(4))
		case word == "MANY": // a B-tree
			args[i+1] = "0"
			for n := range 799 {
				args = append(args, strconv.Itoa(n*100_003))
			}
		case len(word) == 1 && strings.Contains(keyKinds+"K", word):
			if word == "K" {
				word = string(keyKinds[rng.IntN(len(keyKinds))])
			}
			args[i+1] = strings.ToLower(word) + strconv.Itoa(rng.IntN(keysPerKind))
		}
	}
	return strings.Join(args, "|")
}

const keyKinds, keysPerKind = "SPHLTZX", 4

// A key that could not be fetched must not count as missing, even if a later fetch succeeds.
func testSortByKeysOfOtherGroups(s *sharded) {
	c, large := s.dial(s.list[0]), "HSET {b}weight f 1"
	for i := range 1000 {
		large += fmt.Sprint(" field", i, " value")
	}
	c.want(large, ":1001")
	c.want("HSET {a}weight f 9", ":1")
	c.want("RPUSH {b}sorted {a} {b}", ":2")
	c.want("SORT_RO {b}sorted BY *weight->f", "*2 $3 {b} $3 {a}")
	c.want("DEL {b}sorted {a}weight {b}weight", ":3")
}

// SCAN finds all keys of each database, from a client and from a script, although other groups answer too.
func testScansOfDatabases(s *sharded) {
	const keys = 60
	for _, db := range []string{"2", "9", "15"} {
		c := s.dial(s.list[0])
		c.want("SELECT "+db, "+OK")
		c.want("EVAL|for i = 1, ARGV[1] do redis.call('set', i, i) end|0|"+strconv.Itoa(keys), "$-1")
		for _, scan := range []string{"SCAN", "EVAL|return redis.call('scan', ARGV[1])|0"} {
			found := make(map[string]bool)
			for cursor := ""; cursor != "0"; {
				page, err := c.Do(append(words(scan), cmp.Or(cursor, "0"))...)
				if err != nil || len(page.Elems) != 2 {
					s.t.Fatalf("%s: %v, %v", scan, page, err)
				}
				cursor = string(page.Elems[0].Str)
				for _, key := range page.Elems[1].Elems {
					found[string(key.Str)] = true
				}
			}
			if len(found) != keys {
				s.t.Errorf("%s finds %d of %d keys in database %s", scan, len(found), keys, db)
			}
		}
		c.want("FLUSHDB", "+OK")
	}
}

func TestTransactionsAcrossGroups(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		testLockedSlotsWait(t, s)
		testSortByKeysOfOtherGroups(s)
		testScansOfDatabases(s)
		s.dial(s.list[0]).want("FLUSHALL", "+OK")
		testCommandsAcrossGroups(t, s, 1, 40)
	})
}

// Database 1 lies in one slot, so it shows what every command, transaction and script must do across groups.
func testCommandsAcrossGroups(t *testing.T, s *sharded, seed uint64, commands int) {
	var pairs [][2]client
	for _, n := range s.list {
		pairs = append(pairs, [2]client{s.dial(n), s.dial(n)})
		pairs[len(pairs)-1][1].want("SELECT 1", "+OK")
	}
	rng := rand.New(rand.NewPCG(seed, 0))
	same := func(pair [2]client, line string) {
		t.Helper()
		if got, want := pair[0].do(line), pair[1].do(line); got != want {
			t.Fatalf("seed %d: %.200s\n got %.300s\nwant %.300s", seed, line, got, want)
		}
	}
	for range commands {
		pair := pairs[rng.IntN(len(pairs))]
		if rng.IntN(4) > 0 {
			same(pair, randomCommand(rng))
			continue
		}
		same(pair, "WATCH s0 l1 z2")
		same(pair, "MULTI")
		for range 1 + rng.IntN(6) {
			same(pair, randomCommand(rng))
		}
		same(pair, "EXEC")
	}
	for _, kind := range strings.ToLower(keyKinds) {
		for i := range keysPerKind {
			key := fmt.Sprintf("%c%d", kind, i)
			for _, line := range []string{"PEXPIRETIME " + key, "DUMP " + key} {
				if strings.HasPrefix(line, "DUMP") && pairs[0][0].do("TYPE "+key) == "+stream" { // it has the times of deliveries
					line = "XRANGE " + key + " - +"
					same(pairs[0], "XINFO GROUPS "+key)
				}
				same(pairs[0], line)
			}
		}
	}
	first, second := pairs[0][0], pairs[0][1]
	same(pairs[0], "DBSIZE")
	size := second.do("DBSIZE")
	first.want("MULTI", "+OK")
	first.want("FLUSHDB", "+QUEUED")
	first.want("MSET a 1 b 1", "+QUEUED")
	first.want("DBSIZE", "+QUEUED")
	first.want("EXEC", "*3 +OK +OK :2")
	first.want("FLUSHDB", "+OK")
	first.want("DBSIZE", ":0")
	second.want("DBSIZE", size)
	first.want("SET moved 1", "+OK")
	first.want("MOVE moved 1", ":1")
	second.want("GET moved", "$1 1")
	if second.do("RANDOMKEY") == "$-1" {
		t.Error("database 1 has no random key")
	}

	// WATCH notices a key of another group that was changed, and one that has come and gone.
	for _, changes := range [][]string{{"SET c 1"}, {"SET b 1", "DEL b"}} {
		first.want("WATCH a b c", "+OK")
		for _, line := range changes {
			pairs[1][0].do(line)
		}
		first.want("MULTI", "+OK")
		first.want("SET a 1", "+QUEUED")
		first.want("EXEC", "*-1")
	}

	// A blocked client is woken by a push to any of its keys.
	for _, c := range [][3]string{
		{"BLPOP {a}q {b}q {c}q 0", "RPUSH {c}q job", "*2 $4 {c}q $3 job"},
		{"BLMOVE {b}q {a}q LEFT LEFT 0", "RPUSH {b}q job", "$3 job"},
		{"XREAD BLOCK 0 STREAMS {a}x {b}x $ $", "XADD {b}x 5-1 f v", "*1 *2 $4 {b}x *1 *2 $3 5-1 *2 $1 f $1 v"},
	} {
		var waiting sync.WaitGroup
		var got string
		waiting.Go(func() { got = first.do(c[0]) })
		time.Sleep(time.Second)
		pairs[1][0].do(c[1])
		if waiting.Wait(); got != c[2] {
			t.Errorf("%s: got %q, want %q", c[0], got, c[2])
		}
	}

	redirecting, err := dialRedis(t, s.list[0].config.Redis)
	if err != nil {
		t.Fatal(err)
	}
	defer redirecting.Close()
	client{redirecting, t}.want("MGET a b", "-"+string(kv.ErrCrossSlot))
}

// While a transaction is prepared, commands on its slots wait, and all others go on.
func testLockedSlotsWait(t *testing.T, s *sharded) {
	for _, stall := range []time.Duration{10 * time.Millisecond, time.Second} { // shorter and longer than a leader defers writes
		s.dial(s.list[0]).want("MSET a 0 b 0 c 0", "+OK")
		decided := make(chan struct{})
		s.onPhase.Store(new(func(_ string, p txn.Phase) {
			if p == txn.BeforeResolve {
				s.onPhase.Store(nil)
				close(decided)
				time.Sleep(stall)
			}
		}))
		var all sync.WaitGroup
		expect := func(n *Node, line, want string) {
			c := s.dial(n)
			all.Go(func() {
				if got := c.do(line); got != want {
					t.Errorf("%s at %s: got %q, want %q", line, n.ID(), got, want)
				}
			})
		}
		expect(s.list[0], "MSET a 5 b 5 c 5 {a}new 1", "+OK")
		<-decided
		start := time.Now()
		if s.dial(s.list[1]).want("SET unrelated 1", "+OK"); time.Since(start) >= stall {
			t.Errorf("a write to another slot took %v", time.Since(start))
		}
		for _, n := range s.list {
			expect(n, "GET a", "$1 5")
			expect(n, "MGET a b", "*2 $1 5 $1 5")
			expect(n, "EVAL|return redis.call('get', KEYS[1])|1|b", "$1 5")
			expect(n, "KEYS {a}new", "*1 $6 {a}new")
			expect(n, "SETNX {a}new 2", ":0")
		}
		expect(s.list[2], "INCR c", ":6")
		all.Wait()
		s.dial(s.list[0]).want("DEL {a}new", ":1")
	}
}

// A node's new replica of group 0 starts empty, but the cluster has not gone back to an earlier feature level.
func TestLevelSurvivesReplacedController(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.lead("n1", shard.Controller)
		n := s.list[2]
		c, old := s.dial(n), n.cluster.Group(shard.Controller)
		s.fault("discard all to n3 group 0")
		s.change(s.list[0], controller.ReplaceReplica(shard.Controller, string(old.Replica())))
		cluster.Eventually(t, "an empty replica, and a map from the leader", func() error {
			if g := n.cluster.Group(shard.Controller); g == nil || g == old || len(n.cluster.Map().Groups) == 0 {
				return errors.New("not yet")
			}
			return nil
		})
		time.Sleep(time.Second)
		s.dial(s.list[0]).want("SET a 1", "+OK")
		for _, line := range []string{"MSET a 1 b 1", "EVAL_RO|return redis.call('dbsize')|0"} {
			if got := c.do(line); strings.Contains(got, "CROSSSLOT") || got == ":0" {
				t.Errorf("%s: %s", line, got)
			}
		}
		c.want("SELECT 1", "+OK")
	})
}

// A vote of unknown outcome aborts the transaction.
func TestFailureBeforeTheDecisionIsDefinite(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.lead("n1", shard.Controller)
		s.lead("n1", s.groupOf("b"))
		s.onPhase.Store(new(func(string, txn.Phase) {
			s.onPhase.Store(nil)
			time.Sleep(2 * time.Second) // a slow batch waits for the step's own failure
			s.fault(fmt.Sprint("discard all group ", s.groupOf("b")))
		}))
		if got := s.dial(s.list[0]).do("MSET a 1 b 1"); !strings.HasPrefix(got, "-CLUSTERDOWN") {
			t.Error(got)
		}
	})
}

// The decision may still commit, so its participants must stay prepared, and no later command of the pipeline may run.
func TestDecisionOfUnknownOutcome(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.lead("n1", shard.Controller)
		s.onPhase.Store(new(func(_ string, p txn.Phase) {
			if p == txn.BeforeDecision {
				s.onPhase.Store(nil)
				s.fault("discard all group 0")
			}
		}))
		c := s.dial(s.list[0])
		for i, got := range c.pipeline("INCR a", "INCR b", "INCR a", "INCR b", "SET c 1 WITHVERSION") { // the last shares no transaction
			if !strings.HasPrefix(got, "-UNCERTAIN") {
				t.Errorf("command %d: %s", i, got)
			}
		}
		if id := s.groupOf("a"); s.leaderOf(id).cluster.Group(id).Locks() == nil {
			t.Error("a participant has ended the transaction")
		}
		c.want("GET c", "$-1")
	})
}

// Two of the nodes have no replica of the key's group.
func TestProxiedRequestsCarryUserAndWatches(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 1)
		admin := s.dial(s.list[0])
		admin.want("SET a 1", "+OK")
		admin.want("ACL SETUSER app on >one ~a +@all", "+OK")
		time.Sleep(time.Second) // all nodes learn of the user
		for _, n := range s.list {
			c := s.dial(n)
			c.want("AUTH app one", "+OK")
			if got := c.do("EVAL|return redis.call('get', '{a}private')|1|a"); !strings.Contains(got, "can't access") {
				t.Errorf("a script at %s: %s", n.ID(), got)
			}
			c.want("WATCH a", "+OK")
			admin.want("SET a 1", "+OK")
			c.pipeline("MULTI", "INCR a")
			c.want("EXEC", "*-1")
		}
	})
}
