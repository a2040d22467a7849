package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/platform/sanitize"
	"raftkv/tests/cluster"
	"raftkv/tests/long"
)

// The exit code is the command's, whatever it leaves running.
func TestLockEndsAsItsCommand(t *testing.T) {
	data, ports := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	want(t, 0, nil, "lock", "--data", data, "job", "--", "sh", "-c", "sleep 3 & exit 0")
	want(t, 3, nil, "lock", "--data", data, "job", "--", "sh", "-c", "sleep 3 & exit 3")
}

// Commands get the files that raftkv has, not pipes to it: what they leave running may write there.
func TestCommandsGetTheOutputItself(t *testing.T) {
	if got := rawWriter(&lineByLine{to: sanitize.Writer{To: os.Stderr}}); got != os.Stderr {
		t.Errorf("they get a %T", got)
	}
}

// When a lock is lost nothing goes on that its command has begun, though it ignores SIGTERM.
func TestLostLockEndsAllThatItsCommandBegan(t *testing.T) {
	data, ports := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	file := filepath.Join(t.TempDir(), "pid")
	script := `sh -c 'trap "" TERM; echo $$ > ` + file + `; while :; do sleep 0.1; done' > /dev/null 2>&1 & wait`
	ended := make(chan result, 1)
	go func() { ended <- call(t, "lock", "--ttl=5s", "--data", data, "job", "--", "sh", "-c", script) }()
	var process int
	cluster.Eventually(t, "the command has begun another", func() error {
		text, err := os.ReadFile(file)
		if err == nil {
			process, err = strconv.Atoi(strings.TrimSpace(string(text)))
		}
		return err
	})
	t.Cleanup(func() { _ = syscall.Kill(process, syscall.SIGKILL) })
	want(t, 0, nil, "node", "kill", "n1", "--data", data)
	if r := <-ended; r.code != exitFailure || !strings.Contains(r.stderr, "the lock job was lost, and the command was ended") {
		t.Errorf("it ends with %+v", r)
	}
	cluster.Eventually(t, "what the command has begun is dead", func() error {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", process)) // only Linux has it, where an orphan may stay a zombie
		if syscall.Kill(process, 0) != nil || strings.Contains(string(stat), ") Z ") {
			return nil
		}
		return fmt.Errorf("it goes on: %s", stat)
	})
}

func TestLockTellsAnOutageFromAHolder(t *testing.T) {
	data, ports := newFolder(t, 3)
	want(t, 0, nil, append([]string{"up", "--detach", "--groups=1", "--data", data}, ports...)...)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, flag := range []string{"--try", "--wait=1ms", "--wait=1s"} { // the outer command is the holder
		want(t, exitLocked, []string{"another client holds the lock"},
			"lock", "--data", data, "job", "--", self, "lock", "--data", data, flag, "job", "--", "true")
	}
	want(t, 0, nil, "node", "kill", "n1", "--data", data)
	want(t, 0, nil, "node", "kill", "n2", "--data", data)
	want(t, exitFailure, []string{"unavailable"}, "lock", "--data", data, "--wait=1s", "job", "--", "true")
	if long.Run {
		want(t, exitFailure, []string{"unavailable"}, "lock", "--data", data, "--try", "job", "--", "true")
	}
}

// Finding a node is slow while others hang, so that time counts toward --wait.
func TestLockWaitIncludesTheSearchForANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := lockOptions{wait: 3 * time.Second, began: time.Now()}
		for _, left := range []time.Duration{3 * time.Second, time.Second, time.Nanosecond} { // 0 would mean for ever
			if got := o.remaining(); got != left {
				t.Errorf("after %v, %v remain", time.Since(o.began), got)
			}
			time.Sleep(2 * time.Second)
		}
		o.wait = 0
		if o.remaining() != 0 {
			t.Errorf("without --wait, %v remain", o.remaining())
		}
	})
}

func TestLockWarnsOfTakenFlags(t *testing.T) {
	for line, taken := range map[string]string{
		"lock job echo --user ci --json now": "--user, --json",
		"elect job echo --ttl=2s":            "--ttl",
		"lock job df -h":                     "--help",
		"lock job ls -l":                     "all flags",
		"lock job --try echo now":            "",
		"lock job -- echo --json":            "",
	} {
		t.Setenv("RAFTKV_DATA", t.TempDir())
		r := call(t, strings.Fields(line)...)
		warned := strings.Contains(r.stderr, "warning")
		if warned != (taken != "") || warned && !strings.Contains(r.stderr, "takes "+taken+" for itself") {
			t.Errorf("raftkv %s: %s", line, r.stderr)
		}
	}
}
