package migration

import (
	"context"
	"time"

	"raftkv/kv/platform/timing"
)

// pacer makes a migration rest between its parts, as far as clients need it. One goroutine uses it.
type pacer struct {
	// suffer tells whether clients are worse off than before the migration.
	suffer func(context.Context) bool

	asked    time.Time     // when suffer was
	calm     int           // how often rests are halved
	debt     time.Duration // rest that is due
	begun    time.Time     // of the part that is sent now
	quickest time.Duration // part so far: what one takes when nothing is in its way
}

// askEvery is how often nodes have news of their clients.
const askEvery = 250 * time.Millisecond

// calmest bounds calm: rests are next to nothing then, and whole again after three complaints.
const calmest = 7

// A whole rest. Timers are coarse: short debts wait until they are worth a sleep.
const (
	minRest = 5 * time.Millisecond
	maxRest = 500 * time.Millisecond
	// gentleRate is how many bytes a second a migration copies at most with whole rests.
	gentleRate = 24 << 20
	// restShare is how many times as long as a part took is rested at least.
	restShare = 2
	// slack is how many times as long as the quickest part one may take before
	// the rests become longer still.
	slack = 2
)

// pace rests behind a part of so many bytes. A migration begins with whole rests. Each time clients have not suffered, rests are
// halved; when they have, half of these steps are taken back.
func (p *pacer) pace(ctx context.Context, bytes int) {
	rest := p.wholeRest(bytes)
	switch {
	case p.asked.IsZero():
		p.asked = time.Now()
	case time.Since(p.asked) >= askEvery:
		if p.suffer(ctx) {
			p.calm /= 2
		} else {
			p.calm = min(p.calm+1, calmest)
		}
		p.asked = time.Now()
	}
	if p.debt += rest >> p.calm; p.debt >= minRest {
		timing.Pause(ctx, p.debt)
		p.debt = 0
	}
	p.begun = time.Now()
}

// wholeRest is as long as gentleRate demands, and at least twice as long as the part took. A part waits for the same disks
// and processors as traffic does, so that it takes longer than others did says that there is no room.
func (p *pacer) wholeRest(bytes int) time.Duration {
	rest := time.Duration(bytes) * time.Second / gentleRate
	if p.begun.IsZero() {
		return rest
	}
	took := time.Since(p.begun)
	if p.quickest == 0 || took < p.quickest {
		p.quickest = max(took, time.Millisecond)
	}
	shortage := max(1, float64(took)/float64(slack*p.quickest))
	return max(rest, time.Duration(min(restShare*float64(took)*shortage, float64(maxRest))))
}
