// Package format parses log lines: JSON (raftkv's and others), logfmt, and the text forms listed in forms.go. Prefixes
// added by log collectors are removed, and the first matching form is used. Ambiguities are resolved once per file from
// its first lines: the field names, the order of day and month, and whether the log is from a course project.
//
// No line is lost: one that matches no form becomes an event whose message is the whole line.
package format

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"raftkv/kv/logs/event"
)

// In a course project's log, ticks are recognized by the leading 0 in the first lines, and a warning says if the tester's duration suggests
// another unit.

// Options say how to read files whose lines do not tell.
type Options struct {
	// Format is the name of a format for all lines; "" finds it out.
	Format string
	// Names maps a field of Event (time, level, node, topic, group, term, index,
	// msg) to the name that the files have for it.
	Names map[string]string
	// Patterns are forms that go before the known ones; see NewPattern.
	Patterns []string
	// Layout, if not "", is the layout of their times in the sense of package time.
	Layout string
	// OneNode says that each file is the log of a single node.
	OneNode bool
	// Written is when the file was written to last, in nanoseconds since 1970: it
	// completes times that have no year or no day. 0 stands for now.
	Written int64
}

// Names are what --format takes.
func Names() []string { return []string{"json", "logfmt", "plain", "course"} }

// Check reports what is wrong with options, before any file is read.
func (o Options) Check() error {
	for name := range o.Names {
		if !slices.Contains(FieldNames(), name) {
			return fmt.Errorf("invalid --field %q: use one of %s", name, strings.Join(FieldNames(), ", "))
		}
	}
	if o.Format != "" && !slices.Contains(Names(), o.Format) {
		return fmt.Errorf("invalid --format %q: use one of %s", o.Format, strings.Join(Names(), ", "))
	}
	for _, pattern := range o.Patterns {
		if _, err := NewPattern(pattern, o.Layout); err != nil {
			return err
		}
	}
	return nil
}

// File reads the lines of one file. It keeps no state and may be used concurrently.
type File struct {
	only     string // the format that the user says; "" for all
	patterns []*Pattern
	json     *JSON
	logfmt   *Logfmt
	text     *names // of pairs behind a message
	calendar
	forms   *formIndex
	servers servers
	oneNode bool
	journal bool // what journalctl -o json writes
	array   bool // the file is one JSON array
	// countsLater says that most lines have a number since 1970 behind other words.
	countsLater bool
	// ownTimes says that lines have times of their own behind the clock of goreman, which lacks the day and the fractions.
	ownTimes    bool
	columnWidth int // see detectColumns
}

var jsonArray = regexp.MustCompile(`^\x{feff}?\s*\[\s*\{\s*"`)

// Detect returns the parser for a file that begins with sample. o must be one that Check
// accepts.
func Detect(sample []byte, o Options) *File {
	lines := firstLines(sample)
	c := calendar{written: o.Written}
	c.infer(sample, lines)
	f := &File{
		only:     o.Format,
		oneNode:  o.OneNode,
		json:     &JSON{resolve(o.Names, jsonKeys(lines)), resolve(o.Names, none), c},
		logfmt:   &Logfmt{resolve(o.Names, pairKeys(lines)), c},
		text:     resolve(o.Names, none),
		calendar: c,
		array:    jsonArray.Match(sample[:min(len(sample), maxAsideBytes)]),
		journal:  bytes.Contains(sample, []byte(`"__REALTIME_TIMESTAMP"`)),
	}
	for _, pattern := range o.Patterns {
		if p, err := NewPattern(pattern, o.Layout); err == nil {
			p.calendar = c
			f.patterns = append(f.patterns, p)
		}
	}
	lab := f.detectForms(lines)
	f.detectEpochTimes(lines)
	f.detectOwnTimes(lines)
	f.inferYear(lines)
	if !o.OneNode {
		f.detectServers(lines, lab)
		if len(f.patterns) == 0 {
			f.columnWidth = detectColumns(lines)
		}
	}
	return f
}

// Parse makes an event of any line. Of one that fits nothing the message is all of it, and
// it reports false.
func (f *File) Parse(line []byte, e *event.Event) bool {
	if f.columnWidth > 0 && f.parseCell(line, e) {
		return true
	}
	file := e.Node
	e.Node = ""
	inner, fits := f.read(line, e, false)
	unnamed := e.Node == ""
	if unnamed {
		e.Node = file
	}
	if f.servers.named && !f.servers.probing {
		f.servers.take(e, file)
	}
	e.Unattributed = unnamed && e.Node == file && !f.oneNode
	if !fits {
		e.Continues = e.Level == event.NoLevel && isContinuation(inner) || e.Level != event.NoLevel && e.Level == crashLevel(inner)
	}
	if fits && len(inner) != len(line) {
		e.Rest, e.Collected = f, Native(inner)
	}
	return fits
}

