package format

import (
	"bytes"
	"slices"

	"raftkv/kv/logs/gotest"
)

// sampleLines is how many lines tell how a file is to be read.
const sampleLines = 200

// none is for running text, whose pairs are about anything: only raftkv's names count.
func none(string) float64 { return 0 }

func firstLines(sample []byte) [][]byte {
	var lines [][]byte
	for len(lines) < sampleLines && len(sample) > 0 {
		line, rest, whole := bytes.Cut(sample, []byte{'\n'})
		if line = bytes.TrimRight(line, "\r"); len(line) > 0 && (whole || len(lines) == 0) && !gotest.IsTesterLine(line) {
			lines = append(lines, line)
		}
		sample = rest
	}
	return lines
}

// jsonKeys tells in which part of the objects among lines a key is.
func jsonKeys(lines [][]byte) func(string) float64 {
	seen, objects := make(map[string]int), 0
	for _, line := range lines {
		if at := bytes.Index(line, []byte(`{"`)); at > 0 { // behind a prefix
			line = line[at:]
		}
		var m members
		if !m.begin(line) {
			continue
		}
		objects++
		for first := true; ; first = false {
			key, _, v := m.next(first)
			if v != member {
				break
			}
			seen[decodeText(key)]++
		}
	}
	return func(key string) float64 { return float64(seen[key]) / float64(max(1, objects)) }
}

// pairKeys tells in which part of the lines that have pairs a key is.
func pairKeys(lines [][]byte) func(string) float64 {
	seen, with := make(map[string]int), 0
	for _, line := range lines {
		if bytes.IndexByte(line, '=') >= 0 {
			with++
		}
		for {
			at := bytes.IndexByte(line, '=')
			if at < 0 {
				break
			}
			start := at
			for start > 0 && keyByte(line[start-1]) {
				start--
			}
			seen[string(line[start:at])]++
			line = line[at+1:]
		}
	}
	return func(key string) float64 { return float64(seen[key]) / float64(max(1, with)) }
}

// detectForms decides which of the ambiguous forms a file uses, and reports whether one belongs to a course project.
func (f *File) detectForms(lines [][]byte) (lab bool) {
	has := uint(0)
	for _, fm := range forms {
		if fm.share == 0 || f.only != "" && f.only != "course" && fm.lab {
			continue
		}
		if fm.lab && f.only == "course" {
			has, lab = has|fm.bit, true
			continue
		}
		f.forms = formsWith(has | fm.bit)
		var h head
		count, all := 0, 0
		for _, line := range lines {
			line = stripNoise(line)
			if len(line) == 0 || isContinuation(line) {
				continue
			}
			all++
			if f.matchForm(line, &h); h.form == fm {
				if count++; count == 1 && fm.parts[0].name == "ticks" && line[0] != '0' && len(h.node) == 0 {
					count = 0
					break // numbers: a clock begins at 0, unless the line also names a server
				}
			}
		}
		if float64(count) > fm.share*float64(all) && (!fm.lab || mentionsRaft(lines)) {
			has, lab = has|fm.bit, lab || fm.lab
		}
	}
	f.forms = formsWith(has)
	return lab
}

// detectEpochTimes finds out whether a number behind other words is a time.
func (f *File) detectEpochTimes(lines [][]byte) {
	f.countsLater = true
	count, all := 0, 0
	for _, line := range lines {
		var h head
		line = stripNoise(line)
		for range maxPrefixes {
			if f.matchForm(line, &h); h.form == nil || !h.form.inner {
				break
			}
			line = line[h.rest:]
		}
		if h.counted {
			count++
		}
		if h.form != nil || !isContinuation(line) {
			all++
		}
	}
	f.countsLater = 2*count > all
}

// detectOwnTimes sets ownTimes if a line behind a prefix with a clock has a time.
func (f *File) detectOwnTimes(lines [][]byte) {
	f.ownTimes = slices.ContainsFunc(lines, func(line []byte) bool {
		var h head
		line = stripNoise(line)
		f.matchForm(line, &h)
		if h.form == nil || !h.form.inner || !h.clock {
			return false
		}
		_, timed := f.Time(line[h.rest:])
		return timed
	})
}

// NeedsDetection reports whether later lines may change how these are read.
func NeedsDetection(chunk []byte) bool {
	return slices.ContainsFunc(firstLines(chunk), func(line []byte) bool { return !Native(line) })
}
