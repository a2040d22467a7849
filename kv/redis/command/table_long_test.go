//go:build long

package command

import (
	"bufio"
	"bytes"
	"slices"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/resp"
	"raftkv/tests/realredis"
)

// newSubcommands came to Redis after 7.0.
var newSubcommands = []string{"client|no-touch", "client|setinfo", "cluster|myshardid", "cluster|slot-stats"}

// deviations from redis-server 7.0, each with a reason.
var deviations = map[string]bool{
	"msetnx tips":                true, // in parts it would not be atomic
	"pfcount key specifications": true, // it writes nothing
	"wait flags":                 true, // as in 7.2
	"blmove flags":               true, // these, too
	"blpop flags":                true,
	"brpop flags":                true,
	"brpoplpush flags":           true,
	"bzpopmax flags":             true,
	"bzpopmin flags":             true,
	"zrank arity":                true,
	"zrevrank arity":             true,
	"command|getkeys arity":      true, // 7.2 takes one argument less
}

// COMMAND's table must be true: clients route and retry by it.
func TestTableLikeRedis(t *testing.T) {
	redis := realredis.Dial(t, realredis.Start(t))
	redis.DoWords("HELLO", "3") // which tells sets from arrays
	for _, spec := range All() {
		if !inRedis70(spec) {
			continue
		}
		reply, err := resp.ReadReply(bufio.NewReader(bytes.NewReader(redis.Do([]byte("COMMAND"), []byte("INFO"), []byte(spec.Name)))))
		if err != nil {
			t.Fatal(err)
		}
		if len(reply.Elems) != 1 || len(reply.Elems[0].Elems) < 10 {
			t.Errorf("%s: redis-server 7.0 does not have it, so its row in table.go needs a later version: %v", spec.Name, reply)
			continue
		}
		theirs, ours := reply.Elems[0].Elems, InfoReply(spec).Elems
		compareSpecs(t, spec.Name, ours, theirs)
		subcommands := make(map[string][]kv.Reply)
		for _, sub := range theirs[9].Elems {
			subcommands[string(sub.Elems[0].Str)] = sub.Elems
		}
		for _, sub := range ours[9].Elems {
			name := string(sub.Elems[0].Str)
			theirs, there := subcommands[name]
			if !there && !slices.Contains(newSubcommands, name) {
				t.Errorf("redis-server does not have %s", name)
			}
			if there {
				compareSpecs(t, name, sub.Elems, theirs)
			}
		}
	}
}

// compareSpecs compares a command with redis-server's.
func compareSpecs(t *testing.T, name string, ours, theirs []kv.Reply) {
	t.Helper()
	if ours[9].Kind != theirs[9].Kind {
		t.Errorf("%s: subcommands are of kind %d, in redis-server %d", name, ours[9].Kind, theirs[9].Kind)
	}
	withoutNotes(theirs[8])
	for i, what := range []string{"name", "arity", "flags", "first key", "last key", "step", "categories", "tips", "key specifications"} {
		if deviations[name+" "+what] {
			continue
		}
		if ours[i].Kind != theirs[i].Kind {
			t.Errorf("%s: %s is of kind %d, in redis-server %d", name, what, ours[i].Kind, theirs[i].Kind)
		}
		if a, b := ordered(ours[i]), ordered(theirs[i]); a != b {
			t.Errorf("%s: %s is %s, in redis-server %s", name, what, a, b)
		}
	}
}

// withoutNotes removes what key specifications say to people.
func withoutNotes(specs kv.Reply) {
	for i := range specs.Elems {
		spec := &specs.Elems[i].Elems
		if len(*spec) > 1 && string((*spec)[0].Str) == "notes" {
			*spec = (*spec)[2:]
		}
	}
}

// ordered shows a reply as text, sets in order.
func ordered(r kv.Reply) string {
	slices.SortFunc(r.Elems, func(a, b kv.Reply) int { return bytes.Compare(a.Str, b.Str) })
	return r.String()
}

// ownSyntax are commands whose arguments differ from those in redis-server 7.0.
var ownSyntax = []string{
	"bitfield_ro",                                   // which has flags of its own for it
	"client|kill", "client|list", "client|tracking", // fewer
	"command|getkeys", "command|getkeysandflags", // which documents none
	"debug",                    // as well
	"config|get", "psubscribe", // which have a block of one
	"set",             // IFEQ
	"sort", "sort_ro", // which repeat the word GET
	"xinfo|stream",      // which has a block of one
	"hscan",             // NOVALUES, as in 7.4
	"zrank", "zrevrank", // WITHSCORE, as in 7.2
}

// redis-cli shows what COMMAND DOCS says while one types.
func TestDocsLikeRedis(t *testing.T) {
	redis := realredis.Dial(t, realredis.Start(t))
	for _, spec := range byFullName {
		container, _, _ := strings.Cut(spec.Name, "|")
		if !inRedis70(byName[container]) || slices.Contains(newSubcommands, spec.Name) {
			continue
		}
		reply, err := resp.ReadReply(bufio.NewReader(bytes.NewReader(redis.Do([]byte("COMMAND"), []byte("DOCS"), []byte(spec.Name)))))
		if err != nil {
			t.Fatal(err)
		}
		if len(reply.Elems) != 2 {
			t.Errorf("%s: redis-server 7.0 does not have it, so its row in table.go needs a later version: %v", spec.Name, reply)
			continue
		}
		ours, theirs := DocsReply([][]byte{[]byte(spec.Name)}).Elems[1], reply.Elems[1]
		for _, what := range []string{"since", "group"} {
			if a, b := field(ours, what), field(theirs, what); a.String() != b.String() {
				t.Errorf("%s: %s is %s, in redis-server %s", spec.Name, what, a, b)
			}
		}
		a, b := showArguments(field(ours, "arguments")), showArguments(field(theirs, "arguments"))
		if a != b && !slices.Contains(ownSyntax, spec.Name) {
			t.Errorf("%s takes %q, in redis-server %q", spec.Name, a, b)
		}
	}
}

// field returns a field of a map.
func field(m kv.Reply, name string) kv.Reply {
	for i := 0; i+1 < len(m.Elems); i += 2 {
		if string(m.Elems[i].Str) == name {
			return m.Elems[i+1]
		}
	}
	return kv.Reply{}
}

// showArguments writes arguments in one line. The names of what stands for several are
// nobody's business.
func showArguments(arguments kv.Reply) string {
	var out []string
	for _, a := range arguments.Elems {
		kind := string(field(a, "type").Str)
		text := kind + " " + string(field(a, "name").Str)
		switch kind {
		case "oneof", "block":
			text = kind + "(" + showArguments(field(a, "arguments")) + ")"
		case "pure-token":
			text = kind
		}
		out = append(out, text+" "+string(field(a, "token").Str)+ordered(field(a, "flags")))
	}
	return strings.Join(out, ", ")
}
