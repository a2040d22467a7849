package raftfile

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/source"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/diskfile"
	"raftkv/kv/replication/dump"
)

// raftPath is where a raft log lies, and whose it is as far as the path tells.
type raftPath struct {
	path  string
	node  string
	group event.Number
}

// findRaftLogs lists the raft logs of clusters', nodes' and groups' folders and
// of files, by group and node.
func findRaftLogs(args []string) ([]raftPath, error) {
	var paths []raftPath
	for _, arg := range args {
		if err := descriptor.Check(arg); err != nil {
			return nil, err
		}
		if _, err := os.Stat(arg); err != nil {
			return nil, err
		}
		var found []string
		for _, below := range []string{filepath.Join("groups", "*"), filepath.Join("*", "groups", "*")} {
			matches, err := diskfile.Glob(arg, below)
			if err != nil {
				return nil, err
			}
			found = append(found, slices.DeleteFunc(matches, func(path string) bool { return source.InDuplicate(arg, path) })...)
		}
		for _, barred := range source.Barred(arg, "groups") { // to read it says why it cannot be
			paths = append(paths, raftPath{path: barred.Path, node: filepath.Base(filepath.Dir(barred.Path))})
		}
		if len(found) == 0 {
			found = []string{arg}
		}
		for _, path := range found {
			if node, group := owner(path); len(found) == 1 || group.Set { // not a folder set aside
				paths = append(paths, raftPath{path, node, group})
			}
		}
	}
	slices.SortStableFunc(paths, func(a, b raftPath) int {
		return cmp.Or(cmp.Compare(a.group.Value, b.group.Value), source.CompareNatural(a.node, b.node))
	})
	return paths, nil
}

// owner reads the node and the group out of n1/groups/3/...
func owner(path string) (node string, group event.Number) {
	abs, err := filepath.Abs(path)
	if err != nil {
		abs = path
	}
	parts := strings.Split(abs, string(filepath.Separator))
	for i := len(parts) - 2; i > 0; i-- {
		if parts[i] == "groups" {
			n, err := strconv.ParseUint(parts[i+1], 10, 64)
			return parts[i-1], event.Number{Value: n, Set: err == nil}
		}
	}
	return filepath.Base(path), event.Number{}
}

// Selection says which commands of an entry, and which records of a snapshot, are shown. Without any they all are.
type Selection struct{ Commands, Keys, Sessions []string }

// Entry leaves out the commands of an entry that are not chosen, and reports whether there is anything left to show.
func (c *Selection) Entry(e dump.Entry) (chosen dump.Entry, some bool) {
	if len(c.Commands)+len(c.Keys)+len(c.Sessions) == 0 {
		return e, true
	}
	all := len(e.Commands)
	e.Commands = slices.DeleteFunc(e.Commands, func(words []string) bool { return !c.command(words) })
	if left := all - len(e.Commands); left > 0 && e.Problem == "" {
		e.Problem = fmt.Sprintf("and %d more", left)
	}
	return e, len(e.Commands) > 0
}

// Record reports whether a record is chosen: keys and sessions each by their own.
func (c *Selection) Record(r dump.Record) bool {
	switch {
	case len(c.Keys)+len(c.Sessions) == 0:
		return true
	case r.Part == dump.KeyPart || r.Part == dump.TombstonePart:
		return slices.Contains(c.Keys, r.Name)
	case r.Part == dump.SessionPart:
		return slices.Contains(c.Sessions, r.Name)
	}
	return false
}

// groupSelection says which groups and entries are read, too.
type groupSelection struct {
	Selection
	groups  []filter.Range
	headers []filter.Cond // they need no text, which is the main cost of an entry
}

func (c *groupSelection) group(g event.Number) bool {
	return !g.Set || len(c.groups) == 0 || slices.ContainsFunc(c.groups, func(r filter.Range) bool { return r.Has(g.Value) })
}

