package node

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/cluster/balancer/plan"
	"raftkv/kv/platform/nettest"
	"raftkv/kv/security/access"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/heat"
)

// loadCases are commands, and the reads and writes that they count for each of their keys. @A and @B are in different slots.
var loadCases = []struct {
	lines         []string
	reads, writes float64
}{
	{[]string{"GET @A"}, 1, 0},
	{[]string{"INCR @A"}, 0, 1},
	{[]string{"INCR @A", "GET @A"}, 1, 1},
	{[]string{"MGET @A @B"}, 1, 0},
	{[]string{"MSET @A 1 @B 2"}, 0, 1},
	{[]string{"INCR @A", "INCR @B"}, 0, 1},
	{[]string{"EVAL|redis.call('incr', KEYS[1]) return redis.call('get', KEYS[1])|1|@A"}, 0, 1},
	{[]string{"EVAL|return redis.call('get', KEYS[1])|1|@A"}, 1, 0},
	{[]string{"EVAL_RO|return redis.call('get', ARGV[1])|0|@A"}, 1, 0},
	{[]string{"EVAL|redis.call('incr', KEYS[1]) redis.call('incr', ARGV[1])|1|@A|@B"}, 0, 1},
	{[]string{"EVALSHA none 1 @A", "EVAL|return redis.call('incr', KEYS[1])|1|@A"}, 0, 1},
	{[]string{"RPUSH @A x", "BLPOP @A 1"}, 0, 2},
	{[]string{"BLPOP @A @B 0.001"}, 0, 1},
	{[]string{"XREAD BLOCK 1 STREAMS @A $"}, 1, 0},
}

// loadPath is a way to send the commands of loadCases.
type loadPath struct {
	name    string
	send    func(lines []string)
	accepts func(text string) bool
}

func (s *sharded) dialRedisPort(n *Node) client {
	conn, err := dialRedis(s.t, n.config.Redis)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { conn.Close() })
	return client{conn, s.t}
}

func (s *sharded) loadPaths(n *Node) (paths []loadPath) {
	oneSlot := func(text string) bool { return !strings.Contains(text, "@B") }
	add := func(port string, c client, accepts func(string) bool) {
		for _, sender := range senders {
			paths = append(paths, loadPath{port + ", " + sender.name, func(lines []string) { sender.send(c, lines) }, accepts})
		}
	}
	add("standalone port", s.dial(n), func(string) bool { return true })
	switch c := s.dialRedisPort(n); s.roleOf(n) {
	case "leader":
		add("Redis port", c, oneSlot)
	case "follower":
		c.do("READONLY")
		add("READONLY", c, func(text string) bool { return text == "GET @A" })
	default:
		leader := s.dialRedisPort(s.leaderOf(s.groupOf("a")))
		paths = append(paths, loadPath{"redirected", func(lines []string) { c.pipeline(lines...); leader.pipeline(lines...) }, oneSlot})
	}
	return append(paths, loadPath{"HTTP", func(lines []string) {
		for _, line := range lines {
			httpEndpoint{Node: n}.DoAs(s.t.Context(), access.Default(), "", bytes.Fields([]byte(line))...)
		}
	}, func(text string) bool { return text == "GET @A" || text == "INCR @A" }})
}

func (s *sharded) hot() wire.HotStatus {
	hot, err := s.list[0].Hot(s.t.Context(), shard.Slots)
	if err != nil {
		s.t.Fatal(err)
	}
	return hot
}

