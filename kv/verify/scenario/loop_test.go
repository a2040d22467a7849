package scenario

import (
	"slices"
	"strings"
	"testing"
)

func TestLoopsAreUnrolled(t *testing.T) {
	s := parse(t, " for n in 1..2 leader:\n   SET x $n\n\n# Still the body.\n   join\n GET x\nfor n in a:\n\tGET $n")
	want := "n = 1\nSET x $n\njoin\nn = 2\nSET x $n\njoin\nn = leader\nSET x $n\njoin\nGET x\nn = a\nGET $n\n"
	var lines []int
	for _, st := range s.Statements {
		lines = append(lines, st.Line)
	}
	if s.Code() != want || !slices.Equal(lines, []int{1, 2, 5, 1, 2, 5, 1, 2, 5, 6, 7, 8}) {
		t.Errorf("lines %v:\n%s", lines, s.Code())
	}
}

func TestMistakesInLoops(t *testing.T) {
	long := strings.Repeat("x", 60_000)
	for text, want := range map[string]string{
		"for n in 1..2:\nGET x":            "f:1: empty `for` loop: expected indented lines",
		"for n in 1..2: GET x":             "f:1: invalid loop",
		"for n in 2..1:\n GET x":           "from 2 to",
		"for n in 'a b' c:\n GET x":        "cannot be quoted",
		"for n in 1:\n for m in 1:":        "f:2: `for` cannot be nested",
		"for n in 1:\n GTE x\nGET x":       "f:2: unknown Redis command",
		"for n in 1:\n GET x\nGTE x":       "f:3: unknown Redis command",
		"for s in voted vtd:\n stop-at $s": "unknown step",
		"for n in 1..9999:\n GET x":        "limited to 10000 statements",
		"for n in 1..99:\n GET " + long:    "expand to more",
	} {
		if _, err := Parse("f", text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}
}
