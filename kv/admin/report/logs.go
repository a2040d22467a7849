package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/replication/faultinject"
)

const (
	// maxLogBytes bounds a node's log in a report. The newest lines are kept.
	maxLogBytes = 64 << 20
	// maxConsoleBytes is the same for what the node's processes have printed.
	maxConsoleBytes = 1 << 20
)

// Fields of log lines whose text is never a client's.
var (
	// plainFields name what the program itself has named: nodes, replicas, files, steps.
	plainFields = []string{
		"t", "level", "node", "attr.node", "topic", "version", "dir", "redis", "http", "peer", "incarnation", "cluster", "servers", "follower",
		"leader", "leader-address", "leader-id", "last-leader-addr", "last-leader-id", "expected-leader", "replica", "kind", "server-id", "server-addr",
		"step", "from", "to", "candidate", "target", "address", "addr", "local-address", "initial-servers", "id", "slots",
		"topics", "turn", "role", "raft-state", "log-store", "profile", "file", "path", "nodes", "voters", "silent", "state",
	}
	// textFields hold sentences, which may quote a client.
	textFields = []string{"msg", "error", "problem", "reason", "command"}
)

// Logs adds the log of the node whose data folder is dir, and what its processes have printed, in a
// folder with the node's name.
func (w *Writer) Logs(node, dir string) error {
	var text []byte
	for i, left := 0, int64(maxLogBytes); left > 0; i++ {
		path := filepath.Join(dir, "log", "node.jsonl")
		if i > 0 {
			path += "." + strconv.Itoa(i)
		}
		older, err := localcluster.ReadTail(path, left)
		if i > 0 && errors.Is(err, fs.ErrNotExist) {
			break
		}
		if err != nil {
			w.AddMissing("the log of "+node, err)
			break
		}
		left -= int64(len(older))
		text = append(older, text...)
	}
	if len(text) > 0 {
		if err := w.Add(node+"/log/node.jsonl", w.redactor.Log(text)); err != nil {
			return err
		}
	}
	console, err := localcluster.ReadTail(filepath.Join(dir, "console.log"), maxConsoleBytes)
	if err != nil || len(console) == 0 {
		return nil // a service's is in the journal
	}
	return w.Add(node+"/console.log", w.redactor.Console(console))
}

// Log returns lines of a node's log, without what may be a client's.
func (h Redactor) Log(text []byte) []byte {
	out := make([]byte, 0, len(text))
	for line := range bytes.Lines(text) {
		before := len(out)
		var err error
		if out, err = h.appendLine(out, line); err != nil {
			out = append(out[:before], "{}\n"...) // torn by a crash, or none of ours
		}
	}
	return out
}

// appendLine appends a line of the log with its fields in their order, as logfilter reads it.
func (h Redactor) appendLine(out, line []byte) ([]byte, error) {
	in := json.NewDecoder(bytes.NewReader(line))
	in.UseNumber()
	if open, err := in.Token(); err != nil || open != json.Delim('{') {
		return out, fmt.Errorf("the log line is not a JSON object: %w", err)
	}
	start, topic := byte('{'), ""
	for in.More() {
		name, err := in.Token()
		if err != nil {
			return out, err
		}
		var value any
		if err := in.Decode(&value); err != nil {
			return out, err
		}
		key, _ := name.(string)
		if text, is := value.(string); is {
			if key == eventlog.KeyTopic {
				topic = text
			}
			value = h.field(topic, key, text)
		} else if _, is := value.(json.Number); !is && value != nil && value != true && value != false {
			value = redacted
		}
		written, err := json.Marshal(value)
		if err != nil {
			return out, err
		}
		out = append(strconv.AppendQuote(append(out, start), key), ':')
		out = append(out, written...)
		start = ','
	}
	if _, err := in.Token(); err != nil || start == '{' {
		return out, errors.New("the log line is empty or truncated")
	}
	return append(out, "}\n"...), nil
}

// field returns the redacted value of a field in a line of the given topic.
func (h Redactor) field(topic, name, text string) string {
	switch {
	case name == "key" && text != "": // even one that looks like a time or an address
		return redacted
	case name == "fault":
		return faultinject.HidePatterns(text)
	case slices.Contains(plainFields, name), text == "", harmless(text):
		return text
	case name == "reason" && topic == eventlog.TopicMigration:
		return h.Reason(text)
	case slices.Contains(textFields, name):
		return h.Text(text)
	case name == "last":
		return h.Error(text)
	}
	return redacted
}

// harmless reports whether a text is a time, a duration or an address.
func harmless(text string) bool {
	if _, err := time.ParseDuration(text); err == nil {
		return true
	}
	if _, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return true
	}
	_, err := netip.ParseAddrPort(text)
	return err == nil
}

// Console redacts process output line by line, as Text does. Stack traces stay intact, because they contain no strings.
func (h Redactor) Console(text []byte) []byte {
	var out strings.Builder
	for line := range strings.Lines(string(text)) {
		line = strings.TrimRight(line, "\r\n")
		if !isFrame(line) {
			line = h.Text(line)
		}
		out.WriteString(line + "\n")
	}
	return []byte(out.String())
}

// isFrame reports whether a line is of a goroutine's stack: a place in the source, or a call, whose
// arguments are numbers.
func isFrame(line string) bool {
	if strings.HasPrefix(line, "\t/") && strings.Contains(line, ".go:") {
		return true
	}
	call, arguments, found := strings.Cut(line, "(0x")
	return found && strings.HasSuffix(arguments, ")") && !strings.ContainsAny(call, " \"'")
}
