package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"raftkv/kv/verify/loadgen"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

func TestBenchCallsATargetSlowOnlyIfItMissesTheRate(t *testing.T) {
	for unsent, slow := range map[int64]bool{0: false, 2: false, 500: true} {
		var out strings.Builder
		err := printBench(&out, &loadgen.Result{All: loadgen.Summary{Count: 20_000}, Unsent: unsent}, logWork{})
		if err != nil || strings.Contains(out.String(), "slower than --rate") != slow {
			t.Errorf("%d unsent: %v\n%s", unsent, err, &out)
		}
	}
}

func TestBenchFindsItsClusterAndLeavesNoKeys(t *testing.T) {
	data, ports := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	put(t, nodesOf(t, data)[0].HTTP, "key:000000000001", "mine")
	bench := []string{"bench", "--data", data, "--requests=100", "--warmup=0s", "--clients=4", "--keys=500"}
	for _, run := range []struct {
		flag, says string
		left       int64
	}{{"--quiet=false", "are deleted afterwards", 1}, {"--keep", "are left there", 501}, {"--fill=false", "are left there", 501}} {
		want(t, 0, []string{"loading " + nodesOf(t, data)[0].Redis + " with 500 keys", run.says}, append(bench, run.flag)...)
		var status wire.Status
		if err := json.Unmarshal([]byte(want(t, 0, nil, "status", "--json", "--data", data).stdout), &status); err != nil {
			t.Fatal(err)
		}
		keys := int64(0)
		for _, g := range status.Groups {
			keys += g.Keys
		}
		if keys != run.left {
			t.Errorf("after bench %s there are %d keys, want %d", run.flag, keys, run.left)
		}
	}
	const slower = "groups share this machine"
	if r := want(t, 0, nil, bench...); strings.Contains(r.stderr, slower) {
		t.Errorf("of one group it says: %s", r.stderr)
	}
	want(t, 0, nil, "group", "add", "--yes", "--data", data)
	want(t, 0, []string{"2 " + slower, "--groups 1"}, bench...)
	// RAFTKV_ADDR names HTTP ports, for all other commands.
	want(t, 0, []string{"loading " + nodesOf(t, data)[0].Redis + " with 5 keys"}, "bench", "--addr", nodesOf(t, data)[0].HTTP, "--requests=10", "--warmup=0s", "--clients=1", "--keys=5")
	want(t, 0, nil, "down", "--data", data)
	want(t, exitFailure, []string{"cluster unavailable"}, bench...)
}

func TestBenchEndsWithTheWorkOfTheLogs(t *testing.T) {
	data, ports := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	node := nodesOf(t, data)[0]
	// Filling and cleaning have larger batches than one client's single writes, and must not count.
	bench := []string{"bench", "--requests=100", "--warmup=0s", "--clients=1", "--keys=500", "--reads=0"}
	want(t, 0, []string{"\n1.0 commands per log entry; an fsync took "}, append(bench, "--data", data)...)
	for addr, known := range map[string]bool{node.HTTP: true, node.Redis: false} {
		var got struct {
			Commands *float64 `json:"commands_per_entry"`
			Fsync    *float64 `json:"fsync_mean_ms"`
		}
		r := want(t, 0, nil, append(bench, "--json", "--addr", addr)...)
		if err := json.Unmarshal([]byte(r.stdout), &got); err != nil || (got.Commands != nil) != known || (got.Fsync != nil) != known {
			t.Errorf("at %s: %v: %s", addr, err, r.stdout)
		}
	}
	if r := want(t, 0, nil, append(bench, "--reads=1", "--data", data)...); strings.Contains(r.stdout, "log entry") {
		t.Errorf("without writes it says: %s", r.stdout)
	}
}

func TestLogWorkLeavesOutTheControllerAndRestartedNodes(t *testing.T) {
	reading := func(n int) *logWork {
		return parseLogWork(fmt.Sprintf(`# TYPE raftkv_entry_commands histogram
raftkv_entry_commands_bucket{group="1",node="n1",le="+Inf"} %[1]d
raftkv_entry_commands_sum{group="0",node="n1"} %[1]d
raftkv_entry_commands_count{group="0",node="n1"} %[1]d
raftkv_entry_commands_sum{group="10",node="n1"} %[1]de+01
raftkv_entry_commands_count{group="10",node="n1"} %[1]d
raftkv_log_fsync_seconds_sum{group="10",node="n1"} %[1]d
raftkv_log_fsync_seconds_count{group="10",node="n1"} %[1]d000
`, n))
	}
	var got logWork
	got.addGrowth(reading(1), reading(3))
	got.addGrowth(reading(9), reading(1))
	got.addGrowth(nil, reading(5))
	if want := (logWork{entries: 2, commands: 20, fsyncs: 2000, fsyncSeconds: 2}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// Bench tells from each other why it could measure nothing, and fails.
func TestWhyBenchMeasuresNothing(t *testing.T) {
	t.Setenv(passwordVariable, "wrong")
	release := make(chan struct{})
	for _, test := range []struct{ what, addr, says string }{
		{"a closed port", "127.0.0.1:" + itoa(cluster.FreePorts(t, 1)), "is the cluster running"},
		{"a port that hangs up, as one with TLS", listen(t, func(net.Conn) {}), "needs TLS (--tls-ca FILE)"},
		{"a wrong password", listen(t, func(c net.Conn) { io.WriteString(c, "-WRONGPASS invalid password\r\n") }), "set " + passwordVariable},
		{"a node that hangs", listen(t, func(net.Conn) { <-release }), "timeout"},
		{"a node that refuses all", listen(t, refuseAll), "no request succeeded"},
	} {
		t.Run(test.what, func(t *testing.T) {
			want(t, exitFailure, []string{test.says}, "bench", "--addr", test.addr, "--fill=false", "--duration=10ms", "--warmup=0s", "--clients=1", "--quiet")
		})
	}
	close(release)
}

// refuseAll lets somebody log in, and does nothing of what follows.
func refuseAll(c net.Conn) {
	for answer := "+OK\r\n"; ; answer = "-ERR no\r\n" {
		if _, err := io.WriteString(c, answer); err != nil {
			return
		}
		if _, err := c.Read(make([]byte, 4096)); err != nil {
			return
		}
	}
}
