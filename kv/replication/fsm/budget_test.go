package fsm

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// replicas are a leader, which makes replies, and a follower, which skips reads.
type replicas struct{ leader, follower *machine }

func newReplicas(level int) replicas { return replicas{atLevel(level), atLevel(level)} }

// apply applies an entry with limits on both replicas, and fails if their states differ.
func (r replicas) apply(t *testing.T, limit execute.Usage, commands ...[]byte) []kv.Reply {
	t.Helper()
	head := Entry{Kind: Commands, Clock: 1, Limit: limit}
	entry := append(head.AppendHeader(nil), slices.Concat(commands...)...)
	r.leader.Want(entry)
	var result any
	for _, m := range []*machine{r.follower, r.leader} {
		m.index++
		result = m.Apply(&raft.Log{Type: raft.LogCommand, Index: m.index, Term: 1, Data: entry})
	}
	if r.leader.content() != r.follower.content() {
		t.Fatalf("the replicas differ after %.100q", commands)
	}
	return result.(*Result).Replies
}

// content is a hash of the keys with the tag {a}, and of the sessions.
func (m *machine) content() uint64 { return m.state.hash(newSums()) }

func line(text string) []byte { return cmd(strings.Fields(text)...) }

func numbered(command string, n int, each func(i int) string) []byte {
	words := strings.Fields(command)
	for i := range n {
		words = append(words, strings.Fields(each(i))...)
	}
	return cmd(words...)
}

var longName = strings.Repeat("n", agreed.MaxConsumerName)

// fill makes one key of each type, of about 100 KB.
func (r replicas) fill(t *testing.T) {
	t.Helper()
	member := func(i int) string { return fmt.Sprintf("%0100d", i) }
	commands := [][]byte{
		cmd("SET", "{a}w1", strings.Repeat("v", 100_000)),
		numbered("RPUSH {a}ones", 1000, func(int) string { return "1" }),
		numbered("RPUSH {a}list", 1000, member),
		numbered("SADD {a}set", 1000, member),
		numbered("ZADD {a}zset", 1000, func(i int) string { return fmt.Sprint(i, " ", member(i)) }),
		numbered("HSET {a}hash", 1000, func(i int) string { return member(i) + " v" }),
		numbered("GEOADD {a}geo", 1000, func(i int) string { return "10 10 " + member(i) }),
		line("XGROUP CREATE {a}stream " + longName + " 0 MKSTREAM"), line("XGROUP CREATE {a}stream read 0"),
	}
	for i := range 1000 {
		commands = append(commands, line(fmt.Sprintf("XADD {a}stream %d-1 f %s", i+1, member(i))))
	}
	for _, reply := range r.apply(t, execute.Usage{}, append(commands, line("XREADGROUP GROUP read c STREAMS {a}stream >"))...) {
		if reply.Kind == kv.Error {
			t.Fatal(reply)
		}
	}
}

func ids(n int) string {
	var out strings.Builder
	for i := range n {
		fmt.Fprintf(&out, " %d-1", i+1)
	}
	return out.String()
}

