package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"

	"raftkv/kv/logs/show"
	"raftkv/kv/logs/source"
	"raftkv/kv/platform/timing"
)

// closeView closes a view. Those of --timeline and --why then run their analysis, which cannot be cancelled and writes no file.
// So Ctrl-C ends the process, once the pager has released the terminal.
func (o *options) closeView(ctx context.Context, view show.View, logs []source.Stream, closePager func() error, stderr io.Writer) error {
	if !o.timeline && !o.why {
		return view.Close()
	}
	if err := checkInterrupted(ctx, logs); err != nil {
		return err
	}
	stop := timing.Background(context.Background(), func(analysis context.Context) {
		select {
		case <-ctx.Done():
		case <-analysis.Done():
		}
		if readsPipes(logs) { // the first Ctrl-C only ends the input
			second, release := signal.NotifyContext(analysis, os.Interrupt)
			<-second.Done()
			release()
		}
		if analysis.Err() == nil {
			_ = closePager() // the interrupt is the error to report
			fmt.Fprintln(stderr, "logfilter: interrupted: the analysis is incomplete")
			os.Exit(exitTrouble)
		}
	})
	defer stop()
	return view.Close()
}
