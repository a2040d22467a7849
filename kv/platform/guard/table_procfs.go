//go:build !darwin

package guard

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// readProcessTable reads the file system that /proc/self leads into. Under tests/portable that is not /proc, and stands in for the
// sysctl of macOS.
func readProcessTable() ([]process, error) {
	self, err := filepath.EvalSymlinks("/proc/self")
	if err != nil {
		return nil, err
	}
	root, pid := filepath.Split(self)
	if pid != strconv.Itoa(os.Getpid()) {
		return nil, fmt.Errorf("%s shows another pid namespace", root)
	}
	entries, err := os.ReadDir(root)
	if err != nil {
		return nil, err
	}
	var table []process
	for _, entry := range entries {
		pid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		stat, _ := os.ReadFile(filepath.Join(root, entry.Name(), "stat")) // the process may be gone
		if p, ok := parseStat(pid, stat); ok {
			table = append(table, p)
		}
	}
	return table, nil
}

// parseStat parses /proc/PID/stat, which proc_pid_stat(5) describes. The program's name may contain spaces and parentheses.
func parseStat(pid int, stat []byte) (process, bool) {
	const state, parent, group, start = 0, 1, 2, 19 // counted from the field after the name
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) <= start {
		return process{}, false
	}
	p := process{processID: processID{pid: pid}, zombie: fields[state] == "Z"}
	_, err := fmt.Sscan(fields[parent]+" "+fields[group]+" "+fields[start], &p.parent, &p.group, &p.start)
	return p, err == nil
}
