//go:build long

package simulator

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/sim"
	"raftkv/kv/verify/sim/host"
	"raftkv/kv/verify/sim/protocol"
)

const (
	forever           = 1000 * time.Hour
	heartbeatInterval = 100 * time.Millisecond
)

// period is a time since the world began.
type period struct{ from, to time.Duration }

func (p period) length() time.Duration          { return p.to - p.from }
func (p period) within(q period) period         { return period{max(p.from, q.from), min(p.to, q.to)} }
func (p period) widened(d time.Duration) period { return period{p.from - d, p.to + d} }
func (p period) touches(q period) bool          { return p.within(q).length() >= 0 }
func (p period) String() string {
	return fmt.Sprint(p.from.Round(time.Millisecond), "..", p.to.Round(time.Millisecond))
}

// without returns the parts of p that none of the others covers.
func (p period) without(others []period) (rest []period) {
	for _, q := range slices.SortedFunc(slices.Values(others), func(a, b period) int { return cmp.Compare(a.from, b.from) }) {
		if before := (period{p.from, min(p.to, q.from)}); before.length() > 0 {
			rest = append(rest, before)
		}
		p.from = max(p.from, q.to)
	}
	if p.length() > 0 {
		rest = append(rest, p)
	}
	return rest
}

// fact is a period of the ground truth. kind is runs, leads, no-majority, voters, stopping, crash, stop, pause, handover, isolated,
// or a kind of fault. A fault of the network is also a fact for each link that it affects, of the kind cut or impaired.
type fact struct {
	period
	kind, node string // an empty node stands for any
	peer       string // to which node sends over the link
	group      uint32
	term       uint64
	voters     []string // of the group, as the node knows them
	// Of a leader: when it sent the newest request that a majority has answered, and when a follower last heard it.
	contact, heard time.Duration
}

// truth is the simulator's own record of a run.
type truth []*fact

var faultKinds = map[string]string{
	"cut": "network", "isolate": "network", "split": "network", "ring": "network", "flapping": "network", "delay": "network",
	"bandwidth": "network", "drop": "network", "flip": "network", "hold": "network", "discard": "network",
	"slow-fsync": "slow", "hang-fsync": "slow", "fail-fsync": "failing", "torn-write": "failing", "lost-write": "failing",
	"clock-jumps": "clock", "pause": "order to pause",
}

var nodeName = regexp.MustCompile(`\bn\d+\b`)

func readTruth(t *testing.T, dir string) truth {
	var changes []protocol.Change
	if err := json.Unmarshal(must(os.ReadFile(filepath.Join(dir, sim.TruthFile)))(t), &changes); err != nil {
		t.Fatal(err)
	}
	r := truthReader{open: make(map[[2]string][]*fact)}
	for _, c := range changes {
		if c.Kind == protocol.Started && nodeName.MatchString(c.Machine) && !slices.Contains(r.nodes, c.Machine) {
			r.nodes = append(r.nodes, c.Machine)
		}
	}
	for _, r.change = range changes {
		r.apply(t)
	}
	leaders := slices.DeleteFunc(slices.Clone(r.all), func(f *fact) bool { return f.kind != "leads" })
	for _, c := range changes {
		for _, x := range leaders {
			switch {
			case x.group != c.Group || x.term != c.Term:
			case c.Kind == protocol.Confirmed && c.Machine == x.node:
				x.contact = c.Time.Sub(host.Epoch)
			case c.Kind == protocol.Heard:
				x.heard = max(x.heard, c.Time.Sub(host.Epoch))
			}
		}
	}
	for _, x := range leaders {
		// Raft's lease of 250 ms counts from its last heartbeat, and a read may have reached a majority one interval later.
		if silent := (period{max(x.from, x.contact), x.to}); silent.length() >= 250*time.Millisecond-heartbeatInterval {
			r.all = append(r.all, &fact{period: silent, kind: "no-majority", node: x.node})
		}
	}
	return r.all
}

// truthReader turns changes into periods.
type truthReader struct {
	all    truth
	nodes  []string
	open   map[[2]string][]*fact // by machine and subject
	change protocol.Change
}

