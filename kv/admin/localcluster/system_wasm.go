package localcluster

import (
	"os"
	"os/exec"
)

// Detach does nothing: the simulator has no sessions.
func Detach(*exec.Cmd) {}

// awaitLock succeeds: one process manages a simulated cluster.
func awaitLock(*os.File) error { return nil }
