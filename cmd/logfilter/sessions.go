package main

import (
	"fmt"
	"io"
	"slices"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/show"
	"raftkv/kv/logs/way"
	"raftkv/kv/platform/eventlog"
)

// mostSessionLines is how many lines about a session --trace shows: the last ones.
const mostSessionLines = 20

// sessionLines are what the nodes' logs say of a session. They say it without a
// trace, too.
type sessionLines struct {
	name  string
	lines []event.Event
	older int // lines that are not shown
}

// event keeps a line if it is about the session.
func (s *sessionLines) event(e *event.Event) {
	if e.Topic != eventlog.TopicSession {
		return
	}
	if v, there := e.Attr("session"); !there || v.Text != s.name {
		return
	}
	s.lines = append(s.lines, *e)
	if len(s.lines) > mostSessionLines {
		s.lines = slices.Delete(s.lines, 0, 1)
		s.older++
	}
}

// print shows those that are about none of the entries whose ways were shown, and
// tells whether there are any.
func (s *sessionLines) print(w io.Writer, style show.Style, shown []*way.Follower) (some bool, err error) {
	view := show.NewLines(w, style)
	for _, e := range s.lines {
		_, command := e.Attr("key") // an entry's way tells of its commands
		if slices.ContainsFunc(shown, func(f *way.Follower) bool {
			return command && f.Index != 0 && f.Group == e.Group.Value && f.Index == e.Index.Value
		}) {
			continue
		}
		if !some && len(shown) > 0 {
			fmt.Fprintln(w)
		}
		if !some && s.older > 0 {
			fmt.Fprintf(w, "%d earlier lines are about this session, too: see them with --session %s\n", s.older, s.name)
		}
		some = true
		if err := view.Event(&e, false); err != nil {
			return true, err
		}
	}
	return some, view.Close()
}
