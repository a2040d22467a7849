package txn

import (
	"bytes"
	"strings"
	"testing"

	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
)

type leadingGroup struct{ routing.Group }

func (leadingGroup) Serving() bool { return true }

func TestFitsLog(t *testing.T) {
	for lines, want := range map[string]bool{
		"GET a; SET a 1":                     true,
		"GET a; EVAL_RO script 0":            false,
		"SET a 1; DBSIZE":                    false,
		"SET a 1; LCS a b; LCS a b":          true,
		"SET a 1; LCS a b; LCS a b; LCS a b": false,
	} {
		var commands []command.Parsed
		for line := range strings.SplitSeq(lines, ";") {
			commands = append(commands, command.Parse(bytes.Fields([]byte(line))))
		}
		if _, got := new(Runner).FitsLog(leadingGroup{}, commands); got != want {
			t.Errorf("%s: %v, want %v", lines, got, want)
		}
	}
}
