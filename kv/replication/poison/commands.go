package poison

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/command"
	"raftkv/kv/replication/fsm"
)

// Summary names the commands of an entry with their counts, such as "200 COPY, 1 SET". It shows
// no keys or values, so it may go into a log.
func Summary(log *raft.Log) string {
	entry, err := fsm.DecodeLog(log)
	switch {
	case log.Type != raft.LogCommand || err != nil:
		return "no commands"
	case entry.Kind != fsm.Commands:
		return "kind: " + entry.Kind.String()
	}
	var names []string
	counts := make(map[string]int)
	_ = fsm.EachCommand(entry.Payload, func(args [][]byte) { // a malformed rest is not executed either
		name := nameOf(args[0])
		if counts[name]++; counts[name] == 1 {
			names = append(names, name)
		}
	})
	slices.SortStableFunc(names, func(a, b string) int { return counts[b] - counts[a] })
	for i, name := range names {
		names[i] = fmt.Sprint(counts[name], " ", name)
	}
	if len(names) == 0 {
		return "no commands"
	}
	return strings.Join(names, ", ")
}

func nameOf(word []byte) string {
	name := strings.ToUpper(string(word[:min(len(word), 32)]))
	if command.Lookup(word) != nil || slices.Contains([]string{command.ExecName, "RAFTKV.ONCE", "RAFTKV.BRING", "RAFTKV.SHOW"}, name) {
		return name
	}
	return "unknown"
}
