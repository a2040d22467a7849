package pubsub

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
)

// NotifySetting is the name of the setting that enables KeyEvents.
const NotifySetting = "notify-keyspace-events"

// eventLetters are those of Redis, in the order in which it shows them, and allEvents what A
// stands for.
const (
	eventLetters = allEvents + "n" + "KEm"
	allEvents    = "g$lshzxetd"
)

// KeyEvents is a set of classes of keyspace notifications, as Redis's flag letters.
type KeyEvents string

// ParseKeyEvents returns the letters as CONFIG GET shows them; false: there are others.
func ParseKeyEvents(text string) (KeyEvents, bool) {
	if strings.Trim(text, eventLetters+"A") != "" {
		return "", false
	}
	has := func(letter rune) bool {
		return strings.ContainsRune(text, letter) || strings.ContainsRune(allEvents, letter) && strings.Contains(text, "A")
	}
	out := ""
	for _, letter := range eventLetters {
		if has(letter) {
			out += string(letter)
		}
	}
	if rest, all := strings.CutPrefix(out, allEvents); all {
		out = "A" + strings.TrimPrefix(rest, "n") // as Redis does
	}
	return KeyEvents(out), true
}

func (e KeyEvents) has(letter string) bool {
	return strings.Contains(string(e), letter) || strings.Contains(allEvents, letter) && strings.HasPrefix(string(e), "A")
}

// KeyChange is what a command, or time, has done to a key.
type KeyChange struct {
	Spec    *command.Spec // nil: none that clients send
	Args    [][]byte
	Key     string
	Removed bool
	Expired bool // it was due
	Fields  bool // some of its fields were due
	Evicted bool // memory was nearly full
	Expires bool // the key has a deadline now
	// Elsewhere is set if another node answers the command, and so notifies the cluster-aware clients. This node then
	// notifies only its standalone clients (Hub.AnyWantsAllKeyEvents).
	Elsewhere bool
}

// eventNames has the events of writes to strings and to keys of any type. A write that removes its key causes del instead.
var eventNames = map[string]string{
	"append": "append", "bitfield": "setbit", "copy": "copy_to", "decr": "incrby", "decrby": "incrby",
	"expire": "expire", "expireat": "expire", "incr": "incrby", "incrby": "incrby", "incrbyfloat": "incrbyfloat",
	"persist": "persist", "pexpire": "expire", "pexpireat": "expire", "pfadd": "pfadd", "pfmerge": "pfadd", "raftkv.move": "move_to",
	"rename": "rename_to", "renamenx": "rename_to", "raftkv.put": "restore", "restore": "restore", "restore-asking": "restore",
	"setbit": "setbit", "setrange": "setrange", "bitop": "set",
	"getset": "set", "mset": "set", "msetex": "set", "msetnx": "set", "psetex": "set", "set": "set", "setex": "set", "setnx": "set",
	"del": "del", "delifeq": "del", "getdel": "del", "raftkv.delifversion": "del", "unlink": "del",
}

// keyEvent is a name with its kind.
type keyEvent struct{ kind, name, key string }

// events returns what Redis calls a change.
func (c *KeyChange) events() []keyEvent {
	name := ""
	if c.Spec != nil {
		name = c.Spec.Name
	}
	renames := name == "rename" || name == "renamenx"
	switch {
	case name == "flushdb":
		return nil
	case c.Fields && c.Removed:
		return []keyEvent{{"h", "hexpired", c.Key}, {"g", "del", c.Key}}
	case c.Fields:
		return []keyEvent{{"h", "hexpired", c.Key}}
	case c.Expired:
		return []keyEvent{{"x", "expired", c.Key}}
	case c.Evicted:
		return []keyEvent{{"e", "evicted", c.Key}}
	case c.Removed && (strings.HasSuffix(name, "store") || strings.HasPrefix(name, "georadius")): // there was nothing to keep
		return []keyEvent{{"g", "del", c.Key}}
	case c.Spec != nil && lettersOf[c.Spec.Group] != "" && len(c.Args) > 1:
		var out []keyEvent
		for _, event := range c.elementEvents() {
			out = append(out, keyEvent{lettersOf[c.Spec.Group], event, c.Key})
		}
		if c.Removed { // the last element has gone
			out = append(out, keyEvent{"g", "del", c.Key})
		}
		return out
	case c.Removed && name == "raftkv.move":
		return []keyEvent{{"g", "move_from", c.Key}}
	case c.Removed && renames:
		return nil // reported with the other key
	case c.Removed:
		return []keyEvent{{"g", "del", c.Key}}
	case renames:
		return []keyEvent{{"g", "rename_from", string(c.Args[1])}, {"g", "rename_to", c.Key}}
	case name == "sort":
		return []keyEvent{{"l", "sortstore", c.Key}}
	case name == "getex" && c.Expires:
		return []keyEvent{{"g", "expire", c.Key}}
	case name == "getex":
		return []keyEvent{{"g", "persist", c.Key}}
	}
	switch event := eventNames[name]; event {
	case "", "set":
		out := []keyEvent{{"$", "set", c.Key}}
		if c.Expires && c.setsDeadline(name) {
			out = append(out, keyEvent{"g", "expire", c.Key})
		}
		return out
	case "expire", "persist", "copy_to", "move_to", "restore":
		return []keyEvent{{"g", event, c.Key}}
	default:
		return []keyEvent{{"$", event, c.Key}}
	}
}

// lettersOf are the kinds of events of collections, by the groups of their commands.
var lettersOf = map[string]string{"hash": "h", "list": "l", "set": "s", "sorted-set": "z", "stream": "t", "geo": "z"}

