package stats

import "time"

// What Suffer compares, and what it tolerates.
const (
	before = 5 * time.Second
	lately = 250 * time.Millisecond
	// The slowest answer may take longer by a share of the slowest before, and unnoticed in any case.
	slower    = 0.5
	unnoticed = 20 * time.Millisecond
	// moreWaiting is how many more seconds all clients together may wait in a second. So a few answers may take notably longer
	// each, and many hardly at all. With twice as much, a client that sends at a fixed rate falls behind.
	moreWaiting = 0.15
)

// Suffer tells whether clients have waited notably longer just now than before something began, so long ago.
func (s *Steps) Suffer(ago time.Duration) bool {
	now := s.clock()
	began, end := beginOf(now.Add(-ago)), beginOf(now)
	from := max(began, end-lately.Milliseconds())
	was, is := s.between(began-before.Milliseconds(), began), s.between(from, end)
	if is.answers == 0 {
		return false
	}
	more := is.waited - is.answers*was.waited/max(was.answers, 1)
	return more > moreWaiting*float64(end-from)/1000 || is.slowest > max(time.Duration((1+slower)*float64(was.slowest)), unnoticed)
}

// felt is what clients saw in some steps.
type felt struct {
	answers float64
	waited  float64 // seconds, for all of them
	slowest time.Duration
}

// between sums up the steps from one time up to another, in Unix ms.
func (s *Steps) between(from, to int64) (sum felt) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.close()
	for _, x := range s.past.after(from - 1) {
		if x.at >= to {
			break
		}
		sum.answers += float64(x.reads + x.writes + x.errors)
		sum.waited += x.waited.Seconds()
		sum.slowest = max(sum.slowest, time.Duration(x.slowest)*time.Microsecond)
	}
	return sum
}
