package show

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/gotest"
	"raftkv/kv/logs/leadership"
	"raftkv/kv/logs/reign"
	"raftkv/kv/logs/suggest"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/sanitize"
)

var _ View = (*Timeline)(nil)

// Timeline prints who led each group when, and what the logs prove of why that
// changed. It must get all lines: what is before or in other groups counts, too.
type Timeline struct {
	printer
	style  Style
	colour *palette
	window Window
	reader *reign.Reader
	likely suggest.Finder
	left   []string
	faults []timelineRow // set by Close; the same for all groups
}

// Window is the part of what was read that a view shows.
type Window struct {
	Since, Until int64
	Group        func(uint64) bool // nil: all
	Leader       *reign.Wording    // nil: the known wordings
	// Command returns the user's command with more flags. It may be nil.
	Command func(flags []string) string
}

// clip limits the window to what the logs have.
func (w Window) clip(first, last int64) (int64, int64) {
	return max(w.Since, first), min(w.Until, last)
}

func (w Window) has(group uint64) bool { return w.Group == nil || w.Group(group) }

// NewTimeline returns a view that writes to w when it is closed.
func NewTimeline(w io.Writer, s Style, window Window) *Timeline {
	t := &Timeline{printer: newPrinter(w), style: s, colour: newPalette(s.Colour), window: window, reader: reign.NewReader(window.Leader)}
	t.reader.OnMention = t.likely.Note
	return t
}

// Event implements View.
func (t *Timeline) Event(e *event.Event, _ bool) error {
	t.reader.Event(e)
	return nil
}

// Close implements View.
func (t *Timeline) Close() error {
	begin, end := t.reader.Span()
	from, to := t.window.clip(begin, end)
	t.style.Clock.Span(from, to)
	if cut := (end - begin) - (to - from); cut > 0 {
		t.left = append(t.left, fmt.Sprintf("%s of %s by time", event.Short(time.Duration(min(cut, end-begin))), event.Short(time.Duration(end-begin))))
	}
	groups := t.reader.AllGroups()
	for _, f := range t.reader.Faults() {
		t.faults = append(t.faults, timelineRow{f.From, "  injected fault: " + safe(f.Text)})
	}
	if missing := MissingLogs(t.reader); missing != "" {
		fmt.Fprintf(t.out, "%s\n\n", missing)
	}
	t.wordings()
	first, others := true, 0
	defer func() {
		if others > 0 {
			t.left = append(t.left, fmt.Sprintf("%d of %s by --group", others, humanize.Count(len(groups), "group")))
		}
	}()
	for i, g := range groups {
		if !t.window.has(g.ID) {
			others++
			continue
		}
		if !first {
			fmt.Fprintln(t.out)
		}
		first = false
		if g.Doubt.Reason != "" {
			g = t.reader.Between(g, from, to)
			groups[i] = g
		}
		if g.Doubt.Reason != "" {
			t.list(g)
			continue
		}
		if g.ByLine {
			t.group(g, g.From, g.To)
			continue
		}
		t.group(g, max(from, g.From), min(to, g.To))
	}
	if len(groups) > 0 && first {
		fmt.Fprintln(t.out, "No line tells that a node has begun to lead one of these groups.")
	}
	if len(groups) > 0 { // without any leader, the wording is the likelier reason
		for _, test := range t.reader.FailedWithoutLeader(groups) {
			name := cmp.Or(test.Title, fmt.Sprintf("lines %d to %d", test.First, test.Last))
			fmt.Fprintf(t.out, "\n%s  no line announces a leader\n", t.colour.text(bold, safe(name)))
			t.failure(test.Failure)
		}
	}
	t.footer(groups)
	return t.out.Flush()
}

// footer states the limits of the timelines, and the way out if leaders are missing.
func (t *Timeline) footer(groups []reign.Group) {
	unnamed, claimed, termless := false, false, false
	for _, g := range groups {
		unnamed = unnamed || slices.ContainsFunc(g.Reigns, func(x reign.Reign) bool { return x.Node == reign.NoNode })
		termless = termless || len(g.Reigns) > 2 && g.Reigns[0].Term == 0
		claimed = claimed || g.Claimed && !g.ByTerm && g.Doubt.Reason == ""
	}
	if claimed {
		const limit = "A leader is shown until it logs another role or the next one is elected. It may have failed before."
		fmt.Fprintln(t.out, t.colour.text(dim, limit))
	}
	if termless && t.window.Leader != nil {
		fmt.Fprintln(t.out, "These lines have no terms. If a deposed leader repeats its line, that looks like a new election.")
	}
	if len(groups) > 0 && !unnamed {
		return
	}
	likely := t.likely.Suggestions()
	switch {
	case unnamed:
	case t.window.Leader != nil:
		fmt.Fprintln(t.out, "No line matches --leader.")
	case len(likely) > 0:
		fmt.Fprintln(t.out, `No line announces a leader in known words, such as "became leader".`)
	default:
		fmt.Fprintln(t.out, "No line announces a leader: are these the logs of all nodes, from level info on?")
		fmt.Fprintln(t.out, leaderAdvice)
	}
	t.suggest(likely)
}

