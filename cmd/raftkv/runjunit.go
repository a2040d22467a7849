package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/kv/platform/descriptor"
	"raftkv/kv/verify/scenario"
)

// A CI system shows the file of --junit whatever the exit code is. So the report of an earlier run must not outlast a failure.

var errRunUnfinished = errors.New("raftkv run did not finish")

// replaceJUnit writes a report with one error. It keeps any other kind of file: `run --junit my.scenario` is a likely mistake.
// Failures are ignored, because the command fails anyway or opens the file again.
func replaceJUnit(path string, cause error) {
	if info, err := os.Stat(path); path == "" || err == nil && !info.Mode().IsRegular() || descriptor.Check(path) != nil {
		return
	}
	old, _ := os.ReadFile(path)
	if filepath.Ext(path) != ".xml" && !bytes.HasPrefix(old, []byte("<")) {
		return
	}
	var report bytes.Buffer
	if err := scenario.WriteJUnit(&report, nil, cause); err == nil {
		_ = os.WriteFile(path, report.Bytes(), 0o666)
	}
}

// reportMisuseAsJUnit is replaceJUnit for an invalid flag or variable, at which cobra stops before the command runs.
func reportMisuseAsJUnit(cmd *cobra.Command, args []string, err error) {
	junit := cmd.Flags().Lookup("junit")
	if junit == nil || !errors.As(err, new(misuse)) {
		return
	}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	path := flags.String(junit.Name, os.Getenv(variableOf(junit)), "")
	flags.BoolP("help", "h", false, "")
	_ = flags.Parse(args) // it has the flags up to the error
	replaceJUnit(*path, err)
}
