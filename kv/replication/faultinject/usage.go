package faultinject

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/database"
)

// Faults of clients and of steps act only when a command or a step matches, so a test can pass without its fault. This
// file logs their use, and reads it back. The record is in the nodes' logs because tests kill nodes.

// UsageInterval is the longest time until a hit is logged.
const UsageInterval = 100 * time.Millisecond

// promptHits is how many hits of such an interval are logged at once. The others share a line, which names the last of them.
const promptHits = 5

// MaxLoggedName bounds a key or the name of a client in the log, in bytes.
const MaxLoggedName = 256

// maxMisses bounds the commands that a node logs for a fault that has not fired.
const maxMisses = 12

// spent is the reason for the end of a one-shot fault that has fired.
const spent = "it has happened once"

// usage is the part of an active fault that counts its hits. The fault's mutex guards it.
type usage struct {
	fired    bool
	inPeriod int           // hits since the current UsageInterval began
	last     Target        // of the last of them
	missed   map[miss]bool // commands that have been logged
}

type miss struct{ command, reason string }

// Target is the request that a fault of clients has hit. It has no values, and is zero for a fault of steps.
type Target struct {
	Command string
	Key     string // as stored, with the prefix of its database; it may be empty, or cut at MaxLoggedName
	Client  string // the name, or else the address
}

// recordHit notes that a fault has fired.
func (s *Set) recordHit(a *active, target Target) {
	a.mu.Lock()
	a.fired, a.last = true, target
	a.inPeriod++
	first := a.inPeriod == 1
	if a.inPeriod <= promptHits {
		s.logHits(a, 1)
	}
	a.mu.Unlock()
	if !first {
		return
	}
	s.begin(func() {
		timing.Pause(s.ctx, UsageInterval)
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.inPeriod > promptHits {
			s.logHits(a, a.inPeriod-promptHits)
		}
		a.inPeriod = 0
	})
}

// logHits must be called with the fault's mutex held.
func (s *Set) logHits(a *active, times int) {
	attrs := []any{"topic", "fault", "id", a.id, "times", times}
	if t := a.last; t.Command != "" {
		attrs = append(attrs, "command", t.Command, "key", t.Key, "client", t.Client)
	}
	s.opts.Log.Warn(logline.FaultFired, attrs...)
}

// recordMiss notes a command that has passed a fault which has not fired yet. Each name is logged once for
// each reason. detail may be nil.
func (s *Set) recordMiss(a *active, name, reason string, detail func() string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	key := miss{name, reason}
	if a.fired || a.missed[key] || len(a.missed) == maxMisses {
		return
	}
	if a.missed == nil {
		a.missed = make(map[miss]bool)
	}
	a.missed[key] = true
	text := strings.ToUpper(name)
	if detail != nil {
		text += detail()
	}
	if reason != "" {
		text += " (" + reason + ")"
	}
	s.opts.Log.Warn(logline.FaultMissed, "topic", "fault", "id", a.id, "command", text)
}

// recordUnselected is recordMiss for a request that the fault's filter does not select. It adds the key and the client's
// name if the filter asks for them.
func (s *Set) recordUnselected(a *active, r *Request) {
	for _, cmd := range r.commands() {
		cmd = cmd.Unwrap()
		if cmd.Spec.Group == "connection" || cmd.Spec.Name == "raftkv.fault" {
			continue
		}
		s.recordMiss(a, cmd.Spec.Name, "", func() (detail string) {
			if a.fault.Key != "" && len(cmd.Keys) > 0 {
				detail = fmt.Sprintf(" %.60q", database.Name(cmd.Keys[0]))
			}
			if a.fault.Client != "" {
				detail += fmt.Sprintf(" from client %.60q", r.Client)
			}
			return detail
		})
	}
}

// Usage says how often a fault has fired in the whole cluster.
type Usage struct {
	ID     string
	Fault  Fault
	Fired  int
	Missed []string // commands that passed it before it fired
	Hits   []LoggedHit

	began time.Time
}

// LoggedHit is a request that a node has logged as hit.
type LoggedHit struct {
	Target
	At time.Time
}

// Line returns the fault's line without duration and seed, so that repetitions of a fault have the same one.
func (u *Usage) Line() string {
	f := u.Fault
	f.For, f.Seed = 0, 0
	return f.String()
}

// LogsUsage reports whether nodes log when the fault fires.
func (f *Fault) LogsUsage() bool { return f.OfClients() || f.ofSteps() }

// NeverFired describes each fault that has fired in none of its repetitions.
func NeverFired(all []Usage) (texts []string) {
	seen := make(map[string]bool)
	for _, u := range all {
		if u.Fired > 0 {
			seen[u.Line()] = true
		}
	}
	for _, u := range all {
		if line := u.Line(); !seen[line] {
			seen[line] = true
			texts = append(texts, fmt.Sprintf("%q never fired; %s", line, u.Instead()))
		}
	}
	return texts
}

// Instead describes the commands that have passed the fault.
func (u *Usage) Instead() string {
	switch {
	case u.Fault.ofSteps():
		return "no node reached the step"
	case len(u.Missed) == 0:
		return "no command was seen instead"
	}
	return "commands seen instead: " + strings.Join(u.Missed, ", ")
}

// ReadUsage returns the faults of clients and of steps whose start or end is in some logs of nodes, in order of start.
func ReadUsage(logs ...[]byte) (list []Usage) {
	type line struct {
		Target
		T                      time.Time
		Msg, ID, Fault, Reason string
		Times                  int
	}
	byID := make(map[string][]line)
	for _, log := range logs {
		for text := range bytes.Lines(log) {
			var l line
			if bytes.Contains(text, []byte(`"topic":"fault"`)) && json.Unmarshal(text, &l) == nil { // a crash may tear a line
				byID[l.ID] = append(byID[l.ID], l)
			}
		}
	}
	for id, lines := range byID {
		u, least := Usage{ID: id}, 0
		for _, l := range lines {
			if l.Fault != "" { // also of its end, since its start may have left the log's tail
				u.Fault, _ = Parse(l.Fault) // else it has no kind, and is left out
			}
			switch {
			case l.Msg == logline.Fault && (u.began.IsZero() || l.T.Before(u.began)): // a restarted node logs it again
				u.began = l.T
			case l.Msg == logline.FaultFired:
				u.Fired += l.Times
				if l.Command != "" {
					u.Hits = append(u.Hits, LoggedHit{l.Target, l.T})
				}
			case l.Msg == logline.FaultMissed && !slices.Contains(u.Missed, l.Command):
				u.Missed = append(u.Missed, l.Command)
			case l.Msg == logline.FaultEnds && l.Reason == spent: // the log of the node where it fired may be wiped
				least = 1
			}
		}
		u.Fired = max(u.Fired, least)
		if u.Fault.LogsUsage() {
			list = append(list, u)
		}
	}
	slices.SortFunc(list, func(a, b Usage) int { return cmp.Or(a.began.Compare(b.began), strings.Compare(a.ID, b.ID)) })
	return list
}
