package main

import (
	"os"
	"strings"
	"testing"
)

// TestDiagramKeepsLogs: a log that stands where the diagram's name belongs is not lost.
func TestDiagramKeepsLogs(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, text := range []string{"<", "<12>1 2024-05-06T12:00:01Z n1 raftkv 1 - - a\n", "2024-05-06T12:00:01Z [INFO] a\n"} {
		for _, name := range []string{"n1.log", "n2.log"} {
			if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := execute(t, "--diagram n1.log n2.log"); !strings.Contains(got, "not a diagram") ||
			!strings.HasSuffix(got, "[exit 2]\n") {
			t.Errorf("it says %q", got)
		}
		if kept, err := os.ReadFile("n1.log"); string(kept) != text || err != nil {
			t.Errorf("n1.log holds %.20q, %v", kept, err)
		}
	}
	for range 2 { // it replaces its own
		for _, name := range []string{"a.svg", "a.html", "a"} {
			if got := execute(t, "--diagram "+name+" n1.log"); strings.Contains(got, "[exit") {
				t.Errorf("%s: it says %q", name, got)
			}
		}
	}
}
