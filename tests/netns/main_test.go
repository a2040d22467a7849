package netns

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"raftkv/tests/cluster"
)

// machineNetwork is the variable that names the machine's network namespace, once the tests have left it.
const machineNetwork = "RAFTKV_TEST_MACHINE_NETWORK"

// TestMain runs the tests in a network namespace of their own. A lab's bridge would otherwise change the machine's addresses,
// upon which Chromium aborts all requests of tests/page.
func TestMain(m *testing.M) {
	if unshare, err := exec.LookPath("unshare"); err == nil && os.Getenv(machineNetwork) == "" && missing() == "" {
		if os.Getenv("RAFTKV_TEST_PROGRAMS") == "" {
			_ = exec.Command("go", "mod", "download").Run() // the build of the programs reports missing modules
		}
		args := append([]string{unshare, "--net", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}, os.Args...)
		err := syscall.Exec(unshare, args, append(os.Environ(), fmt.Sprintf("%s=/proc/%d/ns/net", machineNetwork, os.Getppid())))
		fmt.Fprintln(os.Stderr, "unshare:", err)
		os.Exit(1)
	}
	cluster.Main(m)
}
