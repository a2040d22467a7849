//go:build long

package main

import (
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/tests/cluster"
)

func TestSecondWipeIsRefusedUntilTheFirstIsHealed(t *testing.T) {
	instrumentNodes(t)
	data, ports := newFolder(t, 3)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	put(t, nodesOf(t, data)[0].HTTP, "a", "1")
	soon(t, []string{"wipe: n1; undo it with"}, "fault", "wipe", "n1", "--data", data) // the others have to answer
	want(t, exitFailure, []string{"risks permanent data loss", "only n3 would have the data of group", "fault heal", "--force"},
		"fault", "wipe", "n2", "--data", data)
	if n := nodesOf(t, data)[1]; n.State() != localcluster.Running {
		t.Errorf("n2 is %s after a wipe that was refused", n.State())
	}
	want(t, 0, []string{"n1 is running again"}, "fault", "heal", "--data", data)
	cluster.Eventually(t, "n1 to have its data again", func() error {
		if r := call(t, "fault", "wipe", "n2", "--data", data); r.code != 0 {
			return errors.New(r.stderr)
		}
		return nil
	})
	want(t, 0, []string{"n2 is running again"}, "fault", "heal", "--data", data)
	if got := read(t, nodesOf(t, data)[1].HTTP, "a"); got != "1" {
		t.Errorf("a is %q", got)
	}
	soon(t, []string{"pause: n"}, "fault", "pause", "leader", "2", "--data", data)
	want(t, 0, []string{"is running again"}, "fault", "heal", "--data", data)
	// A majority may be killed: that can be undone.
	want(t, 0, nil, "fault", "kill", "n1", "n2", "--data", data)
	want(t, exitFailure, []string{"n1 and n2 are not responding", "node start n1"}, "balance", "off", "--data", data)
	want(t, 0, []string{"n1 is running again", "n2 is running again"}, "fault", "heal", "--data", data)
	want(t, 0, nil, "fault", "kill-all", "--data", data)
	want(t, exitFailure, []string{"without checking that its data is replicated", "up --detach", "--force"},
		"fault", "wipe", "n1", "--data", data)
}

func TestHealStartsWhatADiskHasStopped(t *testing.T) {
	instrumentNodes(t)
	data, ports := newFolder(t, 3)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	for _, kind := range []string{"fail-fsync", "torn-write"} {
		want(t, 0, nil, "fault", kind, "n2", "--data", data)
		cluster.Eventually(t, "the end of n2", func() error {
			// Its disk fails at the next write, which may succeed or not.
			request, err := http.NewRequest(http.MethodPut, "http://"+nodesOf(t, data)[0].HTTP+"/v1/kv/a", strings.NewReader(kind))
			if err != nil {
				return err
			}
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				return err
			}
			response.Body.Close()
			if n := nodesOf(t, data)[1]; n.State() != localcluster.Dead {
				return errors.New("it runs")
			}
			return nil
		})
		want(t, 0, []string{"n2 is running again"}, "fault", "heal", "--data", data)
	}
}

// Scripts for earlier releases heal over HTTP, and then start the nodes themselves.
func TestNodesReviveOnlyAfterTheyHaveKilled(t *testing.T) {
	instrumentNodes(t)
	data, ports := newFolder(t, 3)
	want(t, 0, []string{`"redis_url"`}, append([]string{"up", "--detach", "--json", "--data", data}, ports...)...)
	ask := func(method string, body any, state localcluster.State) {
		t.Helper()
		q := nodeclient.Question{Addr: nodesOf(t, data)[0].HTTP, Method: method, Path: "/v1/faults", Body: body}
		if err := q.Into(t.Context(), nil); err != nil {
			t.Fatalf("%s /v1/faults: %v", method, err)
		}
		// n3 may be a child of this process, whose State is Running until a goroutine has reaped it. Its port tells at once.
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", nodesOf(t, data)[2].Redis)
		if err == nil {
			conn.Close()
		}
		if (err == nil) != (state == localcluster.Running) {
			t.Fatalf("after %s /v1/faults n3 should be %s, but a dial returns: %v", method, state, err)
		}
	}
	for range 2 {
		want(t, 0, nil, "fault", "kill", "n3", "--data", data)
		ask(http.MethodDelete, nil, localcluster.Dead)
		want(t, 0, nil, "node", "start", "n3", "--data", data)
		ask(http.MethodPost, map[string]string{"fault": "kill n3"}, localcluster.Dead)
		ask(http.MethodDelete, nil, localcluster.Running)
	}
}

func TestHealStartsOnlyTheNodesOfFaults(t *testing.T) {
	instrumentNodes(t)
	data, ports := newFolder(t, 3)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	for _, step := range [][2]string{
		{"fault kill n3", ""}, {"fault kill n3 --for 1ms", "n3: another injected fault is keeping the node down"},
		{"fault list", "kill n3"},
		{"up --detach", ""}, {"fault list", "no active faults"},
		{"fault crash-at migration-freeze", ""}, {"node kill n3", ""}, {"fault heal", "healed: crash-at"},
		{"fault kill-all", ""}, {"fault heal", "n2 is running again"}, {"node kill n3", "n3 is not running"},
	} {
		want(t, 0, step[1:], append(strings.Fields(step[0]), "--data", data)...)
	}
}

func TestNodeIsKilledByRoleAndNamedByHeal(t *testing.T) {
	instrumentNodes(t)
	data, ports := newFolder(t, 3)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	want(t, 0, nil, "balance", "off", "--data", data)
	want(t, 0, nil, "leader", "move", "--group", "1", "--to", "n2", "--data", data)
	want(t, exitFailure, []string{"voters stands for n1, n2 and n3"}, "node", "kill", "voters", "--data", data)
	for _, noRole := range []string{"NODE", "n1 for 5s", "leader for 5s", "leader(1) for 5s"} {
		want(t, exitFailure, []string{noRole}, "node", "kill", noRole, "--data", data)
	}
	want(t, 0, []string{"n2 killed"}, "node", "kill", "leader", "--data", data)
	for _, action := range []string{"start", "resume"} {
		want(t, exitFailure, []string{"only a running node has a role", "node list"}, "node", action, "leader", "--data", data)
	}
	want(t, 0, []string{"no faults to heal\nn2 is not running: start it with", "node start n2"}, "fault", "heal", "--data", data)
	want(t, 0, []string{`"down":["n2"]`}, "fault", "heal", "--json", "--data", data)
}
