package summary

import (
	"maps"
	"slices"

	"raftkv/kv/wire"
)

// stepMS is the length of a Step, here and in the nodes' reports.
const stepMS = 250

// steps sums the client statistics of all nodes.
type steps struct {
	at      map[int64]map[string]wire.PastStep // by begin, then by node
	changed map[int64]uint64                   // in which version each step changed last
	version uint64
	settled int64 // steps up to this time are shown even if no node has reported them
}

func newSteps() steps {
	return steps{at: make(map[int64]map[string]wire.PastStep), changed: make(map[int64]uint64), version: 1}
}

// add takes steps of a node. Their begins are moved to our clock.
func (s *steps) add(id string, n *node, list []wire.PastStep) {
	for _, step := range list {
		at := (n.toLocalTime(step.AtMS) + stepMS/2) / stepMS * stepMS
		all := s.at[at]
		if all == nil {
			all = make(map[string]wire.PastStep)
			s.at[at] = all
		}
		all[id] = step
		s.changed[at] = s.version + 1
	}
}

func (s *steps) prune(old int64) {
	maps.DeleteFunc(s.at, func(at int64, _ map[string]wire.PastStep) bool { return at < old })
	maps.DeleteFunc(s.changed, func(at int64, _ uint64) bool { return at < old })
}

// stepReportDelay is the time within which all nodes should have reported a step.
const stepReportDelay = 2 * stepMS

// advance begins a new version. Steps that no node has reported by now count as empty.
func (s *steps) advance(now int64) {
	s.version++
	until := (now - stepReportDelay) / stepMS * stepMS
	if s.settled == 0 {
		s.settled = until
		for at := range s.at {
			s.settled = min(s.settled, at)
		}
	}
	s.settled = max(s.settled, until-retention) // nobody may have looked for days
	for at := s.settled; at <= until; at += stepMS {
		// A reader of the previous version has not seen this step, however early nodes reported it.
		if at > s.settled || s.changed[at] == 0 {
			s.changed[at] = s.version
		}
	}
	s.settled = max(s.settled, until)
}

// since returns the steps that changed after a version, in order.
func (s *steps) since(version uint64) []Step {
	out := []Step{}
	for at, changed := range s.changed {
		if changed > version && at <= s.settled {
			out = append(out, s.sum(at))
		}
	}
	slices.SortFunc(out, func(a, b Step) int { return int(a.AtMS - b.AtMS) })
	return out
}

func (s *steps) sum(at int64) Step {
	step := Step{AtMS: at}
	for _, of := range s.at[at] {
		step.Reads += of.Reads
		step.Writes += of.Writes
		step.Errors += of.Errors
		step.Slowest = max(step.Slowest, float64(of.SlowestUS)/1000)
	}
	return step
}

// active reports whether clients of a group were answered in the seconds before a time.
func (s *steps) active(group uint32, until int64) bool {
	for at := until / stepMS * stepMS; at > until-3000; at -= stepMS {
		for _, step := range s.at[at] {
			if step.Groups[group] > 0 {
				return true
			}
		}
	}
	return false
}

// rates sums up the last seconds.
func (s *steps) rates(now int64) (r Rates) {
	const seconds = 2
	until := (now - stepReportDelay) / stepMS * stepMS
	for at := until; at > until-seconds*1000; at -= stepMS {
		step := s.sum(at)
		r.Reads += int(step.Reads)
		r.Writes += int(step.Writes)
		r.Errors += int(step.Errors)
		r.Slowest = max(r.Slowest, step.Slowest)
	}
	r.Reads, r.Writes, r.Errors = r.Reads/seconds, r.Writes/seconds, r.Errors/seconds
	return r
}

// loadWindow is the time over which the load of a group is averaged, in ms.
const loadWindow = 1500

// groupRate returns a group's answers a second.
func (s *steps) groupRate(group uint32, now int64) int {
	until, answers := (now-stepReportDelay)/stepMS*stepMS, 0
	for at := until; at > until-loadWindow; at -= stepMS {
		for _, step := range s.at[at] {
			answers += int(step.Groups[group])
		}
	}
	return answers * 1000 / loadWindow
}

// errorsSince counts the errors that clients have got between two times.
func (s *steps) errorsSince(from, now int64) (errors int) {
	for at := from / stepMS * stepMS; at <= now; at += stepMS {
		errors += int(s.sum(at).Errors)
	}
	return errors
}
