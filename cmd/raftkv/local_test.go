package main

import (
	"net"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/humanize"
)

func TestNodeStartSaysThatItsPortIsTaken(t *testing.T) {
	data, ports := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	want(t, 0, nil, "node", "kill", "n1", "--data", data)
	l, err := net.Listen("tcp", nodesOf(t, data)[0].HTTP)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	want(t, exitFailure, []string{"uses port", "nothing was started", "stop the process that uses them"},
		"node", "start", "n1", "--data", data)
	wantAll(t, data, localcluster.Dead)
}

func TestDownWithoutCluster(t *testing.T) {
	r := want(t, exitFailure, []string{"no cluster found", "--data"}, "down", "--data", t.TempDir())
	if strings.Contains(r.stderr, "raftkv up") {
		t.Errorf("down advises starting a cluster: %s", r.stderr)
	}
}

func TestUpAdvisesRestartOnlyAfterFailure(t *testing.T) {
	for reason, advised := range map[string]bool{"exit code 0": false, "signal: killed": true} {
		var out strings.Builder
		clock := humanize.NewClock(time.Now())
		new(upOptions).report(&out, clock, localcluster.Event{Node: localcluster.Node{ID: "n1"}, Change: localcluster.Ended, Reason: reason})
		if strings.Contains(out.String(), "restart it") != advised {
			t.Errorf("after %q: %s", reason, &out)
		}
	}
}
