package localcluster

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"raftkv/kv/platform/logline"
	"raftkv/kv/wire"
)

// Tests of faults start dead nodes again, so a node that dies of a bug would go unnoticed. Any process may signal or start
// a node, and only a parent gets an exit code. So the evidence is in files:
//
//   - Before this package ends or resumes a process, it leaves a marker in the node's folder.
//   - Before it starts, wipes or forgets a node, it judges the last process, and records a death in cluster.json.

// Exit is the evidence about the end of a process, real or simulated.
type Exit struct {
	Requested   bool          // a fault or an operator has killed or stopped it
	Output      string        // on its standard error
	Log         []byte        // of the node
	SinceResume time.Duration // from the end of its last pause to its own; 0: it was never paused
}

// closeTimeout is the time after which a node gives up on its shutdown. A pause may use it up.
const closeTimeout = 10 * time.Second

// crashPattern matches the line with which Go's runtime, or that of WebAssembly, ends a process.
var crashPattern = regexp.MustCompile(`(?m)^(panic|fatal error|trap|SIG[A-Z]+): .*`)

// Unexplained returns the cause of an exit that no fault explains, and otherwise "". It is the rule of all kinds of tests.
func (e *Exit) Unexplained() string {
	if crash := crashPattern.FindString(e.Output); crash != "" {
		return crash
	}
	var messages []string
	for line := range strings.Lines(e.Output) {
		text, ok := strings.CutPrefix(line, logline.ConsoleError)
		if ok && !strings.Contains(text, logline.ServesLater) {
			messages = append(messages, strings.TrimSpace(text))
		} else if strings.Contains(line, logline.ConsoleRuns) {
			messages = nil // they were warnings
		}
	}
	reason := cmp.Or(strings.Join(messages, "; "), "it gave no reason, as after a kill -9 from outside or a lack of memory")
	injected := func(kind string) bool { return bytes.Contains(e.Log, []byte(`"fault":"`+kind)) }
	switch {
	case e.Requested, strings.Contains(e.Output, logline.ConsoleInjected), strings.Contains(reason, "injected fault"):
	case strings.Contains(reason, "the disk has not answered") && (e.SinceResume > 0 || injected("hang-fsync") || injected("slow-fsync")):
	case strings.Contains(reason, "could not be closed within") && e.SinceResume > 0 && e.SinceResume < closeTimeout:
	case heldByAnother(reason): // it has never run
	default:
		return reason
	}
	return ""
}

// ExitedByFault reports whether the node has ended its own process because of a fault, such as one of its disk.
func (n *Node) ExitedByFault() bool {
	if n.State() != Dead {
		return false
	}
	exit, known := n.lastExit()
	return known && !exit.Requested && exit.Unexplained() == ""
}

// Death is an exit that no fault explains.
type Death struct {
	Node  string `json:"node"`
	PID   int    `json:"pid"`
	Cause string `json:"cause"`
}

func (d Death) String() string {
	return fmt.Sprintf("%s (pid %d) exited, and no fault explains it: %s", d.Node, d.PID, d.Cause)
}

// maxDeaths is how many deaths cluster.json keeps: the last ones.
const maxDeaths = 20

// Deaths lists the cluster's last deaths, oldest first, whether or not their nodes run again.
func (c *Cluster) Deaths() (deaths []Death, err error) {
	if _, err := c.read(); err != nil {
		return nil, err
	}
	errOnlyRead := errors.New("internal error: cannot save the cluster file during a read-only operation")
	err = c.update(func(f *file) error { // under the lock no start removes a marker
		for i := range f.Nodes {
			f.recordDeath(&f.Nodes[i])
		}
		deaths = f.Deaths
		return errOnlyRead
	})
	if errors.Is(err, errOnlyRead) {
		return deaths, nil
	}
	return nil, err
}

// recordDeath judges a node's last process, if that has ended. Idempotent.
func (f *file) recordDeath(n *Node) {
	recorded := slices.ContainsFunc(f.Deaths, func(d Death) bool { return d.Node == n.ID && d.PID == n.PID })
	if n.PID == 0 || recorded || n.State() != Dead {
		return
	}
	exit, known := n.lastExit()
	if cause := exit.Unexplained(); known && cause != "" {
		f.Deaths = append(f.Deaths[max(len(f.Deaths)+1-maxDeaths, 0):], Death{n.ID, n.PID, fmt.Sprintf("%.200s", cause)})
	}
}

// Markers in a node's folder are about its last process.
const (
	endedMarker   = "process-ended"
	pausedMarker  = "process-paused"
	resumedMarker = "process-resumed"
)

// mark notes a signal that is about to be sent. A full disk must not prevent the signal.
func (n *Node) mark(sig syscall.Signal) {
	switch {
	case sig == syscall.SIGKILL || sig == syscall.SIGTERM:
		_ = os.WriteFile(filepath.Join(n.Dir, endedMarker), nil, 0o600)
	case sig == syscall.SIGCONT && n.State() == Paused:
		_ = os.WriteFile(filepath.Join(n.Dir, resumedMarker), nil, 0o600)
	}
}

func (n *Node) removeMarkers() {
	for _, name := range []string{endedMarker, pausedMarker, resumedMarker} {
		_ = os.Remove(filepath.Join(n.Dir, name)) // it may be missing
	}
}

// exitEvidenceBytes is how much is read of a console, and of a log.
const exitEvidenceBytes = 4 << 20

// lastExit collects the evidence about a dead node. There is none if its folder was deleted.
func (n *Node) lastExit() (exit Exit, known bool) {
	console, err := os.Open(n.console())
	if err != nil {
		return exit, false
	}
	defer console.Close()
	output, errRead := n.readOutput(console, exitEvidenceBytes)
	written, errStat := console.Stat()
	if errRead != nil || errStat != nil {
		return exit, false
	}
	exit.Output = string(output)
	if _, err := os.Stat(filepath.Join(n.Dir, endedMarker)); err == nil {
		exit.Requested = true
		return exit, true
	}
	// A process that fails before it opens the log leaves its predecessor's last line there.
	exit.Requested = strings.Contains(exit.Output, logline.ConsoleRuns) && n.ExitReason() == wire.CleanExit
	exit.Log, _ = ReadTail(n.logPath(), exitEvidenceBytes) // it may have none
	if resumed, err := os.Stat(filepath.Join(n.Dir, resumedMarker)); err == nil {
		exit.SinceResume = max(written.ModTime().Sub(resumed.ModTime()), 1)
	}
	return exit, true
}
