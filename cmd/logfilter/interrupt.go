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

// pagedOutput is the input of a pager. Only the goroutine that runs the view uses it.
type pagedOutput struct {
	io.Writer
	beforeNextWrite func()
}

func (p *pagedOutput) Write(b []byte) (int, error) {
	if p.beforeNextWrite != nil {
		p.beforeNextWrite()
		p.beforeNextWrite = nil
	}
	return p.Writer.Write(b)
}

// closeView closes a view. The views of --timeline and --why then run their analysis, which cannot be cancelled and writes
// no file. So Ctrl-C ends the process, once the pager has released the terminal. After the first write to a pager, the
// pager handles Ctrl-C: in less it cancels a search.
func (o *options) closeView(ctx context.Context, view show.View, logs []source.Stream, closePager func() error,
	out, stderr io.Writer,
) error {
	if !o.timeline && !o.why {
		return view.Close()
	}
	inputInterrupted := ctx.Err() != nil
	if err := checkInterrupted(ctx, logs); err != nil {
		return err
	}
	stop := timing.Background(context.Background(), func(analysis context.Context) {
		select {
		case <-ctx.Done():
		case <-analysis.Done():
		}
		if inputInterrupted { // the first Ctrl-C has only ended a pipe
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
	if pager, ok := out.(*pagedOutput); ok {
		pager.beforeNextWrite = stop
	}
	return view.Close()
}
