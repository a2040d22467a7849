package localcluster

import "golang.org/x/sys/unix"

// From <sys/proc.h>.
const (
	statusStopped = 4      // SSTOP
	flagExiting   = 0x2000 // P_WEXIT
)

func inspectProcess(pid int) (info processInfo, known bool) {
	k, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	if err != nil {
		return info, false
	}
	return processInfo{stopped: k.Proc.P_stat == statusStopped, exiting: k.Proc.P_flag&flagExiting != 0}, true
}
