//go:build long

package manual

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"
)

func TestPageThatIsRight(t *testing.T) {
	page, err := os.ReadFile("testdata/right.md")
	if err != nil {
		t.Fatal(err)
	}
	r := newReader(t)
	for _, failure := range r.runPage(string(page)) {
		t.Error(failure)
	}
	left, err := leftovers(r.dir)
	if err != nil || len(left) > 0 {
		t.Errorf("%v run on, %v", left, err)
	}
}

func TestPageThatIsWrong(t *testing.T) {
	page, err := os.ReadFile("testdata/wrong.md")
	if err != nil {
		t.Fatal(err)
	}
	failures := newReader(t).runPage(string(page))
	want := []string{
		"line 4:\n    $ echo a; echo b\nThe page shows:\n    a\n    c\nIt prints:\n    a\n    b\nnot as the page shows: c",
		"line 7:\n    $ echo a; echo b\nThe page shows:\n    a\nIt prints:\n    a\n    b\nmore than the page shows",
		"exit_with_an_error: command not found",
		"line 14:\n    $ false\nIt prints:\n    (nothing)\nexit code 1",
		"line 15: https://example.com/ is not on this machine",
		"unknown flag: --nonsense",
		"it ended the shell; the rest of the page was not tried",
		"the shell has ended",
	}
	for i, w := range want {
		if i >= len(failures) || !strings.Contains(failures[i].Error(), w) {
			t.Errorf("%q is not told, but %q", w, failures[min(i, len(failures)-1):])
			break
		}
	}
	if len(failures) > len(want) {
		t.Errorf("too much is told: %v", failures[len(want):])
	}
}

func TestCommandThatDoesNotEnd(t *testing.T) {
	r := newReader(t)
	r.timeout = time.Second / 2
	failures := r.runPage("```console\n$ sleep 1000\n$ echo not any more\n```\n")
	if len(failures) != 1 || !errors.Is(failures[0], errStuck) {
		t.Errorf("told is %v", failures)
	}
	if left, err := leftovers(r.dir); err != nil || len(left) > 0 {
		t.Errorf("%v run on, %v", left, err)
	}
}
