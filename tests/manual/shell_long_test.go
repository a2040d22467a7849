//go:build long

package manual

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"
)

func TestShell(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	s, err := openShell(t.TempDir(), os.Environ())
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	for _, c := range []struct {
		command, printed string
		code             int
	}{
		{"export A='1 2' # comment", "", 0},
		{`echo "$A"; false`, "1 2\n", 1},
		{"cat <<EOF\n$A\nEOF", "1 2\n", 0},
		{"test -t 0 && test -t 1 && echo terminal", "terminal\n", 0},
		{`printf 'a\rb\n'`, "b\n", 0},
		{"if", "bash: eval: line 1: syntax error: unexpected end of file", 2},
	} {
		printed, code, err := s.run(ctx, c.command)
		if err != nil || !matches(strings.Split(c.printed, "\n"), plain(printed)) || code != c.code {
			t.Errorf("%s: %q, %d, %v", c.command, printed, code, err)
		}
	}
	j, err := s.begin(ctx, command{}, `trap 'echo bye; exit 3' INT; echo "$A"; while :; do read -t 9; done # stays`)
	if err != nil {
		t.Fatal(err)
	}
	if printed, ok := j.screen.await(ctx, func(text string) bool { return text == "1 2\r\n" }); !ok {
		t.Errorf("it says %q", printed)
	}
	if printed, code, err := s.interrupt(ctx, j); err != nil || plain(printed) != "1 2\nbye\n" || code != 3 {
		t.Errorf("after Ctrl-C: %q, %d, %v", printed, code, err)
	}
	if _, _, err := s.run(ctx, "exit"); err == nil {
		t.Error("nothing tells that the shell has ended")
	}
}
