package fsm

import (
	"fmt"
	"strings"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/resp"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/snapshot"
)

// This file generates the journals of what feature level 9 adds. All entries of a journal arrive in term 1.

func (w *levelEightGenerator) atLevelNine() bool { return w.m.state.level >= agreed.LatestTimeLevel }

func (w *levelEightGenerator) raiseToLevelNine() { w.write(Raise, RaiseLevel(agreed.LatestTimeLevel)) }

// rulesOfLevelNine runs at level 8 too, whose results a replica must keep until the upgrade is finished.
func (w *levelEightGenerator) rulesOfLevelNine() {
	w.bulkRestores()
	w.restoredLocks()
	if w.atLevelNine() {
		w.latestTimes()
		w.termsAndTags()
	}
	w.atomicFlushes()
	w.unservedSlot()
}

// countRule requires that a rule of level 9 holds there, and that it does not hold before.
func (w *levelEightGenerator) countRule(name string, holds bool) {
	w.count(fmt.Sprintf("level %d: %s is %t", w.m.state.level, name, w.atLevelNine()), holds == w.atLevelNine())
}

// bulkRestores restores collections on both sides of the size from which RESTORE builds the trees at once.
func (w *levelEightGenerator) bulkRestores() {
	for _, c := range []struct{ add, element, remove string }{
		{"SADD", "m%d", "SREM"}, {"HSET", "m%d v", "HDEL"}, {"ZADD", "%[1]d m%[1]d", "ZREM"},
	} {
		w.run(c.add + " {a}source" + numberedWords(c.element, 8192))
		w.write(Commands, encodeWords(words("RESTORE {a}bulk 0", w.dump("{a}source"))))
		w.run(c.remove + " {a}source m0")
		w.write(Commands, encodeWords(words("RESTORE {a}single 0", w.dump("{a}source"))))
		w.count("large RESTORE after "+c.add, w.run("DEL {a}source {a}bulk {a}single") == "*1\r\n:3\r\n")
	}
}

// restoredLocks replaces a lock, and a key that only has the name of one, by their older values.
func (w *levelEightGenerator) restoredLocks() {
	const held, older = `{"token":7,"free":0,"holder":"x"}`, `{"token":-3,"free":0}`
	for n, value := range []string{held, "text"} {
		id := fmt.Sprintf("locks%d-%d", w.m.state.level, n)
		var c snapshot.Chunk
		c.Key(slotOfTag("a"), []byte("lock:{a}"), []byte(older), 0, 0, 0)
		w.write(Commands, encodeWords(words("SET lock:{a}", value)), resp.AppendCommand(nil, BringCommand("{a}", id, c.Take())...))
		w.run("RAFTKV.SHOW {a} " + id + " replace")
		kept := strings.Contains(w.run("GET lock:{a}"), value)
		if value == held {
			w.countRule("keeping a lock in a restore", kept)
		} else {
			w.count("restore of a key that is named like a lock", !kept)
		}
	}
}

// latestTimes writes everything whose life counts from Entry.Latest, and lets that life end.
func (w *levelEightGenerator) latestTimes() {
	const lead = 60_000
	w.header = func(e *Entry) { e.Latest = e.Clock + lead }
	w.run("SET {a}lease 1 PX 100", "SET {a}gone 1", "PEXPIRE {a}gone 0", "HSETEX {a}fields PX 100 FIELDS 1 f v")
	w.run("RAFTKV.ONCE {a} late 1 INCR {a}n")
	w.run("XGROUP CREATE {a}jobs g 0 MKSTREAM", "XADD {a}jobs 1-1 f v", "XADD {a}jobs 1-2 f v", "XREADGROUP GROUP g one STREAMS {a}jobs >")
	var c snapshot.Chunk
	c.Session(slotOfTag("a"), "restored", 1, w.clock, []byte("+OK\r\n"))
	w.write(Commands, resp.AppendCommand(nil, BringCommand("{a}", "late", c.Take())...))
	w.run("RAFTKV.SHOW {a} late replace", "RAFTKV.SHOW {"+inDecisionSlot+"} later alive")
	w.clock += 10
	w.run("XCLAIM {a}jobs g two 0 1-1", "XREADGROUP GROUP g one STREAMS {a}jobs 0")
	session := SessionEffect(bytesOfWords(words("RAFTKV.ONCE {a} across 1")), []byte("+OK\r\n"))
	w.send(Step{Prepare: true, Effects: append(commandsOf("SET {b}lease 1 PX 100"), session)}, false)
	w.header = nil
	w.commit()
	w.clock += lead
	w.write(Tick)
	w.count("time to live that counts from the latest time", w.has("{a}lease") && w.has("{b}lease") && !w.has("{a}gone"))
	w.clock += 200
	w.write(Tick)
	w.count("end of such a time to live", !w.has("{a}lease") && !w.has("{b}lease") && !w.has("{a}fields"))
}

