//go:build long

package manual

import (
	"reflect"
	"testing"
)

func TestCommands(t *testing.T) {
	commands, err := commandsOf(block{language: "console", line: 10, text: []string{
		"$ a \\", "  b", "c", "$ cat <<E", "d", "E", "d", "$ raftkv up", "$ raftkv up --detach",
	}})
	want := []command{
		{10, "a \\\n  b", true, []string{"c"}}, {13, "cat <<E\nd\nE", true, []string{"d"}},
		{17, "raftkv up", true, nil}, {18, "raftkv up --detach", true, nil},
	}
	if err != nil || !reflect.DeepEqual(commands, want) {
		t.Fatalf("%+v, %v", commands, err)
	}
	for i, stays := range []bool{false, false, true, false} {
		if commands[i].isForeground() != stays {
			t.Errorf("%s stays: %v", commands[i].text, !stays)
		}
	}
	if _, err := commandsOf(block{language: "console", text: []string{"output"}}); err == nil {
		t.Error("output without a command is accepted")
	}
}
