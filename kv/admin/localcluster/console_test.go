package localcluster

import (
	"os"
	"testing"
)

func TestPanicOfAnEarlierProcess(t *testing.T) {
	const earlier = "node n1 runs\npanic: index out of range\n\ngoroutine 1:\n"
	n := Node{Dir: t.TempDir(), ConsoleFrom: int64(len(earlier))}
	for console, want := range map[string]string{
		"node n1 runs\nraftkv: not a panic: it was injected\n": "",
		earlier + "node n1 runs\n":                             "panic: index out of range",
	} {
		if err := os.WriteFile(n.console(), []byte(console), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := n.Panic(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
