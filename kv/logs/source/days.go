package source

import (
	"bytes"
	"errors"
	"io"
	"time"
)

// Day is a part of a file whose lines have a clock and no date: it lies between two midnights.
type Day struct {
	From, To int64 // in the file, at line starts
	Last     int64 // the latest time
}

const (
	day = int64(24 * time.Hour)
	// maxBackwardStep is how far a clock may lie behind the one before it on the same day.
	maxBackwardStep = int64(time.Hour)
)

// Days finds the midnights that pass in a file which ends at the time last: a clock that goes
// back by more than an hour is one of the next day.
func (f *File) Days(last int64, at timeOf) ([]Day, error) {
	_, offset := time.Unix(0, last).Zone()
	clock := func(ns int64) int64 { return ((ns+int64(offset)*1e9)%day + day) % day }
	days := []Day{{}}
	now, latest := int64(-1), int64(0)
	chunks, start := NewChunks(io.NewSectionReader(f.f, 0, f.size), true), int64(0)
	for buf := make([]byte, SampleBytes); ; {
		chunk, err := chunks.Next(buf)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		for line := range bytes.Lines(chunk) {
			if ns, ok := at(bytes.TrimRight(line, "\r\n")); ok {
				switch next := clock(ns); {
				case now >= 0 && next > now+day-maxBackwardStep: // late, from before midnight
				case next < now-maxBackwardStep:
					days[len(days)-1].To, days[len(days)-1].Last = start, latest
					days = append(days, Day{From: start})
					now, latest = next, next
				default:
					now, latest = next, max(latest, next)
				}
			}
			start += int64(len(line))
		}
	}
	days[len(days)-1].To, days[len(days)-1].Last = f.size, latest
	midnight := last - clock(last)
	for i := range days {
		days[i].Last += midnight - int64(len(days)-1-i)*day
	}
	return days, nil
}