// countedLoad returns the rates of all slots and keys after send, as if it had taken one second.
func (s *sharded) countedLoad(send func()) (slots map[uint16]heat.SlotHeat, keys map[string]bool) {
	start := time.Now().Add(time.Hour) // so the folds of reports have no effect
	for _, n := range s.list {
		n.redis.Load.Leader.Reset(start)
		n.redis.Load.Local.Reset(start)
	}
	send()
	time.Sleep(10 * time.Millisecond) // at higher rates keys would be sampled
	slots, keys = make(map[uint16]heat.SlotHeat), make(map[string]bool)
	for _, n := range s.list {
		for _, c := range []*heat.Counter{n.redis.Load.Leader, n.redis.Load.Local} {
			c.Fold(start.Add(time.Second))
			c.Each(func(h heat.SlotHeat) {
				sum := slots[h.Slot]
				slots[h.Slot] = heat.SlotHeat{Reads: sum.Reads + math.Round(h.Reads), Writes: sum.Writes + math.Round(h.Writes)}
			})
		}
		n.redis.Load.Keys.Fold(time.Now())
		for _, k := range n.redis.Load.Keys.Top(math.MaxInt) {
			keys[k.Key] = true
		}
	}
	return slots, keys
}

func TestEveryPathCountsItsLoadOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const times = 4
		s, serial := newShardedOn(t, 4, 3), 0
		for _, n := range s.list {
			for _, path := range s.loadPaths(n) {
				for _, test := range loadCases {
					text := strings.Join(test.lines, "\n")
					for i, tag := range []string{s.keyBeside("b"), s.keyBeside("a")} {
						if !path.accepts(text) || i > 0 && !strings.Contains(text, "@B") {
							continue
						}
						serial++
						a, b := fmt.Sprint("{a}", serial), fmt.Sprintf("{%s}%d", tag, serial)
						lines := strings.NewReplacer("@A", a, "@B", b).Replace(text)
						slots, named := s.countedLoad(func() { path.send(slices.Repeat(strings.Split(lines, "\n"), times)) })
						for _, key := range []string{a, b} {
							got := slots[shard.Slot([]byte(key))]
							want := heat.SlotHeat{Reads: times * test.reads, Writes: times * test.writes}
							if strings.Contains(lines, key) && (got != want || !named[key]) {
								t.Errorf("%s, %s, %q: %s has %v reads and %v writes; named: %v",
									s.roleOf(n), path.name, lines, key, got.Reads, got.Writes, named[key])
							}
						}
					}
				}
			}
		}
	})
}

// They stay at that node whichever node leads, so no slot may move for them.
func TestReadsAfterReadonlyAreLocal(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		s.lead("n1", s.groupOf("a"))
		follower, local := s.list[1], 0.0
		c := s.dialRedisPort(follower)
		s.countedLoad(func() { c.pipeline("READONLY", "GET a", "GET a") })
		follower.redis.Load.Local.Each(func(h heat.SlotHeat) { local += h.Reads })
		if math.Round(local) != 2 {
			t.Errorf("%v of 2 reads count as local", local)
		}
	})
}

// drive sends rate commands a second, for four half-lives.
func (c client) drive(rate int, line func(i int) string) { c.driveApart(rate, 1, line) }

// driveApart is drive with several pipelines a second. Command i is in number i modulo pipelines.
func (c client) driveApart(rate, pipelines int, line func(i int) string) {
	for second := range 20 {
		next, lines := time.Now().Add(time.Second), make([][]string, pipelines)
		for i := second * rate; i < (second+1)*rate; i++ {
			lines[i%pipelines] = append(lines[i%pipelines], line(i))
		}
		for _, some := range lines {
			c.pipeline(some...)
		}
		time.Sleep(time.Until(next))
	}
}

func (s *sharded) planInput() plan.Input {
	n := s.leaderOf(shard.Controller)
	return n.control.PlanInput(n.cluster.Group(shard.Controller))
}

func (s *sharded) plannedMoves() []plan.Action {
	actions := plan.IfOn(s.planInput(), nil)
	return slices.DeleteFunc(actions, func(a plan.Action) bool { return a.Kind != plan.MoveSlots })
}

