package localcluster_test

import (
	"fmt"
	"syscall"
	"testing"

	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
)

func TestProcessAndSignalsFromOutsideAreSeen(t *testing.T) {
	n := at(t, newCluster(t, 1), "n1")
	n.PID = sleeper(t, "--data="+n.Dir)
	await := func(signal syscall.Signal, want localcluster.State) {
		must(t, syscall.Kill(n.PID, signal))
		cluster.Eventually(t, "the process is "+string(want), func() error {
			if state := n.State(); state != want {
				return fmt.Errorf("it is %s", state)
			}
			return nil
		})
	}
	await(syscall.SIGSTOP, localcluster.Paused)
	await(syscall.SIGCONT, localcluster.Running)
	await(syscall.SIGKILL, localcluster.Dead)
}
