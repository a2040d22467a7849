package main

import (
	"strconv"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"raftkv/kv/logs/show"
	"raftkv/tests/reference/page"
)

func TestReferenceCommands(t *testing.T) {
	p := page.New("logfilter", "All commands and flags of the program `logfilter`, which shows what a cluster did.")
	p.Paragraph("[Reading what a cluster did](../logfilter.md) shows how to use it.")
	p.Paragraph("`logfilter help all` and `man logfilter` have examples, and explain expressions. " +
		"`logfilter completion bash` prints shell completion; `zsh`, `fish` and `powershell` work the same way. Defaults are in brackets.")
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
	help, _, _ := root.Find([]string{"help"})
	root.RemoveCommand(help)
	shared := pflag.NewFlagSet("", pflag.ContinueOnError)
	shared.SortFlags = false
	new(show.Flags).Add(shared)
	shared.AddFlag(root.Flags().Lookup("data"))
	p.Commands([]*cobra.Command{root}, shared)
	p.Paragraph("Both `logfilter` and `logfilter raft` take these flags:")
	p.Flags(shared)
	writeDetails(p)
	p.Check(t, "logfilter.md", *update)
}

// writeDetails adds the sections that do not come from the commands.
func writeDetails(p *page.Page) {
	p.Section(2, "Gaps")
	p.Table([]string{"in `--timeline` and `--why`", "meaning"},
		[]string{"no leader", "from the old leader's handover or last contact with a majority until the next one won. " +
			"Clients may wait longer. `--json` has it in `clients`"},
		[]string{"at least, at most", "the lines give only bounds, because a dead, frozen or idle node logs nothing"},
		[]string{"no known leader", "the leader is silent, and may have led on"},
		[]string{"to the end of the logs", "no line shows an end; a failure in the last seconds may be unnoticed"})
	p.Paragraph("[Logs cannot tell everything](../logfilter.md#what-logs-cannot-tell).")

	p.Section(2, "Formats")
	p.Table([]string{"what", "is understood"},
		[]string{"forms", "JSON lines, logfmt, comma-separated fields, text with a time or a level in front, MIT 6.824 and 6.5840, `dslogs`. " +
			"A file may mix them"},
		[]string{"programs", "etcd, TiKV, CockroachDB, Consul, Nomad, Vault, rqlite, NATS, Kafka, Redpanda, dragonboat, RabbitMQ, ClickHouse, " +
			"Redis, PostgreSQL, MySQL, klog, log4j, logrus, env_logger, Celery, Monolog, Ruby, .NET"},
		[]string{"prefixes", "`docker compose logs`, `kubectl logs --prefix`, goreman, stern, `aws logs tail`, Heroku, journald, syslog, " +
			"containerd, docker; colours"},
		[]string{"split lines", "containerd, CRI-O, `journalctl -o export`, stacks"},
		[]string{"files", "rotated ones, `.gz`, `.zst`, `.bz2`, UTF-16, any line end, folders, a node's console, pipes"})

	p.Section(2, "If the timeline is missing")
	p.Table([]string{"reason", "remedy"},
		[]string{"no line announces a leader in known words", "`--leader`, also with a repeated status such as `state=leader`"},
		[]string{"the log mixes groups, so a term has two leaders", "`{group}` in `--leader`, or `--field group=NAME`"},
		[]string{"clocks differ, so terms fall", "`--skew`"},
		[]string{"lines do not name their node", "`{node}` in `--leader` or `--pattern`, `--field node=NAME`, or `--one-node`"},
		[]string{"several files have neither times nor terms", "one file at a time, or `--pattern` with `{time}` and `--time-layout`"},
		[]string{"a lab's excerpt has times without a leading 0", "`--format course`"})
}
