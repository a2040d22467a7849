// Command runner runs a tier of tests for the Makefile, from the root of the source tree. It prints the usual output of `go test`,
// the time of each batch, the slowest, skipped and retried tests, and a last line with the verdict.
//
//	runner [-shard I/N] short|gate|long [PACKAGE...]
//
// tiers.go defines the tiers, shards.go divides them, records.go keeps the results of a commit, and verdict.go judges them.
package main

import (
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	shard := flag.String("shard", "", "run only one of N parts, such as 2/6")
	flag.Parse()
	t, known := tiers[flag.Arg(0)]
	if !known {
		fmt.Fprintln(os.Stderr, "usage: runner [-shard I/N] short|gate|long [PACKAGE...]")
		os.Exit(2)
	}
	signals := make(chan os.Signal, 1)
	for _, s := range []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
		if !signal.Ignored(s) { // as under nohup
			signal.Notify(signals, s)
		}
	}
	r := &runner{tier: t, shard: *shard, patterns: flag.Args()[1:], out: os.Stdout, signals: signals}
	passed, err := r.run()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	if !passed {
		os.Exit(1)
	}
}
