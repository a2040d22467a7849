package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/term"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/admin/operate"
	"raftkv/kv/platform/guard"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/manpage"
	"raftkv/kv/platform/release"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/security/password"
)

func main() {
	guard.ServeIfGuard()
	ctx := catchSignals(os.Args[1:])
	if isServe(os.Args[1:]) {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // a node outlives the reader of its output
	}
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

func isServe(args []string) bool { return len(args) > 0 && args[0] == "serve" }

// reloads tells whether SIGHUP asks the program to read its configuration again, as service
// managers mean it. In a terminal it says that this was closed.
func reloads(args []string) bool {
	return isServe(args) && !term.IsTerminal(int(os.Stderr.Fd()))
}

// Exit codes.
const (
	exitFailure = 1
	exitMisuse  = 2
	exitUnknown = 3
)

// misuse marks an error of the command line itself.
type misuse struct{ error }

// run executes the program and returns its exit code.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	if isServe(args) {
		stdout, stderr = &droppingWriter{to: stdout}, &droppingWriter{to: stderr}
	}
	root := newRoot()
	root.SetArgs(args)
	out := &checkedWriter{to: stdout}
	root.SetOut(sanitize.Writer{To: out})                     // nodes repeat what anybody has told them
	root.SetErr(&lineByLine{to: sanitize.Writer{To: stderr}}) // what a command waits for is told beside what it does
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		// cobra reads the flags of a misspelt command as those of the one above it.
		if word := wordBehind(cmd, args); cmd.HasSubCommands() && word != "" {
			return unknownCommand(cmd, word)
		}
		return misuse{flagError(err)}
	})
	warnOfTakenFlags(root, args)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil && ctx.Err() == nil { // a server that a signal ends has done its work, even if its terminal is gone
		err = out.failure()
	}
	if err == nil {
		return 0
	}
	reportMisuseAsJUnit(cmd, args, err)
	if text := err.Error(); text != "" {
		fmt.Fprintln(stderr, "raftkv:", sanitize.Lines(text))
	}
	asks := strings.Contains(err.Error(), "NOAUTH ") || strings.Contains(err.Error(), "WRONGPASS ")
	if asks {
		fmt.Fprintf(stderr, "The cluster has a password: set %s, and RAFTKV_USER if it belongs to a named user.\n", passwordVariable)
	}
	if path := os.Getenv(passwordFileVariable); path != "" && os.Getenv(passwordVariable) == "" && (asks || strings.Contains(err.Error(), passwordVariable)) {
		if source, err := password.Open(path); err != nil {
			fmt.Fprintf(stderr, "cannot read a password from %s: %s\n", passwordFileVariable, sanitize.Lines(err.Error()))
		} else {
			warnOfPasswords(stderr, source)
		}
	}
	if data := cmd.Flags().Lookup("data"); data != nil && strings.Contains(err.Error(), syscall.EACCES.Error()) {
		if cure := localcluster.CheckOwner(data.Value.String()); cure != nil {
			fmt.Fprintln(stderr, sanitize.Lines(cure.Error()))
		}
	}
	if v := (verdict{}); errors.As(err, &v) {
		return v.code
	}
	if wrong := (misuse{}); errors.As(err, &wrong) {
		fmt.Fprintf(stderr, "Run '%s --help' for usage.\n", cmd.CommandPath())
		return exitMisuse
	}
	if operate.Uncertain(err) {
		return exitUnknown
	}
	return exitFailure
}

// subcommands lists what the program can do. Each family of commands has a file.
func subcommands() []*cobra.Command {
	return []*cobra.Command{
		newServe(), newUp(), newDown(), newUI(), newDemo(), newStatus(), newMap(), newNode(),
		newGroup(), newSlots(), newMigrations(), newLeader(), newCopies(), newBalance(), newHot(), newEvents(), newFault(), newCheck(), newDump(), newBench(), newCert(), newUpgrade(), newRecover(), newVersion(),
		newBackup(), newRestore(), newCompare(), newHistory(), newWatch(),
		newConfig(), newDoctor(), newReport(), newGet(), newSet(), newDel(), newKeys(), newLock(), newElect(),
		newExec(), newHelper(), newSim(), newRun(),
		manpage.NewCommand(exactArgs("DIR")),
	}
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "raftkv",
		Short: "A sharded, linearizable key/value store on Raft that speaks the Redis protocol",
		Long:  "raftkv is a linearizable key/value store on Raft that speaks the Redis protocol.",
		Example: `  raftkv up                               # three nodes on this machine
  raftkv set greeting hello               # or any Redis client, at port 6001
  raftkv status
  raftkv node kill n1                     # and see who leads now`,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	family(root, subcommands()...)
	groupCommands(root)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		cmd.SetContext(nodeclient.WithWaitReporter(cmd.Context(), func(what string) { fmt.Fprintln(cmd.ErrOrStderr(), "waiting for", what) }))
		if err := fromEnvironment(cmd.Flags()); err != nil {
			return err
		}
		return expandHome(cmd.Flags())
	}
	root.Version = versionText()
	root.SetVersionTemplate("raftkv {{.Version}}\n")
	root.SetUsageTemplate(root.UsageTemplate() + "{{if .HasAvailableLocalFlags}}" + environmentHelp + "{{end}}")
	addHelp(root)
	return root
}

