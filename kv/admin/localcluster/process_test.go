package localcluster_test

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
)

func TestStartStopAndResume(t *testing.T) {
	c := newCluster(t, 3)
	processes := start(t, c, "n1", "n2", "n3")
	if err := c.WaitReady(deadline(t), processes); err != nil {
		t.Fatal(err)
	}
	wantArgument(t, c, "n1", "--bootstrap")
	wantArgument(t, c, "n2", "--join="+at(t, c, "n1").Peer)
	if _, err := c.Start("n2"); err == nil || !strings.Contains(err.Error(), "running already") {
		t.Errorf("starting a node twice: %v", err)
	}
	if n, err := c.Stop(grace); n != 3 || err != nil {
		t.Fatalf("stopped %d: %v", n, err)
	}
	for _, p := range processes {
		if err := p.Err(); err != nil {
			t.Errorf("%s did not end in order: %v", p.Node.ID, err)
		}
	}
	if n, err := c.Stop(grace); n != 0 || err != nil {
		t.Errorf("stopped %d once more: %v", n, err)
	}

	// Another process resumes the folder.
	c = openCluster(t, c.Dir())
	start(t, c, "n1", "n2", "n3")
	for _, a := range invocationOf(t, c, "n1").Args {
		if a == "--bootstrap" || strings.HasPrefix(a, "--redis=") {
			t.Errorf("a folder with data was started with %s", a)
		}
	}
}

func TestKillPauseResume(t *testing.T) {
	c := newCluster(t, 1)
	p := start(t, c, "n1")[0]
	for range 2 { // each is idempotent
		if err := c.Pause("n1"); err != nil {
			t.Fatal(err)
		}
		wantState(t, c, "n1", localcluster.Paused)
	}
	for range 2 {
		if err := c.Resume("n1"); err != nil {
			t.Fatal(err)
		}
		wantState(t, c, "n1", localcluster.Running)
	}
	for range 2 {
		if err := c.Kill("n1"); err != nil {
			t.Fatal(err)
		}
		wantState(t, c, "n1", localcluster.Dead)
	}
	if err := p.Err(); err == nil || !strings.Contains(err.Error(), "killed") {
		t.Errorf("killed, but ended with %v", err)
	}
	if err := c.Pause("n1"); !errors.Is(err, localcluster.ErrNotRunning) {
		t.Errorf("pausing a dead node: %v", err)
	}
	if err := c.Resume("n1"); !errors.Is(err, localcluster.ErrNotRunning) {
		t.Errorf("resuming a dead node: %v", err)
	}
	start(t, c, "n1")
	wantState(t, c, "n1", localcluster.Running)
	if err := c.Kill("n9"); err == nil || !strings.Contains(err.Error(), "nodes: n1") {
		t.Errorf("killing an unknown node: %v", err)
	}
}

func TestStopEndsPausedNodesInOrder(t *testing.T) {
	c := newCluster(t, 1)
	p := start(t, c, "n1")[0]
	if err := c.Pause("n1"); err != nil {
		t.Fatal(err)
	}
	if n, err := c.Stop(grace); n != 1 || err != nil {
		t.Fatalf("stopped %d: %v", n, err)
	}
	if err := p.Err(); err != nil {
		t.Errorf("ended with %v", err)
	}
}

func TestStopKillsWhatDoesNotListen(t *testing.T) {
	c := newCluster(t, 1, "--behave=deaf")
	start(t, c, "n1")
	if n, err := c.Stop(300 * time.Millisecond); n != 1 || err == nil || !strings.Contains(err.Error(), "was killed") {
		t.Errorf("stopped %d: %v", n, err)
	}
	wantState(t, c, "n1", localcluster.Dead)
}

