package command

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"raftkv/kv"
)

// keyAccess is what commands do with their keys, in Redis's words, where it is not "RO
// access" for those that read. RO, RW, OW (overwrites) and RM (removes) speak of the key as
// such, the others of what the user has in it. Behind a semicolon: the second key, and those
// that follow it.
var keyAccess = map[string]string{
	"append":                "RW insert",
	"bitfield":              "RW access update variable_flags",
	"bitop":                 "OW update; RO access",
	"copy":                  "RO access; OW update",
	"decr":                  "RW access update",
	"decrby":                "RW access update",
	"del":                   "RM delete",
	"delifeq":               "RW access delete",
	"exists":                "RO",
	"expire":                "RW update",
	"expireat":              "RW update",
	"geoadd":                "RW update",
	"georadius":             "RO access; OW update",
	"georadiusbymember":     "RO access; OW update",
	"geosearchstore":        "OW update; RO access",
	"getdel":                "RW access delete",
	"getex":                 "RW access update",
	"getset":                "RW access update",
	"incr":                  "RW access update",
	"incrby":                "RW access update",
	"incrbyfloat":           "RW access update",
	"memory":                "RO",
	"move":                  "RW access update",
	"mset":                  "OW update",
	"msetex":                "OW update",
	"msetnx":                "OW insert",
	"object":                "RO",
	"persist":               "RW update",
	"pexpire":               "RW update",
	"pexpireat":             "RW update",
	"pfadd":                 "RW insert",
	"pfmerge":               "RW access insert; RO access",
	"psetex":                "OW update",
	"raftkv.bring":          "not_key",
	"raftkv.delifversion":   "RW delete",
	"raftkv.move":           "RW access delete; OW insert",
	"raftkv.once":           "RW access update variable_flags",
	"raftkv.put":            "OW update",
	"raftkv.spop":           "RW delete",
	"raftkv.show":           "not_key",
	"rename":                "RW access delete; OW update",
	"renamenx":              "RW access delete; OW insert",
	"restore":               "OW update",
	"restore-asking":        "OW update",
	"set":                   "RW access update variable_flags",
	"setbit":                "RW access update",
	"setex":                 "OW update",
	"setnx":                 "OW insert",
	"setrange":              "RW update",
	"spublish":              "not_key",
	"ssubscribe":            "not_key",
	"strlen":                "RO",
	"sunsubscribe":          "not_key",
	"touch":                 "RO",
	"type":                  "RO",
	"unlink":                "RM delete",
	"watch":                 "RO",
	"hdel":                  "RW delete",
	"hexists":               "RO",
	"hexpire":               "RW update",
	"hexpireat":             "RW update",
	"hgetdel":               "RW access delete",
	"hgetex":                "RW access update",
	"hsetex":                "RW update",
	"hpersist":              "RW update",
	"hpexpire":              "RW update",
	"hpexpireat":            "RW update",
	"hincrby":               "RW access update",
	"hincrbyfloat":          "RW access update",
	"hlen":                  "RO",
	"hmset":                 "RW update",
	"hset":                  "RW update",
	"hsetnx":                "RW insert",
	"hstrlen":               "RO",
	"blmove":                "RW access delete; RW insert",
	"blmpop":                "RW access delete",
	"blpop":                 "RW access delete",
	"brpop":                 "RW access delete",
	"brpoplpush":            "RW access delete; RW insert",
	"linsert":               "RW insert",
	"llen":                  "RO",
	"lmove":                 "RW access delete; RW insert",
	"lmpop":                 "RW access delete",
	"lpop":                  "RW access delete",
	"lpush":                 "RW insert",
	"lpushx":                "RW insert",
	"lrem":                  "RW delete",
	"lset":                  "RW update",
	"ltrim":                 "RW delete",
	"rpop":                  "RW access delete",
	"rpoplpush":             "RW access delete; RW insert",
	"rpush":                 "RW insert",
	"rpushx":                "RW insert",
	"sadd":                  "RW insert",
	"scard":                 "RO",
	"sdiffstore":            "OW update; RO access",
	"sinterstore":           "RW update; RO access",
	"sismember":             "RO",
	"smove":                 "RW access delete; RW insert",
	"spop":                  "RW access delete",
	"srem":                  "RW delete",
	"sunionstore":           "OW update; RO access",
	"bzmpop":                "RW access delete",
	"bzpopmax":              "RW access delete",
	"bzpopmin":              "RW access delete",
	"zadd":                  "RW update",
	"zcard":                 "RO",
	"zdiffstore":            "OW update; RO access",
	"zincrby":               "RW access update",
	"zinterstore":           "OW update; RO access",
	"zmpop":                 "RW access delete",
	"zpopmax":               "RW access delete",
	"zpopmin":               "RW access delete",
	"zrangestore":           "OW update; RO access",
	"zrem":                  "RW delete",
	"zremrangebylex":        "RW delete",
	"zremrangebyrank":       "RW delete",
	"zremrangebyscore":      "RW delete",
	"zunionstore":           "OW update; RO access",
	"xack":                  "RW update",
	"xadd":                  "RW update",
	"xautoclaim":            "RW delete",
	"xclaim":                "RW update",
	"xdel":                  "RW delete",
	"xgroup|create":         "RW insert",
	"xgroup|createconsumer": "RW insert",
	"xgroup|delconsumer":    "RW delete",
	"xgroup|destroy":        "RW delete",
	"xgroup|setid":          "RW update",
	"xlen":                  "RO",
	"xsetid":                "RW update",
	"xtrim":                 "RW delete",
	"sort":                  "RO access; RO access; OW update",
	"sort_ro":               "RO access; RO access",
}