func (r *truthReader) add(subject, kind, node, peer string) {
	c, key := r.change, [2]string{r.change.Machine, subject}
	f := &fact{period: period{c.At, forever}, kind: kind, node: node, peer: peer, group: c.Group, term: c.Term, voters: c.Voters}
	r.all, r.open[key] = append(r.all, f), append(r.open[key], f)
}

func (r *truthReader) begin(subject, kind string, nodes ...string) {
	if len(nodes) == 0 {
		nodes = []string{""}
	}
	for _, node := range nodes {
		r.add(subject, kind, node, "")
	}
}

func (r *truthReader) beginLinks(subject string, senders []string, kind func(from, to string) string) {
	for _, from := range senders {
		for _, to := range r.nodes {
			if k := kind(from, to); k != "" && from != to {
				r.add(subject, k, from, to)
			}
		}
	}
}

// end ends the facts of a subject on the machine, or all of them.
func (r *truthReader) end(subject string) {
	for key, facts := range r.open {
		if key[0] == r.change.Machine && (subject == "" || key[1] == subject) {
			for _, f := range facts {
				f.to = r.change.At
			}
			delete(r.open, key)
		}
	}
}

func (r *truthReader) apply(t *testing.T) {
	switch c := r.change; c.Kind {
	case protocol.Started:
		r.end("")
		r.begin("process", "runs", c.Machine)
	case protocol.ShutsDown:
		r.begin("process", "stopping", c.Machine)
	case protocol.Exited:
		r.end("")
		// A node that has failed exits with 1, whether or not it completes its shutdown.
		if c.Code <= 1 {
			r.begin("down", "stop", c.Machine)
		}
		if c.Code != 0 {
			r.begin("down", "crash", c.Machine)
		}
	case protocol.Leads:
		r.end(fmt.Sprint(c.Group))
		if c.Term != 0 {
			r.begin(fmt.Sprint(c.Group), "leads", c.Machine)
		}
	case protocol.UsesVoters:
		subject := fmt.Sprint("voters of ", c.Group)
		r.end(subject)
		r.begin(subject, "voters", c.Machine)
	case protocol.HandsOver:
		r.begin("handover", "handover", c.Machine)
		r.end("handover")
	case protocol.LosesAnswers:
		r.end("answers")
		if c.Percent > 0 {
			r.begin("answers", "lost-answers", c.Machine)
			r.beginLinks("answers", []string{c.Machine}, func(_, _ string) string { return "impaired" })
		}
	case protocol.FaultBegins:
		kind, _, _ := strings.Cut(c.Fault, " ")
		r.begin(c.Fault, cmp.Or(faultKinds[kind], kind), nodeName.FindAllString(c.Fault, -1)...)
		if kind == "isolate" {
			r.begin(c.Fault, "isolated", nodeName.FindAllString(c.Fault, -1)...)
		}
		if kind == "fail-fsync" && slices.Contains(strings.Fields(c.Fault), c.Machine) { // a store stays failed until the exit
			r.begin("latched", "failing", c.Machine)
		}
		f := must(faultinject.Parse(c.Fault))(t)
		r.beginLinks(c.Fault, []string{c.Machine}, func(from, to string) string { return linkKind(f, from, to) })
	case protocol.FaultEnds:
		r.end(c.Fault)
	case protocol.Ordered:
		r.applyOrder(c.Order)
	}
}

func (r *truthReader) applyOrder(o *protocol.Order) {
	switch id := fmt.Sprint(o.ID); o.Op {
	case protocol.Pause:
		r.begin("pause", "pause", o.Machine)
	case protocol.Resume:
		r.end("pause")
	case protocol.Impair, protocol.Break:
		r.begin(id, "network", slices.Concat(o.Links.From, o.Links.To)...)
		r.beginLinks(id, r.nodes, func(from, to string) string { return orderedLinkKind(o, from, to) })
		r.end("0") // a break has no duration
	case protocol.Repair:
		r.end(id)
	}
}

// find returns the periods of some kinds that touch p, on one of the nodes or, without nodes, on any.
func (all truth) find(kinds string, p period, nodes ...string) (found []period) {
	for _, f := range all {
		if slices.Contains(strings.Fields(kinds), f.kind) && f.touches(p) && (f.node == "" || len(nodes) == 0 || slices.Contains(nodes, f.node)) {
			found = append(found, f.period)
		}
	}
	return found
}

