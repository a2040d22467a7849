package console

import (
	"context"
	"fmt"
	"strings"
	"text/tabwriter"

	"raftkv/kv/redis/command"
	"raftkv/kv/replication/faultinject"
)

// commonFaults are the faults that help shows first.
var commonFaults = []struct{ line, meaning string }{
	{"kill n1", "end a node at once, as kill -9; `kill leader` finds the one that leads group 1"},
	{"pause n1", "let it hang"},
	{"isolate n1", "cut it off from the others"},
	{"cut n1 n2", "cut the link between two"},
}

func (t *task) help(_ context.Context, words []string) (string, error) {
	if len(words) > 1 {
		return t.helpOn(strings.ToLower(words[1]))
	}
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "Redis commands, answered as in redis-cli:")
	fmt.Fprintln(w, "  SET a 1\tstore a value")
	fmt.Fprintln(w, "  GET a\tread it")
	fmt.Fprintln(w, "  n2 GET a\task one node, and follow no redirect")
	fmt.Fprintln(w, "  KEYS *\tall keys; `help set` shows how SET is typed")
	fmt.Fprintln(w, "Break the cluster:")
	for _, f := range commonFaults {
		fmt.Fprintf(w, "  %s\t%s\n", f.line, f.meaning)
	}
	fmt.Fprintln(w, "  cut n1 n2 for 10s\tundone by itself; `help faults` has more")
	fmt.Fprintln(w, "Repair and inspect it:")
	for _, o := range builtins() {
		fmt.Fprintf(w, "  %s\t%s\n", o.syntax, o.meaning)
	}
	_ = w.Flush() // into memory, which does not fail
	return strings.TrimRight(b.String(), "\n"), nil
}

// helpOn explains one command.
func (t *task) helpOn(name string) (string, error) {
	if name == "faults" {
		var b strings.Builder
		w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
		for _, k := range faultinject.Kinds() {
			fmt.Fprintf(w, "%s\t%s\n", k.Example, brief(k.Meaning))
		}
		_ = w.Flush() // into memory, which does not fail
		return b.String() + "each may end with \"for 10s\"; `heal` undoes all of them", nil
	}
	if o, ok := findBuiltin(name); ok {
		return fmt.Sprintf("%s\n  %s", o.syntax, o.meaning), nil
	}
	if k := faultOf(name); k != nil {
		return fmt.Sprintf("%s [for TIME]\n  %s\n  such as: %s for 10s", k.Syntax, k.Meaning, k.Example), nil
	}
	if spec := command.Lookup([]byte(name)); spec != nil {
		return fmt.Sprintf("%s\n  %s", spec.Syntax(), spec.Summary), nil
	}
	return t.run(context.Background(), []string{name}) // which says what was meant
}

// brief is the beginning of an explanation, which fits in a line.
func brief(text string) string {
	text, _, _ = strings.Cut(text, ";")
	return text
}
