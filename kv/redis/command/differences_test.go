package command

import (
	"testing"

	"raftkv/kv"
)

// A difference of a command that does not exist is shown to nobody.
func TestDifferencesAreOfCommands(t *testing.T) {
	for name := range differences {
		if byFullName[name] == nil {
			t.Errorf("%s differs from Redis and is no command", name)
		}
	}
	// What Redis does not have at all is a difference, too.
	for _, name := range extensions {
		if Find([]byte(name)).Differs == "" {
			t.Errorf("%s is not in Redis, which nobody is told", name)
		}
	}
}

// Each answer takes kilobytes, so that names may not come again and again.
func TestNamesOfCommandsAreBounded(t *testing.T) {
	for _, word := range []string{"info", "docs"} {
		args := [][]byte{[]byte("command"), []byte(word)}
		if r := AboutReply(append(args, []byte("get"), []byte("set"))); r.Kind == kv.Error {
			t.Errorf("%s: %s", word, r.Str)
		}
		for range len(byFullName) + 1 {
			args = append(args, []byte("get"))
		}
		if r := AboutReply(args); r.Kind != kv.Error {
			t.Errorf("%s: %d names are answered", word, len(args)-2)
		}
	}
}

// extensions are commands that redis-server 7.0 does not have.
var extensions = []string{"delifeq", "raftkv.bring", "raftkv.changes", "raftkv.delifversion", "raftkv.fault", "raftkv.list",
	"raftkv.move", "raftkv.once", "raftkv.put", "raftkv.show", "raftkv.spop", "raftkv.version", "raftkv.watch",
	"sentinel", "waitaof", "hgetdel", "hgetex", "hsetex", "msetex"}
