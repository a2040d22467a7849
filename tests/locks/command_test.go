package locks

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftkv/tests/cluster"
)

func wantCode(t *testing.T, want int, args ...string) {
	t.Helper()
	out, err := cluster.Run(t, args...)
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != want {
		t.Errorf("%s: %v, want exit code %d\n%s", strings.Join(args, " "), err, want, out)
	}
}

// A command runs while its lock is held, ends as it ends, and does not outlive raftkv.
func TestCommandUnderALock(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Flags: []string{cluster.Steady}})
	lock := func(args ...string) []string { // a lock of few seconds is lost when the machine is busy
		return append([]string{"lock", "--addr=" + c.At("n1").HTTP, "--ttl=10s"}, args...)
	}
	var token int64
	began := time.Now().UnixMilli()
	out := cluster.Must(t, lock("job", "--", "sh", "-c", "echo $RAFTKV_LOCK $RAFTKV_TOKEN")...)
	if _, err := fmt.Sscanf(out, "job %d\n", &token); err != nil || token < began || token > time.Now().UnixMilli() {
		t.Errorf("it prints %q", out)
	}
	wantCode(t, 3, lock("job", "--", "sh", "-c", "exit 3")...)
	wantCode(t, 128+int(syscall.SIGTERM), lock("job", "--", "sh", "-c", "kill $$")...)
	wantCode(t, 2, lock("job")...)

	file := filepath.Join(t.TempDir(), "pid")
	holder := cluster.StartCommand(t, lock("job", "--", "sh", "-c", "echo $$ > "+file+"; exec sleep 1000 > "+os.DevNull+" 2>&1")...)
	var process int
	c.Eventually("the command runs", func() error {
		text, err := os.ReadFile(file)
		if err == nil {
			process, err = strconv.Atoi(strings.TrimSpace(string(text)))
		}
		return err
	})
	wantCode(t, 75, lock("--try", "job", "--", "true")...)
	wantCode(t, 75, lock("--wait=10ms", "job", "--", "true")...)
	holder.Kill()
	if out, err := holder.Wait(); err == nil {
		t.Errorf("killed, it succeeds: %s", out)
	}
	cluster.Must(t, lock("job", "--", "true")...)
	c.Eventually("the command has not outlived raftkv", func() error {
		if err := syscall.Kill(process, 0); !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("process %d: %v", process, err)
		}
		return nil
	})
}