// Peek quickly returns the time and level that Parse would find. Either may be missing if it takes a full parse.
func (f *File) Peek(line []byte) (ns int64, timed bool, level event.Level) {
	if f.only != "" || len(f.patterns) > 0 || f.columnWidth > 0 {
		return 0, false, event.NoLevel
	}
	var e event.Event
	if _, fits := f.read(line, &e, true); !fits {
		return 0, false, event.NoLevel
	}
	return e.Time, e.HasTime, e.Level
}

// Ambiguities lists the questions that the file's sample leaves open, each with the flag that settles it.
func (f *File) Ambiguities() (all []string) {
	if f.ambiguousDate != "" && (len(f.patterns) == 0 || f.patterns[0].layout == "") {
		all = append(all, f.ambiguousDate+" is taken for month/day, but may be day/month: --pattern with --time-layout says which")
	}
	if f.array {
		all = append(all, "this is a JSON array, and logfilter reads one object a line: jq -c '.[]' converts it")
	}
	if f.servers.ambiguous != "" {
		all = append(all, "lines begin with two numbers, such as "+f.servers.ambiguous+
			", and either may be the server: say which, as in --pattern '{time} [{term}] {node} {msg}'")
	}
	return all
}

// Key returns the key that holds a field of Event in raftkv's own lines.
func (f *File) Key(name string) string { return f.json.Key(name) }

// Time returns the time that Parse would find, without the rest. It may find
// one in a line that does not fit otherwise.
func (f *File) Time(line []byte) (int64, bool) {
	if Native(line) && f.only == "" {
		return f.json.Time(line)
	}
	var e event.Event
	f.read(line, &e, false)
	return e.Time, e.HasTime
}

// Attrs implements event.Fields, for lines behind prefixes.
func (f *File) Attrs(line []byte, yield func(string, event.Value) bool) {
	var scratch event.Event
	if inner, fits := f.read(line, &scratch, false); fits {
		scratch.Rest.Attrs(inner, yield)
	}
}

// maxPrefixes bounds how many prefixes a line may have, one in front of the other.
const maxPrefixes = 5

// read fills in e from a line, and returns what is left of it without its prefixes. e.Rest reads the rest of that. At a
// glance only the time and the level count.
func (f *File) read(line []byte, e *event.Event, glance bool) (inner []byte, fits bool) {
	inner, collected, fits := f.unwrap(line, e, glance)
	if collected != 0 && e.HasTime { // one of the two times may lack its year, and all lines of a file need the same
		e.Time = inYearOf(collected, e.Time)
	}
	return inner, fits
}

// unwrap is read with the line's own time. collected is the time of the last prefix that has one, or 0.
func (f *File) unwrap(line []byte, e *event.Event, glance bool) (inner []byte, collected int64, fits bool) {
	for _, pattern := range f.patterns {
		if inner = bytes.TrimPrefix(line, []byte("\ufeff")); pattern.Parse(inner, e) {
			return inner, 0, true
		}
	}
	var h head
	for range maxPrefixes + 1 {
		if len(line) > 0 && line[0] != '{' {
			line = stripNoise(line)
		}
		if len(line) > 0 && line[0] == '{' && (f.only == "" || f.only == "json") {
			if inner, ok := f.unwrapJSON(line, e); ok {
				line, collected = inner, e.Time
				continue
			}
			return line, collected, f.readJSON(line, e, glance)
		}
		if beginsWithPair(line) && (f.only == "" || f.only == "logfmt") {
			if glance {
				return line, collected, f.logfmt.glance(line, e)
			}
			if f.logfmt.Parse(line, e) {
				takeTerm([]byte(e.Msg), e)
				return line, collected, true
			}
		}
		if f.only == "json" || f.only == "logfmt" {
			break
		}
		f.matchForm(line, &h)
		if h.form == nil || !h.timed && crashLevel(line) != event.NoLevel {
			break
		}
		if !h.form.inner {
			if glance {
				if h.timed && (!h.clock || !e.HasTime) {
					e.Time, e.HasTime = h.ns, true
				}
				e.Level = h.level
			} else {
				text{f}.take(line, &h, e)
				if !h.timed && beginsWithPair(line) { // level=warn ts=..., and words that are no pairs
					f.logfmt.torn(line, e)
				}
			}
			return line, collected, true
		}
		h.timed = h.timed && !(h.clock && f.ownTimes)
		h.wrap(e)
		line, collected = line[h.rest:], e.Time
	}
	if beginsWithPair(line) {
		f.logfmt.torn(line, e)
	}
	e.Level = max(e.Level, crashLevel(line))
	e.Msg = asString(line)
	takeTerm(line, e)
	return line, collected, false
}