func TestPidsOfOthersAreNotBelieved(t *testing.T) {
	c := newCluster(t, 1)
	n := at(t, c, "n1")
	for name, pid := range map[string]int{
		"none": 0, "this test": os.Getpid(), "another program": sleeper(t),
		"a folder whose name only begins alike": sleeper(t, "--data="+n.Dir+"0"),
	} {
		if n.PID = pid; n.State() != localcluster.Dead {
			t.Errorf("%s: taken for n1", name)
		}
	}

	// After a reboot, the pid that is written down is somebody else's.
	start(t, c, "n1")
	if err := c.Kill("n1"); err != nil {
		t.Fatal(err)
	}
	stranger := sleeper(t)
	rewritePID(t, c, at(t, c, "n1").PID, stranger)
	if err := c.Kill("n1"); err != nil {
		t.Error(err)
	}
	if n, err := c.Stop(grace); n != 0 || err != nil {
		t.Errorf("stopped %d: %v", n, err)
	}
	if err := syscall.Kill(stranger, 0); err != nil {
		t.Errorf("the other program was hit: %v", err)
	}
	start(t, c, "n1")
}

func TestNodesAreInSessionsOfTheirOwn(t *testing.T) {
	c := newCluster(t, 1)
	pid := start(t, c, "n1")[0].Node.PID
	// A terminal's Ctrl-C goes to a process group.
	if group, err := syscall.Getpgid(pid); err != nil || group != pid {
		t.Errorf("pid %d is of process group %d: %v", pid, group, err)
	}
}

func TestEnvironmentOfNodes(t *testing.T) {
	t.Setenv("RAFTKV_BOOTSTRAP", "true") // a flag of this command, not of nodes
	c := newCluster(t, 1)
	if err := c.Require("RAFTKV_PASSWORD"); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Start("n1"); err == nil || !strings.Contains(err.Error(), "RAFTKV_PASSWORD") {
		t.Fatalf("started without the password: %v", err)
	}
	wantState(t, c, "n1", localcluster.Dead)
	c = openCluster(t, c.Dir(), "RAFTKV_PASSWORD=secret")
	start(t, c, "n1")
	env := invocationOf(t, c, "n1").Env
	if !slices.Contains(env, "RAFTKV_PASSWORD=secret") || slices.Contains(env, "RAFTKV_BOOTSTRAP=true") {
		t.Errorf("environment of a node: %q", env)
	}
	// The only node has the machine to itself.
	if want := "GOMAXPROCS=" + itoa(runtime.NumCPU()); os.Getenv("GOMAXPROCS") == "" && !slices.Contains(env, want) {
		t.Errorf("environment of a node: %q, want %s", env, want)
	}
	if slices.Contains(env, "RAFTKV_SCHEDULING=batch") {
		t.Errorf("the only node is told to share: %q", env)
	}
}

func TestNodesShareTheProcessors(t *testing.T) {
	t.Setenv("GOMAXPROCS", "") // as if it were not set
	os.Unsetenv("GOMAXPROCS")
	c := newCluster(t, 3)
	start(t, c, "n1")
	want := "GOMAXPROCS=" + itoa((runtime.NumCPU()+2)/3)
	if env := invocationOf(t, c, "n1").Env; !slices.Contains(env, want) || !slices.Contains(env, "RAFTKV_SCHEDULING=batch") {
		t.Errorf("environment of one of three nodes: %q, want %s and to be scheduled as batch", env, want)
	} else if hurry := "RAFTKV_HURRY_PROCESSORS=" + itoa(runtime.NumCPU()); !slices.Contains(env, hurry) {
		t.Errorf("environment of one of three nodes: %q, want %s", env, hurry)
	}
	c = openCluster(t, c.Dir(), "RAFTKV_SCHEDULING=normal")
	start(t, c, "n2")
	env := invocationOf(t, c, "n2").Env
	if slices.Contains(env, "RAFTKV_SCHEDULING=batch") || !slices.Contains(env, "RAFTKV_SCHEDULING=normal") {
		t.Errorf("environment of a node whose user says how it is scheduled: %q", env)
	}
}
