package main

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"

	"golang.org/x/sync/errgroup"

	"raftkv/kv/logs/raftfile"
	"raftkv/kv/logs/scan"
	"raftkv/kv/logs/source"
)

// errInterrupted is returned by a search that was interrupted with Ctrl-C.
var errInterrupted = raftfile.ErrInterrupted

// readsPipes reports whether there are pipes among the logs, such as standard input.
func readsPipes(logs []source.Stream) bool {
	return slices.ContainsFunc(logs, func(log source.Stream) bool { return log.Piped })
}

// checkInterrupted returns errInterrupted if ctx has ended a search. A pipe may never end, so for pipes an interrupt is
// the normal end of input.
func checkInterrupted(ctx context.Context, logs []source.Stream) error {
	if ctx.Err() != nil && !readsPipes(logs) {
		return errInterrupted
	}
	return nil
}

// spooledPipes holds the contents of pipes by path, because a pipe can be read only once.
type spooledPipes map[string]*spooledPipe

type spooledPipe struct {
	file *os.File // unlinked, so closing it frees its space
	size int64
}

// spoolPipes reads the pipes among the logs until EOF, or until ctx ends. The caller must close the result, even after an error.
func spoolPipes(ctx context.Context, logs []source.Stream, o *scan.Options) (spooledPipes, error) {
	all := make(spooledPipes)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var g errgroup.Group
	for _, log := range logs {
		if !log.Piped || all[log.Path] != nil {
			continue
		}
		f, err := os.CreateTemp("", ".logfilter")
		if err != nil {
			cancel() // the others may never end
			return all, errors.Join(err, g.Wait())
		}
		k := &spooledPipe{file: f}
		all[log.Path] = k
		g.Go(func() error {
			err := os.Remove(f.Name())
			if err == nil {
				k.size, err = io.Copy(f, o.Pipe(ctx, log.Path))
			}
			if ctx.Err() != nil {
				return nil
			}
			return err
		})
	}
	return all, g.Wait()
}

// readers returns new readers, positioned at the start.
func (all spooledPipes) readers() map[string]io.Reader {
	readers := make(map[string]io.Reader, len(all))
	for path, k := range all {
		readers[path] = io.NewSectionReader(k.file, 0, k.size)
	}
	return readers
}

func (all spooledPipes) close() {
	for _, k := range all {
		_ = k.file.Close() // the contents are no longer needed
	}
}