// family makes cmd a command that only has sub-commands: alone it shows its help,
// and an unknown one is misuse.
func family(cmd *cobra.Command, members ...*cobra.Command) {
	cmd.AddCommand(members...)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		return unknownCommand(cmd, args[0])
	}
	cmd.SuggestionsMinimumDistance = 2
}

// wordBehind returns the word that follows a command on the command line, unless it is a flag.
func wordBehind(cmd *cobra.Command, args []string) string {
	path := strings.Fields(cmd.CommandPath())[1:]
	if len(args) <= len(path) || !slices.Equal(args[:len(path)], path) || strings.HasPrefix(args[len(path)], "-") {
		return ""
	}
	return args[len(path)]
}

// noArgs refuses positional arguments, as misuse.
func noArgs(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return misuse{fmt.Errorf("unexpected argument %q", args[0])}
	}
	return nil
}

// exactArgs asks for named arguments, as misuse if there are others.
func exactArgs(names ...string) cobra.PositionalArgs {
	return rangeArgs(len(names), len(names), strings.Join(names, " "))
}

// rangeArgs accepts least to most arguments. takes describes them in the error.
func rangeArgs(least, most int, takes string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) < least || len(args) > most {
			return misuse{fmt.Errorf("got %s, but '%s' takes %s", humanize.Count(len(args), "argument"), cmd.CommandPath(), takes)}
		}
		return nil
	}
}

// optionalArg returns the only argument of a command, or fallback if there is none.
func optionalArg(args []string, fallback string) string {
	if len(args) == 0 {
		return fallback
	}
	return args[0]
}

// lineByLine lets several goroutines write, each a line at a time.
type lineByLine struct {
	mu sync.Mutex
	to io.Writer
}

// Write passes p on.
func (l *lineByLine) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.to.Write(p)
}

// isOutOfRange reports whether text is a number that does not fit into 64 bits. pflag's errors do not tell.
func isOutOfRange(text string) bool {
	_, asInt := strconv.ParseInt(text, 0, 64)
	_, asFloat := strconv.ParseFloat(text, 64)
	return errors.Is(asInt, strconv.ErrRange) || errors.Is(asFloat, strconv.ErrRange)
}

// flagError says what kind of value a flag expects, if it takes a number, a boolean or a duration.
func flagError(err error) error {
	invalid := (*pflag.InvalidValueError)(nil)
	if !errors.As(err, &invalid) {
		return err
	}
	wanted := map[string]string{
		"int": "a number", "int64": "a number", "float64": "a number",
		"uint": "a number, 0 or more", "uint64": "a number, 0 or more",
		"bool": "true or false", "duration": "a duration such as 10s, 500ms or 5m",
	}[invalid.GetFlag().Value.Type()]
	if wanted == "" {
		return err
	}
	if errors.Is(err, strconv.ErrRange) || strings.HasPrefix(wanted, "a number") && isOutOfRange(invalid.GetValue()) {
		return fmt.Errorf("invalid argument %q for \"--%s\" flag: the number is out of range", invalid.GetValue(), invalid.GetFlag().Name)
	}
	return fmt.Errorf("invalid argument %q for \"--%s\" flag: expected %s", invalid.GetValue(), invalid.GetFlag().Name, wanted)
}

// The Makefile sets them. A program that was built without it knows its commit from Go, if at all.
var (
	version = "" // replaces release.Version
	commit  = "" // 12 digits of its name, and "-dirty" if files were changed
	date    = "" // the day of the commit, such as 2026-01-31
)

// versionText is the version with the commit that the program was built from.
func versionText() string { return release.Describe(version, commit) }

// versionOf tells what this program is.
func versionOf() map[string]string {
	return map[string]string{"version": versionText(), "go": runtime.Version(), "platform": runtime.GOOS + "/" + runtime.GOARCH, "date": date}
}

func newVersion() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print the version",
		Example: "  raftkv version --json",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asJSON {
				return json.NewEncoder(cmd.OutOrStdout()).Encode(versionOf())
			}
			of := ""
			if date != "" {
				of = " of " + date
			}
			fmt.Fprintf(cmd.OutOrStdout(), "raftkv %s%s, %s, %s/%s\n", versionText(), of, runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return nil
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}
