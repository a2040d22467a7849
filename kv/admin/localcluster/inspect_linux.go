package localcluster

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Fields of /proc/PID/stat behind the name, and their values; see proc_pid_stat(5).
const (
	stateField      = 0
	flagsField      = 6
	userTimeField   = 11
	systemTimeField = 12
	pendingField    = 28 // signals; the kernel gives each thread of a killed process a SIGKILL

	exitingFlags = 0x4 | 0x400 // PF_EXITING and PF_SIGNALED
	clockTick    = time.Second / 100
)

func inspectProcess(pid int) (info processInfo, known bool) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:])) // the name may contain anything
	if err != nil || len(fields) <= pendingField {
		return info, false
	}
	number := func(field int) int64 {
		n, _ := strconv.ParseInt(fields[field], 10, 64)
		return n
	}
	if fields[stateField] == "t" {
		return info, false // under strace, a pause looks like the stop at any system call
	}
	return processInfo{
		stopped: fields[stateField] == "T",
		exiting: number(flagsField)&exitingFlags != 0 || number(pendingField)&(1<<(syscall.SIGKILL-1)) != 0,
		cpuTime: time.Duration(number(userTimeField)+number(systemTimeField)+1) * clockTick, // rounded up
	}, true
}
