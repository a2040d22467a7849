//go:build long

package main

import (
	"strings"
	"testing"
)

func TestMessagesNameTheClusterState(t *testing.T) {
	data, ports := newFolder(t, 3)
	on := func(line string) []string { return append(strings.Fields(line), "--data", data) }
	says := func(line string, texts ...string) {
		t.Run(line, func(t *testing.T) { want(t, 0, texts, on(line)...) })
	}
	r := want(t, 0, nil, append(on("up --detach --ui-port 8100"), ports...)...)
	if !strings.Contains(r.stdout, "--ui-port has no effect with --detach") {
		t.Errorf("up ignores --ui-port silently: %+v", r)
	}
	says("node health", "is alive", "--ready")

	want(t, 0, nil, on("balance off")...)
	want(t, 0, nil, on("node pause n3")...)
	says("status", "n3  is paused", "node resume n3")
	want(t, 0, nil, on("node resume n3")...)
	want(t, 0, nil, on("node drain n3 --force")...)
	says("status", ", draining")

	want(t, 0, nil, on("fault isolate n1")...)
	want(t, 0, nil, on("fault isolate n2")...)
	// A deadline in the context would replace the client's own timeout.
	var out strings.Builder
	code := run(t.Context(), on("get a"), &out, &out)
	if code != exitFailure || !strings.Contains(out.String(), "raftkv: get timed out and had no effect. Nothing can be written or read") {
		t.Errorf("get without a majority: exit code %d\n%s", code, &out)
	}
}
