package console

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

func TestSplit(t *testing.T) {
	for line, want := range map[string]string{
		"":                                "",
		`SET a "b c"`:                     "SET|a|b c",
		"raftkv node kill n1":             "kill|n1",
		"$ .build/raftkv fault cut n1 n2": "cut|n1|n2",
		"raftkv status":                   "status",
		"redis-cli -c -p 7001 set a 1":    "set|a|1",
		"get raftkv":                      "get|raftkv",
	} {
		if got, err := Split(line); err != nil || strings.Join(got, "|") != want {
			t.Errorf("%s: %q, %v", line, got, err)
		}
	}
	if _, err := Split(`set a "b`); err == nil || !strings.Contains(err.Error(), "expected a closing quote") {
		t.Errorf("an open quote: %v", err)
	}
}

// A word must not mean two things. MOVE is one of Redis that every cluster refuses.
func TestNoOwnCommandHidesOneOfRedis(t *testing.T) {
	for _, o := range builtins() {
		if command.Lookup([]byte(o.name)) != nil && o.name != "move" || faultOf(o.name) != nil {
			t.Errorf("%s is taken", o.name)
		}
	}
	for word, meant := range synonyms {
		if !slices.Contains(new(Console).commands(), meant) {
			t.Errorf("%s: there is no %s", word, meant)
		}
	}
}

func TestMisspelt(t *testing.T) {
	c := New(Options{Addrs: []string{"127.0.0.1:1"}})
	defer c.Close()
	for line, want := range map[string]string{
		"statsu": "did you mean status?", "gte a": "did you mean get", "isolat n1": "did you mean isolate", "nodes": "did you mean status?",
		"xyzzy": "unknown command \"xyzzy\"; `help`", "raftkv group list": "run it in another terminal",
		"move 0-99": "move SLOTS GROUP", "move 0-99 x": "invalid group number", "cut": "expected 1 to 2 nodes", "hot x": "hot [nodes|slots|keys]",
	} {
		if _, err := c.Run(t.Context(), line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
	if _, err := c.Run(t.Context(), "quit"); !errors.Is(err, ErrExit) {
		t.Errorf("quit: %v", err)
	}
	for line, want := range map[string]string{"help": "kill n1", "help set": "SET key value", "help cut": "cut NODE [NODE]", "help faults": "slow-fsync", "help move": "SLOTS GROUP"} {
		if text, err := c.Run(t.Context(), line); err != nil || !strings.Contains(text, want) {
			t.Errorf("%s: %v\n%s", line, err, text)
		}
	}
}

func TestComplete(t *testing.T) {
	c := New(Options{})
	c.rememberNodes([]string{"n1", "n2"})
	for _, test := range []struct{ line, want, choices string }{
		{"stat", "status ", ""}, {"STRL", "STRLEN ", ""}, {"sta", "sta", "start,status"}, {"isolate ", "isolate ", "leader,n1,n2"}, {"kill l", "kill leader ", ""},
		{"cut n1 n", "cut n1 n2 ", ""}, {"hot k", "hot keys ", ""}, {"get a", "get a", ""}, {"xyz", "xyz", ""},
	} {
		line, at, choices := c.Complete(test.line, len(test.line))
		if line != test.want || at != len(line) || strings.Join(choices, ",") != test.choices {
			t.Errorf("%q: %q, %d, %q", test.line, line, at, choices)
		}
	}
	if line, at, _ := c.Complete("isol n1", 4); line != "isolate n1" && at != 8 {
		t.Errorf("in the middle: %q, %d", line, at)
	}
}

// As `redis-cli` shows the same on a terminal.
func TestFormat(t *testing.T) {
	nested := kv.ArrayReply(kv.IntReply(1), kv.ArrayReply(kv.BulkString("a"), kv.Reply{}), kv.ArrayReply())
	for _, test := range []struct {
		reply kv.Reply
		want  string
	}{
		{kv.OK, "OK"}, {kv.Reply{}, "(nil)"}, {kv.IntReply(-3), "(integer) -3"}, {kv.ErrorReply("ERR no\x1b[2J"), `(error) ERR no\x1b[2J`},
		{kv.BulkString("a\"b\\\x00\n\xc3\xa9"), `"a\"b\\\x00\n\xc3\xa9"`},
		{nested, "1) (integer) 1\n2) 1) \"a\"\n   2) (nil)\n3) (empty array)"},
	} {
		if got := Format(test.reply, false); got != test.want {
			t.Errorf("got\n%s\nwant\n%s", got, test.want)
		}
	}
	if got := Format(kv.BulkString("# Server\r\nport:1\r\n\x1b[2J"), true); got != "# Server\nport:1\n\\x1b[2J" {
		t.Errorf("raw: %q", got)
	}
}