// Each write whose output can be far larger than its arguments is refused beyond the entry's limits, without any effect
// and on all replicas. Within the limits it works, and so it does in the entries of older releases.
func TestEntryLimits(t *testing.T) {
	creating := []string{
		"SORT {a}ones LIMIT 0 3 GET {a}w* STORE {a}d", "SORT {a}list ALPHA STORE {a}d", "COPY {a}w1 {a}d", "COPY {a}list {a}d",
		"SUNIONSTORE {a}d {a}set", "SINTERSTORE {a}d {a}set {a}set", "SDIFFSTORE {a}d {a}set {a}none",
		"ZUNIONSTORE {a}d 2 {a}zset {a}set", "ZINTERSTORE {a}d 1 {a}zset", "ZDIFFSTORE {a}d 1 {a}zset", "ZRANGESTORE {a}d {a}zset 0 -1",
		"GEOSEARCHSTORE {a}d {a}geo FROMLONLAT 10 10 BYRADIUS 1 km", "GEORADIUS {a}geo 10 10 1 km STORE {a}d",
		"SETRANGE {a}d 100000 x", "SETBIT {a}d 800000 1", "BITFIELD {a}d SET u8 800000 1", "BITOP NOT {a}d {a}w1",
		"XREADGROUP GROUP " + longName + " c COUNT 50 STREAMS {a}stream >", "XAUTOCLAIM {a}stream read " + longName + " 0 0 COUNT 50 JUSTID",
		"XCLAIM {a}stream " + longName + " c 0" + ids(50) + " FORCE JUSTID LASTID 7-7",
	}
	answering := []string{
		"LPOP {a}list 1000", "RPOP {a}list 1000", "LMPOP 1 {a}list LEFT COUNT 1000", "SPOP {a}set 1000", "ZPOPMIN {a}zset 1000",
		"ZMPOP 1 {a}zset MAX COUNT 1000", "SORT {a}list ALPHA", "GEORADIUS {a}geo 10 10 1 km", "XREADGROUP GROUP read c STREAMS {a}stream 0",
		"HEXPIRE {a}hash 100 FIELDS 1000" + strings.Repeat(" "+strings.Repeat("0", 100), 1000),
	}
	now, old := newReplicas(agreed.BoundsLevel), newReplicas(agreed.StreamsLevel)
	now.fill(t)
	old.fill(t)
	filled, filledOld := now.leader.snapshot(t), old.leader.snapshot(t)
	for _, c := range append(creating, answering...) {
		limit, code := execute.Usage{Data: 50_000, Reply: agreed.MaxReplySize}, "OOM"
		if slices.Contains(answering, c) {
			limit, code = execute.Usage{Data: agreed.DefaultBudget, Reply: 50_000}, "ERR"
		}
		r := replicas{restored(t, filled, 10), restored(t, filled, 10)}
		before := r.leader.content()
		if reply := r.apply(t, limit, line(c))[0]; kv.ReplyError(reply.Str).Code() != code || !strings.Contains(string(reply.Str), "--max-memory") {
			t.Errorf("%.60s beyond the limit: %.200s", c, reply)
		}
		if r.leader.content() != before {
			t.Errorf("%.60s was refused and had an effect", c)
		}
		allowed := r.apply(t, execute.Usage{Data: 2 << 20, Reply: 2 << 20}, line(c))[0]
		r = replicas{restored(t, filledOld, 10), restored(t, filledOld, 10)}
		if was := r.apply(t, limit, line(c))[0]; allowed.Kind == kv.Error || text(was) != text(allowed) {
			t.Errorf("%.60s within the limit: %.200s; at level 7: %.200s", c, allowed, was)
		}
	}
}

func errorCodes(replies []kv.Reply) string {
	var out []string
	for _, r := range replies {
		if r.Kind == kv.Error {
			out = append(out, kv.ReplyError(r.Str).Code())
		} else {
			out = append(out, "ok")
		}
	}
	return strings.Join(out, " ")
}

func transactionOf(needs uint64, commands ...string) []byte {
	var watches []command.Watch
	if needs > 0 {
		watches = append(watches, command.Watch{Key: []byte("{a}"), Mark: needs, Of: command.OfBudget})
	}
	var all [][][]byte
	for _, c := range commands {
		var args [][]byte
		for word := range strings.FieldsSeq(c) {
			args = append(args, []byte(word))
		}
		all = append(all, args)
	}
	return command.AppendExec(nil, watches, all)
}

func TestCommandsOfAnEntryShareItsLimits(t *testing.T) {
	r := newReplicas(agreed.BoundsLevel)
	r.fill(t)
	limit := execute.Usage{Data: 250_000, Reply: 100_000}
	for _, c := range []struct {
		commands [][]byte
		want     string
	}{
		{[][]byte{line("COPY {a}w1 {a}1"), line("COPY {a}w1 {a}2"), line("COPY {a}w1 {a}3"), line("SETBIT {a}bit 7 1"), line("SET {a}x y")}, "ok ok OOM ok ok"},
		{[][]byte{line("COPY {a}w1 {a}3")}, "ok"}, // the next entry has its own
		// Kept replies are data, and a refusal is not kept.
		{slices.Collect(func(yield func([]byte) bool) {
			for i := range 4 {
				yield(line(fmt.Sprintf("RAFTKV.ONCE {a} c%d 1 GETEX {a}w1", i)))
			}
		}), "ok ok ok OOM"},
		{[][]byte{line("RAFTKV.ONCE {a} d 1 SORT {a}ones GET {a}w* STORE {a}d"), line("RAFTKV.ONCE {a} d 1 INCR {a}n")}, "OOM ok"},
		// Reads use up only the room of reads, since followers skip them.
		{[][]byte{line("LRANGE {a}list 0 -1"), line("LRANGE {a}list 0 -1"), line("LRANGE {a}list 0 -1"), line("LRANGE {a}list 0 9"), line("SPOP {a}set 900")}, "ok ok BUSY ok ok"},
		{[][]byte{line("SORT {a}ones"), line("SORT {a}ones"), line("SORT {a}ones"), transactionOf(0, "DEL {a}ones"), line("LPOP {a}ones")}, "ok ok BUSY BUSY ok"},
		{[][]byte{line("COPY {a}w1 {a}4"), transactionOf(200_000, "DEL {a}1", "COPY {a}w1 {a}5", "COPY {a}w1 {a}6")}, "ok OOM"},
	} {
		if got := errorCodes(r.apply(t, limit, c.commands...)); got != c.want {
			t.Errorf("%.200q: %s, want %s", c.commands, got, c.want)
		}
	}
	all := r.apply(t, limit, transactionOf(0, "SET {a}x z", "SORT {a}ones GET {a}w* STORE {a}d", "DEL {a}w1"))[0]
	if got := errorCodes(all.Elems); got != "ok OOM ERR" {
		t.Errorf("a transaction whose estimate was too low: %s", got)
	}
	if left := r.leader.do(1, "EXISTS", "{a}1", "{a}w1"); left.Int != 2 {
		t.Errorf("refused transactions have deleted %d keys", 2-left.Int)
	}
}