// LeftOut tells which groups and how much time are not shown.
func (t *Timeline) LeftOut() string { return strings.Join(t.left, ", and ") }

// TickWarning is that of reign.Reader.
func (t *Timeline) TickWarning() string { return t.reader.TickWarning() }

func (t *Timeline) group(g reign.Group, from, to int64) {
	fmt.Fprintf(t.out, "%s  %s\n", t.colour.text(bold, safe(g.Name)), summary(g, from, to))
	if !g.ByTerm {
		t.bar(g, from, to)
	}
	for _, r := range t.rows(g) {
		if r.at >= from && r.at <= to {
			fmt.Fprintf(t.out, "  %s %s\n", t.colour.text(dim, t.position(g, r.at)), r.text)
		}
	}
	for _, c := range g.Conflicts {
		fmt.Fprintf(t.out, "  %s\n", t.colour.text(red, "! "+safe(c.Text)+":"))
		for _, x := range c.Reigns {
			fmt.Fprintf(t.out, "      line %d: %s\n", x.Number, safe(x.Proof.Quote()))
		}
	}
	if len(g.Conflicts) > 0 && !g.OneRun {
		fmt.Fprintln(t.out, "  No title of a test marks these lines. If they are of several runs, terms begin again.")
	}
	t.failure(g.Failure)
	if g.Unnamed || len(g.Conflicts) > 0 && g.ID == 0 {
		fmt.Fprintf(t.out, "  %s\n", t.colour.text(dim, "These lines name no group. If they are of several: "+reign.GroupFlags+"."))
	}
}

func (t *Timeline) failure(lines []gotest.Line) {
	for _, line := range lines {
		fmt.Fprintf(t.out, "  %s\n", t.colour.text(red, safe(line.Text)))
	}
}

// summary counts the leaders between two times, and adds up the outages.
func summary(g reign.Group, from, to int64) string {
	shown := 0
	for _, x := range g.Reigns {
		if x.To >= from && x.From <= to {
			shown++
		}
	}
	if g.ByTerm {
		return humanize.Count(shown, "leader") + " in the order of terms, because the files have no times"
	}
	if g.ByLine {
		return fmt.Sprintf("%s in %s", humanize.Count(shown, "leader"), humanize.Count(int(to-from+1), "line"))
	}
	var least, most, unknown int64
	count, unbounded := 0, false
	for _, o := range g.Outages {
		whole := min(to, o.To) - max(from, o.From())
		switch {
		case whole <= 0:
		case o.Certain():
			count++
			least, most = least+max(0, min(to, o.To)-max(from, o.Begin.NotAfter)), most+whole
			unbounded = unbounded || o.Begin.NotBefore == leadership.Earliest
		default:
			unknown += whole
		}
	}
	text := fmt.Sprintf("%s in %s", humanize.Count(shown, "leader"), event.Short(time.Duration(max(0, to-from))))
	if count > 0 && !g.Claimed {
		total := reign.Between(-most, -least, 0)
		if unbounded {
			total.Begin = leadership.Before(-least)
		}
		text += fmt.Sprintf(", %s of %s in total", humanize.Count(count, "gap"), total.Length())
	}
	if unknown > 0 && !g.Claimed {
		text += fmt.Sprint(", leader not known for ", event.Short(time.Duration(unknown)))
	}
	return text
}

// timelineRow is a line below the bar.
type timelineRow struct {
	at   int64
	text string
}

// rows lists the reigns and outages of a group in the order of time, between the injected faults and the evidence.
func (t *Timeline) rows(g reign.Group) (rows []timelineRow) {
	rows = slices.Clone(t.faults)
	told := make(map[timelineRow]bool) // the causes in the rows of leaders
	for _, x := range g.Reigns {
		told[timelineRow{x.From, x.Cause}] = true
		text := t.colour.text(bold, "▶ ") + t.colour.name(x.Node, x.Node) + " leads" + inTerm(x.Term) + during(g, x)
		if g.Claimed {
			text += `: "` + safe(strings.TrimSpace(x.Proof.Text)) + `"`
		} else if x.Cause != "" {
			text += ": " + t.colour.text(yellow, safe(x.Cause))
		}
		rows = append(rows, timelineRow{x.From, text})
	}
	for _, e := range g.Evidence {
		rows = append(rows, timelineRow{e.Time, "  " + t.colour.name(e.Node, e.Node) + ": " + safe(e.Text)})
	}
	for _, two := range g.TwoLeaders {
		rows = append(rows, timelineRow{two.Proof[len(two.Proof)-1].Time, t.colour.text(red, "! "+safe(two.Text))})
	}
	for _, o := range g.Outages {
		text := Outage(o)
		if o.Next == "" {
			text += toTheEnd(g)
		}
		if o.Reason.Text != "" && !told[timelineRow{o.To, o.Reason.Text}] {
			text += ": " + safe(o.Reason.Text)
		}
		rows = append(rows, timelineRow{o.From(), "  " + t.colour.text(red, text)})
	}
	slices.SortStableFunc(rows, func(a, b timelineRow) int { return cmp.Compare(a.at, b.at) })
	return rows
}

