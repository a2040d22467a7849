package reference

import (
	"slices"
	"strings"
	"testing"

	"raftkv/kv/redis/command"
	"raftkv/tests/reference/page"
)

// The groups of COMMAND DOCS, in the order of the page.
var commandGroups = []struct{ group, title string }{
	{"string", "Strings"},
	{"bitmap", "Bits of strings"},
	{"hyperloglog", "HyperLogLogs"},
	{"list", "Lists"},
	{"hash", "Hashes"},
	{"set", "Sets"},
	{"sorted-set", "Sorted sets"},
	{"geo", "Places"},
	{"stream", "Streams"},
	{"generic", "Keys"},
	{"transactions", "Transactions and sessions"},
	{"scripting", "Scripts and functions"},
	{"connection", "Connections"},
	{"pubsub", "Messages"},
	{"cluster", "The cluster"},
	{"server", "The server"},
}

// TestReferenceRedisCommands writes what differs from Redis. A command that does the same has only
// its name there: Redis's own manual explains it.
func TestReferenceRedisCommands(t *testing.T) {
	p := page.New("Redis commands", "All commands that a node answers on its Redis port, and how they differ from Redis 7.4 Cluster.")
	p.Paragraph("[The Redis protocol](../redis.md) explains promises, errors, transactions and limits. " +
		"`COMMAND DOCS NAME` shows the arguments of a command, and `CLIENT HELP` lists the commands that begin with `CLIENT`.")
	for _, part := range commandGroups {
		p.Section(2, part.title)
		var same []string
		var rows [][]string
		for _, spec := range command.All() {
			if spec.Group == part.group {
				compare(spec, &same, &rows)
			}
		}
		if len(same) > 0 {
			p.Paragraph("As in Redis: " + strings.Join(same, ", ") + ".")
		}
		if len(rows) > 0 {
			p.Table([]string{"command", "difference"}, joinSame(rows)...)
		}
	}
	p.Check(t, "redis-commands.md", *update)

	for _, spec := range command.All() {
		if !slices.ContainsFunc(commandGroups, func(g struct{ group, title string }) bool { return g.group == spec.Group }) {
			t.Errorf("%s is of group %q, which the page does not have", spec.Name, spec.Group)
		}
	}
}

// compare adds a command, and those that it contains, to the ones that do the same as in Redis or
// to the rows of those that differ. A command that only contains others is left out, and so is HELP.
func compare(spec *command.Spec, same *[]string, rows *[][]string) {
	if len(spec.Subcommands) == 0 || spec.CheckArity(1) == nil {
		name := page.Code(strings.ToUpper(strings.ReplaceAll(spec.Name, "|", " ")))
		addition := strings.Contains(spec.Differs, notInRedis)
		switch {
		case addition:
			text := spec.Summary + " " + strings.TrimSpace(strings.TrimPrefix(spec.Differs, notInRedis))
			*rows = append(*rows, []string{page.Code(spec.Syntax()), page.Prose("Addition: " + text)})
		case spec.Differs != "":
			*rows = append(*rows, []string{name, page.Prose(spec.Differs)})
		case strings.Contains(spec.Summary, ": "): // "Is refused: ", "Has no effect: " and a reason
			*rows = append(*rows, []string{name, page.Prose(strings.Replace(spec.Summary, "Is refused:", "Refused:", 1))})
		default:
			*same = append(*same, name)
		}
	}
	for _, sub := range spec.Subcommands {
		if !strings.HasSuffix(sub.Name, "|help") {
			compare(sub, same, rows)
		}
	}
}

// notInRedis is in the text of each command that only raftkv has.
const notInRedis = "Redis does not have it."

// joinSame makes one row of the commands that differ in the same way.
func joinSame(rows [][]string) (out [][]string) {
	at := make(map[string]int)
	for _, row := range rows {
		if i, ok := at[row[1]]; ok {
			out[i][0] += ", " + row[0]
			continue
		}
		at[row[1]] = len(out)
		out = append(out, row)
	}
	return out
}