// OnKeys tells whether the arguments that stand where the table has keys are names of keys: some commands
// have channels there, or what only tells a slot.
func (s *Spec) OnKeys() bool {
	return (s.FirstKey > 0 || s.CountAt > 0) && s.Group != "pubsub" && keyAccess[s.Name] != "not_key"
}

// access returns what the command does with its first key, the second and so on; the last one
// stands for all that follow.
func (s *Spec) access() []string {
	name, _, _ := strings.Cut(s.Name, "|")
	switch access := cmp.Or(keyAccess[s.Name], keyAccess[name]); {
	case access != "":
		return strings.Split(access, ";")
	case s.Scripts() && !s.Reads():
		return []string{"RW access update"}
	}
	return []string{"RO access"}
}

// KeysReply answers COMMAND GETKEYS for a command with keys, and COMMAND GETKEYSANDFLAGS.
func (s *Spec) KeysReply(args [][]byte, flags bool) kv.Reply {
	out := kv.Reply{Kind: kv.Array}
	access := s.access()
	for i, key := range s.AppendKeys(nil, args) {
		r := kv.BulkReply(bytes.Clone(key))
		if flags {
			does := strings.Fields(access[min(i, len(access)-1)])
			if at := slices.Index(does, "variable_flags"); at >= 0 {
				does = s.accessBy(args, does[:at])
			}
			r = kv.ArrayReply(r, words(does))
		}
		out.Elems = append(out.Elems, r)
	}
	return out
}

// accessBy returns what commands do with their key whose options decide that; does is the most.
func (s *Spec) accessBy(args [][]byte, does []string) []string {
	has := func(words ...string) bool {
		return slices.ContainsFunc(args[2:], func(a []byte) bool {
			return slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, string(a)) })
		})
	}
	switch {
	case s.Name == "set" && !has("get", "ifeq"):
		return []string{"OW", "update"}
	case s.Name == "bitfield" && !has("set", "incrby"):
		return []string{"RO", "access"}
	}
	return does
}

