package main

import (
	"io"
	"os"
	"regexp"
	"strconv"

	"raftkv/kv/admin/summary"
	"raftkv/kv/platform/sanitize"
)

// colours adds terminal colours to text if it is true.
type colours bool

// coloursOf reports whether a command's output may be coloured: the terminal must support it, and NO_COLOR (no-color.org)
// must not be set.
func coloursOf(out io.Writer) colours {
	_, ok := terminalOf(out)
	return colours(ok && supportsANSI() && os.Getenv("NO_COLOR") == "")
}

// supportsANSI reports whether the terminal understands escape sequences.
func supportsANSI() bool { return os.Getenv("TERM") != "dumb" }

const (
	plain  = "\x1b[0m"
	dim    = "\x1b[2m"
	bold   = "\x1b[1m"
	red    = "\x1b[31m"
	green  = "\x1b[32m"
	yellow = "\x1b[33m"
)

// nodeColours are the web page's node colours, indexed by the number in a node's name.
var nodeColours = []int{69, 176, 43, 146, 114, 179, 117, 134, 246}

var (
	nodeName       = regexp.MustCompile(`\bn[1-9][0-9]*\b`)
	clockTime      = regexp.MustCompile(`(?m)^[0-9]{2}:[0-9]{2}:[0-9]{2}\b`)
	problemPattern = regexp.MustCompile(`does not answer|is not (responding|running)|is (cut off|paused)|exited: [^(;]*|\bfrozen\b|\bkilled\b`)
)

// text colours times, node names and problems.
func (c colours) text(s string) string {
	if !c {
		return s
	}
	s = problemPattern.ReplaceAllString(s, red+"$0"+plain)
	s = nodeName.ReplaceAllStringFunc(s, func(name string) string {
		n, _ := strconv.Atoi(name[1:]) // on overflow, any colour will do
		return "\x1b[38;5;" + strconv.Itoa(nodeColours[max(n-1, 0)%len(nodeColours)]) + "m" + name + plain
	})
	return clockTime.ReplaceAllString(s, dim+"$0"+plain)
}

// bySeverity colours a sentence by its severity.
func (c colours) bySeverity(s string, mood summary.Severity) string {
	if !c {
		return s
	}
	return bold + map[summary.Severity]string{summary.Healthy: green, summary.Degraded: yellow, summary.Critical: red}[mood] + s + plain
}

// colourWriter colours each write separately, so callers write whole lines.
type colourWriter struct {
	to io.Writer
	colours
}

func (p colourWriter) Write(b []byte) (int, error) {
	if _, err := io.WriteString(p.to, p.text(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}

// writer returns a writer that colours its output. Control characters must be escaped before it, or the colours would
// be escaped too.
func (c colours) writer(out io.Writer) io.Writer {
	if w, ok := out.(sanitize.Writer); ok {
		return sanitize.Writer{To: colourWriter{w.To, c}}
	}
	return colourWriter{out, c}
}
