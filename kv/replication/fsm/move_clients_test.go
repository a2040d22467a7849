package fsm

import (
	"strconv"
	"strings"

	"raftkv/kv"
	"raftkv/kv/redis/command"
	"raftkv/shard/agreed"
)

// clientCommand sends one command to the side that serves the key, or to both if
// none does.
func (w *world) clientCommand() {
	key := w.keys[w.rnd.IntN(len(w.keys))]
	var raw []byte
	switch w.rnd.IntN(16) {
	case 0, 1:
		raw = cmd("SET", key, strconv.Itoa(w.rnd.IntN(1000)))
	case 2:
		raw = cmd("SET", key, "5", "PX", strconv.Itoa(1+w.rnd.IntN(60)))
	case 3:
		raw = cmd("INCR", key)
	case 4:
		raw = cmd("APPEND", key, "x")
	case 5, 6:
		raw = cmd("DEL", key)
	case 7:
		raw = cmd("PEXPIRE", key, strconv.Itoa(w.rnd.IntN(60)-5))
	case 8:
		raw = cmd("RAFTKV.ONCE", key, "client"+strconv.Itoa(w.rnd.IntN(3)), strconv.Itoa(1+w.rnd.IntN(30)), "INCR", key)
	case 9:
		raw = cmd("GET", key)
	case 10:
		w.transaction(key)
		return
	case 11:
		switch w.rnd.IntN(16) {
		case 0, 1:
			w.flush()
		case 2:
			w.flushAndSet()
		}
		return
	default:
		if raw = cmd("SET", key, "v"); w.truth.Level() >= agreed.CollectionsLevel {
			raw = w.onCollection(key)
		}
		if w.truth.Level() >= agreed.StreamsLevel && w.rnd.IntN(6) == 0 {
			w.consume(key)
			return
		}
		if w.truth.Level() >= agreed.StreamsLevel && w.rnd.IntN(3) == 0 {
			w.timedFields(key)
		} else if w.truth.Level() >= agreed.StreamsLevel && w.rnd.IntN(4) == 0 {
			w.entries(key)
		}
	}
	w.execute(raw)
}

// onCollection is a command that makes a collection large, or small again.
func (w *world) onCollection(key string) []byte {
	words := []string{[]string{"RPUSH", "LPUSH", "SADD", "HSET", "ZADD"}[w.rnd.IntN(5)], key}
	for range 2 * (1 + w.rnd.IntN(8)) {
		n := strconv.Itoa(w.rnd.IntN(200))
		if words[0] != "ZADD" || len(words)%2 == 1 {
			n += strings.Repeat("x", 300)
		}
		words = append(words, n)
	}
	switch w.rnd.IntN(8) {
	case 0:
		words = []string{"LTRIM", key, "5", "20"}
	case 1:
		words = []string{"ZREMRANGEBYRANK", key, "3", "-3"}
	case 2:
		words = []string{"DEL", key} // what SPOP takes is up to the group
	}
	return cmd(words...)
}

// timedFields gives a hash fields that expire soon, one after the other.
func (w *world) timedFields(key string) {
	if w.execute(cmd("HLEN", key)).Kind == kv.Error {
		w.execute(cmd("DEL", key))
	}
	for range 1 + w.rnd.IntN(12) {
		field := strconv.Itoa(w.rnd.IntN(30)) + strings.Repeat("x", 300)
		w.execute(cmd("HINCRBY", key, field, "1"))
		w.execute(cmd("HPEXPIRE", key, strconv.Itoa(w.rnd.IntN(300)), "FIELDS", "1", field))
	}
}

// entries adds to a stream, of which a group reads some.
func (w *world) entries(key string) {
	if w.execute(cmd("XLEN", key)).Kind == kv.Error {
		w.execute(cmd("DEL", key))
	}
	w.execute(cmd("XGROUP", "CREATE", key, "group", "0", "MKSTREAM"))
	for range 1 + w.rnd.IntN(8) {
		w.execute(cmd("XADD", key, "MAXLEN", "20", "*", "field", strings.Repeat("x", 600)))
	}
	w.execute(cmd("XREADGROUP", "GROUP", "group", "consumer", "COUNT", "3", "STREAMS", key, ">"))
}

