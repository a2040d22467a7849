package main

import (
	"strconv"
	"testing"

	"github.com/spf13/cobra"

	"raftkv/tests/reference/page"
)

func TestReferenceCommands(t *testing.T) {
	p := page.New("logfilter", "All commands and flags of the program `logfilter`, which shows what a cluster did.")
	p.Paragraph("[Reading what a cluster did](../logfilter.md) shows how to use it.")
	p.Paragraph("`logfilter --help` and `man logfilter` have examples. `logfilter completion bash` prints shell completion; `zsh`, `fish` and `powershell` work the same way. Defaults are in brackets.")
	p.Section(2, "Exit codes")
	p.Table([]string{"code", "meaning"},
		[]string{strconv.Itoa(exitFound), "something matched; for `logfilter raft --diff`: the logs agree"},
		[]string{strconv.Itoa(exitNothing), "nothing matched; for `logfilter raft --diff`: the logs differ"},
		[]string{strconv.Itoa(exitTrouble), "the command line is wrong, a file is unreadable, or `--diff` compared nothing"})
	p.Section(2, "Environment")
	p.Table([]string{"variable", "meaning"},
		[]string{"`NO_COLOR`", "if it is set, no colours unless `--color always` asks for them"},
		[]string{"`PAGER`", "the program that shows long output on a terminal; without it `less`, and `cat` shows it directly"},
		[]string{"`COLUMNS`", "the width in characters where the output is not a terminal; without it 120"})
	p.Section(2, "Commands and flags")
	root := newRoot(streams{})
	p.Commands([]*cobra.Command{root})
	p.Check(t, "logfilter.md", *update)
}
