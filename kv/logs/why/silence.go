package why

import (
	"slices"
	"strings"
	"time"

	"raftkv/kv/logs/reign"
	"raftkv/kv/platform/logline"
)

// alertLag is how long an alert about a peer may begin after a fault, or stay open after it.
const alertLag = alertDelay + reign.ProbeTimeout

// refusedAtFirst describes a silent node without a log of that time. An alert has only the error of its first probe.
const refusedAtFirst = " was down, at least at first: it refused connections"

// silences explains the alerts about silent peers, for the time in which both nodes ran.
func (f *Finder) silences() (all []*Incident) {
	var links []*failedLink
	absences := newTimeIndex(f.absences, widest)
	for _, alert := range f.states {
		if alert.what != logline.Silent || !slices.Contains(f.reigns.Members(alert.line.Time), alert.about) {
			continue
		}
		for _, s := range alert.whileBothRan(absences) {
			l := f.linkOf(s)
			l.unproven = f.unresponsive(s)
			switch t := l.unproven; {
			case t != nil && t.Kind == Gone && len(f.reigns.Lives(s.about)) > 0 && len(f.reporters(s)) == 1:
				links = append(links, l)
			case t != nil:
				all = join(all, f.linkOf(s).date(t))
			// The error is that of the first probe. A connection that the peer has closed, perhaps long before, says nothing
			// about the link, unless the next probes fail too.
			case !strings.HasSuffix(s.attrs["error"], "EOF") || s.to-s.probed >= alertDelay:
				links = append(links, l)
			}
		}
	}
	return f.addLinks(all, links, absences)
}

// widest returns the time in which a node may not have run.
func widest(a reign.Absence) (from, to int64) { return min(a.From(), a.Proof.Time), a.To }

// silence is a part of an alert about a silent peer. The whole alert began at alerted, a probe had failed at probed, and probes
// are known to have failed until confirmed.
type silence struct {
	condition
	alerted, probed, confirmed int64
}

// whileBothRan returns the parts of an alert outside of the absences of its two nodes. A part without the first probe counts only
// if the alert would otherwise have ended in it.
func (s *condition) whileBothRan(absences timeIndex[reign.Absence]) (parts []*silence) {
	rest := silence{condition: *s, alerted: s.from, probed: s.line.Time}
	rest.to = max(s.to, s.line.Time)
	rest.confirmed = rest.to
	if !s.over {
		// An alert stays open for a while after the peer's return. The alerts of one round of probes are not simultaneous.
		rest.confirmed = max(s.repeated+reign.ProbeTimeout/10, s.to-alertDelay)
	}
	keep := func(part silence) {
		if part.from <= s.line.Time-reign.ProbeTimeout || part.from == s.from {
			if part.to >= s.line.Time {
				parts = append(parts, &part)
			}
		} else if part.to-part.from > alertLag {
			part.probed, part.attrs = part.from+reign.ProbeTimeout, nil
			parts = append(parts, &part)
		}
	}
	for _, a := range absences.overlapping(min(s.from, s.line.Time-reign.ProbeTimeout), rest.to) {
		if from, to := widest(a); (a.Node == s.node || a.Node == s.about) && from < rest.to {
			before := rest
			before.to, before.over = from, true
			keep(before)
			rest.from = max(rest.from+1, to)
		}
	}
	keep(rest)
	return parts
}

// reporters lists the nodes that had an alert about the same peer at the same time, with that of s.
func (f *Finder) reporters(s *silence) (nodes []string) {
	for _, x := range f.states {
		if x.what == logline.Silent && x.about == s.about && x.from <= s.to && max(x.to, x.line.Time) >= s.from &&
			!slices.Contains(nodes, x.node) {
			nodes = append(nodes, x.node)
		}
	}
	return nodes
}