func (t *Timeline) position(g reign.Group, at int64) string {
	if g.ByTerm {
		return fmt.Sprintf("line %5d", g.Reigns[at].Number)
	}
	if g.ByLine {
		return fmt.Sprintf("line %*d", len(fmt.Sprint(g.To)), at)
	}
	return t.clock(at)
}

// list prints the lines that tell of new leaders, for a group whose story they leave open.
func (t *Timeline) list(g reign.Group) {
	fmt.Fprintf(t.out, "%s  no timeline: %s\n", t.colour.text(bold, safe(g.Name)), t.colour.text(yellow, safe(g.Doubt.Reason)))
	for _, x := range g.Reigns {
		at := "?"
		if g.ByLine {
			at = t.position(g, x.From)
		} else if !x.Untimed {
			if x.From < t.window.Since || x.From > t.window.Until {
				continue
			}
			at = t.clock(x.From)
		}
		fmt.Fprintf(t.out, "  %s ▶ %s leads%s: %s\n", t.colour.text(dim, fmt.Sprintf("%15s", at)),
			t.colour.name(x.Node, x.Node), inTerm(x.Term), safe(x.Proof.Text))
	}
	fmt.Fprintf(t.out, "  %s.\n", g.Doubt.Advice)
	for i, run := range t.reader.Runs(g) {
		if i == 0 {
			fmt.Fprintln(t.out, "\nIf they are runs of one group, and only then:")
		}
		if from, to := t.window.clip(run.From, run.To); from <= to {
			t.group(run, from, to)
		}
	}
}

// during describes the length of a reign.
func during(g reign.Group, x reign.Reign) string {
	if g.ByTerm {
		return ""
	}
	if x.Late && g.Claimed {
		return ", after the election of a higher term"
	}
	length := time.Duration(x.To - x.From)
	text := fmt.Sprint(" for ", bound(x.Until), event.Short(length))
	switch {
	case length == 0 && x.Until.NotBefore == leadership.Earliest && x.From%int64(time.Second) == 0 && !event.Relative(x.From):
		text = " for at most 1s" // the resolution of these times
	case !g.WholeSeconds || !x.Ended || bound(x.Until) != "" || x.Late:
	case length == 0:
		text = " for at most 1s"
	default:
		text = fmt.Sprint(" for ", event.Short(length-time.Second), " to ", event.Short(length+time.Second))
	}
	if g.ByLine {
		text = fmt.Sprint(" at most until line ", x.To)
	}
	if !x.Ended {
		text += toTheEnd(g)
	}
	return text
}

func toTheEnd(g reign.Group) string {
	if g.Cut != "" {
		return ", to " + g.Cut
	}
	if g.Test {
		return ", to the end of the test"
	}
	return ", to the end of the logs"
}

// bar draws the reigns over the width, each as long as it lasted but at least one
// character, with its node and term where there is room.
func (t *Timeline) bar(g reign.Group, from, to int64) {
	width := max(10, t.style.Width-4)
	cells := make([]int, width) // index of a reign + 1; 0: nobody
	place := func(at int64) int {
		f := float64(at-from) / math.Max(1, float64(to-from)) * float64(width)
		return max(0, min(width-1, int(f)))
	}
	for i, x := range g.Reigns {
		if x.To < from || x.From > to {
			continue
		}
		for c := place(x.From); c <= place(x.To); c++ {
			cells[c] = i + 1
		}
	}
	for _, o := range g.Outages { // each is seen however short it is
		for c := place(o.From()); o.To > from && o.From() < to && c <= max(place(o.From()), place(o.To)-1); c++ {
			cells[c] = 0
		}
	}
	fmt.Fprint(t.out, "  ")
	for c := 0; c < width; {
		end := c
		for end < width && cells[end] == cells[c] {
			end++
		}
		t.segment(g, cells[c], end-c)
		c = end
	}
	fmt.Fprintln(t.out)
	left, right := t.position(g, from), t.position(g, to)
	fmt.Fprintf(t.out, "  %s%*s\n", t.colour.text(dim, left), max(1, width-utf8.RuneCountInString(left))+len(t.colour.text(dim, right))-len(right), t.colour.text(dim, right))
}

func (t *Timeline) segment(g reign.Group, cell, n int) {
	if cell == 0 {
		fmt.Fprint(t.out, t.colour.text(red, strings.Repeat("·", n)))
		return
	}
	x := g.Reigns[cell-1]
	text := x.Node + " "
	if x.Term > 0 {
		text = fmt.Sprintf("%s t%d ", x.Node, x.Term)
	}
	if len(text) > n {
		text = x.Node
	}
	if len(text) > n {
		text = ""
	}
	text += strings.Repeat("━", n-len(text))
	b := t.colour.node(nil, x.Node)
	b = sanitize.Append(b, text)
	_, _ = t.out.Write(t.colour.with(b, reset)) // Flush reports the error
}

func (t *Timeline) clock(at int64) string { return string(t.style.Clock.append(nil, at)) }

func safe(text string) string { return string(sanitize.Append(nil, text)) }

func inTerm(n uint64) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(" in term %d", n)
}
