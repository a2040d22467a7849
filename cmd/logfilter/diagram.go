package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"raftkv/kv/logs/diagram"
	"raftkv/kv/logs/event"
	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/scan"
	"raftkv/kv/logs/show"
	"raftkv/kv/logs/skew"
	"raftkv/kv/logs/source"
	"raftkv/kv/platform/descriptor"
	"raftkv/kv/platform/eventlog"
)

// draw writes a diagram of what the logs tell into o.diagram. The conditions choose
// the lines beside it; group, since and until what is drawn, too.
func (o *options) draw(ctx context.Context, w io.Writer, logs []source.Stream, opts scan.Options, warnings io.Writer) error {
	if !replaceable(o.diagram) {
		return misuse{fmt.Errorf("--diagram %s would replace a file that is not a diagram: name the diagram first, then the logs",
			o.diagram)}
	}
	chosen := opts.Filter
	groupsAlone := len(chosen.Conds) == 1 && len(o.group) > 0
	line := func(e *event.Event) bool {
		// What is about no group, as a fault or a start, is about all of them.
		if groupsAlone && !e.Group.Set && (e.Topic == eventlog.TopicFault || e.Topic == eventlog.TopicNode) {
			return true
		}
		for _, c := range chosen.Conds {
			if !c.Keep(e) {
				return false
			}
		}
		return true
	}
	var c *diagram.Collector
	var clocks *skew.Watcher
	all, beside := 0, 0
	drawn := diagram.Options{Since: chosen.Since, Until: chosen.Until, Group: o.groups(), Text: show.Text, Line: func(e *event.Event) bool {
		is := line(e)
		if is {
			beside++
		}
		return is
	}}
	drawn.Leader, opts.OldestFirst = o.wording, true
	opts.Filter = &filter.Filter{Since: math.MinInt64, Until: math.MaxInt64, Skew: chosen.Skew}
	read := func() error {
		c, clocks, all, beside = diagram.NewCollector(drawn), skew.New(), 0, 0
		return each(ctx, logs, opts, func(e *event.Event) {
			if e.Level != event.Trace {
				all++
			}
			c.Event(e)
			clocks.Event(e)
		})
	}
	err := read()
	if by := clockCorrections(warnings, clocks, logs, chosen.Skew); err == nil && by != nil {
		opts.Filter.Skew = by
		err = read()
	}
	defer func() { warnOfClocks(warnings, clocks) }()
	if err != nil {
		return err
	}
	d := c.Data()
	if len(d.Nodes) == 0 {
		return errNothing
	}
	if len(d.Messages) == 0 {
		d.Notes = append(d.Notes, "there are no messages: the nodes had no trace in this time (--trace off)")
	}
	f, err := descriptor.Create(o.diagram)
	if err != nil {
		return err
	}
	if strings.EqualFold(filepath.Ext(o.diagram), ".svg") {
		err = diagram.SVG(f, d, o.view.Zone())
	} else {
		err = diagram.HTML(f, d)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s: %d nodes, %d messages, %d marks, %d lines%s\n", o.diagram, len(d.Nodes), len(d.Messages), len(d.Marks), len(d.Lines), notes(d))
	if flags := o.conditions(); all > beside && len(flags) > 0 {
		fmt.Fprintf(warnings, "logfilter: left out %s\n", linesLeft(all-beside, all, flags))
	}
	return err
}

// replaceable reports whether a diagram may be written into a file: there is none, or it holds an older
// diagram. In --diagram *.log the first log stands where the diagram's name belongs.
func replaceable(path string) bool {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return true
	}
	f, err := descriptor.Open(path)
	if err != nil {
		return true // to write into it fails, too
	}
	defer f.Close()
	start := make([]byte, 16)
	n, err := io.ReadFull(f, start)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
		return false
	}
	// Lines of syslog begin with <, too.
	return bytes.HasPrefix(start[:n], []byte("<svg ")) || bytes.HasPrefix(start[:n], []byte("<!doctype html>"))
}

func notes(d *diagram.Data) string {
	if len(d.Notes) == 0 {
		return ""
	}
	return " (" + strings.Join(d.Notes, ", ") + ")"
}
