package migration

import (
	"context"
	"time"

	"raftkv/kv/platform/timing"
)

// pacer makes a migration rest between its parts. One goroutine uses it.
type pacer struct {
	rate     int                        // bytes a second, at most
	alone    func(context.Context) bool // whether there is no traffic to leave room for; nil: there is
	debt     time.Duration              // rest that is due
	begun    time.Time                  // of the part that is sent now
	quickest time.Duration              // part so far: what one takes when nothing is in its way
}

const (
	// migrationRate is how many bytes a second a migration copies at most, so that
	// it leaves room for traffic.
	migrationRate = 24 << 20
	// aloneRate is the same while there is none.
	aloneRate = 64 << 20
)

// Bounds of a rest. Timers are coarse: short debts wait until they are worth a sleep.
const (
	minRest = 5 * time.Millisecond
	maxRest = 500 * time.Millisecond
	// restShare is how many times as long as a part took is rested at least.
	restShare = 2
	// slack is how many times as long as the quickest part one may take before
	// the rests become longer still.
	slack = 2
)

// pace rests as long as the rate demands, and at least twice as long as the part took. A
// part waits for the same disks and processors as traffic does, so that it takes
// longer than others did says that there is no room: the longer, the smaller is the
// share of the time that copying takes. While there is no traffic only aloneRate counts.
func (p *pacer) pace(ctx context.Context, bytes int) {
	rest := time.Duration(bytes) * time.Second / time.Duration(p.rate)
	if !p.begun.IsZero() {
		took := time.Since(p.begun)
		if p.quickest == 0 || took < p.quickest {
			p.quickest = max(took, time.Millisecond)
		}
		shortage := max(1, float64(took)/float64(slack*p.quickest))
		rest = max(rest, time.Duration(min(restShare*float64(took)*shortage, float64(maxRest))))
		if p.alone != nil && p.alone(ctx) {
			rest = max(0, time.Duration(bytes)*time.Second/aloneRate-took)
		}
	}
	if p.debt += rest; p.debt >= minRest {
		timing.Pause(ctx, p.debt)
		p.debt = 0
	}
	p.begun = time.Now()
}
