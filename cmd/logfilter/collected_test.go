package main

import (
	"fmt"
	"strings"
	"testing"
)

// Without labels, as from `docker compose logs --no-log-prefix`, only the preceding line tells whose panic it is.
func TestPanicWithoutALabelBelongsToThePrecedingNode(t *testing.T) {
	start := func(node string, second int) string {
		return fmt.Sprintf(`{"t":"2025-03-01T10:00:%02d.000000000Z","level":"info","node":%q,"topic":"node","msg":"starting"}`+"\n", second, node)
	}
	log := start("n1", 0) + start("n2", 1) + "panic: index out of range\n" + start("n2", 5)
	headline, _, _ := strings.Cut(executeOn(t, log, "--why"), "\n")
	if !strings.HasPrefix(headline, "n2 ") || !strings.Contains(headline, "panic: index out of range") {
		t.Errorf("--why begins with %q", headline)
	}
}
