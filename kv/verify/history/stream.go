package history

import (
	"fmt"
	"path"
	"strconv"
	"strings"

	"raftkv/kv"
)

// InStream ends the name of a key that holds a stream of tokens, with one consumer group at most. Its value is the
// tokens in their order. A bar stands where the group has come to, and a star before each token that is pending:
// "[1]*[2]|[3]".
//
// Append is XADD, and Pop is XREADGROUP with ">": both answer the entry's id in Number. Get is XINFO STREAM FULL,
// which shows all of the value, and answers the newest id that the stream ever had.
const InStream = ".stream"

// The kinds of steps that only streams have.
const (
	Group Kind = "group" // makes the group, and the stream if need be; answers Found: whether it was missing
	Ack   Kind = "ack"   // of the token Old, whose id is Version; answers Found: whether it was pending
	Trim  Kind = "trim"  // to the newest Version entries; answers Number, how many went
)

const (
	cursorMark, pending = "|", "*"
	noGroup             = "NOGROUP" // in Got of a Pop
	// newestID follows a stream's key in contents, for the newest id that any reply showed.
	newestID = " id"
	// sequenceBits is how many bits of a number are for the second part of an id.
	sequenceBits = 20
)

func (s *Step) onStream() bool { return path.Ext(s.Key) == InStream }

// streamCommand is Command for a stream.
func (s *Step) streamCommand() []string {
	switch s.Kind {
	case Append:
		return []string{"XADD", s.Key, "*", "token", s.Value}
	case Group:
		return []string{"XGROUP", "CREATE", s.Key, "g", "0", "MKSTREAM"}
	case Pop:
		return []string{"XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", s.Key, ">"}
	case Ack:
		return []string{"XACK", s.Key, "g", idText(s.Version)}
	case Trim:
		return []string{"XTRIM", s.Key, "MAXLEN", strconv.FormatInt(s.Version, 10)}
	default:
		return []string{"XINFO", "STREAM", s.Key, "FULL", "COUNT", "0"}
	}
}

func idText(id int64) string { return fmt.Sprintf("%d-%d", id>>sequenceBits, id&(1<<sequenceBits-1)) }

func idOf(r *kv.Reply) int64 {
	first, second, _ := strings.Cut(string(r.Str), "-")
	ms, _ := strconv.ParseInt(first, 10, 64) // what is no id is 0, and the model refuses that
	sequence, _ := strconv.ParseInt(second, 10, 64)
	return ms<<sequenceBits + sequence
}

// IsUnexpectedError reports whether a reply is an error that the model does not allow. On streams it allows the errors
// for a missing key or group, and for an existing group.
func (o *Operation) IsUnexpectedError(r *kv.Reply) bool {
	if s := &o.Steps[0]; r.Kind == kv.Error && s.onStream() {
		expected := map[Kind]string{Get: "ERR no such key", Group: "BUSYGROUP", Pop: noGroup}[s.Kind]
		return expected == "" || !strings.HasPrefix(string(r.Str), expected)
	}
	return r.Kind == kv.Error
}

// answeredOnStream takes in a reply that is not surprising.
func (s *Step) answeredOnStream(r *kv.Reply) {
	switch {
	case r.Kind == kv.Error && s.Kind == Pop:
		s.Got = noGroup
	case r.Kind == kv.Error:
	case s.Kind == Append:
		s.Number = idOf(r)
	case s.Kind == Group:
		s.Found = true
	case s.Kind == Ack:
		s.Found = r.Int == 1
	case s.Kind == Trim:
		s.Number = r.Int
	case s.Kind == Get:
		s.Found, s.Got, s.Number = true, streamValue(r), idOf(field(r, "last-generated-id"))
	default:
		// The one entry, an id and its fields, is at the end of replies that RESP 2 and 3 nest differently.
		for ; len(r.Elems) > 0 && !s.Found; r = &r.Elems[len(r.Elems)-1] {
			s.Number, s.Got = entryOf(r)
			s.Found = s.Got != ""
		}
	}
}

// entryOf returns the id and the token of an entry, or nothing if r is none.
func entryOf(r *kv.Reply) (id int64, token string) {
	if len(r.Elems) != 2 {
		return 0, ""
	}
	if token = string(field(&r.Elems[1], "token").Str); token == "" {
		return 0, ""
	}
	return idOf(&r.Elems[0]), token
}

// field returns what follows a name in a reply of names and values, or an empty reply.
func field(r *kv.Reply, name string) *kv.Reply {
	for i := 0; i+1 < len(r.Elems); i += 2 {
		if string(r.Elems[i].Str) == name {
			return &r.Elems[i+1]
		}
	}
	return new(kv.Reply)
}

