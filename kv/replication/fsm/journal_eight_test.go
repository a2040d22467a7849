package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/security/access"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/snapshot"
)

// This file generates the journals of what feature level 8 adds. Rare states are reached by fixed sequences, and their
// combinations by random entries. The hash covers no replies, so commands run in sessions, which keep them.

// writeLevelEight returns those journals and the ones of level 9, and fails if they lack one of the states that they are meant to
// have. full adds the entries of several megabytes, and more random ones.
func writeLevelEight(t *testing.T, full bool) (out []*journal) {
	reached := map[string]int{}
	write := func(group uint32, level int, parts ...func(*levelEightGenerator)) {
		w := &levelEightGenerator{journalGenerator: newJournalGenerator(t, group, uint64(8+len(out))), reached: reached, entries: 150}
		if full {
			w.entries = 900
		}
		w.write(Raise, RaiseLevel(level))
		if group != shard.Controller {
			w.write(Admin, OwnSlots(1, shard.All), LimitValue(400_000))
		}
		for _, part := range parts {
			part(w)
		}
		out = append(out, w.journal)
	}
	type generator = levelEightGenerator
	write(1, agreed.NewestLevel, (*generator).locksAndExpiry, (*generator).locksAndMigrations, (*generator).randomEntries)
	write(1, agreed.NewestLevel,
		(*generator).exactLimits, (*generator).sharedLimits, (*generator).changedCommands, (*generator).stagedRestores)
	write(shard.Controller, agreed.NewestLevel, (*generator).decisions)
	write(1, agreed.BoundsLevel, (*generator).rulesOfLevelNine, (*generator).raiseToLevelNine, (*generator).rulesOfLevelNine)
	write(1, agreed.NewestLevel, (*generator).randomHeaders, (*generator).randomEntries)
	if full {
		write(1, agreed.StreamsLevel, (*generator).raiseWithLargeReplies, (*generator).largeEntries)
	}
	for _, name := range slices.Sorted(maps.Keys(reached)) {
		if t.Logf("%5d %s", reached[name], name); reached[name] == 0 {
			t.Errorf("no journal has this: %s", name)
		}
	}
	return out
}

type levelEightGenerator struct {
	*journalGenerator
	reached map[string]int
	entries int           // how many random ones to write
	limit   execute.Usage // of the next entry
	header  func(*Entry)  // sets the fields of level 9 in each entry; it may be nil
	last    TxID          // of the last step
	clients int
}

// count registers a state that the journals must reach, and counts it if it is reached now.
func (w *levelEightGenerator) count(name string, reached bool) {
	if w.reached[name] += 0; reached {
		w.reached[name]++
	}
}

// write adds an entry, counts what it has led to, and returns its replies in RESP.
func (w *levelEightGenerator) write(kind EntryKind, commands ...[]byte) string {
	s, entry := w.m.state, Entry{Kind: kind, Clock: w.clock, Limit: w.limit}
	before, displaced := s.tx, s.store.Displaced()
	w.limit = execute.Usage{}
	if w.header != nil {
		w.header(&entry)
	}
	replies := text(kv.ArrayReply(w.record(append(entry.AppendHeader(nil), bytes.Join(commands, nil)...))...))
	says := func(part kv.ReplyError) bool { return strings.Contains(replies, string(part)) }
	ended := before.Prepared != nil && before.Prepared != s.tx.Prepared
	begun := s.tx.Prepared != nil && before.Prepared != s.tx.Prepared
	for name, reached := range map[string]bool{
		"vote for a transaction":             begun && len(s.tx.Prepared.Effects) > 0,
		"vote against, after a conflict":     begun && replies == text(kv.ArrayReply(kv.Reply{Kind: kv.NilArray})),
		"vote against, for an unserved slot": begun && says(kv.ErrUnserved),
		"vote against, for a used session":   begun && says(ErrSessionUsed),
		"invalid effect":                     says("cannot be an effect"),
		"commit":                             ended && before.Committed != s.tx.Committed,
		"abort":                              ended && before.Committed == s.tx.Committed,
		"prepare that resolves another":      ended && begun,
		"prepare during a migration":         begun && len(s.moves.active) > 0,
		"stale step":                         s.controller == nil && says(ErrStaleStep),
		"decision":                           !maps.Equal(before.Decided, s.tx.Decided),
		"decision of another term":           s.controller != nil && says(ErrStaleStep),
		"command refused by locks":           kind == Commands && says(kv.ErrLocked),
		"displaced collection":               s.store.Displaced() > displaced,
		"relocated collection":               kind == Admin && s.store.Displaced() < displaced,
		"limit on data":                      says("OOM the command would create"),
		"limit on a reply":                   says("would return or sort more"),
		"limit on the replies of an entry":   says(execute.ErrEntryReplies),
		"limit on repeated keys":             says("names a key more than"),
		"limit on a value":                   says("(flag --max-value)"),
		"transaction stopped by a limit":     says(errAfterRefusal),
		"step of a restore after a gap":      says("TRYAGAIN step"),
		"step of a restore after a flush":    says(errFlushed),
	} {
		w.count(name, reached)
	}
	return replies
}

