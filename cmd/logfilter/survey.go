package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/scan"
	"raftkv/kv/logs/source"
)

// survey is what a glance at the logs tells, at the beginning of each file that
// can be looked at without reading it for good.
type survey struct {
	nodes, topics, attrs []string
	// first and last are the times of the logs' ends, if timed.
	first, last int64
	timed       bool
	end         int64 // like last, but it may be long after its file was written
	denied      error // of files that the user may not read
	// unclear says what the lines of a file leave open, such as the order of day and month.
	unclear []string
	// runs is how many logs count from 0 and name several servers, or one that the file's name does not: each is a
	// run of a test.
	runs int
	// Of the logs whose times lack a zone, shifted names one elsewhere, which moves its times by shift. The local ones name none.
	shifted string
	shift   time.Duration
	local   []source.Stream
}

// look glances at the logs. It fails only if it can read none of them: whoever reads them says what
// is wrong with some, and the others are worth reading.
func look(logs []source.Stream, o format.Options) (*survey, error) {
	s := &survey{}
	var failed []error
	readable := 0
	for _, log := range logs {
		if log.Piped {
			readable++
			continue
		}
		for i, path := range log.Files {
			err := s.file(log, path, i == len(log.Files)-1, o)
			if err == nil || errors.Is(err, fs.ErrNotExist) { // rotated away meanwhile
				readable++
				continue
			}
			failed = append(failed, err)
			if errors.Is(err, fs.ErrPermission) {
				s.denied = errors.Join(s.denied, err)
			}
		}
	}
	if readable == 0 && len(failed) > 0 {
		return nil, errors.Join(failed...)
	}
	for _, log := range s.local {
		if s.shift != 0 {
			const text = "%s: its times are read in the local zone, but those of %s in the zone that it names. If both have that zone: --skew %s=%s"
			s.unclear = append(s.unclear, fmt.Sprintf(text, log.Path, s.shifted, log.Node, s.shift))
		}
	}
	slices.SortFunc(s.nodes, source.CompareNatural)
	slices.Sort(s.topics)
	slices.Sort(s.attrs)
	return s, nil
}

func (s *survey) file(log source.Stream, path string, newest bool, o format.Options) error {
	f, err := log.Open(path, nil)
	if err != nil {
		return err
	}
	defer f.Close()
	var sample []byte
	if f.Seekable() {
		sample, err = f.Sample()
	} else {
		sample, err = head(f)
	}
	if err != nil {
		return err
	}
	parser := scan.Detect(f, sample, o)
	for _, doubt := range parser.Ambiguities() {
		s.unclear = append(s.unclear, path+": "+doubt)
	}
	// One line of a clock gone wild is not the end of the logs.
	latest := int64(math.MaxInt64)
	if f.Written() != 0 {
		latest = f.Written() + int64(24*time.Hour)
	}
	s.lines(log, sample, parser, latest)
	if newest && s.timed && format.LacksZone(sample) {
		shift, known := parser.ZoneShift(s.last)
		if !known {
			s.local = append(s.local, log)
		} else if shift != 0 {
			s.shifted, s.shift = path, shift
		}
	}
	if newest && f.Seekable() {
		if last, ok, err := f.Last(parser.Time); err == nil && ok {
			s.end = max(s.end, last)
			if last <= latest {
				s.time(last)
			}
		}
	}
	return nil
}

// head reads the beginning of a compressed file.
func head(r io.Reader) ([]byte, error) {
	b := make([]byte, 64<<10)
	n, err := io.ReadFull(r, b)
	if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) {
		err = nil
	}
	source.EndLines(b[:n])
	return b[:n], err
}

func (s *survey) time(t int64) {
	if !s.timed {
		s.first, s.last, s.timed = t, t, true
	}
	s.first, s.last = min(s.first, t), max(s.last, t)
}

func (s *survey) lines(log source.Stream, sample []byte, p *format.File, latest int64) {
	var servers []string
	for line := range bytes.Lines(sample) {
		line = bytes.TrimRight(line, "\r\n")
		e := event.Event{Raw: line, Node: log.Node}
		if p.Parse(line, &e); e.Continues {
			continue
		}
		if e.HasTime && e.Time <= latest {
			s.time(e.Time)
		}
		if e.HasTime && event.Relative(e.Time) && e.Node != log.Node {
			note(&servers, e.Node)
		}
		note(&s.nodes, e.Node)
		note(&s.topics, e.Topic)
		e.Attrs(func(name string, _ event.Value) bool {
			note(&s.attrs, name)
			return true
		})
	}
	if len(servers) > 1 || len(servers) == 1 && !strings.HasSuffix(log.Node, strings.TrimLeft(servers[0], "S")) {
		s.runs++
	}
	if len(s.nodes) == 0 {
		note(&s.nodes, log.Node)
	}
}

// maxNames bounds what is noted of logs with a name of its own in every line.
const maxNames = 1000

func note(names *[]string, name string) {
	if name != "" && len(*names) < maxNames && !slices.Contains(*names, name) {
		*names = append(*names, strings.Clone(name))
	}
}
