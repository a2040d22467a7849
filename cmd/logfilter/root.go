package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"raftkv/kv/logs/raftfile"
	"raftkv/kv/logs/show"
	"raftkv/kv/platform/manpage"
	"raftkv/kv/platform/release"
)

// Exit codes, those of grep.
const (
	exitFound   = 0
	exitNothing = 1
	exitTrouble = 2
)

// errNothing is what a command returns that found nothing.
var errNothing = raftfile.ErrNothing

// misuse marks an error of the command line itself.
type misuse struct{ error }

// streams are the program's standard streams.
type streams struct {
	in       io.Reader
	out, err io.Writer
}

// run executes the program and returns its exit code.
func run(ctx context.Context, args []string, std streams) int {
	root := newRoot(std)
	root.SetArgs(args)
	root.SetIn(std.in)
	root.SetOut(std.out)
	root.SetErr(std.err)
	cmd, err := root.ExecuteContextC(ctx)
	switch {
	case err == nil || show.IsBrokenPipe(err):
		return exitFound
	case errors.Is(err, errNothing):
		return exitNothing
	}
	if errors.Is(err, fs.ErrPermission) {
		fmt.Fprintln(std.err, "logfilter: if the nodes ran as another user, run this as that user, or take their folder with `sudo chown -R`")
	}
	fmt.Fprintln(std.err, "logfilter:", err)
	if errors.As(err, new(misuse)) || errors.As(err, new(raftfile.UsageError)) {
		fmt.Fprintf(std.err, "Run '%s --help' for usage.\n", cmd.CommandPath())
	}
	return exitTrouble
}

const longHelp = `logfilter merges the logs of all nodes into one story and shows the part that
matters.

It reads raftkv's JSON lines, other JSON lines, logfmt, text with a time or a level
in front, and MIT course projects, each line by the form that it fits. Lines whose
level or time it cannot tell are shown, and marked ?. A folder means every node's
log in it, rotated and compressed (.gz, .zst, .bz2) ones too; "-" is standard input.
Without an argument it reads the local cluster's (--data).

Where the lines do not tell their group or node, it says so, and --timeline only
lists the leaders. --field names such a field in JSON and key=value pairs; --pattern
shows its place in text: '{time} [{term}] {node} {msg}'. --timeline tells each test
of a course project apart. If it finds no leader, it suggests a --leader.

Conditions are joined by "and". --since and --until take a time ("12:01:07.5",
"2024-05-06T12:01:07Z"), a time before the end ("10s") or after the beginning of
the logs ("+10s").

An expression (-q) knows the fields time, level, node, topic, group, term, index,
msg, raw (the whole line), and all others by their names; ==, !=, <, <=, >, >=, in, contains,
startsWith, endsWith, matches, and, or, not. Levels compare by severity, texts
such as "1.5ms" by length of time. A comparison with a missing field is false.

It exits with 0 if something matched, 1 if nothing did, 2 if something is wrong.`

const rootExamples = `  logfilter                                    # the local cluster's story
  logfilter --why                              # what went wrong, and what came of it
  logfilter -f --level warn                    # what goes wrong, as it happens
  logfilter --since 10s --topic vote,leader --columns
  logfilter --group 3 --term 5.. --index 100..200 raftkv-data
  logfilter --grep 'lost leadership' -C 5 n1.log n2.log.gz
  logfilter -q 'level >= "warn" and (term > 4 or msg contains "timeout")'
  logfilter --stats --node n1
  kubectl logs raft-0 | logfilter --field node=pod -
  logfilter --pattern '{time} {node}/{group} {msg}' my.log
  logfilter raft --diff n1/groups/1 n2/groups/1 # where do two raft logs differ?`

var keyValue = regexp.MustCompile(`^[A-Za-z_]\w*=`)

// The Makefile sets them; see release.Describe.
var version, commit string

func newRoot(std streams) *cobra.Command {
	o := newOptions()
	cmd := &cobra.Command{
		Use:           "logfilter [flags] [FILE|DIR|-]...",
		Short:         "See what a cluster did",
		Long:          longHelp,
		Example:       rootExamples,
		Version:       release.Describe(version, commit),
		Args:          cobra.ArbitraryArgs,
		SilenceUsage:  true,
		SilenceErrors: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			for _, name := range []string{"trace", "diagram", "leader"} {
				if f := cmd.Flags().Lookup(name); f.Changed && f.Value.String() == "" {
					return misuse{fmt.Errorf("--%s has no value: an empty variable?", name)}
				}
			}
			if o.follow { // hl's -f key=value; a file may have such a name
				args = slices.DeleteFunc(args, func(arg string) bool {
					_, err := os.Stat(arg)
					is := err != nil && keyValue.MatchString(arg)
					if is {
						o.equal = append(o.equal, arg)
					}
					return is
				})
				o.follow = len(o.equal) == 0
			}
			o.command = commandOf(cmd.Flags(), args)
			return o.run(cmd.Context(), args, std)
		},
	}
	o.add(cmd)
	cmd.Flags().Bool("version", false, "print the version") // cobra's own flag would take -v, which means something else in grep
	cmd.SetVersionTemplate("logfilter {{.Version}}\n")
	cmd.AddCommand(raftfile.NewLog(), raftfile.NewSnapshot(), manpage.NewCommand(cobra.ExactArgs(1)))
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return misuse{err} })
	addHelp(cmd)
	return cmd
}