func encodeWords(args []string) []byte { return resp.AppendCommand(nil, args...) }

func bytesOfWords(args []string) (out [][]byte) {
	for _, arg := range args {
		out = append(out, []byte(arg))
	}
	return out
}

func commandsOf(lines ...string) (out [][][]byte) {
	for _, line := range lines {
		out = append(out, bytes.Fields([]byte(line)))
	}
	return out
}

// run writes one entry with a command for each line.
func (w *levelEightGenerator) run(lines ...string) string {
	var commands [][]byte
	for _, line := range lines {
		commands = append(commands, encodeWords(words(line)))
	}
	return w.write(Commands, commands...)
}

// inSession wraps a command in a RAFTKV.ONCE of a new client.
func (w *levelEightGenerator) inSession(args []string) []byte {
	w.clients++
	return encodeWords(append(words("RAFTKV.ONCE {a} ? 1", "new"+strconv.Itoa(w.clients)), args...))
}

func (w *levelEightGenerator) has(key string) bool {
	_, found := w.m.state.store.Get([]byte(key))
	return found
}

// numberedWords repeats a format n times with the numbers from 0 on.
func numberedWords(format string, n int) string {
	var out strings.Builder
	for i := range n {
		fmt.Fprintf(&out, " "+format, i)
	}
	return out.String()
}

// send writes a step with the next ID. It commits or aborts the transaction that is prepared.
func (w *levelEightGenerator) send(step Step, commit bool) string {
	tx := w.m.state.tx
	w.last.Seq++
	if step.ID, step.Committed = w.last, tx.Committed; commit && tx.Prepared != nil {
		step.Committed = Commit{tx.Prepared.ID, max(tx.Prepared.Clock*1000, tx.Committed.Time+1)}
	}
	return w.write(TwoPhase, step.Encode())
}

func (w *levelEightGenerator) prepare(effects ...string) {
	w.send(Step{Prepare: true, Effects: commandsOf(effects...)}, false)
}

func (w *levelEightGenerator) commit() { w.send(Step{}, true) }

// locksAndExpiry lets keys and fields become due while they are locked, and lowers the limit on values meanwhile.
func (w *levelEightGenerator) locksAndExpiry() {
	for _, commit := range []bool{false, true} {
		w.run("SET {a}due 1 PX 100", "HSETEX {b}due PX 100 FIELDS 2 f 1 g 2", "SET {c}due 1 PX 100", "SET {a}text 12345")
		w.prepare("INCR {a}due", "PERSIST {a}due", "HPERSIST {b}due FIELDS 1 f", "APPEND {a}text 67890", "SET {b}later 1 PX 5000")
		w.clock += 200
		w.write(Tick)
		w.write(Admin, LimitValue(8))
		w.run("SET {c}before 1", "SET {a}due 7", "SET {c}after 1")
		w.send(Step{}, commit)
		w.write(Admin, LimitValue(400_000))
		w.count("locked keys that expire after an abort", !commit && !w.has("{a}due") && !w.has("{b}due"))
		w.count("commit on keys that became due under locks", commit && w.has("{a}due") && w.has("{b}due") && !w.has("{c}due"))
	}
	for range 2 {
		session := SessionEffect(bytesOfWords(words("RAFTKV.ONCE {a} across 1@ann")), []byte("+OK\r\n"))
		w.send(Step{Prepare: true, Effects: append(commandsOf("MSET {a}1 x {b}1 y"), session)}, false)
		w.commit()
	}
	w.count("session of a transaction across groups", w.m.state.sessions.find(slotOfTag("a"), []byte("across of user ann")) != nil)
	w.send(Step{Prepare: true, Watches: []command.Watch{{Key: []byte("{a}1"), Mark: 1}}, Effects: commandsOf("DEL {a}1")}, false)
	w.send(Step{Prepare: true, Effects: commandsOf("DEL {b}1")}, false)
	w.write(TwoPhase, (&Step{ID: w.last}).Encode())
	w.prepare("SORT {a}1 BY weight*")
}

