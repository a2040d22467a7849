package localcluster_test

import (
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/logline"
	"raftkv/tests/cluster"
)

func TestWhichExitsAFaultExplains(t *testing.T) {
	const hung = "raftkv: the disk has not answered for 5s\n"
	const closing = "raftkv: shutdown timed out: node n1 could not be closed within 10s\n"
	for _, c := range []struct {
		exit localcluster.Exit
		want string
	}{
		{localcluster.Exit{Requested: true}, ""},
		{localcluster.Exit{Output: "raftkv: a warning\nnode n1" + logline.ConsoleRuns + "\n"}, "no reason"},
		{localcluster.Exit{Requested: true, Output: "node n1 runs\npanic: a bug\n\ngoroutine 1\n"}, "panic: a bug"},
		{localcluster.Exit{Output: "panic: injected fault\n"}, "panic: injected fault"},
		{localcluster.Exit{Output: "SIGSEGV: segmentation violation\nPC=0x1\n"}, "SIGSEGV: segmentation violation"},
		{localcluster.Exit{Output: logline.ConsoleInjected + "\n"}, ""},
		{localcluster.Exit{Output: "raftkv: not a panic: injected fault: sync\n"}, ""},
		{localcluster.Exit{Output: "raftkv: the log has a hole\n", SinceResume: time.Second}, "the log has a hole"},
		{localcluster.Exit{Output: hung}, "the disk has not answered"},
		{localcluster.Exit{Output: hung, SinceResume: time.Second}, ""},
		{localcluster.Exit{Output: hung, Log: []byte(`{"fault":"hang-fsync n1"}`)}, ""},
		{localcluster.Exit{Output: closing, SinceResume: time.Second}, ""},
		{localcluster.Exit{Output: closing, SinceResume: time.Minute}, "could not be closed"},
	} {
		if got := c.exit.Unexplained(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: %q, want %q", c.exit, got, c.want)
		}
	}
}

func TestNothingHidesADeath(t *testing.T) {
	c := newCluster(t, 4)
	for id, hide := range map[string]func(id string) error{
		"n1": c.Kill,
		"n2": func(id string) error { start(t, c, id); return nil },
		"n3": func(id string) error { err := c.Wipe(id, false); start(t, c, id); return err },
		"n4": c.Forget,
	} {
		start(t, c, id)
		before, err := c.Deaths()
		if err := errors.Join(err, c.Kill(id)); err != nil { // no death, and no excuse for the next process
			t.Fatal(err)
		}
		start(t, c, id)
		n := at(t, c, id)
		if err := syscall.Kill(n.PID, syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		cluster.Eventually(t, "its end", func() error {
			if n.State() != localcluster.Dead {
				return errors.New("it runs")
			}
			return nil
		})
		if err := hide(id); err != nil {
			t.Fatal(err)
		}
		after, err := c.Deaths()
		if err != nil || len(after) != len(before)+1 || !slices.ContainsFunc(after, func(d localcluster.Death) bool { return d.PID == n.PID }) {
			t.Errorf("%s: %v, then %v: %v", id, before, after, err)
		}
	}
}
