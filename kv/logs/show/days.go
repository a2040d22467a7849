package show

import (
	"time"

	"raftkv/kv/logs/event"
)

// days follows the calendar day of a view that prints lines as they come, and so cannot know whether they span several days.
type days struct {
	from, to int64 // the day of the previous line; at first that of the logs' end
	undated  bool  // lines were printed, and no day was named
	named    bool
	// nameFirst names the day of the first line even if the logs end on it.
	nameFirst bool
}

// next reports whether a line is of another day than the one before it or, for the first line, than the end of the logs. If the
// earlier lines were printed without a date, as from a pipe, it also returns a line that names their day.
func (d *days) next(c *Clock, t int64) (changed bool, note string) {
	if c.Mode != "clock" || event.Relative(t) {
		return false, ""
	}
	if d.from == d.to && !d.nameFirst {
		d.from, d.to = c.dayOf(t)
		if !event.Relative(c.End) {
			d.from, d.to = c.dayOf(c.End)
		}
	}
	if t >= d.from && t < d.to {
		d.undated = !d.named
		return false, ""
	}
	if d.undated {
		note = "-- the lines above are of " + c.date(d.from) + "\n"
	}
	d.from, d.to = c.dayOf(t)
	d.undated, d.named = false, true
	return true, note
}

// dayOf returns the beginnings of a time's day and of the next one.
func (c *Clock) dayOf(t int64) (from, to int64) {
	y, m, d := c.in(t).Date()
	zone := c.in(t).Location()
	return time.Date(y, m, d, 0, 0, 0, 0, zone).UnixNano(), time.Date(y, m, d+1, 0, 0, 0, 0, zone).UnixNano()
}

func (c *Clock) date(t int64) string { return c.in(t).Format(time.DateOnly) }

func (c *Clock) in(t int64) time.Time {
	if c.Location == nil {
		return time.Unix(0, t).UTC()
	}
	return time.Unix(0, t).In(c.Location)
}