// locksAndMigrations moves a slot away and back, against displaced collections, locks and a prepared FLUSHALL.
func (w *levelEightGenerator) locksAndMigrations() {
	slot := slotOfTag("b")
	x := shard.Migration{Epoch: 2, Slots: []shard.Range{{slot, slot}}, From: 1, To: 2}
	w.run("RPUSH {b}list"+numberedWords("element%d", 1000), "RENAME {b}list {a}list", "RPUSH {a}list more", "COPY {a}list {a}list DB 3")
	w.write(Admin, ExportSlots(x))
	w.count("freeze refused by a displaced collection", strings.Contains(w.write(Admin, FreezeSlots(2, 1)), "other slots"))
	w.write(Admin, moveCommand(adminRelocate, 2))
	w.run("RENAME {a}list {c}list")
	w.count("rename across slots during a migration", w.has("{c}list") && w.m.state.store.Displaced() == 0)
	w.prepare("SET {b}locked 1")
	w.count("freeze refused by locks", strings.Contains(w.write(Admin, FreezeSlots(2, 1)), string(kv.ErrLocked)))
	w.commit()
	w.write(Admin, FreezeSlots(2, 1))
	w.prepare("SET {a}1 frozen", "SET {b}1 frozen")
	w.send(Step{}, false)
	w.write(Admin, SealSlots(2, 1), DeleteMoved(2))

	w.write(Commands, command.AppendExec(nil, nil, commandsOf("MSET {a}several 1 {c}several 2", "RENAME {c}list {a}list")))
	w.count("transaction on several slots of a divided group", w.has("{a}several") && w.has("{a}list"))
	w.run("RAFTKV.ONCE {a} sort 1 SORT {a}list ALPHA STORE {a}sorted GET store GET #")

	x.Epoch, x.From, x.To = 3, 2, 1
	w.write(Admin, InstallSlots(x, 1, 1))
	activate := func() string {
		return w.write(Admin, ActivateSlots(3, 1, w.clock, w.m.state.digest(w.m.state.moves.find(3))))
	}
	w.send(Step{Prepare: true, Slots: []shard.Range{shard.All}, Effects: commandsOf("FLUSHALL")}, false) // one slot is not served
	w.send(Step{Prepare: true, Slots: w.servedSlots(), Effects: commandsOf("FLUSHALL")}, false)
	w.count("activation refused by a prepared FLUSHALL", strings.Contains(activate(), string(kv.ErrLocked)))
	w.commit()
	w.count("FLUSHALL across groups", !w.has("{a}several"))
	activate()
	w.next = 3
}

func (w *levelEightGenerator) servedSlots() []shard.Range {
	var served slotSet
	for slot := range uint16(shard.Slots) {
		if w.m.Serves(slot) {
			served.add(slot)
		}
	}
	return served.ranges()
}