// termsAndTags writes entries of version 4, of which only those of term 1 count.
func (w *levelEightGenerator) termsAndTags() {
	tag := Tag{Origin: Origin{Sender: 7, Seq: 1}, Count: 1, Reply: []byte("+OK\r\n")}
	for _, term := range []uint64{2, 1} {
		w.header = func(e *Entry) { e.Term, e.Tags = term, tag.Append(nil) }
		w.clock += 10
		w.run("SET {a}term 1")
		w.prepare("SET {b}term 1")
		w.commit()
		w.count(fmt.Sprint("entries built in term ", term), w.has("{a}term") == (term == 1) && w.has("{b}term") == (term == 1))
	}
	w.header = nil
}

// atomicFlushes flushes one database and all: alone, in a transaction, and across groups.
func (w *levelEightGenerator) atomicFlushes() {
	for _, f := range []database.Flush{{Name: "flushdb"}, {Name: "flushdb", FlushMark: database.FlushMark{Database: 3}}, {Name: "FLUSHALL"}} {
		f.Slots = w.servedSlots()
		marked, flush := f, [][][]byte{f.Command()}
		marked.ID = "id"
		for way, write := range []func(){
			func() { w.write(Commands, resp.AppendCommand(nil, marked.Command()...)) },
			func() {
				w.write(Commands, command.AppendExec(nil, nil, append(flush, commandsOf("SET {c}after 1")...)))
			},
			func() {
				w.send(Step{Prepare: true, Slots: f.Slots, Effects: flush}, false)
				w.commit()
			},
		} {
			other := database.Prefix(3) + "key"
			w.run("SET {a}key 1", "RPUSH {b}list"+numberedWords("element%d", 600))
			w.write(Commands, encodeWords(words("SET", other, "1")))
			write()
			flushed := w.has("{a}key") == (f.Database == 3) && w.has(other) == (!f.All() && f.Database == 0)
			w.countRule(fmt.Sprint("atomic ", f.Name, " of database ", f.Database, " in way ", way), flushed)
			w.run("FLUSHALL")
		}
	}
}

// unservedSlot freezes a slot. Commands that need it are refused, and so is the rest of their entry.
func (w *levelEightGenerator) unservedSlot() {
	w.next++
	slot := slotOfTag("b")
	w.write(Admin, ExportSlots(shard.Migration{Epoch: w.next, Slots: []shard.Range{{slot, slot}}, From: 1, To: 2}), FreezeSlots(w.next, 1))
	conflict := []command.Watch{{Key: []byte("{a}before"), Mark: 1}}
	for n, refused := range [][]byte{
		encodeWords(words("SET {b}key 1")), encodeWords(words("GET {b}key")), command.AppendExec(nil, conflict, commandsOf("SET {b}key 1")),
	} {
		w.run("DEL {a}after")
		w.write(Commands, encodeWords(words("INCR {a}before")), refused, encodeWords(words("SET {a}after 1")))
		w.countRule(fmt.Sprint("refusing the rest of an entry after command ", n), !w.has("{a}after"))
	}
	for _, slots := range [][]shard.Range{{shard.All}, w.servedSlots()[:1]} {
		flush := database.Flush{Name: "flushall", Slots: slots}
		replies := w.write(Commands, resp.AppendCommand(nil, flush.Command()...))
		w.count("flush that names other slots than the group serves", strings.Contains(replies, string(kv.ErrUnserved)))
	}
	w.write(Admin, CancelMove(w.next, false), ThawSlots(w.next, 1, true))
	w.count("thawed slot", w.m.Serves(slot))
}

// randomHeaders gives all later entries version 3 or 4 at times, and a few of them another term.
func (w *levelEightGenerator) randomHeaders() {
	w.header = func(e *Entry) {
		e.Latest = e.Clock + pick(w.journalGenerator, 0, 0, -5, w.Int64N(5000))
		e.Term = pick[uint64](w.journalGenerator, 0, 1, 1, 1, 1, 1, 1, 2)
		tag := Tag{Origin: Origin{Sender: w.Uint64N(3), Seq: w.Uint64()}, Count: w.IntN(2)}
		e.Tags = tag.Append(nil)
	}
}