// reigns returns the leaders of a group in the order of their elections.
func (all truth) reigns(group uint32) truth {
	return slices.DeleteFunc(slices.Clone(all), func(f *fact) bool { return f.kind != "leads" || f.group != group })
}

// undisputed returns a reign up to the next election in a higher term.
func (all truth) undisputed(x *fact) period {
	p := x.period
	for _, other := range all.reigns(x.group) {
		if other.term > x.term {
			p.to = max(p.from, min(p.to, other.from))
		}
	}
	return p
}

// outages returns the times after the first election in which no running process led a group in its newest term.
func (all truth) outages(group uint32) []period {
	var led []period
	for _, x := range all.reigns(group) {
		led = append(led, all.undisputed(x).without(all.find("pause", x.period, x.node))...)
	}
	return period{all.reigns(group)[0].from, forever}.without(led)
}

// unreachable returns the time from a leader's last contact with a majority to the next election in a higher term.
func (all truth) unreachable(x *fact) period {
	p := period{max(x.from, x.contact), forever}
	for _, next := range all.reigns(x.group) {
		if next.term > x.term {
			p.to = min(p.to, next.from)
		}
	}
	return p
}

// end returns the times that count as the end of a leadership. That is its last contact with a majority. If the leader then hands over,
// crashes or freezes, or needs no followers, any time until then counts too.
func (all truth) end(x *fact) period {
	contact, stop := all.unreachable(x).from, all.undisputed(x).to
	alone := slices.ContainsFunc(all, func(f *fact) bool {
		return f.kind == "voters" && f.node == x.node && f.group == x.group && f.touches(at(stop)) && len(f.voters) == 1
	})
	if alone {
		contact = max(x.from, stop-tolerance)
	}
	p := at(min(contact, stop))
	handover := all.find("handover", at(stop).widened(detection)) != nil
	if alone || handover || stop == forever || all.find("crash", at(stop), x.node) != nil {
		p.to = stop
	}
	for _, pause := range all.find("pause", period{p.from - tolerance, stop}, x.node) {
		// Answers that arrive when it wakes up may show a contact that it can no longer use.
		if pause.from > x.from {
			return period{min(p.from, pause.from), max(p.from, pause.from)}
		}
	}
	return p
}

// link returns the periods of some kinds of facts about the link between two nodes, in either direction.
func (all truth) link(kinds, a, b string) (found []period) {
	for _, f := range all {
		joins := func(from, to string) bool { return f.node == from && f.peer == to }
		if slices.Contains(strings.Fields(kinds), f.kind) && (joins(a, b) || joins(b, a)) {
			found = append(found, f.period)
		}
	}
	return found
}

// nodes lists the machines on which a node has run.
func (all truth) nodes() (nodes []string) {
	for _, f := range all {
		if f.kind == "runs" && nodeName.MatchString(f.node) && !slices.Contains(nodes, f.node) {
			nodes = append(nodes, f.node)
		}
	}
	return nodes
}

// linkKind returns "cut" or "impaired" if a fault in the sender's injector affects what it sends to another node, and else "".
func linkKind(f faultinject.Fault, from, to string) string {
	switch f.Kind {
	case faultinject.Flapping:
		return "impaired"
	case faultinject.Delay, faultinject.Bandwidth, faultinject.Drop, faultinject.Flip:
		f.Kind = faultinject.Cut // which selects its links in the same way
		if f.Cuts(from, to) {
			return "impaired"
		}
	default:
		if f.Cuts(from, to) {
			return "cut"
		}
	}
	return ""
}

// orderedLinkKind is linkKind for an order to the simulated network.
func orderedLinkKind(o *protocol.Order, from, to string) string {
	among := func(nodes []string, node string) bool { return nodes == nil || slices.Contains(nodes, node) }
	switch {
	case !among(o.Links.From, from) || !among(o.Links.To, to):
		return ""
	case o.Hold && o.Links.Dialer == "" && !o.Links.Existing:
		return "cut"
	}
	return "impaired"
}
