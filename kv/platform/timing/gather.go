package timing

import (
	"sync"
	"time"
)

// GatherRule says for whom to wait, and for how long. Times are in what a round takes, the
// mean of the last ones.
type GatherRule struct {
	// Prompt is within which time a caller comes back who is waited for. Where nodes
	// and clients want more processors than there are, they come when these have had
	// their turns.
	Prompt int
	// Patience is for how long a round waits.
	Patience int
	// Share is the part of the expected callers that is enough, above 0 and up to 1.
	Share float64
	// Few is the number of callers up to which all are waited for, regardless of Share.
	Few int
	// Most is how many share what a round costs well enough: a round with as many
	// waits for nobody.
	Most int
}

const (
	// longestRound is what a longer round counts as. It bounds every wait.
	longestRound = 8 * time.Millisecond
	// weight is the part of a round in the mean, of one.
	weight = 8
	// minPenalty and maxPenalty bound for how many rounds a failure counts.
	minPenalty, maxPenalty = 1, 1024
)

// Gather decides how long a round of shared work waits for company. It follows the rounds of one kind of
// work. Only Arrived may be called beside the goroutine that runs the rounds.
//
// Clients in a closed loop come back as soon as they are answered. If the next round
// began with those alone who had waited meanwhile, two halves would take turns for
// ever, each waiting for the other's round: twice the latency, and twice as many
// rounds, each of which costs several nodes what dozens of commands do.
//
// So a round waits for those of the last one who had come back promptly the time
// before, and for nobody else: of clients who think before they ask again, or who
// send at times of their own, none is waited for. If those do not come for once, it
// gives up waiting for a while, and for longer each time.
type Gather struct {
	rule     GatherRule
	expected int           // callers that are likely to come
	took     time.Duration // by rounds, the mean
	skip     int           // rounds that do not wait
	penalty  int           // rounds to skip after the next failure
	until    time.Time     // see EndWithin; zero: it was never called

	want   int           // callers that Wait waits for; 0: it does not wait, or has been signalled
	enough chan struct{} // capacity 1
}

// NewGather returns a Gather for work that has had no round yet.
func NewGather(rule GatherRule) *Gather { return &Gather{rule: rule, enough: make(chan struct{}, 1)} }

// Prompt tells whether a caller who was answered at one instant, zero for never, and
// came at another came back promptly.
func (g *Gather) Prompt(answered, came time.Time) bool {
	return !answered.IsZero() && came.Sub(answered) <= time.Duration(g.rule.Prompt)*g.took
}

// Next returns how many callers the next round shall have, given that waiting are
// there, and for how long to wait for them at most. 0: begin at once.
func (g *Gather) Next(waiting int) (want int, limit time.Duration) {
	if g.skip > 0 {
		g.skip--
		return 0, 0
	}
	want = min(max(int(float64(g.expected)*g.rule.Share), min(g.expected, g.rule.Few)), g.rule.Most)
	if waiting >= want || waiting == 0 {
		return 0, 0
	}
	limit = time.Duration(g.rule.Patience) * g.took
	if !g.until.IsZero() {
		limit = min(limit, time.Until(g.until))
		g.until = time.Now() // only one wait follows a round
		if limit <= 0 {
			return 0, 0
		}
	}
	return want, limit
}

// Wait delays the next round as Next says, until Arrived reports enough callers. mu guards the callers' queue and must not
// be held. waiting returns the length of the queue, and is called under mu.
func (g *Gather) Wait(mu sync.Locker, waiting func() int) {
	mu.Lock()
	want, limit := g.Next(waiting())
	g.want = want
	mu.Unlock()
	if want == 0 {
		return
	}
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-g.enough:
		g.Gathered(true)
		return
	case <-timer.C:
	}
	mu.Lock()
	signalled := g.want == 0
	g.want = 0
	mu.Unlock()
	if signalled { // just after the timer; the signal must not end the next wait
		<-g.enough
	}
	g.Gathered(signalled)
}

// Arrived reports the length of the queue after a caller has joined it. The mutex of Wait must be held.
func (g *Gather) Arrived(waiting int) {
	if g.want > 0 && waiting >= g.want {
		g.want = 0
		g.enough <- struct{}{}
	}
}

// Gathered tells how a wait ended: whether as many had come as Next wanted.
func (g *Gather) Gathered(all bool) {
	if all {
		g.penalty = minPenalty
		return
	}
	g.skip = max(g.penalty, minPenalty)
	g.penalty = min(2*g.skip, maxPenalty)
}

// Finished notes a round: how many of those that it answered had come promptly, how
// many came meanwhile, and how long it took.
func (g *Gather) Finished(prompt, waiting int, took time.Duration) {
	g.expected = prompt + waiting
	took = min(took, longestRound)
	if g.took == 0 {
		g.took = took
	}
	g.took += (took - g.took) / weight
}

// EndWithin says how soon from now the wait for the next round must end. A caller that uses it calls it with each Finished.
func (g *Gather) EndWithin(d time.Duration) { g.until = time.Now().Add(d) }