// randomEntries mixes transactions across groups with commands, limits, migrations and the passing of time.
func (w *levelEightGenerator) randomEntries() {
	for i := range w.entries {
		migrates := i > w.entries/2 // no collection is displaced during a migration, and they last long
		w.clock += pick(w.journalGenerator, 0, 1, 10, 300, w.Int64N(3000))
		if w.IntN(300) == 0 {
			w.clock += 2 * agreed.SessionIdle.Milliseconds()
		}
		if w.IntN(4) == 0 {
			w.limit = execute.Usage{Data: w.Int64N(4000), Reply: w.Int64N(40_000)}
		}
		switch n := w.IntN(12); {
		case n == 0:
			w.write(Tick)
		case n == 1 && w.m.state.store.Displaced() > 0 && len(w.m.Migrations()) > 0:
			w.write(Admin, moveCommand(adminRelocate, w.next))
		case n == 1 && migrates, n < 4 && len(w.m.Migrations()) > 0:
			w.write(Admin, w.step())
		case n == 4, n == 5:
			w.randomPrepare()
		case n < 9 && w.m.Locks() != nil:
			w.send(Step{}, w.IntN(4) > 0)
		case n == 9:
			w.write(Commands, command.AppendExec(nil, w.randomWatches(), w.randomCommands()))
		default:
			var commands [][]byte
			for range 1 + w.IntN(4) {
				tag := w.randomTag()
				commands = append(commands, encodeWords(append(w.randomSession(tag), w.randomCommand(tag)...)))
			}
			w.write(Commands, commands...)
		}
	}
}

// randomTag mostly returns the tag of a slot that is served.
func (w *levelEightGenerator) randomTag() (tag string) {
	for range 4 {
		if tag = pick(w.journalGenerator, journalTags...); w.m.Serves(slotOfTag(tag)) {
			break
		}
	}
	return tag
}

// randomSession returns a RAFTKV.ONCE up to its sequence number, with or without a user.
func (w *levelEightGenerator) randomSession(tag string) []string {
	g := w.journalGenerator
	id := pick(g, "web", "web", "web of user ann", "decided x", "restore x y", strings.Repeat("long", 20))
	w.seqs[id+tag] += w.IntN(4)
	return []string{"RAFTKV.ONCE", "{" + tag + "}", id, strconv.Itoa(w.seqs[id+tag]+w.IntN(2)) + pick(g, "", "@ann", "@bob")}
}

func (w *levelEightGenerator) randomPrepare() {
	step := Step{Prepare: true, Watches: w.randomWatches(), Effects: w.randomCommands()}
	if w.IntN(3) == 0 {
		step.Effects = append(step.Effects, SessionEffect(bytesOfWords(w.randomSession(w.randomTag())), []byte(":"+w.below(9)+"\r\n")))
	}
	if w.IntN(8) == 0 {
		step.Slots = []shard.Range{{0, uint16(w.IntN(shard.Slots))}}
	}
	if w.IntN(10) == 0 {
		w.last = TxID{Term: w.last.Term + 1}
	} else if w.IntN(10) == 0 {
		w.last.Seq -= min(w.last.Seq, 2)
	}
	w.send(step, w.IntN(2) == 0)
}

func (w *levelEightGenerator) randomWatches() (out []command.Watch) {
	for range w.IntN(3) {
		key := []byte(w.key(w.randomTag()))
		out = append(out, command.Watch{Key: key, Mark: w.m.state.store.ModRevision(key) + uint64(w.IntN(8)/7)})
	}
	if w.IntN(4) == 0 {
		out = command.AppendNeeds(out, []byte(w.key(w.randomTag())), w.Int64N(4000), w.Int64N(40_000))
	}
	return out
}

func (w *levelEightGenerator) randomCommands() (out [][][]byte) {
	for range 1 + w.IntN(4) {
		out = append(out, bytesOfWords(w.randomCommand(w.randomTag())))
	}
	return out
}

