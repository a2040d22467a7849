package humanize

import "time"

// Clock formats the times of successive lines in the local zone. It adds the date from the first time that is not of its own day.
type Clock struct {
	day   string
	dated bool
}

// NewClock returns a clock for the day of now.
func NewClock(now time.Time) *Clock { return &Clock{day: now.Local().Format(time.DateOnly)} }

// Format returns the time of the next line.
func (c *Clock) Format(t time.Time) string {
	t = t.Local()
	c.dated = c.dated || t.Format(time.DateOnly) != c.day
	if c.dated {
		return t.Format(time.DateTime)
	}
	return t.Format(time.TimeOnly)
}
