package humanize

import (
	"testing"
	"time"
)

func TestClockAddsDatesFromTheFirstOtherDay(t *testing.T) {
	now := time.Date(2024, 5, 6, 12, 0, 0, 0, time.Local)
	clock := NewClock(now)
	for _, line := range []struct {
		after time.Duration
		want  string
	}{{-12 * time.Hour, "00:00:00"}, {-13 * time.Hour, "2024-05-05 23:00:00"}, {0, "2024-05-06 12:00:00"}} {
		if got := clock.Format(now.Add(line.after)); got != line.want {
			t.Errorf("got %q, want %q", got, line.want)
		}
	}
}