// randomCommand mostly makes a command that is new at level 8, or one that displaces or changes a large collection.
func (w *levelEightGenerator) randomCommand(tag string) []string {
	g := w.journalGenerator
	hash, large, other := "{"+tag+"}fields0", "{"+tag+"}large", w.randomTag()
	expiry := pick(g, "", "PX "+w.below(3000), "EX "+w.below(9), "PXAT "+w.number(), "EXAT "+w.number())
	field := func() string { return " field" + w.below(6) }
	switch w.IntN(14) {
	case 0, 1:
		options := pick(g, expiry, expiry, "KEEPTTL") + pick(g, "", "", " FNX", " FXX")
		return words("HSETEX ? "+options+" FIELDS 2"+field()+" ?"+field()+" ?", hash, w.below(99), w.below(99))
	case 2:
		return words("HGETEX ? "+pick(g, expiry, expiry, "PERSIST")+" FIELDS 2"+field()+field(), hash)
	case 3:
		return words("HGETDEL ? FIELDS 2"+field()+field(), hash)
	case 4:
		options := pick(g, expiry, expiry, "KEEPTTL") + pick(g, "", "", " NX", " XX")
		return words("MSETEX 2 ? ? ? ? "+options, w.key(tag), w.below(99), w.key(pick(g, tag, other)), w.below(99))
	case 5:
		return words("RPUSH ?"+strings.Repeat(" "+strings.Repeat(w.below(10), 100), 100), large)
	case 6, 7:
		return words(pick(g, "RENAME", "RENAME", "RENAMENX", "COPY"), large, "{"+other+"}large")
	case 8:
		return words(pick(g, "LPOP ? 70", "LSET ? 50 changed", "PEXPIRE ? 9000", "LTRIM ? 0 1"), large)
	}
	return w.command(tag)
}

// exactLimits runs commands with a limit one byte below their need, and then with just enough. So a change of the
// accounting in either direction changes a state.
func (w *levelEightGenerator) exactLimits() {
	const n = 300 // elements whose reply is more than agreed.SmallReply
	w.run("SET {a}text "+strings.Repeat("t", 900), "RPUSH {a}list"+numberedWords("e%d", 3*n), "SADD {a}set"+numberedWords("e%d", 2*n),
		"ZADD {a}zset"+numberedWords("%[1]d e%[1]d", 2*n), "HSET {a}hash"+numberedWords("f%d v", n),
		"GEOADD {a}geo"+numberedWords("1.%[1]d 2 p%[1]d", 80), "XGROUP CREATE {a}stream g 0 MKSTREAM", "PFADD {a}hll"+numberedWords("e%d", n))
	w.run(slices.Repeat([]string{"XADD {a}stream * f v"}, 100)...)
	fields := " FIELDS " + strconv.Itoa(n) + numberedWords("f%d", n)
	var commands [][]string
	for _, line := range []string{
		"SETRANGE {a}new 900 x", "SETBIT {a}new 9000 1", "BITFIELD {a}new SET u8 9000 1", "BITOP NOT {a}new {a}text", "PFMERGE {a}new {a}hll",
		"PFADD {a}new" + numberedWords("e%d", n), "COPY {a}text {a}new", "COPY {a}zset {a}new", "SUNIONSTORE {a}new {a}set {a}set",
		"SINTERSTORE {a}new {a}set {a}set", "SDIFFSTORE {a}new {a}set {a}none", "ZUNIONSTORE {a}new 2 {a}zset {a}set",
		"ZINTERSTORE {a}new 2 {a}zset {a}set", "ZDIFFSTORE {a}new 1 {a}zset", "ZRANGESTORE {a}new {a}zset 0 -1",
		"GEOSEARCHSTORE {a}new {a}geo FROMMEMBER p1 BYRADIUS 900 km", "GEORADIUSBYMEMBER {a}geo p1 900 km WITHHASH",
		"SORT {a}list ALPHA STORE {a}new", "SORT {a}list ALPHA", "XREADGROUP GROUP g c STREAMS {a}stream >",
		"LPOP {a}list 300", "LMPOP 1 {a}list RIGHT COUNT 300", "SPOP {a}set 300", "ZPOPMIN {a}zset 200",
		"HEXPIRE {a}hash 900" + fields, "HGETEX {a}hash PERSIST" + fields, "HGETDEL {a}hash" + fields,
	} {
		commands = append(commands, words(line))
	}
	for _, key := range []string{"{a}list", "{a}set", "{a}zset", "{a}hash", "{a}stream"} {
		commands = append(commands, words("RESTORE {a}new 0", w.dump(key)))
	}
	for _, args := range commands {
		w.run("DEL {a}new")
		request := w.inSession(args)
		trial := w.journal.restored(w.t, w.m, uint64(len(w.journal.entries)))
		trial.apply(Commands, w.clock, request)
		need, refusals := trial.state.exec.Used, 0
		for _, limit := range []execute.Usage{{Data: need.Data - 1}, {Reply: need.Reply - 1}} {
			if limit.Data > 0 || limit.Reply >= agreed.SmallReply {
				w.limit = limit
				if w.write(Commands, request); w.m.state.exec.Refusal != "" {
					refusals++
				}
			}
		}
		w.limit = need
		w.write(Commands, request)
		w.count("exact limit of "+args[0], refusals > 0 && w.m.state.exec.Refusal == "")
	}
}

