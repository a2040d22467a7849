package execute

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"raftkv/kv/redis/command"
)

// A row without its function would end every node that applies the command, and a function without
// its row is run by nobody.
func TestEveryCommandHasItsFunction(t *testing.T) {
	for _, spec := range command.All() {
		switch has := functions[spec.Name] != nil; {
		case spec.OnStore && !has:
			t.Errorf("%s has no function: add it to functions (kv/redis/execute/functions.go)", spec.Name)
		case !spec.OnStore && has:
			t.Errorf("%s has a function: end its row with onStore (kv/redis/command/table.go)", spec.Name)
		}
		for _, sub := range spec.Subcommands {
			if sub.OnStore && !spec.OnStore {
				t.Errorf("%s: what a container holds has no number, and so no function", sub.Name)
			}
		}
	}
	for name := range functions {
		if command.Lookup([]byte(name)) == nil {
			t.Errorf("%s has a function but no row: add it to rows (kv/redis/command/table.go)", name)
		}
	}
}

// This is only a reminder: it finds the command's name in the tests, and cannot tell how well they test it.
func TestEveryCommandIsNamedInATest(t *testing.T) {
	named, word := make(map[string]bool), regexp.MustCompile(`[A-Z][A-Z0-9_.-]+`)
	for _, pattern := range []string{"testdata/redis/*.txt", "*_test.go", "../../replication/fsm/*_test.go"} {
		files, _ := filepath.Glob(pattern) // the patterns are valid
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, name := range word.FindAll(text, -1) {
				named[string(name)] = true
			}
		}
	}
	for _, spec := range command.All() {
		if name := strings.ToUpper(spec.Name); spec.OnStore && !named[name] {
			t.Errorf("no test calls %s, in upper case: add calls to kv/redis/execute/testdata/redis, "+
				"or a Go test to kv/redis/execute if Redis 7.0 lacks the command", name)
		}
	}
}

// Each of these commands shares its code with a more common one, so one call shows that it is connected to the right function.
func TestVariantsOfCommands(t *testing.T) {
	c := &newLocal().ctx
	c.Store.Advance(1000, 1)
	for _, x := range []struct{ line, want string }{
		{"RPUSH l a b c", "3"},
		{"BLMOVE l m LEFT RIGHT 0", `"a"`},
		{"BRPOPLPUSH l m 0", `"c"`},
		{"BLMPOP 0 2 none m LEFT COUNT 2", `["m" ["c" "a"]]`},
		{"ZADD z 1 a 2 b 3 c", "3"},
		{"BZPOPMAX none z 0", `["z" "c" 3]`},
		{"BZMPOP 0 1 z MIN", `["z" [["a" 1]]]`},
		{"HSET h f v", "1"},
		{"HPEXPIREAT h 9000 FIELDS 1 f", "[1]"},
		{"HEXPIRETIME h FIELDS 2 f none", "[9 -2]"},
		{"HTTL h FIELDS 1 f", "[8]"},
		{"RESTORE-ASKING h 0 payload", "BUSYKEY"},
	} {
		if got := runLine(c, x.line).String(); !strings.Contains(got, x.want) {
			t.Errorf("%s: %s, want %s", x.line, got, x.want)
		}
	}
}
