package eventlog

import (
	"log/slog"
	"sync"
	"time"
)

// A line that keeps repeating is written after 0, 1, 5 and 21 seconds, and then once a minute.
const (
	firstWindow   = time.Second
	lastWindow    = time.Minute
	backoffFactor = 4
	// forgetAfter is the pause that ends a series of repeats. Raft's own backoff ends at about 10 s.
	forgetAfter = 15 * time.Second
	// limitLines is the number of different lines that are remembered. Further ones pass.
	limitLines = 256
)

// Limiter suppresses lines that repeat, with an exponential backoff. It is safe for concurrent use, and its zero value is ready.
//
// It has no goroutine. When a series has ended, its last suppressed line is written before the next line of any kind, with that
// line's time, so that a log's times do not run backwards; "last" is when it was logged. If no line follows, it stays unreported.
type Limiter struct {
	mu    sync.Mutex
	seen  map[limitKey]*series
	swept time.Time
	// The last line about Raft's role, and its term.
	role string
	term string
}

type limitKey struct {
	level        slog.Level
	msg, subject string
}

// series is a line that repeats.
type series struct {
	written, logged time.Time
	window          time.Duration // repeats are suppressed for this long after written
	suppressed      int
	last            due // the last suppressed line
}

// due is a record together with the handler of the logger it came by: loggers
// that share a limiter may have different ones.
type due struct {
	handler slog.Handler
	record  slog.Record
}

// Allow reports whether a message about a subject may be written now. The caller counts the suppressed lines itself.
func (l *Limiter) Allow(now time.Time, msg, subject string) bool {
	_, allowed := l.limit(due{record: slog.Record{Time: now, Message: msg}}, subject)
	return allowed
}

// limit returns the lines to write when d is logged: the ends of earlier series, and then d if it is allowed.
func (l *Limiter) limit(d due, subject string) (out []due, allowed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, key := d.record.Time, limitKey{d.record.Level, d.record.Message, subject}
	out = l.sweep(now)
	s := l.seen[key]
	switch {
	case s == nil && len(l.seen) >= limitLines:
	case s == nil:
		if l.seen == nil {
			l.seen = make(map[limitKey]*series)
		}
		l.seen[key] = &series{written: now, logged: now, window: firstWindow}
	case within(s.written, now, s.window):
		s.logged, s.last = now, d
		s.suppressed++
		return out, false
	default:
		if s.suppressed > 0 {
			d.record.AddAttrs(slog.Int("repeated", s.suppressed))
		}
		*s = series{written: now, logged: now, window: min(backoffFactor*s.window, lastWindow)}
	}
	return append(out, d), true
}

// reset undoes the backoff of all lines. Each still appears only once in firstWindow, however often this is called.
func (l *Limiter) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.resetLocked()
}

func (l *Limiter) resetLocked() {
	for _, s := range l.seen {
		s.window = firstWindow
	}
}

// noteRole takes a line about Raft's role. If the role or its term is new, it resets the backoff and returns true.
func (l *Limiter) noteRole(role, term string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if role == l.role && term == l.term {
		return false
	}
	l.role, l.term = role, term
	l.resetLocked()
	return true
}

// expired returns the ends of earlier series.
func (l *Limiter) expired(now time.Time) []due {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sweep(now)
}

// sweep forgets the series that have ended, and returns the last suppressed line of each. It looks at every line, so it does that at
// most once in firstWindow.
func (l *Limiter) sweep(now time.Time) (out []due) {
	if within(l.swept, now, firstWindow) {
		return nil
	}
	l.swept = now
	for key, s := range l.seen {
		if within(s.logged, now, forgetAfter) {
			continue
		}
		delete(l.seen, key)
		if s.suppressed == 0 || isRole(key.msg) { // a late line about a role would read as a new election
			continue
		}
		r := &s.last.record
		if s.suppressed > 1 {
			r.AddAttrs(slog.Int("repeated", s.suppressed-1))
		}
		r.AddAttrs(slog.String("last", r.Time.UTC().Format(time.RFC3339Nano)))
		r.Time = now
		out = append(out, s.last)
	}
	return out
}

// within reports whether now is in the window that began at start. A clock set
// back ends the window, so that it cannot silence a line for long.
func within(start, now time.Time, window time.Duration) bool {
	d := now.Sub(start)
	return d >= 0 && d < window
}
