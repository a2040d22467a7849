package raftlog

import (
	"sync/atomic"
	"time"
)

// The disk is slow when consecutive writes of slowWrite or more add up to slowTotal. One finished write never suffices: it
// may have spanned a pause of the process. One faster write ends the series.
const (
	slowWrite = time.Second
	slowTotal = 4 * time.Second
	// recheckAfter is how long a series of slow writes stands without a further write.
	recheckAfter = 2 * time.Second
)

// slowSeries is the latest run of slow writes. Only the holder of guard.turn changes it.
type slowSeries struct {
	total atomic.Int64 // time.Duration; 0: the last write was fast
	ended atomic.Pointer[time.Time]
}

func (s *slowSeries) record(began time.Time) {
	took := time.Since(began)
	if took < slowWrite {
		s.total.Store(0)
		return
	}
	s.ended.Store(new(time.Now()))
	s.total.Add(int64(min(took, slowTotal-slowWrite)))
}

// slowFor returns the length of the current series, including the write under way.
func (l *Log) slowFor() time.Duration {
	total := time.Duration(l.guard.slow.total.Load())
	if writing := l.Writing(); writing >= slowWrite {
		total += writing
	}
	return total
}

// Slow reports whether writes take seconds, and have done so for a while. It is cheap.
func (l *Log) Slow() bool { return l.slowFor() >= slowTotal }

// Suspect reports whether the latest write was slow, or is. It is cheap.
func (l *Log) Suspect() bool { return l.slowFor() > 0 }

// NeedsProbe reports whether the log has been idle since a slow write, so that only Probe can update Slow.
func (l *Log) NeedsProbe() bool {
	s := &l.guard.slow
	return s.total.Load() > 0 && l.Writing() == 0 && time.Since(*s.ended.Load()) >= recheckAfter && l.Storable() == nil
}

// Probe makes a durable write that changes nothing, and reports whether it was clearly faster than a slow one. It may be
// called concurrently with Close.
func (l *Log) Probe() (fast bool) {
	began := time.Now()
	err := l.guard.write("stable", func() error {
		if l.closed.Load() {
			return nil
		}
		if err := l.stable.Set(keyStore, []byte(l.opts.Store)); !l.closed.Load() {
			return err
		}
		return nil // a closed file is no failure of the disk
	})
	return err == nil && !l.closed.Load() && time.Since(began) < slowWrite/2
}
