package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/filter"
	"raftkv/kv/logs/merge"
	"raftkv/kv/logs/scan"
	"raftkv/kv/logs/show"
	"raftkv/kv/logs/skew"
	"raftkv/kv/logs/source"
)

// run answers what the flags ask.
func (o *options) run(ctx context.Context, args []string, std streams) error {
	err := o.answer(ctx, args, std)
	if o.unlisted != nil && errors.Is(err, errNothing) {
		return o.unlisted // it may be there
	}
	return errors.Join(err, o.unlisted)
}

func (o *options) answer(ctx context.Context, args []string, std streams) error {
	if err := o.check(ctx); err != nil {
		return err
	}
	f, err := o.filter()
	if err != nil {
		return err
	}
	logs, err := o.logs(args)
	if err != nil {
		return err
	}
	known, err := look(logs, o.format)
	if err != nil {
		return err
	}
	if denied := errors.Join(known.denied, o.unlisted); o.follow && denied != nil { // else it would be told only at the end
		fmt.Fprintln(std.err, "logfilter: warning:", denied)
	}
	for _, doubt := range known.unclear {
		fmt.Fprintln(std.err, "logfilter:", doubt)
	}
	if err := o.fit(f, known); err != nil {
		return err
	}
	o.view.End = min(max(known.last, known.end), f.Until-1) // --until DATE ends with the day before
	out, done := o.view.Output(std.out, std.err, o.follow || o.count || o.stat)
	if o.trace != "" {
		err := o.followWay(ctx, out, logs, scan.Options{Filter: f, Format: o.format, Batch: true, Stdin: std.in}, std.err)
		return errors.Join(err, done())
	}
	if o.diagram != "" {
		err := o.draw(ctx, out, logs, scan.Options{Filter: f, Format: o.format, Batch: true, Stdin: std.in}, std.err)
		return errors.Join(err, done())
	}
	if pager, ok := out.(*show.Pager); ok {
		out = &pagedOutput{Writer: pager}
	}
	view := o.chooseView(out, known)
	asked := *f
	if whole := o.wholeView(out, f, logs); whole != nil {
		view = whole
	}
	story := new(story)
	*story = newStory(view)
	story.runs, story.last = runsOf(logs, known), o.last
	defer func() {
		o.reportOmitted(std.err, story)
		warnOfClocks(std.err, story.clocks)
		warnOfTicks(std.err, story.view)
	}()
	if o.context > 0 {
		story.context = merge.NewContext(o.context)
	}
	scanning := scan.Options{Filter: f, Format: o.format, All: o.context > 0, Stdin: std.in, OldestFirst: o.timeline || o.why}
	scanning.Batch = o.timeline || o.why || o.count || o.stat || o.last > 0
	if o.follow {
		story.lines, err = scan.Follow(ctx, scan.Following{Options: scanning, Find: func() ([]source.Stream, error) { return o.logs(args) }}, story)
		err = errors.Join(err, known.denied)
	} else {
		err = story.tell(ctx, logs, scanning)
		if o.timeline && err == nil {
			if by := clockCorrections(std.err, story.clocks, logs, asked.Skew); by != nil {
				asked.Skew = by
				view = o.wholeView(out, &asked, logs)
				scanning.Filter = &asked
				runs := story.runs
				*story = newStory(view)
				story.runs = runs
				err = story.tell(ctx, logs, scanning)
			}
		}
	}
	story.last = 0
	for i := range story.held {
		story.show(&story.held[i], false)
	}
	story.lines -= story.echoes
	err = errors.Join(err, story.err)
	closeErr := o.closeView(ctx, view, logs, done, out, std.err)
	if err == nil {
		err = closeErr
	}
	if doneErr := done(); err == nil {
		err = doneErr
	}
	if err == nil && story.shown == 0 {
		o.hint(std.err, known, story.lines)
		return errNothing
	}
	return err
}

// logs finds what to read: the arguments, or the local cluster's logs.
func (o *options) logs(args []string) ([]source.Stream, error) {
	named := args
	if len(args) == 0 {
		args = []string{o.data}
	}
	logs, err := source.Find(args)
	o.unlisted = nil
	if unlisted := (source.Unlisted{}); errors.As(err, &unlisted) {
		o.unlisted, err = err, nil
	}
	switch {
	case len(named) == 0 && errors.Is(err, os.ErrNotExist):
		return nil, misuse{fmt.Errorf("there is no local cluster in %s: name files or folders with logs, or - for standard input", o.data)}
	case err == nil && !o.wantsTrace():
		all := len(logs)
		logs = withoutTrace(logs, named)
		o.traces = all - len(logs)
	}
	if o.timeline || o.why || o.trace != "" || o.diagram != "" { // --why reads consoles itself
		logs = slices.DeleteFunc(logs, func(s source.Stream) bool { return s.Console })
	}
	return logs, err
}

