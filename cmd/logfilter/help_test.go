package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestHelpFitsOneScreen(t *testing.T) {
	for _, command := range []string{"--help", "-h", "help"} {
		out := execute(t, command)
		lines := strings.Split(out, "\n") // the last one is the prompt's
		if len(lines) > 24 || slices.ContainsFunc(lines, func(line string) bool { return len(line) > 80 }) {
			t.Errorf("%s does not fit 80 by 24:\n%s", command, out)
		}
		if !strings.Contains(out, "Examples:") || !strings.Contains(out, "logfilter help all") {
			t.Errorf("%s lacks the examples, or the way to all flags:\n%s", command, out)
		}
	}
}

func TestHelpNamesExistingFlags(t *testing.T) {
	flags := newRoot(streams{}).Flags()
	for _, name := range regexp.MustCompile(`--[a-z-]+`).FindAllString(programHelp, -1) {
		if flags.Lookup(strings.TrimPrefix(name, "--")) == nil {
			t.Errorf("the help names %s, which does not exist", name)
		}
	}
}

func TestHelpAllListsEveryFlag(t *testing.T) {
	root := newRoot(streams{})
	raft, _, err := root.Find([]string{"raft"})
	if err != nil {
		t.Fatal(err)
	}
	for command, flags := range map[string]*pflag.FlagSet{"help all": root.Flags(), "help raft": raft.Flags(), "raft --help": raft.Flags()} {
		out := execute(t, command)
		flags.VisitAll(func(f *pflag.Flag) {
			if !strings.Contains(out, " --"+f.Name+" ") && !strings.Contains(out, " --"+f.Name+"[=") {
				t.Errorf("%s lacks --%s", command, f.Name)
			}
		})
	}
}