// sharedLimits has the commands of an entry, and of a transaction, use up its limits.
func (w *levelEightGenerator) sharedLimits() {
	w.run("RPUSH {a}queue" + strings.Repeat(" e", 1000))
	w.limit = execute.Usage{Data: 2000}
	w.run("COPY {a}text {a}1", "COPY {a}text {a}2", "COPY {a}text {a}3", "SETRANGE {a}4 255 x", "SETRANGE {a}5 256 x")
	w.limit = execute.Usage{Data: 500}
	w.write(Commands, w.inSession(words("GETDEL {a}1")), w.inSession(words("INCR {a}6")))
	w.count("kept reply that uses up the limit on data", !w.has("{a}1") && !w.has("{a}6"))
	w.limit = execute.Usage{Reply: 300 * agreed.ElementSize}
	w.run("LRANGE {a}queue 0 299", "LPOP {a}queue 300", "LPOP {a}queue 257", "LPOP {a}queue 256", "RAFTKV.EXEC 0 2 INCR {a}7")
	for _, need := range []int64{0, 500, 501} {
		w.limit = execute.Usage{Data: 500}
		watches := command.AppendNeeds(nil, []byte("{a}"), need, 0)
		w.write(Commands, command.AppendExec(nil, watches, commandsOf("INCR {a}8", "COPY {a}text {a}9", "DEL {a}text")))
	}
	w.limit = execute.Usage{Data: 1}
	w.prepare("COPY {a}text {b}copy")
	w.limit = execute.Usage{Data: 1}
	w.commit()
	w.count("commit beyond the limit of its entry", w.has("{b}copy"))
}

// changedCommands runs the commands that are new, and the cases in which older ones differ from level 7.
func (w *levelEightGenerator) changedCommands() {
	w.run("ZADD {a}z1 inf a 0.1 b 1 c", "ZADD {a}z2 0.2 b inf a", "ZADD {a}z3 0.3 b 1 a 1 c 1 d", "RPUSH {a}names c b a", "SET {a}weight-b 1")
	for _, line := range []string{
		"HSETEX {a}h FNX PX 900 FIELDS 2 f 1 g 2", "HGETEX {a}h PERSIST FIELDS 1 f", "HGETDEL {a}h FIELDS 2 g g", "MSETEX 2 {a}m 1 {a}n 2 EX 9",
		"ZINTERSTORE {a}r1 3 {a}z3 {a}z1 {a}z2", "ZINTERSTORE {a}r2 2 {a}z2 {a}z1 WEIGHTS 1 0 AGGREGATE MIN", "ZUNIONSTORE {a}r3 1 {a}z1",
		"SORT {a}names BY {a}weight-* ALPHA STORE {a}r4", "ZRANGESTORE {a}r5 {a}z1 0 -1 LIMIT 0 -1",
	} {
		w.count("successful "+words(line)[0], !strings.HasPrefix(w.write(Commands, w.inSession(words(line))), "*1\r\n-"))
	}
	for _, line := range []string{
		"LREM {a}names -9223372036854775808 a", "ZRANGESTORE {a}r6 {a}z1 0 -1 REV REV", "ZRANGESTORE {a}r6 {a}z1 0 1 BYLEX BYSCORE",
		"SETRANGE {a}r6 400000 x", "SUNIONSTORE {a}r7" + strings.Repeat(" {a}set", agreed.MaxRepeats),
		"SUNIONSTORE {a}r8" + strings.Repeat(" {a}set", agreed.MaxRepeats+1),
	} {
		w.write(Commands, w.inSession(words(line)))
	}
	for _, n := range []int{8191, 8192} { // from the second on, SADD builds the tree at once
		w.run("SADD {b}bulk" + strconv.Itoa(n) + strings.Repeat(numberedWords("member%d", 1024), 7) + numberedWords("member%d", n-7*1024))
	}
	w.write(Commands, w.inSession(words("RESTORE {a}zipmap 0", dumpPayload("\x09\x07\x01\x01f\x01\x00v\xff"))))
	w.write(Commands, w.inSession(words("RESTORE {a}early 0", dumpPayload("\x16\x01\x00\x01f\x01v"))))
	w.count("RESTORE of a zipmap", w.has("{a}zipmap"))
	w.count("RESTORE of a hash of the Redis 7.4 candidates", w.has("{a}early"))
}