// consume adds entries to a stream, and has a group take and acknowledge some.
func (w *world) consume(key string) {
	if w.execute(cmd("XLEN", key)).Kind == kv.Error {
		w.execute(cmd("DEL", key))
	}
	w.execute(cmd("XGROUP", "CREATE", key, "g", "0", "MKSTREAM"))
	for range w.rnd.IntN(8) {
		w.execute(cmd("XADD", key, "MAXLEN", "20", "*", "f", strings.Repeat("x", 900)))
	}
	if got := w.execute(cmd("XREADGROUP", "GROUP", "g", "c", "COUNT", "3", "STREAMS", key, ">")); got.Kind == kv.Keyed {
		w.execute(cmd("XACK", key, "g", string(got.Elems[1].Elems[0].Elems[0].Str)))
	}
	w.execute(cmd("XINFO", "STREAM", key, "FULL"))
}

// execute sends a command to whoever serves the slots, and to the truth.
func (w *world) execute(raw []byte) kv.Reply {
	s := w.owner()
	if s == nil {
		w.stats.refused++
		for _, s := range w.groups {
			if r := s.apply(Commands, raw)[0]; kv.ReplyError(r.Str) != kv.ErrUnserved {
				w.t.Fatalf("frozen slots answer %s", r)
			}
		}
		return kv.Reply{}
	}
	w.stats.executed++
	got := s.apply(Commands, raw)[0]
	want := w.truth.apply(Commands, s.m.Clock(), raw)[0]
	if text(got) != text(want) {
		w.t.Fatalf("%q is answered %s by group %d, want %s", raw, got, s.number, want)
	}
	return got
}

// flush sends FLUSHALL to one of the groups.
func (w *world) flush() {
	s := w.groups[w.rnd.IntN(2)]
	raw := cmd("FLUSHALL")
	serves := s == w.owner()
	s.apply(Commands, raw)
	if serves {
		w.truth.apply(Commands, s.m.Clock(), raw)
	}
}

// flushAndSet sets keys before and behind a FLUSHALL of the same entry.
func (w *world) flushAndSet() {
	if s := w.owner(); s != nil {
		key := w.keys[w.rnd.IntN(len(w.keys))]
		entry := [][]byte{cmd("SET", w.keys[0], "before"), cmd("FLUSHALL"), cmd("SET", key, "behind")}
		s.apply(Commands, entry...)
		w.truth.apply(Commands, s.m.Clock(), entry...)
	}
}

// transaction watches a key, or executes what was prepared.
func (w *world) transaction(key string) {
	s := w.owner()
	if s == nil {
		return
	}
	if w.watch == nil {
		w.truth.apply(Tick, s.m.Clock())
		w.watch = &watched{key, s.m.state.store.ModRevision([]byte(key)), w.truth.state.store.ModRevision([]byte(key))}
		return
	}
	x := w.watch
	w.watch = nil
	raw := command.AppendExec(nil, []command.Watch{{Key: []byte(x.key), Mark: x.version}}, [][][]byte{{[]byte("APPEND"), []byte(x.key), []byte("t")}})
	got := s.apply(Commands, raw)[0]
	w.truth.apply(Tick, s.m.Clock())
	if got.Kind == kv.NilArray {
		w.stats.abortedExecs++
		return
	}
	w.stats.passed++
	if now := w.truth.state.store.ModRevision([]byte(x.key)); now != x.truth {
		w.t.Fatalf("a transaction passed although %q changed: version %d of %d", x.key, now, x.truth)
	}
	w.truth.apply(Commands, s.m.Clock(), cmd("APPEND", x.key, "t"))
}
