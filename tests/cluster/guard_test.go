package cluster

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"raftkv/kv/admin/localcluster"
)

func TestMain(m *testing.M) { Main(m) }

func TestInterruptedTestLeavesNoNode(t *testing.T) {
	const asChild = "RUN_AS_INTERRUPTED_TEST"
	if os.Getenv(asChild) != "" {
		fmt.Println(Start(t, Options{Nodes: 1}).Dir())
		io.Copy(io.Discard, os.Stdin)
		return
	}
	// SIGQUIT ends a test without its cleanups, as its timeout does.
	for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGQUIT, syscall.SIGKILL} {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), asChild+"=1", "GOTMPDIR="+t.TempDir(), "RAFTKV_TEST_PROGRAMS="+filepath.Dir(Binary(t)))
		child.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		child.StdinPipe()
		out, _ := child.StdoutPipe()
		if err := child.Start(); err != nil {
			t.Fatal(err)
		}
		dir, _ := bufio.NewReader(out).ReadString('\n')
		c, err := localcluster.Open(strings.TrimSpace(dir), Binary(t))
		if err != nil {
			t.Fatal(err)
		}
		n, err := c.Node("n1")
		if err != nil || n.State() != localcluster.Running {
			t.Fatalf("no node runs in %s: %v", dir, err)
		}
		syscall.Kill(-child.Process.Pid, signal) // a terminal signals the whole group
		child.Wait()
		Eventually(t, "the guard, which needs pkill", func() error {
			if n.State() != localcluster.Dead {
				return fmt.Errorf("the node still runs after the signal %q", signal)
			}
			return nil
		})
	}
}