// otherNames are those of events that are not called as the commands are.
var otherNames = map[string]string{
	"hgetdel": "hdel", "hmset": "hset", "hsetnx": "hset", "lpushx": "lpush", "rpushx": "rpush", "blpop": "lpop", "brpop": "rpop",
	"raftkv.spop": "spop", "zincrby": "zincr", "bzpopmin": "zpopmin", "bzpopmax": "zpopmax",
	"geoadd": "zadd", "georadius": "georadiusstore", "georadiusbymember": "georadiusstore",
}

// elementEvents name what a command has done to the elements of a key.
func (c *KeyChange) elementEvents() []string {
	name, source := c.Spec.Name, c.Key == string(c.Args[1])
	end := func(arg []byte) string { // of a list
		if command.Is(arg, "left") {
			return "l"
		}
		return "r"
	}
	switch name {
	case "zadd":
		for _, option := range c.Args[2:] {
			if command.Is(option, "incr") {
				return []string{"zincr"}
			}
			if !slices.Contains(addOptions, strings.ToLower(string(option))) {
				break
			}
		}
	case "xgroup":
		return []string{"xgroup-" + strings.ToLower(string(c.Args[1]))}
	case "xack", "xautoclaim", "xclaim", "xreadgroup":
		return nil
	case "hexpire", "hpexpire", "hexpireat", "hpexpireat":
		if c.Removed || timeHasPassed(name, c.Args[2]) {
			return []string{"hdel"}
		}
		return []string{"hexpire"}
	case "hgetex", "hsetex":
		return c.fieldEvents(name)
	case "smove":
		if source {
			return []string{"srem"}
		}
		return []string{"sadd"}
	case "rpoplpush", "brpoplpush", "lmove", "blmove":
		pop, push := "rpop", "lpush"
		if strings.HasSuffix(name, "lmove") {
			pop, push = end(c.Args[3])+"pop", end(c.Args[4])+"push"
		}
		switch {
		case string(c.Args[1]) == string(c.Args[2]):
			return []string{push, pop}
		case source:
			return []string{pop}
		}
		return []string{push}
	case "lmpop", "blmpop", "zmpop", "bzmpop":
		_, rest, _ := command.CountedKeys(c.Args, c.Spec.CountAt)
		switch {
		case len(rest) == 0:
		case c.Spec.Group == "list":
			return []string{end(rest[0]) + "pop"}
		default:
			return []string{"zpop" + strings.ToLower(string(rest[0]))}
		}
	}
	return []string{cmp.Or(otherNames[name], name)}
}

// fieldEvents names the effects of HGETEX or HSETEX.
func (c *KeyChange) fieldEvents(name string) (events []string) {
	width := 1
	if name == "hsetex" {
		events, width = []string{"hset"}, 2
	}
	for i := 2; i+1 < len(c.Args); i++ {
		switch option := strings.ToLower(string(c.Args[i])); option {
		case "fields":
			n, _ := command.ParseInt(c.Args[i+1])
			i += 1 + width*int(n)
		case "ex", "px", "exat", "pxat":
			like := map[string]string{"exat": "hexpireat", "pxat": "hpexpireat"}[option]
			if c.Removed || timeHasPassed(like, c.Args[i+1]) {
				return append(events, "hdel")
			}
			return append(events, "hexpire")
		}
	}
	if name == "hgetex" {
		return []string{"hpersist"}
	}
	return events
}

// timeHasPassed tells whether HEXPIRE or one of its kin has removed fields at once, as far as this node's clock says.
func timeHasPassed(name string, arg []byte) bool {
	n, _ := strconv.ParseInt(string(arg), 10, 64)
	return n == 0 || name == "hexpireat" && n <= time.Now().Unix() || name == "hpexpireat" && n <= time.Now().UnixMilli()
}

// addOptions are those of ZADD that may stand before INCR.
var addOptions = []string{"nx", "xx", "gt", "lt", "ch"}

// setsDeadline tells whether a command that sets a key says when it expires, and does not only
// keep the time.
func (c *KeyChange) setsDeadline(name string) bool {
	var options [][]byte
	switch name {
	case "set":
		options = c.Args[3:]
	case "msetex":
		_, options, _ = command.CountedPairs(c.Args)
	default:
		return name == "setex" || name == "psetex"
	}
	return !slices.ContainsFunc(options, func(a []byte) bool { return command.Is(a, "keepttl") })
}

// NotifyKeyChange queues the notifications that e enables for a change. It is called under a group's state lock and
// does not block.
func (h *Hub) NotifyKeyChange(e KeyEvents, c KeyChange) {
	c.Messages(e, func(channel, text string) { h.enqueue(channel, text, c.Elsewhere) })
}

// KeyEvent is the word before a channel and a text by which a leader tells a node without a copy of a change.
const KeyEvent = "keyevent"

// NotifyRemoteKeyEvent queues such a message for the standalone clients.
func (h *Hub) NotifyRemoteKeyEvent(channel, text []byte) {
	h.enqueue(string(channel), string(text), true)
}

// Messages calls tell with each message about a change that e wants.
func (c *KeyChange) Messages(e KeyEvents, tell func(channel, text string)) {
	for _, event := range c.events() {
		if !e.has(event.kind) {
			continue
		}
		db, key := database.Of(event.key)
		if e.has("K") {
			tell("__keyspace@"+strconv.Itoa(db)+"__:"+key, event.name)
		}
		if e.has("E") {
			tell("__keyevent@"+strconv.Itoa(db)+"__:"+event.name, key)
		}
	}
}