func (c *Selection) command(words []string) bool {
	if len(c.Commands) > 0 && !slices.ContainsFunc(c.Commands, func(name string) bool { return names(words, name) }) {
		return false
	}
	if len(c.Keys) > 0 && !slices.ContainsFunc(dump.Keys(words), func(key string) bool { return slices.Contains(c.Keys, key) }) {
		return false
	}
	if len(c.Sessions) > 0 {
		id, there := dump.Session(words)
		return there && slices.Contains(c.Sessions, id)
	}
	return true
}

// names reports whether a command is, or carries in a session, the named one.
func names(words []string, name string) bool {
	if len(words) == 0 {
		return false
	}
	if strings.EqualFold(words[0], name) {
		return true
	}
	if _, there := dump.Session(words); there {
		return names(words[4:], name)
	}
	return false
}

// raftLog is what a log holds, in order of indexes.
type raftLog struct {
	raftPath
	entries []raftEntry
}

// raftEntry is an entry with the bytes that raft keeps of it.
type raftEntry struct {
	dump.Entry
	data []byte
	// hidden: none of its commands was chosen.
	hidden bool
}

func readRaftLog(ctx context.Context, p raftPath, choose *groupSelection) (raftLog, error) {
	log := raftLog{raftPath: p}
	err := dump.Log(p.path, func(e dump.Entry, data []byte) error {
		if ctx.Err() != nil {
			return ErrInterrupted
		}
		if !meets(choose.headers, log.header(&e)) {
			return nil
		}
		entry, some := choose.Entry(e)
		log.entries = append(log.entries, raftEntry{Entry: entry, data: data, hidden: !some})
		return nil
	})
	return log, err
}

// event shows an entry as a line of the node's log.
func (l *raftLog) event(e *raftEntry) *event.Event {
	line, details := l.header(&e.Entry), e.Details()
	line.Raw, line.Msg = []byte(e.TextWith(details)), cmp.Or(strings.Join(details, "; "), "(empty)")
	return line
}

// header is event without the text.
func (l *raftLog) header(e *dump.Entry) *event.Event {
	return &event.Event{
		Time: e.Time(), HasTime: e.Time() != 0,
		Node: l.node, Topic: e.Type, Group: l.group,
		Term: event.Number{Value: e.Term, Set: true}, Index: event.Number{Value: e.Index, Set: true},
		Rest: entryFields(e.Bytes),
	}
}

// entryFields are the fields of an entry that no event has: its size.
type entryFields int

// Attrs implements event.Fields.
func (n entryFields) Attrs(_ []byte, yield func(string, event.Value) bool) {
	yield("bytes", event.Value{Kind: event.Num, Text: strconv.Itoa(int(n))})
}

// eachIndex calls fn with the events of all logs that have the same group and
// index, in order. Logs are sorted by group.
func eachIndex(logs []raftLog, fn func(row []*event.Event) error) error {
	for len(logs) > 0 {
		n := 1
		for n < len(logs) && logs[n].group == logs[0].group {
			n++
		}
		at := make([]int, n)
		for {
			index, some := nextIndex(logs[:n], at)
			if !some {
				break
			}
			var row []*event.Event
			for i := range at {
				if at[i] < len(logs[i].entries) && logs[i].entries[at[i]].Index == index {
					if e := &logs[i].entries[at[i]]; !e.hidden {
						row = append(row, logs[i].event(e))
					}
					at[i]++
				}
			}
			if err := fn(row); err != nil {
				return err
			}
		}
		logs = logs[n:]
	}
	return nil
}

// nextIndex is the lowest index that is next in one of the logs.
func nextIndex(logs []raftLog, at []int) (index uint64, some bool) {
	for i := range logs {
		if at[i] < len(logs[i].entries) {
			if next := logs[i].entries[at[i]].Index; !some || next < index {
				index, some = next, true
			}
		}
	}
	return index, some
}
