//go:build long

package limits

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/shard/agreed"
	"raftkv/tests/cluster"
)

// largest writes random structures whose sizes are at a limit, or just beside it, and remembers how to read them.
type largest struct {
	t      *testing.T
	conn   *cluster.Conn
	random *rand.Rand
	noise  *rand.ChaCha8
	reads  [][]string

	accepted, refused int
}

// text returns incompressible bytes: as many as a limit allows, or a few more or less.
func (l *largest) text(limit int) string {
	b := make([]byte, limit+[]int{0, 0, 0, 0, 0, -1, -20, 1}[l.random.IntN(8)])
	_, _ = l.noise.Read(b)
	return strings.NewReplacer("{", "(", "}", ")").Replace(string(b))
}

// write sends a command, which the node may refuse.
func (l *largest) write(args ...string) {
	if r := do(l.t, l.conn, args...); r.Kind != kv.Error {
		l.accepted++
	} else if l.refused++; kv.ReplyError(r.Str).Uncertain() {
		l.t.Fatalf("%s: %s", args[0], r.Str)
	}
}

func (l *largest) read(args ...string) { l.reads = append(l.reads, args) }

func (l *largest) fill() {
	const maxKey, maxValue, later = 64 << 10, agreed.DefaultMaxValue, "4102444800000"
	for range 2 {
		s, list, set, zset, hash, stream := l.text(maxKey), l.text(maxKey), l.text(maxKey), l.text(maxKey), l.text(maxKey), l.text(maxKey)
		group := l.text(agreed.MaxConsumerName)
		l.write("SET", s, l.text(maxValue), "PXAT", later)
		l.write("XGROUP", "CREATE", stream, group, "0", "MKSTREAM")
		for i := range 2 {
			field := l.text(maxValue)
			l.write("RPUSH", list, l.text(maxValue))
			l.write("SADD", set, l.text(maxValue))
			l.write("ZADD", "renamed", "-1.7976931348623157e308", l.text(maxValue))
			l.write("HSET", hash, field, l.text(maxValue))
			l.write("HPEXPIREAT", hash, later, "FIELDS", "1", field)
			l.read("HPEXPIRETIME", hash, "FIELDS", "1", field)
			l.write("XADD", stream, fmt.Sprint("18446744073709551615-", i), "", l.text(maxValue-4))
			l.write("XREADGROUP", "GROUP", group, l.text(agreed.MaxConsumerName), "STREAMS", stream, ">")
		}
		l.write("RENAME", "renamed", zset)
		l.read("GET", s)
		l.read("LRANGE", list, "0", "-1")
		l.read("SORT_RO", set, "ALPHA")
		l.read("ZRANGE", zset, "0", "-1", "WITHSCORES")
		l.read("HGETALL", hash)
		l.read("XRANGE", stream, "-", "+")
		l.read("XPENDING", stream, group)
	}
	// Kept replies of many short elements and of few long ones. A repeated command reads them.
	for _, size := range []int{0, maxValue - agreed.ElementSize} {
		fit := agreed.MaxKeptReply / (size + agreed.ElementSize)
		queue := fmt.Sprint("queue", size)
		for left := fit + 1; left > 0; {
			args := []string{"RPUSH", queue}
			for bytes := 0; left > 0 && bytes < maxValue/2; left, bytes = left-1, bytes+size+8 {
				args = append(args, strings.Repeat("v", size))
			}
			l.write(args...)
		}
		once := []string{"RAFTKV.ONCE", queue, strings.Repeat("c", agreed.MaxClientID), "18446744073709551615", "LPOP", queue}
		wantError(l.t, "a reply beyond the limit", do(l.t, l.conn, append(once, strconv.Itoa(fit+1))...), "RAFTKV.ONCE keeps")
		if r := do(l.t, l.conn, append(once, strconv.Itoa(fit))...); len(r.Elems) != fit {
			l.t.Fatalf("a reply at the limit has %d elements: %.200s", len(r.Elems), r.Str)
		}
		l.read(append(once, strconv.Itoa(fit))...)
		l.read("LLEN", queue)
	}
}

func (l *largest) replies(c *cluster.Cluster) (out []string) {
	client := c.Client()
	defer client.Close()
	for _, args := range l.reads {
		c.Eventually("a node answers "+args[0], func() error {
			r, how := client.Do(args...)
			if code := kv.ReplyError(r.Str).Code(); how != cluster.Done && code != "ERR" && code != "NOGROUP" {
				return fmt.Errorf("%.200s", r.Str)
			}
			out = append(out, string(resp.AppendReply(nil, &r, 2)))
			return nil
		})
	}
	return out
}

// Whatever the state machine accepts, it can also snapshot, load, migrate, back up and restore.
func TestLargestStateTakesEveryPath(t *testing.T) {
	options := cluster.Options{Nodes: 1, Flags: []string{cluster.Steady, "--replay-budget=1ms", "--max-value=1mb"}}
	c := cluster.Start(t, options)
	l := &largest{t: t, conn: dial(t, c), random: rand.New(rand.NewPCG(3, 1)), noise: rand.NewChaCha8([32]byte{})}
	l.fill()
	if l.accepted < 30 || l.refused == 0 {
		t.Fatalf("%d writes were accepted and %d refused", l.accepted, l.refused)
	}
	want := l.replies(c)
	same := func(when string, c *cluster.Cluster) {
		for i, got := range l.replies(c) {
			if got != want[i] {
				t.Errorf("%s, %s has a reply of %d bytes, %.40q; it had %d, %.40q", when, l.reads[i][0], len(got), got, len(want[i]), want[i])
			}
		}
	}

	s, err := c.Status()
	written, bad := cluster.GroupIn(s, 1)
	if err != nil || bad != nil {
		t.Fatal(err, bad)
	}
	client := c.Client()
	defer client.Close()
	c.Eventually("a snapshot has all writes", func() error {
		// The last writes may follow a snapshot and replay within the budget, so only more entries cause another one.
		client.Do("SET", "filler", strings.Repeat("x", 64<<10))
		client.Do("DEL", "filler")
		s, _ := c.Status()
		if g, err := cluster.GroupIn(s, 1); err != nil || g.Replicas[0].Snapshot.Index < written.Replicas[0].Applied {
			return fmt.Errorf("%+v, %v", g, err)
		}
		return nil
	})
	c.KillAll()
	c.StartAll()
	same("after a restart from a snapshot", c)

	at := c.At("n1").HTTP
	cluster.RunWithRetries(t, "balance", "off", "--addr", at)
	cluster.Must(t, "group", "add", "--yes", "--addr", at)
	cluster.Must(t, "slots", "move", "--slots", "0-16383", "--to", "2", "--addr", at)
	same("after a migration", c)

	file := filepath.Join(t.TempDir(), "backup")
	cluster.Must(t, "backup", file, "--addr", at)
	c.KillAll()
	other := cluster.Start(t, cluster.Options{Nodes: 1, Groups: 2, Flags: []string{cluster.Steady, "--max-value=1mb"}})
	cluster.Must(t, "restore", file, "--addr", other.At("n1").HTTP)
	same("after a restore", other)
}