// streamValue makes the value of what XINFO STREAM FULL says. Pending entries that were trimmed have no token.
func streamValue(info *kv.Reply) string {
	var delivered, rest strings.Builder
	bar, upTo, waits := "", int64(0), make(map[int64]bool)
	if groups := field(info, "groups").Elems; len(groups) > 0 {
		bar, upTo = cursorMark, idOf(field(&groups[0], "last-delivered-id"))
		for _, p := range field(&groups[0], "pending").Elems {
			if len(p.Elems) > 0 {
				waits[idOf(&p.Elems[0])] = true
			}
		}
	}
	before := int64(0)
	for _, entry := range field(info, "entries").Elems {
		id, token := entryOf(&entry)
		part := &rest
		if id <= upTo {
			part = &delivered
		}
		if id <= before {
			part.WriteString("the id goes back: ") // which no state explains
		}
		if before = id; waits[id] {
			part.WriteString(pending)
		}
		part.WriteString(token)
	}
	return delivered.String() + bar + rest.String()
}

// stepOnStream reports whether the step's reply is possible in state c, and applies its changes with put.
func (s *Step) stepOnStream(c contents, put func(key, value string), unknown bool) bool {
	held, found := c[s.Key]
	newest, _ := strconv.ParseInt(c[s.Key+newestID], 10, 64) // 0 if no reply has shown one
	delivered, rest, grouped := strings.Cut(held, cursorMark)
	if (s.Kind == Append || s.Kind == Get) && !unknown && s.Number > newest {
		put(s.Key+newestID, strconv.FormatInt(s.Number, 10))
	}
	switch s.Kind {
	case Get:
		return s.Found == found && s.Got == held && s.Number >= newest
	case Append:
		put(s.Key, held+s.Value)
		return s.Number > newest
	case Group:
		if !grouped {
			put(s.Key, cursorMark+held)
		}
		return s.Found != grouped
	case Pop:
		if !grouped {
			return s.Got == noGroup
		}
		next := rest[:strings.Index(rest, "]")+1]
		if next != "" {
			put(s.Key, delivered+pending+next+cursorMark+rest[len(next):])
		}
		return s.Got == next
	case Ack:
		waits := strings.Contains(held, pending+s.Old)
		if waits {
			put(s.Key, strings.Replace(held, pending+s.Old, s.Old, 1))
		}
		return s.Found == waits || !strings.Contains(held, s.Old) // of what was trimmed the value knows nothing
	case Trim:
		extra := max(0, int64(strings.Count(held, "]"))-s.Version)
		if extra > 0 {
			kept := strings.SplitAfterN(held, "]", int(extra)+1)[extra]
			if grouped && !strings.Contains(kept, cursorMark) {
				kept = cursorMark + kept
			}
			put(s.Key, kept)
		}
		return s.Number == extra
	default:
		return false
	}
}

// streamAnswer shows what a step on a stream was answered.
func (s *Step) streamAnswer() string {
	switch {
	case s.Kind == Append:
		return idText(s.Number)
	case s.Kind == Trim:
		return strconv.FormatInt(s.Number, 10)
	case s.Kind == Group, s.Kind == Ack:
		return strconv.FormatBool(s.Found)
	case s.Found:
		return s.Got + " at " + idText(s.Number)
	case s.Got == noGroup:
		return noGroup
	}
	return "nil"
}

// Consumer generates the steps of one client on streams, based on its earlier replies. Not safe for concurrent use.
type Consumer struct {
	grouped map[string]bool // keys whose group it has seen
	taken   map[string]Step // what it may acknowledge, by key
}

// Next returns the steps of an operation on a stream. token is a new one, and chance any number from 0 to 99.
// Some entries stay pending, and some are acknowledged twice. A trim reads first, so that no entry goes unseen:
// the search would have to try every XADD without an answer in its place.
func (c *Consumer) Next(key, token string, chance int) []Step {
	taken, has := c.taken[key]
	switch {
	case chance < 45:
		return []Step{{Kind: Append, Key: key, Value: token}}
	case chance < 47:
		return []Step{{Kind: Get, Key: key}, {Kind: Trim, Key: key}} // ids must go on in a stream that is empty
	case chance < 53:
		return []Step{{Kind: Get, Key: key}, {Kind: Trim, Key: key, Version: 12}}
	case chance < 70 && !c.grouped[key]:
		return []Step{{Kind: Group, Key: key}}
	case chance < 70 && has:
		return []Step{{Kind: Ack, Key: key, Old: taken.Got, Version: taken.Number}}
	}
	return []Step{{Kind: Pop, Key: key}}
}

// Observe takes in a step that was answered.
func (c *Consumer) Observe(s *Step) {
	if !s.onStream() {
		return
	}
	if c.taken == nil {
		c.grouped, c.taken = make(map[string]bool), make(map[string]Step)
	}
	if s.Kind == Pop && s.Found {
		c.taken[s.Key] = *s
	}
	c.grouped[s.Key] = c.grouped[s.Key] || s.Kind == Group || s.Kind == Pop && s.Found
}
