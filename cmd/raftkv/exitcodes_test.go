package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/admin/operate"
	"raftkv/tests/cluster"
)

func TestEmptyAndIgnoredArgumentsAreMisuse(t *testing.T) {
	t.Setenv("RAFTKV_DATA", t.TempDir())
	t.Chdir(t.TempDir())
	for _, line := range []string{
		"backup f --at=", "backup f --before=", "restore f --keys=", "fault heal ", "help nosuch", "help node nosuch",
		"check --history=h --report=r", "dump log --diff --json a b",
	} {
		want(t, exitMisuse, []string{"--help' for usage"}, strings.Split(line, " ")...)
	}
}

func TestCertKeepsOnlyACertificateThatFits(t *testing.T) {
	t.Chdir(t.TempDir())
	want(t, exitFailure, []string{"has no CA"}, "cert", "--renew", "127.0.0.1")
	want(t, 0, []string{"made the authority"}, "cert", "127.0.0.1,*.example.com")
	want(t, 0, []string{"already"}, "cert", "127.0.0.1,*.example.com")
	want(t, exitFailure, []string{"not valid for localhost"}, "cert", "127.0.0.1,localhost")
	want(t, exitFailure, []string{"--program"}, "cert", "--program", "127.0.0.1")
	if err := errors.Join(os.Remove("certs/ca.crt"), os.Remove("certs/ca.key")); err != nil {
		t.Fatal(err)
	}
	want(t, exitFailure, []string{"another CA"}, "cert", "127.0.0.1")
}

func TestCommandsFailIfTheirWorkIsNotDone(t *testing.T) {
	data, ports := newFolder(t, 1)
	t.Setenv("RAFTKV_DATA", data)
	want(t, 0, nil, append([]string{"up", "--detach", "--groups=2"}, ports...)...)
	fails := func(text string, args ...string) {
		t.Helper()
		want(t, exitFailure, []string{text}, args...)
	}
	n, err := openData(t, data).Node("n1")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "file")
	want(t, 0, nil, "set", "user:1", "ada")
	want(t, 0, nil, "backup", file)
	t.Run("backup", func(t *testing.T) {
		want(t, exitFailure, []string{"no key matches"}, "backup", file, "--keys=users:*")
		want(t, exitFailure, []string{"no key matches"}, "backup", file, "--keys=users:*", "--format=resp")
		want(t, 0, []string{"whole: 1 key"}, "backup", "verify", file)
	})
	t.Run("restore", func(t *testing.T) {
		want(t, exitFailure, []string{"no key in the file matches"}, "restore", file, "--keys=users:*")
		want(t, 0, nil, "restore", file, "--keys=user:*") // the key has this value already
	})
	t.Run("hot", func(t *testing.T) { want(t, 0, []string{`"nodes":[{`}, "hot", "keys", "--json") })
	t.Run("delay of a lost reply", func(t *testing.T) {
		want(t, 0, nil, "fault", "delay-reply", "1s")
		defer want(t, 0, nil, "fault", "heal")
		for kind, command := range map[string]string{"lose-reply": "INCR", "lose-request": "DECR"} {
			want(t, 0, nil, "fault", kind, "once")
			if reply, err := cluster.DoAt(n.Standalone, command, "n"); err == nil {
				t.Fatal("the reply was not lost:", reply)
			}
			if err := operate.Await(t.Context(), 5*time.Second, "the miss in the log", func(context.Context) (bool, error) {
				log, err := os.ReadFile(filepath.Join(n.Dir, "log/node.jsonl"))
				return strings.Contains(string(log), command+" (lost its connection first)"), err
			}); err != nil {
				t.Fatal(err)
			}
		}
	})
	fails("running without a password", "up", "--detach", "--password=secret")
	fails("a different --standalone-port", "up", "--detach", fmt.Sprint("--standalone-port=", cluster.FreePorts(t, 1)))
	fails("no such file", "elect", "x", "--", "./typo")
	want(t, exitUndecided, []string{"not saved"}, "check", "--for=300ms", "--faults=none", "--workloads=counter", "--out", t.TempDir(),
		"--report", filepath.Join(file, "run.html"))

	if reply, err := cluster.DoAt(n.Standalone, "MOVE", "user:1", "1"); err != nil || reply.Int != 1 {
		t.Fatal(reply, err)
	}
	fails("refuses SELECT", "compare", n.Redis, n.Standalone)

	want(t, 0, nil, "down")
	fails("nothing was compared", "dump", "log", "--diff", filepath.Join(n.Dir, "groups/1"), filepath.Join(n.Dir, "groups/2"))
	fails("no node has log entry", "recover", "--data", n.Dir, "--skip-entry=1:4711:0a1b2c3d", "--yes")
	t.Setenv("RAFTKV_DATA", n.Dir)
	writeConfig(t, file, "id: n2\n")
	fails("belongs to node n1", "config", "check", file)
}

func TestInterruptedDemoHasNotPassed(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if code := run(ctx, []string{"demo", "--pace=auto"}, io.Discard, io.Discard); code != exitFailure {
		t.Errorf("exit code %d", code)
	}
}

func TestReportWithoutLogsAndStatusFails(t *testing.T) {
	t.Chdir(t.TempDir())
	want(t, exitFailure, []string{"no logs or cluster status"}, "report", "--addr", listen(t, func(net.Conn) {}))
}

func TestSimWithoutANamedFaultHasNoVerdict(t *testing.T) {
	t.Chdir(t.TempDir())
	want(t, exitUndecided, []string{"no seed schedules any"}, "sim", "--faults=eviction", "--workloads=expiry")
}

func TestBenchFailsIfMostRequestsDo(t *testing.T) {
	addr := listen(t, func(c net.Conn) {
		io.WriteString(c, "-ERR This instance has cluster support disabled\r\n")
		c.Read(make([]byte, 4096))
		refuseAll(c)
	})
	want(t, exitFailure, []string{"most requests failed"},
		"bench", "--addr", addr, "--fill=false", "--reads=0", "--requests=20", "--warmup=0s", "--clients=1", "--quiet")
}

type failingWriter struct{ err error }

func (w failingWriter) Write([]byte) (int, error) { return 0, w.err }

func TestLostOutputFails(t *testing.T) {
	for cause, wanted := range map[error]int{syscall.ENOSPC: exitFailure, syscall.EPIPE: 0} {
		for _, line := range []string{"version", "help all"} {
			var stderr strings.Builder
			code := run(t.Context(), strings.Fields(line), failingWriter{cause}, &stderr)
			if code != wanted || (stderr.Len() == 0) != (wanted == 0) {
				t.Errorf("%s with %v: exit code %d, %q", line, cause, code, stderr.String())
			}
		}
	}
}

func TestHealFailsOnlyForANodeThatHangsWithTheFault(t *testing.T) {
	n3 := httptest.NewUnstartedServer(nil) // it listens and never accepts, like a paused process
	defer n3.Close()
	n1 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			io.WriteString(w, `{"healed":["slow-fsync n2 1s"]}`)
			return
		}
		fmt.Fprintf(w, `{"nodes":[{"id":"n3","state":"unreachable","http":%q}]}`, n3.Listener.Addr())
	}))
	defer n1.Close()
	addr := "--addr=" + n1.Listener.Addr().String()
	want(t, exitFailure, []string{"n3 is not responding"}, "fault", "heal", addr)
	want(t, 0, nil, "fault", "heal", "slow-fsync", "n2", addr)
	n3.Close()
	want(t, 0, nil, "fault", "heal", addr)
}
