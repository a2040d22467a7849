package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// An alert has the error of its first probe. A closed connection explains that probe, but not those of the next seconds.
func TestClosedConnectionAloneIsNoFailedLink(t *testing.T) {
	line := func(second int, node, fields string) string {
		return fmt.Sprintf(`{"t":"2026-12-20T05:21:%02d.000000001Z","level":"info","node":%q,"topic":"replication",%s}`+"\n",
			second, node, fields)
	}
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		failure string
		seconds int // for which probes fail after the alert
		link    bool
	}{
		{"EOF", 0, false}, {"read: connection reset by peer", 0, true}, // a lossy link causes resets too
		{"EOF", 20, true}, {"context deadline exceeded", 0, true},
	} {
		alert := line(10, "n1", `"msg":"a node does not answer","peer":"n2","error":"127.0.0.1:9012: `+c.failure+`","for":"3s"`) +
			line(13+c.seconds, "n1", fmt.Sprintf(`"msg":"the node answers again","peer":"n2","for":"%ds"`, 3+c.seconds))
		for node, lines := range map[string]string{"n1": alert, "n2": "", "n3": ""} {
			log := line(0, node, `"msg":"first"`) + lines + line(59, node, `"msg":"last"`)
			if err := os.WriteFile(node+".jsonl", []byte(log), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if out := execute(t, "--why n1.jsonl n2.jsonl n3.jsonl"); strings.Contains(out, "the link between n1 and n2") != c.link {
			t.Errorf("%+v: %s", c, out)
		}
	}
}
