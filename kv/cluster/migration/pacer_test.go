package migration

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// restOf returns how long a pacer rests behind a part that took so long.
func restOf(t *testing.T, p *pacer, took time.Duration, bytes int) time.Duration {
	<-time.After(took) // in a bubble: the clock goes on, and nobody waits
	start := time.Now()
	p.pace(t.Context(), bytes)
	return time.Since(start)
}

// While there is no traffic, however long parts take, only the rate bounds a migration.
func TestPacerAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alone := true
		p := &pacer{rate: migrationRate, alone: func(context.Context) bool { return alone }}
		restOf(t, p, 0, 0)
		restOf(t, p, time.Millisecond, 0)
		for _, x := range []struct {
			alone      bool
			took, want time.Duration
		}{
			{true, time.Millisecond, time.Second/64 - time.Millisecond},
			{true, 100 * time.Millisecond, 0},
			{false, 10 * time.Millisecond, 100 * time.Millisecond},
			{true, 100 * time.Millisecond, 0},
		} {
			alone = x.alone
			if got := restOf(t, p, x.took, 1<<20); got != x.want {
				t.Errorf("alone %v, a part that took %v: rested %v, want %v", x.alone, x.took, got, x.want)
			}
		}
	})
}

// A migration rests as its rate demands, and twice as long as a part took or longer if
// others were quicker, within bounds.
func TestPacer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &pacer{rate: 1 << 20}
		for _, x := range []struct {
			what  string
			took  time.Duration
			bytes int
			want  time.Duration
		}{
			{"the first part, however long ago its driver was made", time.Hour, 1 << 17, 125 * time.Millisecond},
			{"a part that took long, but none was quicker", 60 * time.Millisecond, 1 << 10, 120 * time.Millisecond},
			{"a quick part", 5 * time.Millisecond, 1 << 17, 125 * time.Millisecond},
			{"a part of no bytes", 10 * time.Millisecond, 0, 20 * time.Millisecond},
			{"a part that took four times as long", 20 * time.Millisecond, 0, 80 * time.Millisecond},
			{"a part that took eight times as long", 40 * time.Millisecond, 0, 320 * time.Millisecond},
			{"a part that met an election", 3 * time.Second, 1 << 10, maxRest},
			{"a part not worth a sleep", 2 * time.Millisecond, 0, 0},
			{"another one", 2 * time.Millisecond, 0, 8 * time.Millisecond},
		} {
			if got := restOf(t, p, x.took, x.bytes); got != x.want {
				t.Errorf("%s: rested %v, want %v", x.what, got, x.want)
			}
		}
	})
}