func TestKeptRepliesAreBounded(t *testing.T) {
	m := atLevel(agreed.BoundsLevel)
	value := strings.Repeat("v", agreed.DefaultMaxValue-100)
	m.do(1, "XGROUP", "CREATE", "{a}stream", "g", "0", "MKSTREAM")
	for i := range 9 {
		m.do(1, "RPUSH", "{a}list", value)
		m.do(1, "SADD", "{a}set", strconv.Itoa(i)+value)
		m.do(1, "ZADD", "{a}zset", "1", strconv.Itoa(i)+value)
		m.do(1, "XADD", "{a}stream", fmt.Sprint(i+1, "-1"), "f", value)
		m.do(1, "HSET", "{a}hash", strconv.Itoa(i), value)
	}
	for _, c := range []string{"HGETEX {a}hash EX 9 FIELDS 9 0 0 0 0 0 0 0 0 0", "HGETDEL {a}hash FIELDS 9 0 1 2 3 4 5 6 7 8"} {
		before := m.content()
		r := m.apply(Commands, 1, line("RAFTKV.ONCE {a} "+c[:6]+" 1 "+c))[0]
		if !strings.Contains(string(r.Str), "RAFTKV.ONCE keeps") || m.content() != before {
			t.Errorf("%s: %.100s; had an effect: %v", c, r.Str, m.content() != before)
		}
	}
	for i, c := range []string{
		"SORT {a}list ALPHA LIMIT 0 %d", "LPOP {a}list %d", "SPOP {a}set %d", "ZPOPMAX {a}zset %d", "XREADGROUP GROUP g c COUNT %d STREAMS {a}stream >",
	} {
		once, before := fmt.Sprintf("RAFTKV.ONCE {a} c%d 1 ", i), m.content()
		if r := m.apply(Commands, 1, line(once+fmt.Sprintf(c, 9)))[0]; !strings.Contains(string(r.Str), "RAFTKV.ONCE keeps") || m.content() != before {
			t.Errorf("%s with 9 MiB: %.100s; had an effect: %v", c, r.Str, m.content() != before)
		}
		if r := m.apply(Commands, 1, line(once+fmt.Sprintf(c, 7)))[0]; r.Kind == kv.Error || len(text(r)) < 7*len(value) {
			t.Errorf("%s with 7 MiB: %.100s", c, r.Str)
		}
	}
}

// Release 6cb232b8 kept any reply, and could not read those with more than 2,097,152 elements from its snapshots.
func TestLargeRepliesOfOlderReleases(t *testing.T) {
	m := atLevel(agreed.StreamsLevel)
	m.apply(Commands, 1, numbered("RPUSH a", 3000, func(int) string { return "1" }))
	once := line("RAFTKV.ONCE a w 1 SORT a" + strings.Repeat(" GET #", 700))
	m.apply(Commands, 1, once, line("RAFTKV.ONCE a small 1 LPOP a 2"))

	m = restored(t, m.snapshot(t), m.index)
	if r := m.apply(Commands, 1, once)[0]; len(r.Elems) != 2_100_000 {
		t.Fatalf("the repeated command has %d elements: %.100s", len(r.Elems), r.Str)
	}
	m.apply(Raise, 1, RaiseLevel(agreed.BoundsLevel))
	moved := handOver(t, m)
	if got := errorCodes(moved.apply(Commands, 1, once, line("RAFTKV.ONCE a small 1 LPOP a 2"))); got != "SEQOUTDATED ok" {
		t.Errorf("after the upgrade and a migration the sessions answer %s", got)
	}
	if n := moved.do(1, "LLEN", "a").Int; n != 2998 || !moved.Serves(shard.Slot([]byte("a"))) {
		t.Errorf("the list has %d elements", n)
	}
}