// dumpPayload appends the version and the checksum of DUMP to a serialized value.
func dumpPayload(body string) string {
	out := binary.LittleEndian.AppendUint16([]byte(body), 12)
	return string(binary.LittleEndian.AppendUint64(out, ^crc64.Update(math.MaxUint64, crc64.MakeTable(0x95ac9329ac4bc9b5), out)))
}

// stagedRestores restores collections of all kinds in steps, with each outcome.
func (w *levelEightGenerator) stagedRestores() {
	w.clock += 2 * agreed.SessionIdle.Milliseconds() // ends the sessions so far
	w.run("HSETEX {a}hash EX 900000 FIELDS 200" + numberedWords("field%d value", 200))
	for n, c := range []struct{ from, to, how string }{
		{"{a}list", "{c}list", "skip"}, {"{a}set", "{c}set", "replace"}, {"{a}zset", "{c}zset", "replace"}, {"{a}stream", "{c}stream", "skip"},
		{"{a}hash", "{c}hash", "skip"}, {"{a}hash", "{c}hash", "skip"}, {"{a}set", "{c}list", "skip"}, {"{a}zset", "{c}list", "replace"},
		{"{a}zset", "{c}dropped", "drop"}, {"{a}hash", "{c}abandoned", ""}, {"{b}bulk8192", "{c}flushed", "flush"},
	} {
		id, view := "staged"+strconv.Itoa(n), w.m.state.store.Snapshot()
		it, _ := view.Get([]byte(c.from))
		var chunks [][]byte
		view.Open([]byte(c.from), it).FieldChunks(view.Clock(), 1000, func(chunk []byte) bool {
			chunks = append(chunks, bytes.Clone(chunk))
			return true
		})
		bring := func(step int) {
			chunk := StepChunk([]byte(c.to), chunks[step], it.Kind, 0, uint64(step), step == len(chunks)-1)
			w.write(Commands, resp.AppendCommand(nil, BringCommand(c.to, id, chunk)...))
		}
		bring(len(chunks) - 1) // too early
		for step := range chunks {
			if c.how == "flush" && step == len(chunks)-1 {
				w.run("FLUSHALL")
			}
			bring(step)
		}
		bring(0) // repeated
		w.run("RAFTKV.SHOW {c} "+id+" check", "RAFTKV.SHOW {c} "+id+" "+c.how)
		if c.how == "" {
			w.clock += (agreed.PendingFor + 2*agreed.SessionIdle).Milliseconds()
			w.write(Tick)
		}
		restored, _ := w.m.state.store.Get([]byte(c.to))
		w.count("restore in steps of a "+it.Kind.String(), restored.Kind == it.Kind && len(chunks) > 1)
	}

	// A chunk outside the steps may have its elements in any order. Its second restore rebuilds the equal collection.
	w.run("RPUSH {a}unsorted z b z a")
	view := w.m.state.store.Snapshot()
	it, _ := view.Get([]byte("{a}unsorted"))
	var c snapshot.Chunk
	view.Open([]byte("{a}unsorted"), it).FieldChunks(view.Clock(), 1000, func(elements []byte) bool {
		c.Key(slotOfTag("c"), []byte("{c}set"), elements, uint8(store.Set), 0, 0)
		return true
	})
	chunk := c.Take()
	for _, id := range []string{"first", "second"} {
		w.write(Commands, resp.AppendCommand(nil, BringCommand("{c}", id, chunk)...))
		w.run("RAFTKV.SHOW {c} " + id + " replace")
	}
	w.count("restore of unsorted elements", w.run("SCARD {c}set") == "*1\r\n:3\r\n")
}

