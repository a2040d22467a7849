package main

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
)

// programHelp fits a screen of 80 by 24 with the shell's prompt.
const programHelp = `logfilter merges, filters and explains the logs of raftkv or other programs.
Usage: logfilter [flags] [FILE|DIR|-]...     (default: the local cluster's logs)

  --why          What went wrong, and the line that proves it
  --timeline     Who led each group when, and why that changed
  --trace KEY    Follow a write through the cluster
  --node n1,n2   Only lines of these nodes
  --group 1,3    Only lines of these Raft groups
  --topic NAME   Only lines of a topic, such as election, snapshot or fault
  --level warn   Only lines of this level or above
  --since 10s    Only the last ten seconds; or a time, such as 12:01:07
  --grep REGEXP  Only lines that match
  -f, --follow   Keep showing new lines

Examples:
  logfilter --why
  logfilter -f --level warn
  logfilter --group 3 --topic election --since 10s
  logfilter --timeline etcd1.log etcd2.log etcd3.log
  logfilter raft --key user:7                 # decode the Raft logs
  logfilter snapshot raftkv-data/n1/groups/1  # decode a snapshot

'logfilter help all' lists all flags, and explains formats and expressions.
`

// addHelp installs programHelp and `help all`, which shows the same text as the man page.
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
	help.Use, help.Short, help.Long = "help [all | COMMAND]", "List all flags, or explain a command", ""
	explain := help.Run
	help.Run = func(cmd *cobra.Command, args []string) {
		if !slices.Equal(args, []string{"all"}) {
			explain(cmd, args)
			return
		}
		root.InitDefaultHelpFlag()
		standard(root, nil)
	}
}
