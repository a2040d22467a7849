package localcluster

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/logline"
)

// How much of a console is shown to people.
const (
	consoleLines = 10
	consoleBytes = 64 << 10
)

func (n *Node) console() string { return filepath.Join(n.Dir, "console.log") }

// openConsole opens the console for another process, and returns where its output will begin.
func (n *Node) openConsole() (console *os.File, from int64, err error) {
	console, err = os.OpenFile(n.console(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, 0, err
	}
	info, err := console.Stat()
	if err == nil && info.Size() > 0 {
		// A full disk keeps no node from being started.
		_, _ = fmt.Fprintln(console, logline.ConsoleNext+info.ModTime().UTC().Format(time.RFC3339Nano))
		info, err = console.Stat()
	}
	if err != nil {
		console.Close()
		return nil, 0, err
	}
	return console, info.Size(), nil
}

// readOutput returns up to limit bytes from the start of the last process's output.
func (n *Node) readOutput(console *os.File, limit int64) ([]byte, error) {
	from := n.ConsoleFrom
	marker := fmt.Sprintf(logline.ConsoleContinues, n.PID)
	start := make([]byte, len(marker))
	if _, err := console.ReadAt(start, 0); err == nil && string(start) == marker { // ConsoleFrom refers to an earlier file
		from = int64(len(marker))
	}
	return io.ReadAll(io.NewSectionReader(console, from, limit))
}

// Complaint returns the last lines that the node's last process wrote to its
// console; of a crash, the first: below them is only where its goroutines were.
// A report of a poison entry follows in any case.
func (n *Node) Complaint() string {
	f, err := os.Open(n.console())
	if err != nil {
		return "its console cannot be read: " + err.Error()
	}
	defer f.Close()
	b, err := n.readOutput(f, consoleBytes)
	if err != nil {
		return "its console cannot be read: " + err.Error()
	}
	text := strings.TrimSpace(string(b))
	if text == "" {
		return "it said nothing; see " + n.logPath()
	}
	var lines, poison []string
	for _, l := range strings.Split(text, "\n") {
		if strings.HasPrefix(l, logline.ConsolePoison) {
			poison = append(poison, l)
		} else {
			lines = append(lines, l)
		}
	}
	if crash := slices.IndexFunc(lines, crashPattern.MatchString); crash >= 0 {
		lines = lines[crash:]
		lines = lines[:min(len(lines), consoleLines)]
	}
	return strings.Join(append(lines[max(0, len(lines)-consoleLines):], poison...), "\n")
}