// keySpecs says where the keys stand, and what becomes of them, in the form that newer
// clients prefer.
func (s *Spec) keySpecs() kv.Reply {
	out := kv.Reply{Kind: kv.Set}
	parts := s.access()
	last := s.LastKey
	switch {
	case s.CountAt > 0 && (s.FirstKey == 0 || s.FirstKey > s.CountAt):
		out.Elems = append(out.Elems, s.countedKeys(parts[0]))
		return out
	case s.readsStreams: // the first half of what follows
		half := keyRange(-1, 1)
		half.Elems[3].Elems[5] = kv.IntReply(2)
		out.Elems = append(out.Elems, keySpec(parts[0], beginBehind("STREAMS", s.FirstKey-1), half))
		return out
	case s.FirstKey == 0 || s.container():
		return out
	case len(parts) > 1:
		last = 0 // one specification a key
	case last > 0:
		last -= s.FirstKey // counted from the first key, unless from the end
	}
	for i, does := range parts {
		if i > 0 && s.LastKey < 0 {
			last = s.LastKey
		}
		switch {
		case i > 0 && s.CountAt > 0:
			out.Elems = append(out.Elems, s.countedKeys(does))
		case i > 0 && s.storesPlaces():
			for _, word := range []string{"STORE", "STOREDIST"} {
				out.Elems = append(out.Elems, keySpec(does, beginBehind(word, -s.Arity), keyRange(0, 1)))
			}
		case i > 0 && strings.HasPrefix(s.Name, "sort"):
			unknown := func() kv.Reply {
				return kv.Reply{Kind: kv.Map, Elems: []kv.Reply{kv.BulkString("type"), kv.BulkString("unknown"), kv.BulkString("spec"), {Kind: kv.Map}}}
			}
			out.Elems = append(out.Elems, keySpec(does, unknown(), unknown()))
		default:
			out.Elems = append(out.Elems, keySpec(does, beginAt(s.FirstKey+i*s.Step), keyRange(last, s.Step)))
		}
	}
	return out
}

func keySpec(flags string, begin, find kv.Reply) kv.Reply {
	return kv.Reply{Kind: kv.Map, Elems: []kv.Reply{
		kv.BulkString("flags"), words(strings.Fields(flags)),
		kv.BulkString("begin_search"), begin,
		kv.BulkString("find_keys"), find,
	}}
}

func beginAt(index int) kv.Reply {
	return kv.Reply{Kind: kv.Map, Elems: []kv.Reply{
		kv.BulkString("type"), kv.BulkString("index"),
		kv.BulkString("spec"), {Kind: kv.Map, Elems: []kv.Reply{kv.BulkString("index"), kv.IntReply(int64(index))}},
	}}
}

// beginBehind says that keys follow a word, which stands at an index or later.
func beginBehind(word string, index int) kv.Reply {
	return kv.Reply{Kind: kv.Map, Elems: []kv.Reply{
		kv.BulkString("type"), kv.BulkString("keyword"),
		kv.BulkString("spec"), {Kind: kv.Map, Elems: []kv.Reply{kv.BulkString("keyword"), kv.BulkString(word), kv.BulkString("startfrom"), kv.IntReply(int64(index))}},
	}}
}

func keyRange(last, step int) kv.Reply {
	return kv.Reply{Kind: kv.Map, Elems: []kv.Reply{
		kv.BulkString("type"), kv.BulkString("range"),
		kv.BulkString("spec"), {Kind: kv.Map, Elems: []kv.Reply{
			kv.BulkString("lastkey"), kv.IntReply(int64(last)),
			kv.BulkString("keystep"), kv.IntReply(int64(step)),
			kv.BulkString("limit"), kv.IntReply(0),
		}},
	}}
}

// countedKeys is the key specification of the keys that a command counts.
func (s *Spec) countedKeys(flags string) kv.Reply {
	numbers := []kv.Reply{
		kv.BulkString("keynumidx"), kv.IntReply(0),
		kv.BulkString("firstkey"), kv.IntReply(1),
		kv.BulkString("keystep"), kv.IntReply(int64(max(s.Step, 1))),
	}
	return keySpec(flags, beginAt(s.CountAt), kv.Reply{Kind: kv.Map, Elems: []kv.Reply{
		kv.BulkString("type"), kv.BulkString("keynum"),
		kv.BulkString("spec"), {Kind: kv.Map, Elems: numbers},
	}})
}
