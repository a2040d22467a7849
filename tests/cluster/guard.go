package cluster

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// guardScript waits for the end of its input, and then kills the processes that name the test folder in their arguments. It repeats
// that, because one of them may just have started another. The name is a variable, so the script does not match itself.
const guardScript = `read -r line; while pkill -KILL -f "$TEST_FOLDER/"; do sleep 0.1; done`

// guardedDir contains the temporary folders of all tests of this process.
var guardedDir string

// startGuard ensures that no node outlives this process. Test cleanups do not run after Ctrl-C, a kill or a timeout, and nodes have
// sessions of their own. As with `raftkv exec`, a guard process waits on a pipe that the kernel closes when this process ends.
func startGuard() (stop func(), err error) {
	guardedDir, err = os.MkdirTemp(os.Getenv("GOTMPDIR"), "raftkv-test-")
	if err != nil {
		return nil, err
	}
	os.Setenv("GOTMPDIR", guardedDir) // the parent of each t.TempDir
	guard := exec.Command("sh", "-c", guardScript)
	guard.Env = append(os.Environ(), "TEST_FOLDER="+filepath.Base(guardedDir))
	guard.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	pipe, err := guard.StdinPipe()
	if err != nil {
		return nil, err
	}
	return func() {
		pipe.Close()
		_ = guard.Wait()
		os.Remove(guardedDir)
	}, guard.Start()
}
