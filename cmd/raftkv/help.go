package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// programHelp fits a screen of 80 by 24 with the shell's prompt.
const programHelp = `raftkv is a sharded, linearizable key/value store on Raft for Redis clients.
Usage: raftkv COMMAND [flags]

  up      Start a cluster on this machine
  set     Set a key (or use any Redis client on port 6001)
  get     Read a key
  status  Show the nodes, and the groups that each one leads
  node    Kill, start, pause or add a node
  fault   Inject network, disk or clock faults; undo with 'fault heal'
  check   Inject random faults and verify every reply
  down    Stop the cluster and keep its data
  demo    Eight guided experiments, on a temporary cluster
  run     Run a fault-injection scenario, on a temporary cluster

Examples:
  raftkv up --detach
  raftkv node kill n1
  raftkv fault compact n2  # take a snapshot, and compact the log
  logfilter --timeline     # companion tool: leader history from the logs

'raftkv up' also serves a web page with a guided tour: http://127.0.0.1:8000
'raftkv help all' lists all commands, and 'raftkv COMMAND --help' explains one.
Each flag has an environment variable, such as RAFTKV_LOG_LEVEL for --log-level.
`

// purposes group the commands for `raftkv help all` and the reference.
var purposes = []struct{ title, commands string }{
	{"Getting started:", "up down demo ui set get del keys"},
	{"Monitoring and diagnosis:", "status events hot map migrations history watch doctor report dump version"},
	{"Fault injection and testing:", "fault run exec check sim bench"},
	{"Operations:", "serve node group slots leader balance upgrade backup restore compare recover cert config lock elect copies " +
		"completion help"},
}

// groupCommands assigns each command to its purpose.
func groupCommands(root *cobra.Command) {
	for _, p := range purposes {
		root.AddGroup(&cobra.Group{ID: p.title, Title: p.title})
		for _, c := range root.Commands() {
			if slices.Contains(strings.Fields(p.commands), c.Name()) {
				c.GroupID = p.title
			}
		}
	}
	last := purposes[len(purposes)-1].title
	root.SetHelpCommandGroupID(last)
	root.SetCompletionCommandGroupID(last)
}

// addHelp installs programHelp and `help all`.
func addHelp(root *cobra.Command) {
	standard := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if cmd == root {
			fmt.Fprint(cmd.OutOrStdout(), programHelp)
			return
		}
		standard(cmd, args)
	})
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"})
	help.Use, help.Example = "help [all | COMMAND]", "  raftkv help all\n  raftkv help node kill"
	help.Long = "List all commands, or explain one."
	explain := help.Run
	help.RunE = func(cmd *cobra.Command, args []string) error {
		if slices.Equal(args, []string{"all"}) {
			listCommands(root)
			return nil
		}
		if found, rest, _ := root.Find(args); found.HasSubCommands() && len(rest) > 0 {
			return unknownCommand(found, rest[0])
		}
		explain(cmd, args)
		return nil
	}
}

func listCommands(root *cobra.Command) {
	out := root.OutOrStdout()
	for _, p := range purposes {
		fmt.Fprintln(out, p.title)
		for name := range strings.FieldsSeq(p.commands) {
			if cmd, _, _ := root.Find([]string{name}); !cmd.Hidden {
				fmt.Fprintf(out, "  %-11s %s\n", name, cmd.Short)
			}
		}
		fmt.Fprintln(out)
	}
	fmt.Fprintln(out, "'raftkv COMMAND --help' explains a command.")
	fmt.Fprintln(out, "The program 'logfilter' reads the nodes' logs, Raft logs and snapshots.")
}

// showFirst puts some flags at the beginning of the help of a command that has many, and no sub-commands.
func showFirst(cmd *cobra.Command, names ...string) {
	const width = 100
	cmd.SetUsageFunc(func(cmd *cobra.Command) error {
		first, others := pflag.NewFlagSet("", pflag.ContinueOnError), pflag.NewFlagSet("", pflag.ContinueOnError)
		first.SortFlags = false
		for _, name := range names {
			first.AddFlag(cmd.Flags().Lookup(name))
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !slices.Contains(names, f.Name) {
				others.AddFlag(f)
			}
		})
		_, err := fmt.Fprintf(cmd.OutOrStderr(), "Usage:\n  %s\n\nCommon flags:\n%s\nExamples:\n%s\n\nOther flags:\n%s%s",
			cmd.UseLine(), first.FlagUsagesWrapped(width), cmd.Example, others.FlagUsages(), environmentHelp)
		return err
	})
}

func unknownCommand(cmd *cobra.Command, word string) error {
	text := fmt.Sprintf("unknown command %q for %q", word, cmd.CommandPath())
	near := commandsNamed(cmd, word)
	if !cmd.HasParent() && (word == "log" || word == "logs" || word == "logfilter") {
		near = []string{"the program 'logfilter'"}
	}
	if len(near) == 0 {
		near = cmd.SuggestionsFor(word)
	}
	if len(near) > 0 {
		text += "; did you mean " + strings.Join(near, " or ") + "?"
	}
	return misuse{errors.New(text)}
}

// commandsNamed returns the commands below cmd that have this synonym, or one level further down this name or synonym.
func commandsNamed(cmd *cobra.Command, word string) (paths []string) {
	for _, child := range cmd.Commands() {
		if child.Hidden {
			continue
		}
		if slices.Contains(child.SuggestFor, word) {
			paths = append(paths, "'"+child.CommandPath()+"'")
		}
		for _, c := range child.Commands() {
			if (c.Name() == word || slices.Contains(c.SuggestFor, word)) && !c.Hidden {
				paths = append(paths, "'"+c.CommandPath()+"'")
			}
		}
	}
	slices.Reverse(paths) // node and up before fault
	// 'raftkv node kill' is always suggested with it, and is the one to learn.
	paths = slices.DeleteFunc(paths, func(path string) bool { return path == "'raftkv fault kill'" })
	return paths
}
