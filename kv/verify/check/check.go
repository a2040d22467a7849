package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/timing"
	"raftkv/kv/verify/history"
)

// Config says what to check and how.
type Config struct {
	Redis []string // addresses of all nodes
	HTTP  []string // likewise
	// Members, if set, returns the HTTP addresses once the work is over. Nodes may have joined and left by then.
	Members  func() []string
	Password string
	Web      nodeclient.Web // how nodes are spoken to, at their Redis ports, too

	For     time.Duration // how long clients work and faults come
	Seed    uint64        // decides what clients and faults do, though not how it goes
	Clients int           // how many at the same time
	Keys    int           // sets of keys in a window: few, so that clients meet
	Window  time.Duration // how long keys are used
	Think   time.Duration // mean pause of a client between two operations
	// InStep ends all pauses at multiples of Think, so that even slow clients send their operations at the same time.
	InStep bool
	// Pause, if set, makes these pauses. It may change their length.
	Pause func(context.Context, time.Duration)
	// OtherFaults, if set, returns the faults that the caller has injected so far. Deadlines and Survivors depend on them.
	OtherFaults func(workBegan time.Time) []FaultSpan
	// OutvotesFastClock demands that no key expires early although one clock is ahead. That needs several voters in each group and
	// bounded latencies, as in the simulator.
	OutvotesFastClock bool
	// Workloads are what clients do; none: all. Without Followers they read from leaders
	// alone, and followers do not learn at once what is committed.
	Workloads []Workload
	// StrictWorkloads withholds the verdict unless each of Workloads has run, and StrictMoves unless a slot has moved.
	StrictWorkloads, StrictMoves bool

	// StopEarly ends the work as soon as something wrong is found.
	StopEarly bool

	Classes []Class // of faults; none: nothing is broken
	// InTurn are further classes, which take every second fault in their order, from the first on.
	InTurn []Class
	// Named are those of Classes that the user has asked for by name. Each must work, or there is no verdict.
	Named   []Class
	Moves   bool // slots of keys in use move between groups all the time, beside the faults
	Breaker *Breaker
	// Nemesis, if set, injects faults of the caller's own until ctx ends, and heals them before it returns. See OtherFaults.
	// slot returns the slot of one of the keys in use, by any number.
	Nemesis func(ctx context.Context, slot func(choice int) uint16) []Injected
	// SkipSearch leaves out the search for an order of the operations. The caller runs Rejudge on the history instead.
	SkipSearch bool
	Gap        time.Duration // between two faults, on average
	// Within is how soon the cluster must answer again after all faults are healed.
	Within time.Duration
	// Patience bounds the judge's search for each set of keys.
	Patience time.Duration

	// Hurry ends the judging, and all else that follows the work but healing: what is not
	// known then stays undecided. nil: nothing does.
	Hurry <-chan struct{}

	Out      string         // folder for the history and what is wrong; made if it is missing
	Progress func(Progress) // called about once a second, from one goroutine; may be nil
	OnFault  func(string)   // called with the lines of faults that have begun; may be nil
}

// Progress tells how a run goes on.
type Progress struct {
	Elapsed                  time.Duration
	Known, Unknown, Refused  int64
	Fault                    string        // that is active, or empty
	Faults, Windows, Problem int           // injected; judged; of those with something wrong
	Judging                  time.Duration // since when the work is over; 0: it goes on
}

func (c *Config) fill() error {
	c.For = cmp.Or(c.For, 30*time.Second)
	c.Clients = cmp.Or(c.Clients, 10)
	c.Keys = cmp.Or(c.Keys, 3)
	c.Window = cmp.Or(c.Window, 10*time.Second)
	c.Gap = cmp.Or(c.Gap, 800*time.Millisecond)
	c.Think = cmp.Or(c.Think, 2*time.Millisecond)
	c.Within = cmp.Or(c.Within, 20*time.Second)
	c.Patience = cmp.Or(c.Patience, time.Minute)
	if c.Pause == nil {
		c.Pause = timing.Pause
	}
	if len(c.Workloads) == 0 {
		c.Workloads = Workloads
	}
	shortest := min(c.For, c.Window, c.Think, c.Gap, c.Within)
	switch {
	case len(c.Redis) == 0 || len(c.HTTP) == 0:
		return errors.New("the consistency check requires the Redis and HTTP addresses of at least one node")
	case c.Clients < 1:
		return fmt.Errorf("invalid client count %d for the consistency check: must be positive", c.Clients)
	case c.Keys < 1:
		return fmt.Errorf("invalid key count %d for the consistency check: must be positive", c.Keys)
	case shortest < 0:
		return fmt.Errorf("invalid duration %v for the consistency check: must not be negative", shortest)
	case (len(c.Classes) > 0 || c.Moves) && c.Breaker == nil:
		return errors.New("invalid configuration: Config.Breaker must be set to inject faults or migrate slots")
	}
	return nil
}

// Run checks a cluster until the time is over or ctx ends, and then judges what there
// is. If ctx ends after the work that ends the judging, as Config.Hurry does. It fails only if there is nothing to judge: the cluster does not serve at the
// beginning, or the history cannot be written.
func Run(ctx context.Context, config Config) (*Report, error) {
	if err := config.fill(); err != nil {
		return nil, err
	}
	r, err := newRun(config)
	if err != nil {
		return nil, err
	}
	defer r.close()
	if err := r.await(ctx, config.Within); err != nil {
		return nil, fmt.Errorf("cannot start the consistency check: %w", err)
	}
	r.began = time.Now()
	working, cancel := context.WithTimeout(ctx, config.For)
	defer cancel()
	r.stop = cancel
	// A Ctrl-C that ends the work leaves the judging alone: the verdict is what it is for.
	judging, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	var helpers sync.WaitGroup
	defer helpers.Wait()
	defer end()
	helpers.Go(func() { r.hurry(ctx, working, judging, end) })
	helpers.Go(func() { r.tell(working, judging) })
	r.work(working, judging)
	r.finish(judging)
	return &r.report, r.report.write(config.Out)
}

// hurry ends the judging when it shall not go on.
func (r *run) hurry(ctx, working, judging context.Context, end func()) {
	select {
	case <-working.Done():
	case <-judging.Done():
		return
	}
	interrupted := ctx.Done()
	if ctx.Err() != nil {
		interrupted = nil // that was for the work
	}
	select {
	case <-interrupted:
	case <-r.config.Hurry:
	case <-judging.Done():
	}
	end()
}

// Rejudge judges a history that a run has written. What is not judged when ctx ends stays
// undecided. workloads are those of the run, if they are known.
func Rejudge(ctx context.Context, ops []history.Operation, patience time.Duration, workloads ...Workload) *Report {
	r := &Report{Checks: newChecks(), Problems: []Problem{}, Faults: []Injected{}}
	patience = cmp.Or(patience, time.Minute)
	r.judge(ctx, 0, ops, patience, "")
	r.requireTransactions(workloads)
	r.conclude()
	r.drop(Watches, Answers, Replicas, Ownership, Serving, NodesSurvive) // no history tells
	return r
}
