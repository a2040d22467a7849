package format

import (
	"bytes"
	"regexp"
	"sync/atomic"
	"time"
)

// zones are the abbreviations of zones that logs have, in minutes east of UTC. Some mean
// different ones in different countries: the local one goes before these.
var zones = map[string]int{
	"UTC": 0, "GMT": 0, "WET": 0, "WEST": 60, "BST": 60, "CET": 60, "CEST": 120, "EET": 120, "EEST": 180, "MSK": 180,
	"IST": 330, "HKT": 480, "SGT": 480, "AWST": 480, "JST": 540, "KST": 540, "AEST": 600, "AEDT": 660, "NZST": 720, "NZDT": 780,
	"EST": -300, "EDT": -240, "CST": -360, "CDT": -300, "MST": -420, "MDT": -360, "PST": -480, "PDT": -420, "AKST": -540, "AKDT": -480, "HST": -600,
}

// headZone finds a time with a zone near the beginning of a line. That of a container's runtime
// is not the container's.
var headZone = regexp.MustCompile(`(?m)^.{0,40}\d\d:\d\d:\d\d(?:[.,]\d+)?([+-]\d\d:?\d\d)(?: std(?:out|err) )?`)

// writersZone returns the zone that lines of a sample name, in nanoseconds east of UTC: where
// others lack theirs it is the same, wherever the reader is. It is not ok if they name several.
func writersZone(sample []byte) (east int64, ok bool) {
	for _, found := range headZone.FindAllSubmatch(sample, sampleLines) {
		if bytes.HasSuffix(found[0], []byte{' '}) {
			continue
		}
		ns, _, is := leadingOffset(found[1])
		if !is || ok && ns != east {
			return 0, false
		}
		east, ok = ns, true
	}
	return east, ok
}

var timeOfDayText = regexp.MustCompile(`\d\d:\d\d:\d\d(?:[.,]\d+)?`)

// LacksZone reports whether the first time of a sample has no zone.
func LacksZone(sample []byte) bool {
	at := timeOfDayText.FindIndex(sample)
	if at == nil {
		return false
	}
	_, _, zoned := leadingZone(sample[at[1]:], 0)
	return !zoned
}

// ZoneShift returns how much later the file's times without a zone are than in the local zone, if other lines name the zone.
func (f *File) ZoneShift(at int64) (shift time.Duration, known bool) {
	return time.Duration(localOffset(at) - f.zoneOffset), f.zoneKnown
}

// leadingZone reads Z, +02:00, +0200, +02 or PDT, each perhaps behind a space, and returns
// by how much it is ahead of UTC. clock is what clocks show there.
func leadingZone(b []byte, clock int64) (ns int64, n int, ok bool) {
	if ns, n, ok = leadingOffset(b); ok || len(b) < 4 || b[0] != ' ' {
		return ns, n, ok
	}
	if b[1] == '+' || b[1] == '-' {
		ns, n, ok = leadingOffset(b[1:])
		return ns, n + 1, ok && (n+1 == len(b) || !keyByte(b[n+1]))
	}
	end := 1
	for end < len(b) && b[end] >= 'A' && b[end] <= 'Z' {
		end++
	}
	if end < 4 || end > 5 || end < len(b) && (keyByte(b[end]) || b[end] == ':') {
		return 0, 0, false
	}
	name := string(b[1:end])
	if here, offset := time.Unix(0, clock-localOffset(clock)).Zone(); here == name {
		return int64(offset) * 1e9, end, true
	}
	minutes, known := zones[name]
	return int64(minutes) * 60e9, end, known
}

// lastOffset is the local zone's offset in a quarter of an hour, and which that was:
// package time takes longer than all else in a line.
var lastOffset atomic.Pointer[[2]int64]

// localOffset is by how much local clocks are ahead of UTC when they show this.
func localOffset(clock int64) int64 {
	const quarter = int64(15 * time.Minute)
	at := clock / quarter
	if last := lastOffset.Load(); last != nil && last[0] == at {
		return last[1]
	}
	t := time.Unix(0, clock).UTC()
	_, seconds := time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), 0, time.Local).Zone()
	lastOffset.Store(&[2]int64{at, int64(seconds) * 1e9})
	return int64(seconds) * 1e9
}
