package main

import (
	"io"
	"math"
	"path/filepath"
	"slices"

	"github.com/spf13/pflag"

	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/show"
	"raftkv/kv/logs/source"
	"raftkv/kv/logs/why"
)

// wholeView returns the view that was asked for if it is one of those that must see
// all lines to understand some; else nil. It takes the conditions out of the filter
// that say what such a view shows.
func (o *options) wholeView(w io.Writer, f *filter.Filter, logs []source.Stream) show.View {
	if !o.timeline && !o.why {
		return nil
	}
	window := show.Window{Since: f.Since, Until: f.Until, Group: o.groups(), Leader: o.wording, Command: o.commandWith}
	*f = filter.Filter{Since: math.MinInt64, Until: math.MaxInt64, Skew: f.Skew}
	if o.why {
		return why.NewView(w, why.Options{Style: o.view.Style(w), Streams: logs, Window: window, JSON: o.json})
	}
	return show.NewTimeline(w, o.view.Style(w), window)
}

// groups returns the condition on groups; nil if there is none.
func (o *options) groups() func(uint64) bool {
	ranges, err := filter.ParseRanges("group", o.group) // checked already
	if err != nil || len(ranges) == 0 {
		return nil
	}
	return func(id uint64) bool {
		return slices.ContainsFunc(ranges, func(r filter.Range) bool { return r.Has(id) })
	}
}

// wantsTrace tells whether the nodes' traces are read. Beside one line of a log they
// have thousands, about single messages: who does not ask for those is better off
// without.
func (o *options) wantsTrace() bool {
	return o.timeline || o.trace != "" || o.diagram != "" || o.level == "trace" || len(o.keys)+len(o.sessions)+len(o.index) > 0
}

// withoutTrace leaves out the traces that were found in folders: what was named
// itself is read.
func withoutTrace(logs []source.Stream, args []string) []source.Stream {
	return slices.DeleteFunc(logs, func(s source.Stream) bool {
		return filepath.Base(s.Path) == source.Trace && !slices.ContainsFunc(args, func(arg string) bool { return filepath.Clean(arg) == filepath.Clean(s.Path) })
	})
}

// commandOf returns the arguments that repeat a command, without its --leader.
func commandOf(flags *pflag.FlagSet, args []string) (words []string) {
	flags.Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, is := f.Value.(pflag.SliceValue); is {
			values = list.GetSlice()
		}
		for _, value := range values {
			if f.NoOptDefVal != "" && value == f.NoOptDefVal {
				words = append(words, "--"+f.Name)
			} else if f.Name != "leader" {
				words = append(words, "--"+f.Name+"="+value)
			}
		}
	})
	return append(words, args...)
}

// commandWith returns the user's command with more flags, for a shell.
func (o *options) commandWith(flags []string) string {
	line := "logfilter"
	if o.leader != "" && flags[0] != "--leader" {
		flags = append(flags, "--leader", o.leader)
	}
	for _, word := range slices.Concat(o.command, flags) {
		line += " " + source.ShellQuote(word)
	}
	return line
}
