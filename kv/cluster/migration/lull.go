package migration

import (
	"context"
	"time"
)

const (
	// LullOps is how many operations a second clients may ask for and leave a migration alone.
	LullOps = 50
	// lullAsk is how often the controller's leader is asked.
	lullAsk = time.Second
)

// Lull tells whether clients ask the cluster for next to nothing. One goroutine uses it.
type Lull struct {
	Load     func(context.Context) (ops float64, err error)
	Commands func() uint64
	asked    time.Time // when the controller's leader was asked last
	quiet    bool      // what it said
	commands uint64    // of clients here, until then
}

// Here tells whether there is a lull. What begins on this node ends it at once, and what begins on
// another one when its reports have arrived.
func (l *Lull) Here(ctx context.Context) bool {
	commands := l.Commands()
	if time.Since(l.asked) >= lullAsk {
		ops, err := l.Load(ctx)
		l.quiet, l.commands, l.asked = err == nil && ops < LullOps, commands, time.Now()
	}
	return l.quiet && commands-l.commands < LullOps
}
