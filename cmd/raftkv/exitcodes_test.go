package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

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
	want(t, 0, nil, "cert", "127.0.0.1,*.example.com")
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
	want(t, 0, []string{"warning: no key of the file matches"}, "restore", file, "--keys=users:*")
	fails("runs without a password", "up", "--detach", "--password=secret")
	fails("another --standalone-port", "up", "--detach", fmt.Sprint("--standalone-port=", cluster.FreePorts(t, 1)))
	fails("no such file", "elect", "x", "--", "./typo")
	want(t, exitUndecided, []string{"not saved"}, "check", "--for=300ms", "--faults=none", "--workloads=counter", "--out", t.TempDir(),
		"--report", filepath.Join(file, "run.html"))

	if reply, err := cluster.DoAt(n.Standalone, "MOVE", "user:1", "1"); err != nil || reply.Int != 1 {
		t.Fatal(reply, err)
	}
	fails("refuses SELECT", "compare", n.Redis, n.Standalone)

	want(t, 0, nil, "down")
	fails("no node has the entry", "recover", "--data", n.Dir, "--skip-entry=1:4711:0a1b2c3d", "--yes")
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