// fit completes the filter with what depends on the logs, and looks for slips in
// names.
func (o *options) fit(f *filter.Filter, known *survey) error {
	if len(o.topics) > 0 {
		topics, err := chooseTopics(o.topics, known.topics)
		if err != nil {
			return err
		}
		f.Conds = append(f.Conds, filter.Topics(topics))
	}
	if f.Query != nil {
		if err := f.Query.Unknown(known.attrs); err != nil {
			return misuse{err}
		}
	}
	for _, bound := range []struct {
		flag, text string
		to         *int64
	}{{"since", o.since, &f.Since}, {"until", o.until, &f.Until}} {
		if bound.text == "" {
			continue
		}
		t, err := known.when(bound.text, o.view.Zone(), o.follow)
		if err != nil {
			return misuse{fmt.Errorf("--%s: %w", bound.flag, err)}
		}
		*bound.to = t
	}
	return nil
}

func (o *options) chooseView(w io.Writer, known *survey) show.View {
	style := o.view.Style(w)
	switch {
	case o.columns:
		nodes := known.nodes
		if len(o.nodes) > 0 && o.context == 0 {
			nodes = o.nodes
		}
		return show.NewColumns(w, style, nodes)
	case o.json:
		return show.NewJSON(w)
	case o.stat:
		return show.NewStats(w, style)
	case o.count:
		return show.NewCount(w)
	}
	return show.NewLines(w, style)
}

// runsOf names the runs of a test that logs are of. It returns nil for logs of one.
func runsOf(logs []source.Stream, known *survey) (runs []string) {
	if known.runs < 2 {
		return nil
	}
	for _, log := range logs {
		runs = append(runs, log.Node)
	}
	return runs
}

// hint tells of names that no log has, when nothing was found.
func (o *options) hint(w io.Writer, known *survey, lines int) {
	if lines == 0 {
		fmt.Fprintln(w, "logfilter: the logs are empty")
	}
	for _, asked := range []struct {
		what  string
		names []string
		seen  []string
	}{{"node", o.nodes, known.nodes}, {"topic", o.topics, known.topics}} {
		if len(asked.names) > 0 && len(asked.seen) > 0 && len(asked.seen) <= 30 {
			fmt.Fprintf(w, "logfilter: nothing matched; %ss here are %s\n", asked.what, strings.Join(asked.seen, ", "))
			if len(asked.seen) == 1 && !slices.Equal(asked.names, asked.seen) {
				fmt.Fprintf(w, "logfilter: if the lines name others: --field %s=NAME, or --pattern with {%[1]s}\n", asked.what)
			}
		}
	}
}

// story is what is shown of the merged logs.
type story struct {
	view    show.View
	context *merge.Context
	clocks  *skew.Watcher
	shown   int
	doubts  int // lines that are shown because nobody can tell
	lines   int // that were read
	echoes  int // lines of consoles that logs have
	skipped int64
	err     error // of the view
	refused startErrors
	runs    []string // for each log, of what run of a test it is; nil if they are all of one
	last    int      // how many lines are shown, of those at the end; 0: all
	held    []event.Event
}

func newStory(view show.View) story {
	return story{view: view, clocks: skew.New(), refused: make(startErrors)}
}

// tell shows what a search finds.
func (s *story) tell(ctx context.Context, logs []source.Stream, o scan.Options) error {
	waits := readsPipes(logs)
	search, err := merged(ctx, logs, o, func(search *scan.Scan, e *event.Event) bool {
		// What has come through a pipe must not wait for more.
		return s.Event(e) && (!waits || search.Buffered() || s.Idle())
	})
	for _, log := range search.Logs() {
		s.lines += log.Lines()
		s.skipped += log.Skipped()
	}
	return err
}

var _ scan.Listener = (*story)(nil)

// Event implements scan.Listener.
func (s *story) Event(e *event.Event) bool {
	if s.runs != nil && event.Relative(e.Time) {
		e.Node = s.runs[e.Stream] + "/" + e.Node
	}
	if s.refused.isDuplicate(e) {
		s.echoes++
		return true
	}
	if s.context != nil {
		return s.context.Add(e, s.show)
	}
	return s.show(e, false)
}

func (s *story) show(e *event.Event, gap bool) bool {
	if s.last > 0 {
		if s.held = append(s.held, *e); len(s.held) > s.last {
			s.held = s.held[1:]
		}
		return true
	}
	s.shown++
	if e.Doubt {
		s.doubts++
	}
	s.clocks.Event(e)
	if err := s.view.Event(e, gap); err != nil {
		s.err = err
	}
	return s.err == nil
}

// Idle implements scan.Listener: what was found must not wait for more.
func (s *story) Idle() bool {
	if err := s.view.Flush(); err != nil {
		s.err = err
	}
	return s.err == nil
}
