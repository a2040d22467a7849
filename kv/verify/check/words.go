package check

import "raftkv/kv/verify/history"

// commands are what an operation is on the wire. Several steps are a transaction.
func commands(o *history.Operation) [][]string {
	var out [][]string
	for i := range o.Steps {
		out = append(out, o.Steps[i].Command())
	}
	if len(out) > 1 {
		return together(out)
	}
	return out
}

// together makes a transaction of commands.
func together(commands [][]string) [][]string {
	return append(append([][]string{{"MULTI"}}, commands...), []string{"EXEC"})
}
