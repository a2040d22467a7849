package localcluster

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// listener is a process that listens on a port.
type listener struct {
	pid     int
	name    string
	cluster string // the folder of the local cluster that it is a node of, or ""
}

func (l listener) String() string {
	if l.cluster != "" {
		return "the raftkv cluster in " + l.cluster
	}
	return fmt.Sprintf("%s (pid %d)", l.name, l.pid)
}

// listenerOn finds the process that listens on an address. Other users' processes are invisible, and without /proc all are.
func listenerOn(addr string) (listener, bool) {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return listener{}, false
	}
	sockets := listeningSockets(port)
	if len(sockets) == 0 {
		return listener{}, false
	}
	files, err := filepath.Glob("/proc/[0-9]*/fd/*")
	if err != nil {
		return listener{}, false
	}
	for _, file := range files {
		target, err := os.Readlink(file)
		if err != nil || !slices.Contains(sockets, target) {
			continue // closed meanwhile, or another one
		}
		pid, err := strconv.Atoi(strings.Split(file, "/")[2])
		if err != nil {
			continue
		}
		return describeProcess(pid), true
	}
	return listener{}, false
}

// listeningSockets lists the sockets that listen on a port, as links in /proc/PID/fd name them.
func listeningSockets(port string) (sockets []string) {
	number, err := strconv.Atoi(port)
	if err != nil {
		return nil
	}
	suffix := fmt.Sprintf(":%04X", number)
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		b, err := os.ReadFile(table)
		if err != nil {
			continue // such as without IPv6
		}
		for line := range strings.Lines(string(b)) {
			// sl local_address rem_address st ... inode; 0A is listening. See proc_pid_net(5).
			if f := strings.Fields(line); len(f) > 9 && strings.HasSuffix(f[1], suffix) && f[3] == "0A" {
				sockets = append(sockets, "socket:["+f[9]+"]")
			}
		}
	}
	return sockets
}

// describeProcess returns the name of a process and the local cluster that it belongs to.
func describeProcess(pid int) listener {
	l := listener{pid: pid, name: "another program"}
	args := commandLine(pid)
	if args == nil {
		return l
	}
	l.name = filepath.Base(args[0])
	for _, arg := range args {
		if dir, ok := strings.CutPrefix(arg, "--data="); ok {
			if _, err := os.Stat(filepath.Join(filepath.Dir(dir), fileName)); err == nil {
				l.cluster = filepath.Dir(dir)
			}
		}
	}
	return l
}

// commandLine returns the arguments of a process. It returns nil without /proc, and while the process begins or exits.
func commandLine(pid int) []string {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil || len(b) == 0 {
		return nil
	}
	return strings.Split(string(b), "\x00")
}
