package show

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/way"
	"raftkv/kv/platform/humanize"
)

// Way prints the way of an entry as a waterfall: a line a leg, with a bar where on
// the whole way it was.
func Way(w io.Writer, s Style, f *way.Follower) error {
	p := &wayPrinter{printer: newPrinter(w), style: s, colour: newPalette(s.Colour)}
	p.print(f)
	return p.out.Flush()
}

type wayPrinter struct {
	printer
	style      Style
	colour     *palette
	start, end int64
}

func (p *wayPrinter) print(f *way.Follower) {
	legs := f.Legs()
	p.heading(f, legs)
	if len(legs) == 0 {
		return
	}
	p.start = legs[0].From
	p.end = f.Answered
	if p.end == 0 {
		for _, l := range legs {
			p.end = max(p.end, l.To)
		}
	}
	node, what := 4, 4
	for _, l := range legs {
		node, what = max(node, utf8.RuneCountInString(l.Node)), max(what, utf8.RuneCountInString(l.What))
	}
	room := max(10, p.style.Width-node-what-34)
	for _, l := range legs {
		b := fmt.Appendf(nil, "  %9s  %s%s  %-*s  %s  %s", sign(l.From-p.start), p.colour.name(strings.Split(l.Node, "→")[0], l.Node), strings.Repeat(" ", node-utf8.RuneCountInString(l.Node)), what, l.What, p.bar(l, room), took(l))
		if l.To < l.From {
			b = append(b, p.colour.text(red, "  their clocks differ by more than that")...)
		}
		if l.Note != "" {
			b = fmt.Appendf(b, "  %s", p.colour.text(dim, safe(l.Note)))
		}
		p.out.Write(append(trimSpace(b, 0), '\n'))
	}
	if text := f.Waited(); text != "" {
		fmt.Fprintf(p.out, "  %s\n", p.colour.text(yellow, safe(text)))
	}
}

func (p *wayPrinter) heading(f *way.Follower, legs []way.Leg) {
	if f.Index != 0 {
		fmt.Fprint(p.out, p.colour.text(bold, fmt.Sprintf("group %d, index %d, term %d", f.Group, f.Index, f.Term)))
	} else {
		fmt.Fprint(p.out, p.colour.text(bold, fmt.Sprintf("group %d, an entry whose index no line tells", f.Group)))
	}
	if len(legs) > 0 {
		fmt.Fprintf(p.out, "  at %s", p.style.Clock.append(nil, legs[0].From))
	}
	if f.Proposed != 0 {
		fmt.Fprintf(p.out, ", by %s: %s, %d bytes", safe(f.Node), humanize.Count(f.Commands, "command"), f.Bytes)
	}
	switch {
	case f.Failure != "":
		fmt.Fprint(p.out, p.colour.text(red, ", failed"))
	case f.Answered != 0:
		fmt.Fprintf(p.out, ", answered after %s", event.Short(time.Duration(f.Answered-f.Queued)))
	case f.Proposed != 0:
		fmt.Fprint(p.out, p.colour.text(red, ", never answered"))
	}
	fmt.Fprintln(p.out)
	if f.Transaction != "" {
		fmt.Fprintf(p.out, "  transaction %s across groups: %s\n", safe(f.Transaction), safe(f.Step))
	}
	if len(f.Keys) > 0 {
		keys := slices.Compact(slices.Clone(f.Keys))
		text := strings.Join(keys[:min(8, len(keys))], " ")
		if more := len(keys) - 8; more > 0 || f.More > 0 {
			text += fmt.Sprintf(" and %d more", max(0, more)+int(f.More))
		}
		fmt.Fprintf(p.out, "  keys: %s\n", safe(text))
	}
}

// bar draws a leg on the way, in room characters.
func (p *wayPrinter) bar(l way.Leg, room int) string {
	place := func(at int64) int {
		part := float64(at-p.start) / float64(max(1, p.end-p.start))
		return max(0, int(part*float64(room-1))) // clocks differ: a leg may begin before the first one
	}
	from, to := place(min(l.From, l.To)), place(max(l.From, l.To))
	switch {
	case from >= room:
		return strings.Repeat(" ", room-1) + "▸" // after the reply
	case to <= from:
		return strings.Repeat(" ", from) + "▏" + strings.Repeat(" ", room-from-1)
	}
	to = min(to, room-1)
	return strings.Repeat(" ", from) + strings.Repeat("█", to-from+1) + strings.Repeat(" ", room-to-1)
}

func took(l way.Leg) string {
	if l.From == l.To {
		return strings.Repeat(" ", 8)
	}
	return fmt.Sprintf("%8s", event.Short(time.Duration(l.To-l.From)))
}

func sign(ns int64) string {
	if ns < 0 {
		return "-" + event.Short(time.Duration(-ns)).String()
	}
	return "+" + event.Short(time.Duration(ns)).String()
}