// decisions writes what group 0 keeps at level 8. All entries of a journal are of term 1.
func (w *levelEightGenerator) decisions() {
	for seq := range uint64(w.entries / 6) {
		w.clock += w.Int64N(300)
		c := Commit{TxID{pick[uint64](w.journalGenerator, 1, 1, 1, 0, 2), seq}, w.clock * 1000}
		w.write(TwoPhase, DecideCommand(c, []uint32{1 + w.Uint32N(3), 2 + w.Uint32N(4)}))
	}
	for _, line := range []string{"RAFTKV.DECIDE 1.999 5", "RAFTKV.DECIDE 1.999 5 1 x", "RAFTKV.DECIDE x 5 1", "RAFTKV.RESOLVE 1.999 1.1 5"} {
		w.write(TwoPhase, encodeWords(words(line)))
	}
	w.write(Admin, SetUsers(0, access.Users{{Name: "ann", Role: access.Write, Denied: "@dangerous", NoChannels: true}}))
	users := w.m.state.users.List
	w.count("restricted user", len(users) == 1 && users[0].Restricted())
}

// raiseWithLargeReplies begins at level 7, which must refuse what is new, and keeps a reply that level 8 drops.
func (w *levelEightGenerator) raiseWithLargeReplies() {
	element := " " + strings.Repeat("e", 300_000)
	w.run("RPUSH {a}list" + strings.Repeat(element, 30))
	w.run("RAFTKV.ONCE {a} large 1 LPOP {a}list 29", "RAFTKV.ONCE {a} small 1 RPUSH {a}list e")
	w.prepare("SET {a}early 1")
	w.run("HSETEX {a}early FIELDS 1 f v", "RAFTKV.ONCE {a} small 2@ann SET {a}early 1")
	w.count("level 7 that refuses what is new", !w.has("{a}early") && w.m.Locks() == nil)
	w.write(Raise, RaiseLevel(agreed.BoundsLevel))
	w.count("reply dropped by the upgrade", strings.Contains(w.run("RAFTKV.ONCE {a} large 1 LPOP {a}list 29"), string(errReplyDropped)))
	w.run("RAFTKV.ONCE {a} small 1@ann RPUSH {a}list e", "RAFTKV.ONCE {a} small 2@ann DEL {a}list")

	// Two elements whose reply is one byte too large for a session, and two that just fit.
	w.write(Admin, LimitValue(5<<20))
	half := strings.Repeat("h", agreed.MaxKeptReply/2-agreed.ElementSize)
	w.write(Commands, encodeWords(words("RPUSH {a}list", half+"h", half)))
	refused := strings.Contains(w.run("RAFTKV.ONCE {a} large 2 LPOP {a}list 2"), "that RAFTKV.ONCE keeps")
	w.write(Commands, encodeWords(words("LSET {a}list 0", half)), encodeWords(words("RAFTKV.ONCE {a} large 2 LPOP {a}list 2")))
	w.count("exact limit of a kept reply", refused && !w.has("{a}list"))
	w.run("RAFTKV.ONCE {a} large 3 INCR {a}1")
}

// largeEntries writes a value of 8 MiB, and transactions with more arguments than level 7 accepts.
func (w *levelEightGenerator) largeEntries() {
	w.write(Admin, LimitValue(8<<20))
	w.write(Commands, encodeWords(words("SET {a}value", strings.Repeat("v", 8<<20))))
	w.count("value of 8 MiB", w.has("{a}value"))
	w.run("APPEND {a}value v", "DEL {a}value")
	many := append(commandsOf("EXISTS")[0], slices.Repeat([][]byte{[]byte("a")}, agreed.MaxArgs/2)...)
	w.write(Commands, command.AppendExec(nil, nil, append([][][]byte{many, many}, commandsOf("SET {a}many 1")...)))
	w.count("transaction with more than MaxArgs arguments", w.has("{a}many"))
	w.send(Step{Prepare: true, Effects: append([][][]byte{many, many}, commandsOf("SET {b}many 1")...)}, false)
	w.commit()
	w.count("prepare with more than MaxArgs arguments", w.has("{b}many"))
}
