package operate

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
)

// eventSilence is how long a stream of events may be silent before its node is taken to hang: it
// sends something every 2 s. Tests have less patience.
var eventSilence = 5 * time.Second

// eventRetry is how long the reader waits before it asks all nodes again.
const eventRetry = 500 * time.Millisecond

// Follow tells the events after since, which is the id of one, "now", or empty for all
// that are kept, and then those that come, until ctx ends, tell fails or all nodes refuse
// that answer. Another node is asked when one ends or hangs.
func (c *Target) Follow(ctx context.Context, since string, tell func(wire.Event) error) error {
	r := eventReader{Target: c, at: since}
	return r.follow(ctx, tell)
}

// Events tells the events after since that there are now.
func (c *Target) Events(ctx context.Context, since string, tell func(wire.Event) error) error {
	r := eventReader{Target: c, at: since}
	return c.tryEach(ctx, func(addr string) error { return r.read(ctx, addr, false, tell) })
}

// EventLine is an event for a person, in the time of the place.
func EventLine(clock *humanize.Clock, e wire.Event) string {
	return clock.Format(e.Time) + " " + sanitize.Line(e.String())
}

// BriefEvent is an event for somebody who is doing something else, or "" if it can wait: slots that
// move are told of once, and shares of load are left out.
func BriefEvent(clock *humanize.Clock, e wire.Event) string {
	switch e.Kind {
	case wire.EventStartMigration:
		e.Reason = wire.BriefReason(e.Reason)
		if e.Migration != nil {
			e.Text = e.Migration.Describe("moves", "move")
		}
	case wire.EventLetLead:
		e.Reason = wire.BriefReason(e.Reason)
	case wire.EventFinishMigration, wire.EventMoving:
		return ""
	}
	return EventLine(clock, e)
}

// eventReader reads the stream of events, each event once, from one node after the
// other. One goroutine uses it.
type eventReader struct {
	*Target
	at     string             // how far it has read: the id of an event, "now", or "" for the beginning
	recent []wire.Event       // that were told
	others []string           // nodes that are not read from
	ahead  wire.EventPosition // how far another node was at the last beat
}

// errTold is what the receiver of the events fails with: it ends the reading.
type errTold struct{ error }

// follow is Follow.
func (r *eventReader) follow(ctx context.Context, tell func(wire.Event) error) error {
	for ctx.Err() == nil {
		addrs, err := r.Addrs()
		if err != nil {
			return err
		}
		var refusals []error
		heard := false
		for i, addr := range addrs {
			r.others = slices.Delete(slices.Clone(addrs), i, i+1)
			err := r.read(ctx, addr, true, tell)
			if told := (errTold{}); errors.As(err, &told) {
				return told.error
			}
			if ctx.Err() != nil {
				return nil
			}
			if kindOf(err) == permanent {
				refusals = append(refusals, err)
			}
			heard = heard || err == nil || errors.Is(err, errLagging)
		}
		if len(refusals) > 0 && !heard {
			return r.combineErrors(refusals) // such as without the password
		}
		timing.Pause(ctx, eventRetry)
	}
	return nil
}

// read reads what a node has, and with follow what comes until the connection ends.
func (r *eventReader) read(ctx context.Context, addr string, follow bool, tell func(wire.Event) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(eventSilence, func() { cancel(context.DeadlineExceeded) })
	defer silence.Stop()
	query := url.Values{"follow": {fmt.Sprint(follow)}, "format": {"sse"}}
	if r.at != "" {
		query.Set("since", r.at)
	}
	path := "/v1/events?" + query.Encode()
	why := func(err error) error {
		if cause := context.Cause(ctx); err != nil && cause != nil {
			err = cause
		}
		return r.explainError(addr, path, err)
	}
	answered := nodeclient.ReportWait(ctx, "a response from "+addr)
	answer, err := nodeclient.Question{Addr: addr, Path: path, Password: r.Password, Web: r.Web}.Open(ctx)
	answered()
	if err != nil {
		return why(err)
	}
	defer answer.Close()
	lines := bufio.NewScanner(answer)
	lines.Buffer(nil, maxAnswer)
	for lines.Scan() {
		silence.Stop() // who is told may take their time, as a pager does
		if err := r.line(lines.Text(), tell); err != nil {
			return err
		}
		silence.Reset(eventSilence)
		if follow && lines.Text() == ":" && r.isLagging(ctx, r.others) {
			return errLagging
		}
	}
	return why(lines.Err())
}

// maxAnswer is more than an event takes, in bytes.
const maxAnswer = 1 << 20

// line takes a line of the stream.
func (r *eventReader) line(line string, tell func(wire.Event) error) error {
	name, value, _ := strings.Cut(line, ": ")
	switch name {
	case "id":
		r.at = value
	case "data":
		var e wire.Event
		if err := json.Unmarshal([]byte(value), &e); err != nil {
			return err
		}
		if !r.repeated(e) {
			if err := tell(e); err != nil {
				return errTold{err}
			}
		}
	}
	return nil
}

// repeated tells whether e was told by another node's stream, with another number.
func (r *eventReader) repeated(e wire.Event) bool {
	if slices.ContainsFunc(r.recent, e.Repeats) {
		return true
	}
	if len(r.recent) == mostRecent {
		r.recent = r.recent[1:]
	}
	r.recent = append(r.recent, e)
	return false
}

// mostRecent is how many events back a repetition is looked for.
const mostRecent = 100
