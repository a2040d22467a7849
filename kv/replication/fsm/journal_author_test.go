package fsm

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/rdb"
	"raftkv/kv/redis/resp"
	"raftkv/kv/security/access"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/shard/controller"
	"raftkv/shard/migrate"
	"raftkv/snapshot"
)

var journalName = flag.String("journal", "", "keep what TestNewJournals writes as the journals of this release")

// TestNewJournals executes random logs, and replays them: replicas that restart come to the same states.
func TestNewJournals(t *testing.T) {
	var packed bytes.Buffer
	entries, level := 300, gzip.BestSpeed
	if *journalName != "" {
		entries, level = 1200, gzip.BestCompression
	}
	out, _ := gzip.NewWriterLevel(&packed, level) // both levels are valid
	journals := []*journal{writeJournal(t, 1, entries), writeJournal(t, shard.Controller, entries)}
	for n, j := range append(journals, writeLevelEight(t, *journalName != "")...) {
		t.Run(fmt.Sprint(n), j.replay)
		t.Run(fmt.Sprint(n, " on several processors"), j.replayParallel)
		j.pack(out)
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	if *journalName != "" && !t.Failed() {
		if err := os.WriteFile(filepath.Join("testdata/journals", *journalName+".gz"), packed.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func (j *journal) pack(out *gzip.Writer) {
	b := binary.LittleEndian.AppendUint32(nil, j.group)
	for i, entry := range j.entries {
		b = append(binary.LittleEndian.AppendUint32(b, uint32(len(entry))), entry...)
		b = binary.LittleEndian.AppendUint64(b, j.hashes[i])
	}
	_, _ = out.Write(binary.LittleEndian.AppendUint32(b, 0)) // into memory
}

// journalGenerator makes up what clients, drivers of migrations and the controller propose.
type journalGenerator struct {
	*rand.Rand
	t       *testing.T
	journal *journal
	sums    *sums
	m       *machine
	clock   int64
	next    uint64 // migration
	seqs    map[string]int
}

func newJournalGenerator(t *testing.T, group uint32, seed uint64) *journalGenerator {
	j := &journal{group: group}
	return &journalGenerator{
		Rand: rand.New(rand.NewPCG(seed, uint64(group))), t: t, journal: j, m: j.machine(), sums: newSums(),
		clock: 1_700_000_000_000, seqs: map[string]int{},
	}
}

// record applies an entry, adds it to the journal and returns its replies.
func (w *journalGenerator) record(entry []byte) []kv.Reply {
	j := w.journal
	j.entries = append(j.entries, entry)
	w.m.Want(entry)
	result, ok := w.m.Apply(j.log(len(j.entries) - 1)).(*Result)
	if !ok {
		w.t.Fatalf("entry %d was not applied: %.300q", len(j.entries), entry)
	}
	j.hashes = append(j.hashes, w.m.state.hash(w.sums))
	return result.Replies
}

func writeJournal(t *testing.T, group uint32, entries int) *journal {
	w, phases := newJournalGenerator(t, group, 1), map[migrate.Phase]int{}
	j := w.journal
	write := func(kind EntryKind, commands ...[]byte) {
		header := AppendHeader(nil, kind, w.clock-w.Int64N(20)) // another leader's clock may be behind
		w.record(append(header, bytes.Join(commands, nil)...))
		for _, st := range w.m.Migrations() {
			phases[st.Phase]++
		}
	}
	write(Raise, RaiseLevel(agreed.NewestLevel))
	if group != shard.Controller {
		write(Admin, OwnSlots(1, shard.All), LimitValue(400_000))
	}
	for range entries {
		w.clock += pick(w, 0, 1, 10, 300, w.Int64N(3000))
		if w.IntN(300) == 0 {
			w.clock += 2 * agreed.SessionIdle.Milliseconds()
		}
		switch n := w.IntN(10); {
		case n == 0:
			write(Tick)
		case group == shard.Controller:
			write(Admin, w.order())
		case n < 5 && len(w.m.Migrations()) > 0, n < 2:
			write(Admin, w.step())
		case n == 5 && w.IntN(30) == 0:
			write(Commands, w.fill()...)
		case n == 6:
			write(Commands, w.burst()...)
		default:
			var commands [][]byte
			for range 1 + w.IntN(4) {
				commands = append(commands, resp.AppendCommand(nil, w.request()...))
			}
			write(Commands, commands...)
		}
		if w.IntN(200) == 0 {
			w.m = j.restored(t, w.m, uint64(len(j.entries)))
		}
	}
	t.Logf("group %d: %d keys at the end, migrations by phase: %v", group, w.m.Keys(), phases)
	return j
}

func pick[T any](w *journalGenerator, list ...T) T { return list[w.IntN(len(list))] }

func (w *journalGenerator) key(tag string) string { return "{" + tag + "}" + strconv.Itoa(w.IntN(12)) }

func (w *journalGenerator) value() string {
	switch w.IntN(14) {
	case 0:
		return strings.Repeat("v", 1+w.IntN(6000))
	case 1:
		return ""
	case 2, 3, 4:
		return strconv.Itoa(w.IntN(2000) - 1000)
	case 5:
		return pick(w, "1.5", "-0.25", "1e3", "0x10", "inf", "9223372036854775807", "-9223372036854775808", "007", "+1", " 1", "1e-20", "123456789.123456789")
	case 6:
		return strings.Repeat("long ", w.IntN(1000))
	}
	return strconv.FormatUint(w.Uint64(), 36)
}

func (w *journalGenerator) number() string {
	switch w.IntN(6) {
	case 0:
		return pick(w, "0", "-1", "9223372036854775807", "-9223372036854775808", "x", "01", "1.5", "3e2")
	case 1:
		return strconv.FormatInt(w.clock+w.Int64N(4000)-1000, 10)
	case 2:
		return strconv.FormatInt((w.clock+w.Int64N(4000)-1000)/1000, 10)
	}
	return strconv.Itoa(w.IntN(3000))
}

// fill brings a slot about as many bytes as one entry may remove, or two, and a few less or more.
func (w *journalGenerator) fill() (out [][]byte) {
	tag, keys := pick(w, journalTags...), 84
	each := agreed.MaxErasedBytes/keys - w.IntN(10)
	for i := range keys * (1 + w.IntN(2)) {
		key := fmt.Sprintf("{%s}%04d", tag, i)
		out = append(out, resp.AppendCommand(nil, "SET", key, strings.Repeat("v", each-int(agreed.EraseCost(w.m.state.level, len(key), 0, false)))))
	}
	return out
}

func (w *journalGenerator) options(most int, words ...string) (out []string) {
	for range w.IntN(most + 1) {
		word := pick(w, words...)
		if w.IntN(2) == 0 {
			word = strings.ToLower(word)
		}
		out = append(out, word)
		switch strings.ToUpper(word) {
		case "EX", "PX", "EXAT", "PXAT":
			out = append(out, w.number())
		case "DB":
			out = append(out, pick(w, "0", "0", "1", "99", "x"))
		case "IFEQ":
			out = append(out, w.value())
		case "IFVERSION":
			out = append(out, w.version(w.key("a")))
		}
	}
	return out
}

// version is that of a key, or nearly.
func (w *journalGenerator) version(key string) string {
	it, _ := w.m.state.store.Get([]byte(key))
	return strconv.FormatUint(it.Version+uint64(w.IntN(5)/4), 10)
}

// command makes a command that writes, or one that a transaction may have.
func (w *journalGenerator) command(tag string) []string {
	k := func() string { return w.key(tag) }
	switch w.IntN(50) {
	case 0, 1, 2, 3:
		return append([]string{"SET", k(), w.value()}, w.options(3, "EX", "PX", "EXAT", "PXAT", "NX", "XX", "GET", "KEEPTTL", "IFEQ", "IFVERSION", "WITHVERSION", "nonsense")...)
	case 4:
		return []string{"APPEND", k(), w.value()}
	case 5:
		return []string{"SETRANGE", k(), w.number(), w.value()}
	case 6:
		return []string{"INCR", k()}
	case 7:
		return []string{"DECRBY", k(), w.number()}
	case 8:
		return []string{"INCRBY", k(), w.number()}
	case 9:
		return []string{"INCRBYFLOAT", k(), w.value()}
	case 10:
		return append([]string{"GETEX", k()}, w.options(2, "EX", "PX", "EXAT", "PXAT", "PERSIST")...)
	case 11:
		return []string{"GETDEL", k()}
	case 12:
		return []string{"GETSET", k(), w.value()}
	case 13, 14, 15:
		return append([]string{pick(w, "EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT"), k(), w.number()}, w.options(2, "NX", "XX", "GT", "LT")...)
	case 16:
		return []string{"PERSIST", k()}
	case 17:
		return []string{"RENAME", k(), k()}
	case 18:
		return []string{"RENAMENX", k(), k()}
	case 19:
		return append([]string{"COPY", k(), k()}, w.options(3, "REPLACE", "DB")...)
	case 20:
		return []string{"MSET", k(), w.value(), k(), w.value()}
	case 21:
		return []string{"MSETNX", k(), w.value(), k(), w.value()}
	case 22:
		return []string{pick(w, "DEL", "UNLINK", "TOUCH", "EXISTS"), k(), k(), k()}
	case 23:
		return []string{"DELIFEQ", k(), w.value()}
	case 24:
		return []string{"SETNX", k(), w.value()}
	case 25:
		return []string{pick(w, "SETEX", "PSETEX"), k(), w.number(), w.value()}
	case 26:
		if n := len(w.m.Migrations()); w.IntN(40) < 1+2*n {
			return append([]string{pick(w, "FLUSHALL", "FLUSHDB")}, w.options(1, "ASYNC", "SYNC", "x")...)
		}
		return []string{"GET", k()}
	case 27:
		return []string{pick(w, "GETRANGE", "SUBSTR"), k(), w.number(), w.number()}
	case 28:
		return []string{pick(w, "TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME", "STRLEN", "TYPE", "INCR"), k()}
	case 29:
		return []string{"MGET", k(), k()}
	case 30:
		return []string{"LCS", k(), k(), pick(w, "LEN", "IDX")}
	case 31:
		return []string{"SETBIT", k(), w.number(), pick(w, "0", "1", "2")}
	case 32:
		return []string{"BITOP", pick(w, "AND", "OR", "XOR", "NOT"), k(), k(), k()}
	case 33:
		return []string{"BITFIELD", k(), "OVERFLOW", pick(w, "WRAP", "SAT", "FAIL"), "INCRBY", pick(w, "u8", "i5", "u63"), w.number(), w.number()}
	case 34:
		return []string{pick(w, "BITCOUNT", "GETBIT", "BITPOS"), k(), pick(w, "0", "1")}
	case 35, 36:
		return []string{"PFADD", k(), w.value(), w.value(), w.value()}
	case 37:
		return []string{"PFMERGE", k(), k(), k()}
	case 38:
		return []string{"RESTORE", k(), w.number(), string(rdb.Dump([]byte(w.value()))), pick(w, "REPLACE", "ABSTTL")}
	case 39:
		key := k()
		return []string{"RAFTKV.DELIFVERSION", key, w.version(key)}
	case 40, 41, 42, 43:
		return w.onCollection(k)
	case 44, 45, 46, 47:
		return w.ofLevelSeven(tag)
	}
	return []string{"SET", k(), w.value()}
}

// onCollection makes a command on a list, a hash, a set or a sorted set. Many of them have tree nodes.
func (w *journalGenerator) onCollection(k func() string) []string {
	var more []string
	for range 2 * (1 + w.IntN(20)) {
		more = append(more, w.element())
	}
	switch w.IntN(14) {
	case 0, 1:
		return append([]string{pick(w, "RPUSH", "LPUSH", "LPUSHX"), k()}, more...)
	case 2:
		return append([]string{"SADD", k()}, more...)
	case 3:
		return append([]string{pick(w, "HSET", "HMSET"), k()}, more...)
	case 4:
		for i := 0; i < len(more); i += 2 {
			more[i] = strconv.Itoa(w.IntN(50))
		}
		return append([]string{"ZADD", k()}, more...)
	case 5:
		return []string{pick(w, "LPOP", "RPOP", "SPOP", "ZPOPMIN", "ZPOPMAX"), k(), strconv.Itoa(w.IntN(30))}
	case 6:
		return append([]string{pick(w, "HDEL", "SREM", "ZREM"), k()}, more...)
	case 7:
		return []string{pick(w, "LTRIM", "ZREMRANGEBYRANK", "ZREMRANGEBYSCORE"), k(), strconv.Itoa(w.IntN(9)), strconv.Itoa(w.IntN(60) - 30)}
	case 8:
		return []string{"LMOVE", k(), k(), pick(w, "LEFT", "RIGHT"), pick(w, "LEFT", "RIGHT")}
	case 9:
		return []string{pick(w, "SUNIONSTORE", "SINTERSTORE", "SDIFFSTORE"), k(), k(), k()}
	case 10:
		return []string{pick(w, "ZUNIONSTORE", "ZINTERSTORE"), k(), "2", k(), k(), "WEIGHTS", "2", "0.5"}
	case 11:
		return []string{pick(w, "BLPOP", "BRPOP", "BZPOPMIN"), k(), k(), "0"}
	case 12:
		return []string{"SORT", k(), "ALPHA", "STORE", k()}
	}
	return []string{pick(w, "HINCRBY", "ZINCRBY", "LSET", "LREM"), k(), strconv.Itoa(w.IntN(9)), w.element()}
}

func (w *journalGenerator) element() string {
	return strings.Repeat(strconv.Itoa(w.IntN(60)), 1+w.IntN(40))
}

// request is what a client's request is in the log.
func (w *journalGenerator) request() []string {
	tag := pick(w, journalTags...)
	key := w.key(tag)
	switch w.IntN(10) {
	case 0, 1:
		id := "client" + strconv.Itoa(w.IntN(6))
		seq := w.seqs[id+tag] + w.IntN(3)
		w.seqs[id+tag] = seq
		return append([]string{"RAFTKV.ONCE", key, id, strconv.Itoa(seq)}, w.command(tag)...)
	case 2:
		watches := w.IntN(3)
		out := []string{"RAFTKV.EXEC", strconv.Itoa(watches)}
		for range watches {
			if w.IntN(4) == 0 {
				out = append(out, w.scriptWatch(tag)...)
				continue
			}
			watched := pick(w, w.key(tag), "{"+tag+"}never there", "{"+tag+"}fields0")
			out = append(out, watched, strconv.FormatUint(w.m.state.store.ModRevision([]byte(watched))+uint64(w.IntN(5)/4), 10))
		}
		for range 1 + w.IntN(4) {
			c := w.command(tag)
			out = append(append(out, strconv.Itoa(len(c))), c...)
		}
		return out
	case 3:
		return w.restore(tag, key)
	}
	return w.command(tag)
}

// restore is a step of a restore of keys.
func (w *journalGenerator) restore(tag, key string) []string {
	id := "restore" + strconv.Itoa(w.IntN(4))
	switch w.IntN(8) {
	case 0, 1, 2, 3:
		return []string{"RAFTKV.BRING", key, id, string(w.chunk(tag, false))}
	case 4, 5:
		return []string{"RAFTKV.SHOW", key, id, pick(w, "check", "skip", "replace", "drop")}
	}
	return append([]string{"RAFTKV.SHOW", "{" + inDecisionSlot + "}", id}, pick(w,
		[]string{"alive"}, []string{"decide", "skip", "0-16383"}, []string{"abandon", strconv.Itoa(w.IntN(3))}, []string{"end"})...)
}

// chunk makes records of a slot, as another group or a backup has them.
func (w *journalGenerator) chunk(tag string, moves bool) []byte {
	var c snapshot.Chunk
	slot := slotOfTag(tag)
	for range 1 + w.IntN(20) {
		switch n := w.IntN(6); {
		case n == 0 && moves:
			c.Tombstone(slot, []byte(w.key(tag)))
		case n == 1:
			reply := pick(w, "+OK\r\n", ":5\r\n", "$-1\r\n", "$3\r\nabc\r\n", "-ERR x\r\n")
			c.Session(slot, "client"+strconv.Itoa(w.IntN(6)), uint64(1+w.IntN(30)), w.clock-w.Int64N(1000), []byte(reply))
		default:
			at := int64(0)
			if w.IntN(3) == 0 {
				at = w.clock + w.Int64N(2000) - 500
			}
			version := uint64(0)
			if w.IntN(2) == 0 {
				version = uint64(w.clock)*1000 + w.Uint64N(1_000_000)
			}
			c.Key(slot, []byte(w.key(tag)), []byte(w.value()), 0, at, version)
		}
	}
	for i := range w.IntN(20) / 19 * 90 {
		c.Key(slot, fmt.Appendf(nil, "{%s}%04d", tag, i), bytes.Repeat([]byte("c"), 50_000), 0, 0, 0)
	}
	return c.Take()
}

// step is one of a migration away from this group or back to it.
func (w *journalGenerator) step() []byte {
	slot := slotOfTag(pick(w, journalTags...))
	active := w.m.Migrations()
	if len(active) == 0 || w.IntN(12) == 0 {
		w.next++
		x := shard.Migration{Epoch: w.next, Slots: []shard.Range{{slot, slot}}, From: 1, To: 2}
		if w.m.state.slots.state[slot] == Absent {
			x.From, x.To = 2, 1
			return InstallSlots(x, 1, 1)
		}
		return ExportSlots(x)
	}
	st := pick(w, active...)
	n, attempt := st.Migration, st.Attempt
	switch st.Phase {
	case migrate.Installing:
		return w.arrival(st)
	case migrate.Aborting:
		return AbortMove(n)
	}
	switch w.IntN(12) {
	case 0:
		return CancelMove(n, w.IntN(2) == 0)
	case 1:
		return ThawSlots(n, attempt, w.IntN(2) == 0)
	case 2, 3, 4:
		return FreezeSlots(n, attempt)
	case 5, 6, 7:
		return SealSlots(n, attempt)
	}
	return DeleteMoved(n)
}

// arrival is a step of a migration whose slots come in.
func (w *journalGenerator) arrival(st migrate.Status) []byte {
	n, seq := st.Migration, st.Chunk+1
	switch w.IntN(12) {
	case 0:
		return AbortMove(n)
	case 1:
		return InstallSlots(shard.Migration{Epoch: n, Slots: st.Slots, From: 2, To: 1}, st.Attempt+uint64(w.IntN(2)), uint64(1+w.IntN(3)))
	case 2, 3, 4:
		return WipeInstalled(n, st.Run, seq, w.IntN(2) == 0)
	case 5, 6:
		return ActivateSlots(n, st.Attempt, w.clock+w.Int64N(500), w.m.state.digest(w.m.state.moves.find(n)))
	}
	for _, tag := range journalTags {
		if slotOfTag(tag) == st.Slots[0].From() {
			return InstallChunk(n, st.Run, seq, uint64(w.IntN(100)), w.chunk(tag, true))
		}
	}
	panic("a slot of no tag moves")
}

// order is what the controller, or a person, wants group 0 to keep.
func (w *journalGenerator) order() []byte {
	m := w.m.Map()
	node, group := "n"+strconv.Itoa(1+w.IntN(6)), uint32(w.IntN(5))
	from := uint16(w.IntN(40)) * 100
	slots := []shard.Range{{from, from + uint16(w.IntN(300))}}
	epoch := m.Epoch - min(m.Epoch, w.Uint64N(8))
	if len(m.Migrations) > 0 && w.IntN(4) > 0 {
		epoch = pick(w, m.Migrations...).Epoch
	}
	replica := func(do func(uint32, string) []byte) []byte {
		if g := m.Group(group); g != nil && len(g.Replicas) > 0 {
			return do(group, pick(w, g.Replicas...).ID)
		}
		return do(group, "n1.1")
	}
	var change []byte
	switch w.IntN(25) {
	case 0:
		text := strings.Repeat("return 1 ", w.IntN(100_000))
		return StoreScript(text + strconv.Itoa(w.IntN(40)))
	case 1:
		if w.IntN(8) == 0 {
			return FlushScripts()
		}
		return ChangeSetting("setting"+strconv.Itoa(w.IntN(120)), pick(w, "", "on", strings.Repeat("x", w.IntN(5000))))
	case 2:
		_, version := w.m.Users()
		users := access.Users{{Name: "ann", Role: access.Read, Keys: []string{"a*"}}, {Name: "bob" + node, Role: access.Admin, On: true}}
		return SetUsers(version-min(version, uint64(w.IntN(5)/4)), users[w.IntN(2):])
	case 3, 4, 5:
		change = controller.PutNode(shard.Node{ID: node, Redis: node + pick(w, ":1", ":2"), Incarnation: pick(w, "first", "first", "first", "second")})
	case 6, 7:
		change = controller.AddGroup([]string{node, "n1", "n2"}[:1+w.IntN(3)])
	case 8:
		change = controller.RemoveGroup(group)
	case 9, 10:
		change = controller.FoundGroup(group)
	case 11:
		change = controller.AddReplica(group, node)
	case 12:
		change = replica(controller.PromoteReplica)
	case 13:
		change = replica(pick(w, controller.RemoveReplica, controller.ReplaceReplica))
	case 14, 15:
		change = controller.AssignSlots(group, slots)
	case 16, 17, 18:
		if own := m.SlotsOf(group); len(own) > 0 && w.IntN(4) > 0 {
			slots = []shard.Range{pick(w, own...)}
		}
		change = controller.StartMigration(slots, group, uint32(w.IntN(5)), pick(w, "heat", strings.Repeat("because ", w.IntN(100))))
	case 19:
		change = controller.FinishMigration(epoch)
	case 20:
		change = pick(w, controller.CancelMigration, controller.AbortMigration)(epoch)
	case 21:
		change = pick(w, controller.Drain, controller.Undrain, controller.RemoveNode)(node)
	case 22:
		change = controller.SetBalance(w.IntN(2) == 0)
	case 23:
		change = controller.Because(strings.Repeat("a reason ", w.IntN(100)), controller.SetBalance(w.IntN(2) == 0))
	case 24:
		change = controller.SetCopies(w.IntN(9))
	}
	if w.IntN(10) == 0 {
		change = controller.At(m.Epoch-min(m.Epoch, w.Uint64N(2)), change)
	}
	return Control(change)
}
