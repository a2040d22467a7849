package check

import "raftkv/kv/verify/history"

// commands are what an operation is on the wire. Several steps are a transaction.
func commands(o *history.Operation) [][]string {
	out := commandsOf(o.Steps)
	if len(out) > 1 {
		return together(out)
	}
	return out
}

func commandsOf(steps []history.Step) (commands [][]string) {
	for i := range steps {
		commands = append(commands, steps[i].Command())
	}
	return commands
}

// together makes a transaction of commands.
func together(commands [][]string) [][]string {
	return append(append([][]string{{"MULTI"}}, commands...), []string{"EXEC"})
}