func TestLocalReadsAreShownWhereServedAndMoveNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const rate = 900
		near := func(got, want float64) bool { return math.Abs(got-want) <= 0.2*want }
		s := newSharded(t, 3)
		c := s.dial(s.list[0])
		c.drive(rate, func(i int) string { return fmt.Sprint("GET item:", i) })
		hot := s.hot()
		if n := hot.Nodes; !near(n[0].Served, rate) || n[1].Served+n[2].Served > 1 || !near(n[0].Ops+n[1].Ops+n[2].Ops, rate) ||
			len(hot.Keys) > 0 || !strings.HasPrefix(hot.Advice, "n1 ") {
			t.Errorf("even reads at n1: %+v, keys %v, advice %q", n, hot.Keys, hot.Advice)
		}
		for _, name := range []string{"GET", "INCR"} {
			c.driveApart(rate, 10, func(i int) string { return name + " " + shard.KeyOf(uint16(i%10)) })
			moves, keys := s.plannedMoves(), s.hot().Keys
			if (len(moves) > 0) != (name == "INCR") || len(keys) != 10 || !near(keys[0].Ops, rate/10) {
				t.Errorf("%s on ten keys of one group: moves %v, keys %v", name, moves, keys)
			}
		}
	})
}

func TestEvenLoadOnFewKeysNamesNone(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		c := s.dial(s.list[0])
		for _, keys := range []int{48, 24, 6} {
			c.drive(240, func(i int) string { return "GET " + shard.KeyOf(uint16(i%keys*shard.Slots/keys+1)) })
			if hot := s.hot().Keys; len(hot) > 0 {
				t.Errorf("of %d keys, %v are hot", keys, hot)
			}
			time.Sleep(15 * heat.HalfLife)
		}
	})
}

func TestLoadOfAKeyIsSummedBeforeItIsJudged(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		var clients sync.WaitGroup
		for _, n := range s.list {
			c := s.dial(n)
			clients.Go(func() { c.drive(60, func(i int) string { return "GET " + "ab"[i%2:][:1] }) })
		}
		clients.Wait()
		if hot := s.hot().Keys; len(hot) != 2 {
			t.Errorf("a and b have half of the load each, and %v are hot", hot)
		}
	})
}

func TestFullNodePassesOnWritesThatItWouldNotStore(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 3, 1, func(config *Config) {
			config.MaxMemory, config.Standalone = 4<<20, fmt.Sprint("127.0.0.1:", nettest.Memory.FreePorts(1))
		})
		s := &sharded{nodes: c, list: []*Node{c.all["n1"], c.all["n2"], c.all["n3"]}}
		s.settle()
		full := s.leaderOf(s.groupOf("a"))
		s.allVote(full)
		s.lead(full.ID(), shard.Controller) // it coordinates, too
		s.settle()
		standalone := s.dial(full)
		for i := range 9 {
			standalone.do(fmt.Sprintf("SETRANGE {a}%d 500000 x", i))
		}
		names := strings.NewReplacer()
		standalone.check("its own keys", names, []exchange{{"SET a 1", "-OOM ..."}, {"MSET b 1 a 1", "-OOM ..."}}, sendAlone)
		s.dialRedisPort(full).check("Redis port", names, []exchange{{"SET b 1", "-MOVED ..."}}, sendAlone)
		for _, sender := range senders {
			standalone.check(sender.name, names, []exchange{
				{"SET b 1", "+OK"}, {"MSET b 1 c 1", "+OK"}, {"EVAL|return redis.call('mset', KEYS[1], 1, KEYS[2], 1)|2|b|c", "+OK"},
				{"EVAL|return redis.call('set', 'b', 1)|0", "+OK"},
			}, sender.send)
		}
		large := strings.Repeat("x", 600_000)
		standalone.want("MSET b "+large+" c "+large, "+OK")
		if r := full.Do(t.Context(), bytes.Fields([]byte("SET b 1"))...); string(r.Str) != "OK" {
			t.Errorf("HTTP: %s", r.Str)
		}
	})
}
