package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// sourceWith returns a file whose lines from 3 on are `if` statements.
func sourceWith(heads ...string) string {
	return "package p\nfunc _() {\nif " + strings.Join(heads, " {}\nif ") + " {}\n}\n"
}

func TestHeads(t *testing.T) {
	for head, want := range map[string]int{
		"ready":                        0,
		"err := f(); err != nil":       0,
		"v, ok := m[k]; ok":            0,
		"n := len(s); n > 0":           0,
		"c.v, err = f(); err != nil":   0,
		"c.err = f(); c.err != nil":    0,
		"v, ok = m[k]; !ok":            0,
		"add(); !c.running":            1,
		"n++; n > 3":                   1,
		"n += 2; n > 3":                1,
		"s = s[1:]; len(s) > 0":        1,
		"c <- 1; ready":                1,
		"err = f(); ready":             1,
		"n, err = 0, f(); err != nil":  1,
		"ready {} else if add(); done": 1,
	} {
		if got := actionsIn("a.go", sourceWith(head)); len(got) != want {
			t.Errorf("if %s: found %v, want %d actions", head, got, want)
		}
	}
}

func TestOnlyNewActionsAreReported(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	write := func(path string, heads ...string) {
		if err := os.WriteFile(path, []byte(sourceWith(heads...)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run := func(command string) {
		if _, err := git(strings.Fields(command)...); err != nil {
			t.Fatal(err)
		}
	}
	write("edited.go", "old(); a")
	write("deleted.go", "moved(); a")
	write("untouched.go", "copied(); a")
	run("init -q -b main")
	run("add .")
	run("-c user.name=test -c user.email=test@example.com commit -q -m base")

	write("edited.go", "n++; a", "old(); b")
	write("added.go", "moved(); a", "copied(); a")
	run("rm -q deleted.go")
	run("add added.go")
	write("untracked.go", "old(); a")
	found, err := newActions("HEAD")
	var got []string
	for _, a := range found {
		got = append(got, fmt.Sprint(a.position))
	}
	if want := []string{"edited.go:3:4", "added.go:4:4", "untracked.go:3:4"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("found %v, %v, want %v", got, err, want)
	}
}