// wrap notes what a collector says of a line.
func (h *head) wrap(e *event.Event) {
	if h.timed {
		e.Time, e.HasTime = h.ns, true
	}
	if h.level != event.NoLevel {
		e.Level = h.level
	}
	if h.node != nil {
		e.Node = asString(h.node)
	}
	if h.topic != nil {
		e.Topic = asString(h.topic)
	}
}

// readJSON reads an object, or what there is of one.
func (f *File) readJSON(line []byte, e *event.Event, glance bool) bool {
	if glance {
		e.Time, e.HasTime, e.Level = 0, false, f.json.glance(line)
		return bytes.HasPrefix(line, []byte(`{"`)) // any other line has no level if it turns out to be torn
	}
	if f.json.Parse(line, e) {
		if !Native(line) {
			takeTerm([]byte(e.Msg), e)
		}
		return true
	}
	if bytes.HasPrefix(line, []byte(`{"`)) {
		f.json.torn(line, e)
	} else {
		e.Msg = asString(line)
	}
	return false
}

// unwrapJSON takes a line out of the object in which a collector has put it: docker's
// json-file, and journalctl -o json.
func (f *File) unwrapJSON(line []byte, e *event.Event) (inner []byte, ok bool) {
	if Native(line) || !f.journal && !bytes.HasPrefix(line, []byte(`{"log":"`)) {
		return nil, false
	}
	var m members
	m.begin(line)
	was := *e
	for first := true; ; first = false {
		key, value, v := m.next(first)
		if v == theEnd && inner != nil {
			return inner, true
		}
		if v != member {
			*e = was
			return nil, false
		}
		if value[0] != '"' {
			continue
		}
		text := value[1 : len(value)-1]
		switch string(key) {
		case "log", "MESSAGE":
			inner = append([]byte{}, decodeText(text)...)
			inner = bytes.TrimRight(inner, "\r\n")
		case "time", "__REALTIME_TIMESTAMP":
			if ns, ok := f.whole(text); ok {
				e.Time, e.HasTime = ns, true
			}
		case "PRIORITY":
			if n, ok := parseUint(text); ok {
				e.Level, _ = event.SyslogLevel(n)
			}
		case "_HOSTNAME":
			e.Node = asString(text)
		case "SYSLOG_IDENTIFIER":
			e.Topic = asString(text)
		}
	}
}

// HasPartialDates reports whether the times of a file lack their year or their day, so that they
// depend on Options.Written.
func (f *File) HasPartialDates(sample []byte) bool {
	return f.timeShift(sample, 1e18) != 0 // 2001: any other time than now
}

// Undated reports whether the times of a file lack their day.
func (f *File) Undated(sample []byte) bool {
	const day = int64(86400e9)
	by := f.timeShift(sample, f.last()-10*day)
	return by != 0 && by < 100*day // a year is more
}

// timeShift returns by how much the first time in a sample would be earlier if the file had been
// written to at another time.
func (f *File) timeShift(sample []byte, written int64) (ns int64) {
	other := f.writtenAt(written)
	for _, line := range firstLines(sample) {
		if ns, ok := f.Time(line); ok {
			then, _ := other.Time(line)
			return ns - then
		}
	}
	return 0
}

// stripNoise removes NUL bytes (holes after a crash), byte-order marks and colour codes.
func stripNoise(line []byte) []byte {
	b := line
	if len(b) > 0 && (b[0] == 0 || b[0] == 0xef) {
		b = bytes.TrimPrefix(bytes.TrimLeft(b, "\x00"), []byte("\ufeff"))
	}
	from := bytes.IndexByte(b, escape)
	if from < 0 {
		return b
	}
	out := make([]byte, 0, len(b))
	for from >= 0 {
		out = append(out, b[:from]...)
		n := csiLength(b[from:])
		if n == 0 { // no sequence of a terminal's: it stays
			out = append(out, escape)
			n = 1
		}
		b = b[from+n:]
		from = bytes.IndexByte(b, escape)
	}
	out = append(out, b...)
	return out
}

const escape = 0x1b

// csiLength is the length of the control sequence that b begins with (ECMA-48, CSI), or 0.
func csiLength(b []byte) int {
	if len(b) < 3 || b[1] != '[' {
		return 0
	}
	for i := 2; i < len(b); i++ {
		if c := b[i]; c >= '@' && c <= '~' {
			return i + 1
		} else if c < ' ' || c > '?' {
			return 0
		}
	}
	return 0
}
