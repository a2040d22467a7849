package command

import (
	"testing"

	"raftkv/kv"
)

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
