package execute

import (
	"testing"

	"raftkv/kv/redis/command"
)

// A row without its function would end every node that applies the command, and a function without
// its row is run by nobody.
func TestFunctionsAreThoseOfTheTable(t *testing.T) {
	for _, spec := range command.All() {
		if has := functions[spec.Name] != nil; has != spec.OnStore {
			t.Errorf("%s: in the table, onStore is %v; that it has a function is %v", spec.Name, spec.OnStore, has)
		}
		for _, sub := range spec.Subcommands {
			if sub.OnStore && !spec.OnStore {
				t.Errorf("%s: what a container holds has no number, and so no function", sub.Name)
			}
		}
	}
	for name := range functions {
		if command.Lookup([]byte(name)) == nil {
			t.Errorf("%s has a function and is not in the table", name)
		}
	}
}
