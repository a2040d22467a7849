package localcluster

import (
	"os"
	"os/exec"
)

// StartDetached is cmd.Start: the simulator has no sessions.
func StartDetached(cmd *exec.Cmd) error { return cmd.Start() }

// The simulator has neither locks nor processes of the system.
func isLocked(*os.File) bool { return false }
func sessionOf(int) int      { return noProcess }

// The simulator has one user.
func giveToOwner(*os.File)            {}
func checkOwner(string, string) error { return nil }
