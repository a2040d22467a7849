package main

import (
	"flag"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/kv/replication/faultinject"
	"raftkv/tests/reference/page"
)

var update = flag.Bool("update", false, "write the pages of docs/reference instead of checking them")

// TestReferenceCommands writes the page for look-up. Help and man pages explain each command at
// length, with examples.
func TestReferenceCommands(t *testing.T) {
	asking, running := pflag.NewFlagSet("", pflag.ContinueOnError), pflag.NewFlagSet("", pflag.ContinueOnError)
	new(admin).add(asking)
	new(settings).add(running)

	p := page.New("Commands and flags", "All commands of the program `raftkv`.")
	p.Paragraph("`raftkv COMMAND --help` and `man raftkv-COMMAND` explain a command with examples. `raftkv completion bash` prints shell completion; `zsh`, `fish` and `powershell` work the same way.")
	p.Paragraph("Defaults are in brackets. An environment variable can stand for each flag: `RAFTKV_LOG_LEVEL` for `--log-level`. The flag wins.")

	root := newRoot()
	joinFaults(t, root)
	dump, _, _ := root.Find([]string{"dump"})
	dump.Hidden = false // the help leaves it out, but the reference is complete
	for _, group := range root.Groups() {
		p.Section(2, strings.TrimSuffix(group.Title, ":"))
		commands := slices.DeleteFunc(slices.Clone(root.Commands()), func(cmd *cobra.Command) bool {
			return cmd.GroupID != group.ID || cmd.Name() == "completion" || cmd.Name() == "help"
		})
		if !slices.ContainsFunc(commands, func(cmd *cobra.Command) bool { return cmd.Name() == "check" }) {
			p.Commands(commands, asking, running)
			continue
		}
		p.Paragraph("These commands have [a page of their own](test-commands.md).")
		tests := page.New("Commands that test a cluster", "The commands of `raftkv` that inject faults, generate load and check results.")
		tests.Paragraph("[Commands and flags](raftkv.md) has all others, the flags that they share, and the exit codes.")
		tests.Commands(commands, asking, running)
		tests.Check(t, "test-commands.md", *update)
	}

	p.Section(2, "Cluster flags")
	p.Paragraph("Every command that asks or changes a running cluster takes these flags.")
	p.Flags(asking)
	p.Section(2, "Node flags")
	p.Paragraph("`raftkv serve` takes these flags for one node, and `raftkv up` for all nodes that it starts.")
	p.Flags(running)

	p.Section(2, "Exit codes")
	p.Table([]string{"code", "meaning", "of `raftkv check`"},
		[]string{"0", "the command did it, or it was done already", "nothing is wrong"},
		[]string{strconv.Itoa(exitFailure), "the command failed or was refused", "the cluster broke a promise"},
		[]string{strconv.Itoa(exitMisuse), "the command line is wrong", "there is no verdict"},
		[]string{strconv.Itoa(exitUnknown), "the change may have been made or not: look before you repeat it"},
		[]string{strconv.Itoa(exitLocked), "another process holds the lock (`lock --try` and `lock --wait`)"})
	p.Paragraph("[Operations](operations.md#less-obvious-exit-codes) lists the less obvious failures.")

	p.Section(2, "Other variables")
	p.Table([]string{"variable", "meaning"},
		[]string{page.Code(passwordVariable), "the cluster's password. Commands with cluster flags have no flag for it, " +
			"because all users of a machine can see its command lines."},
		[]string{page.Code(passwordFileVariable), "a file with the password in its first line"},
		[]string{"`GOMAXPROCS`", "how many processors a node uses"},
		[]string{"`GOGC`, `GOMEMLIMIT`", "when Go collects garbage. By default a node decides by the size of its data and by its container's memory limit."})
	p.Check(t, "raftkv.md", *update)
}

// joinFaults makes one command of those that inject a fault: faults.md lists the kinds.
func joinFaults(t *testing.T, root *cobra.Command) {
	t.Helper()
	faults, _, err := root.Find([]string{"fault"})
	if err != nil {
		t.Fatal(err)
	}
	var first *cobra.Command
	for _, k := range faultinject.Kinds() {
		cmd, _, err := faults.Find([]string{string(k.Kind)})
		switch {
		case err != nil:
			t.Fatal(err)
		case first == nil:
			first = cmd
		case flagNames(cmd) != flagNames(first):
			t.Errorf("%s and %s have different flags: the page shows those of one", cmd.CommandPath(), first.CommandPath())
		default:
			faults.RemoveCommand(cmd)
		}
	}
	first.Use, first.Short = "KIND ...", "Inject a fault; the page Faults lists the kinds"
}

func flagNames(cmd *cobra.Command) string {
	var names []string
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	return strings.Join(names, " ")
}