// unresponsive returns the incident of a silent node, or nil if its log shows that it ran.
func (f *Finder) unresponsive(s *silence) *Incident {
	t, p := &Incident{Kind: Gone, Nodes: []string{s.about}}, f.reigns.ProcessAt(s.about, s.probed+reign.ProbeTimeout/10)
	probed := s.probed - reign.ProbeTimeout/2
	if p != nil && p.Begins && p == f.reigns.Lives(s.about)[0] && p.From > max(s.from, s.probed-reign.ProbeTimeout) {
		p = nil // the probe may have gone to an earlier process, whose lines are missing
	}
	switch {
	case p != nil && !p.Begins && !s.over && reign.Refused(s.attrs["error"]) && !f.alerted(s.about, p, s.from):
		// Its later lines may be of another process: releases up to 1.3 write no start to standard error.
		t.Kind, t.Text = Died, s.about+refusedAtFirst
		if p.Last.Time > s.repeated {
			s.to, s.over = s.repeated, true
		}
	case p != nil && (f.reigns.RanUntil(p) >= probed || s.over && p.Last.Time >= probed):
		return nil
	case reign.Refused(s.attrs["error"]):
		t.Kind, t.Text = Died, s.about+refusedAtFirst
	case p == nil:
		t.Text = s.about + " did not answer; its log of that time is missing"
	case s.over || f.last-max(s.from, p.Last.Time) < f.longestQuiet(s.about, p) || !p.HasData,
		!f.carriedHeartbeats(s) && f.answersOthers(s):
		t.Text = s.about + " did not answer; its log does not tell why"
	default: // a replica that is only cut off logs that
		t.Kind, t.Text = Hung, s.about+" hung, or its machine failed: it did not answer, and its log ends"
	}
	return t
}

// carriedHeartbeats reports whether one node of an alert led a group of the other. Both notice the failure of such a link at once.
func (f *Finder) carriedHeartbeats(s *silence) bool {
	follows := func(node string, x reign.Reign) bool {
		p := f.reigns.ProcessAt(node, s.probed)
		return p != nil && p.Groups[x.Group] && x.From <= s.probed && x.To >= s.from-reign.ProbeTimeout
	}
	return slices.ContainsFunc(f.groups, func(g reign.Group) bool {
		return slices.ContainsFunc(g.Reigns, func(x reign.Reign) bool {
			return x.Node == s.node && follows(s.about, x) || x.Node == s.about && follows(s.node, x)
		})
	})
}

// answersOthers reports whether a third node may run and get answers from the silent one. Only one idle link has failed then, which
// its other end may not have probed yet.
func (f *Finder) answersOthers(s *silence) bool {
	reporters := f.reporters(s)
	return slices.ContainsFunc(f.reigns.Members(s.probed), func(node string) bool {
		third, p := *s, f.reigns.ProcessAt(node, f.last)
		third.about = node
		gone := len(f.reporters(&third)) > 0 && (p == nil || p.Last.Time < s.probed-reign.ProbeTimeout/2)
		return node != s.about && !slices.Contains(reporters, node) && !gone
	})
}

// idleProbe is idleProbeInterval of package diagnostics.
const idleProbe = int64(10 * time.Second)

// longestQuiet is how long a process that is cut off may write nothing. If only its own messages are lost, it still hears its leaders,
// and may learn of that only by a probe. If it has alerted already, it only repeats its lines.
func (f *Finder) longestQuiet(node string, p *reign.Process) int64 {
	if f.alerted(node, p, p.From) {
		return reign.RepeatDelay
	}
	return idleProbe + alertDelay
}

// alerted reports whether a process has an open alert about a silent peer that lasted until a time or later.
func (f *Finder) alerted(node string, p *reign.Process, until int64) bool {
	return slices.ContainsFunc(f.states, func(s *condition) bool {
		return s.what == logline.Silent && s.node == node && !s.over && s.line.Time >= p.From && s.to >= until
	})
}

// addRejoins adds the followers that lost their leader for a moment, if there is nothing else to report.
func (f *Finder) addRejoins(all []*Incident) []*Incident {
	if len(all) > 0 {
		return all
	}
	for _, g := range f.groups {
		for _, e := range g.Rejoined {
			all = join(all, &Incident{
				Kind: Gone, Nodes: []string{e.Node}, From: e.Time, To: e.Time, Text: e.Node + " " + e.Text, Proof: proofOf(e), begins: true,
			})
		}
	}
	return all
}
