package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRunRefusesBeforeStarting(t *testing.T) {
	file := filepath.Join(t.TempDir(), "my.scenario")
	if err := os.WriteFile(file, []byte("GET x\nsequence resets for 1s\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	want(t, exitMisuse, []string{"see --list"}, "run")
	want(t, exitUndecided, []string{"did you mean figure-8"}, "run", "stale-leader", "figure8")
	want(t, exitUndecided, []string{"no such file"}, "run", "missing.scenario")
	want(t, exitUndecided, []string{"my.scenario:2", "add --sim"}, "run", file)
	want(t, exitUndecided, []string{"add --sim"}, "run", "--unsafe=lying-disk", "pre-vote")
	want(t, exitUndecided, []string{"no such file"}, "run", "--junit", filepath.Join(file+".d", "report.xml"), "pre-vote")
	want(t, 0, []string{"lost-reply", "no-sessions"}, "run", "--list")
	want(t, 0, []string{"# A deposed leader", "isolate $old"}, "run", "--print", "stale-leader")
}

func TestFailedRunLeavesNoGreenReport(t *testing.T) {
	t.Chdir(t.TempDir())
	const green, text = `<testsuites><testsuite tests="1" failures="0" errors="0"/></testsuites>`, "wait until\n"
	writeConfig(t, "bad.scenario", text)
	for _, line := range []string{"bad.scenario", "missing.scenario", "--seeds=0 pre-vote", "--no-such-flag pre-vote", "--timeout=soon"} {
		writeConfig(t, "report", green)
		r := call(t, append(strings.Fields("run "+line), "--junit", "report")...)
		if report, err := os.ReadFile("report"); r.code == 0 || err != nil || !strings.Contains(string(report), `errors="1"`) {
			t.Errorf("run %s: %+v, %v: %s", line, r, err, report)
		}
	}

	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	run(ctx, []string{"run", "pre-vote", "--junit", "report"}, io.Discard, io.Discard)
	if report, err := os.ReadFile("report"); err != nil || !strings.Contains(string(report), `<error message="interrupted`) {
		t.Errorf("an interrupted run: %v: %s", err, report)
	}

	want(t, exitMisuse, nil, "run", "--junit", "bad.scenario")
	if kept, err := os.ReadFile("bad.scenario"); err != nil || string(kept) != text {
		t.Errorf("the scenario was replaced: %v: %s", err, kept)
	}
}
