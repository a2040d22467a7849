package localcluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"syscall"

	"raftkv/kv/platform/logline"
	"raftkv/kv/wire"
)

// Exiting reports whether the node's process was killed but has not gone yet. For a moment it still appears to run.
func (n *Node) Exiting() bool { return n.State() != Dead && system.Exiting(n) }

func (operatingSystem) Exiting(n *Node) bool {
	if stat, ok := readStat(n.PID); ok && stat.ending {
		return true
	}
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID))
	if err != nil {
		return n.PID > 0
	}
	for line := range strings.Lines(string(b)) {
		// Signals that a thread, and that the process has still to take. See proc_pid_status(5).
		name, value, _ := strings.Cut(line, ":")
		if name != "SigPnd" && name != "ShdPnd" {
			continue
		}
		if set, err := strconv.ParseUint(strings.TrimSpace(value), 16, 64); err == nil && set&(1<<(syscall.SIGKILL-1)) != 0 {
			return true
		}
	}
	return false
}

// logTailBytes is more than a log's last line takes, in bytes.
const logTailBytes = 64 << 10

// ExitReason returns how the node's last process ended, according to the last line of its log. It returns "" if the
// process runs or the log does not say.
func (n *Node) ExitReason() wire.ExitKind {
	if n.State() != Dead {
		return ""
	}
	end, err := ReadTail(n.logPath(), logTailBytes)
	if err != nil || len(end) == 0 {
		return ""
	}
	end = bytes.TrimRight(end, "\n")
	var last struct {
		Msg   string
		Error *string
	}
	if json.Unmarshal(end[bytes.LastIndexByte(end, '\n')+1:], &last) == nil && last.Msg == logline.Stopped && last.Error == nil {
		return wire.CleanExit
	}
	return wire.Crashed
}

// ReadTail returns the last lines of a file, at most limit bytes. It drops a first line that is cut.
func ReadTail(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, err
	}
	from := max(size-limit, 0)
	text, err := io.ReadAll(io.NewSectionReader(f, from, size-from))
	if from > 0 {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	return text, err
}

// lockHolder returns the process that holds the node's folder, or 0. It differs from PID if the parent died before it
// recorded the pid.
func (n *Node) lockHolder() int {
	b, err := os.ReadFile(n.lockPath())
	if err != nil {
		return 0
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil {
		return 0
	}
	held := *n
	held.PID = pid
	if held.State() == Dead {
		return 0 // it wrote its pid there and has ended
	}
	return pid
}
