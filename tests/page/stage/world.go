package stage

import (
	"fmt"
	"slices"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/wire"
)

const (
	entriesPerSecond = 40                     // entries of each group
	electionTime     = 410 * time.Millisecond // without a leader, after one is lost
	faultDuration    = time.Minute            // until a fault heals itself
)

// world is a cluster as it would be if what was done to it had happened.
type world struct {
	began  time.Time
	nodes  []summary.Node
	groups []group
	reigns []summary.Reign
	broken []summary.FaultRecord
	gaps   []summary.Gap
	events []wire.Event
	say    func(now time.Time) summary.Headline // nil: all is well
	wrong  *summary.Violation
	hot    bool

	snapshotRun *summary.SnapshotRun
	balanceRun  *summary.BalanceRun
}

type group struct {
	id      uint32
	leader  string
	term    uint64
	nodes   []string          // that have a replica
	stopped map[string]uint64 // the last entry of replicas that get none
	terms   []wire.TermStart
}

// newWorld makes a cluster that has been well for ten minutes.
func newWorld(nodes, groups int, now time.Time) *world {
	w := &world{began: now.Add(-10 * time.Minute)}
	for i := range nodes {
		id := fmt.Sprintf("n%d", i+1)
		w.nodes = append(w.nodes, summary.Node{
			ID: id, Redis: fmt.Sprintf("127.0.0.1:%d", 7001+i), HTTP: fmt.Sprintf("127.0.0.1:%d", 8001+i),
			State: summary.Up, SinceMS: w.began.UnixMilli(), Memory: int64(26+i) << 20, Disk: int64(120+9*i) << 20,
		})
	}
	for i := range groups {
		g := group{id: uint32(i + 1), term: uint64(2 + i%2), stopped: map[string]uint64{}}
		for r := range min(nodes, 3) {
			g.nodes = append(g.nodes, w.nodes[(i+r)%nodes].ID)
		}
		slices.Sort(g.nodes)
		g.leader = w.nodes[i%nodes].ID
		g.terms = []wire.TermStart{{From: 1, Term: g.term}}
		w.groups = append(w.groups, g)
		w.reigns = append(w.reigns, summary.Reign{Group: g.id, Node: g.leader, Term: g.term, FromMS: w.began.UnixMilli()})
	}
	w.addEvent(w.began, "put-node", "the cluster is complete", "")
	return w
}

func (w *world) node(id string) *summary.Node {
	i := slices.IndexFunc(w.nodes, func(n summary.Node) bool { return n.ID == id })
	return &w.nodes[i]
}

// last is the newest entry of a group that is never without a leader.
func (w *world) last(at time.Time) uint64 {
	return 31000 + uint64(at.Sub(w.began).Milliseconds()*entriesPerSecond/1000)
}

func (w *world) addEvent(at time.Time, kind wire.EventKind, text, reason string) {
	seq := uint64(len(w.events) + 1)
	w.events = append(w.events, wire.Event{ID: fmt.Sprintf("%d.0", seq), Time: at, Kind: kind, Seq: seq, Text: text, Reason: reason})
}

// failNodes takes nodes out of the cluster's work. Groups that keep a majority get another leader.
func (w *world) failNodes(at time.Time, state summary.State, text string, ids ...string) {
	for _, id := range ids {
		n := w.node(id)
		n.State, n.SinceMS = state, at.UnixMilli()
	}
	w.broken = append(w.broken, summary.FaultRecord{ID: text, Text: text, Node: ids[0], FromMS: at.UnixMilli()})
	w.addEvent(at, wire.EventFault, text, "somebody ordered it")
	for i := range w.groups {
		w.elect(&w.groups[i], at)
	}
}

// elect stops replicas on nodes that are lost, and finds a leader among the others.
func (w *world) elect(g *group, at time.Time) {
	var left []string
	for _, id := range g.nodes {
		if w.node(id).State == summary.Up {
			left = append(left, id)
		} else if g.stopped[id] == 0 {
			g.stopped[id] = w.last(at)
		}
	}
	if slices.Contains(left, g.leader) && 2*len(left) > len(g.nodes) || g.leader == "" {
		return
	}
	old := g.leader
	w.removeLeader(g, at)
	gap := summary.Gap{Group: g.id, ClientsAffected: true, PreviousLeader: old, FromMS: at.UnixMilli(), Timeline: []summary.GapEvent{{AtMS: at.UnixMilli(), Text: old + " is lost, and with it the leader of group " + fmt.Sprint(g.id)}}}
	if 2*len(left) > len(g.nodes) {
		w.setLeader(g, left[int(g.id)%len(left)], at.Add(electionTime))
		gap.ToMS = at.Add(electionTime).UnixMilli()
		gap.SetOutage(electionTime.Milliseconds())
		gap.Timeline = append(gap.Timeline,
			summary.GapEvent{AtMS: at.Add(302 * time.Millisecond).UnixMilli(), Text: g.leader + " has heard nothing for 0.3 s and asks for votes"},
			summary.GapEvent{AtMS: at.Add(331 * time.Millisecond).UnixMilli(), Text: "a majority votes for " + g.leader},
			summary.GapEvent{AtMS: gap.ToMS, Text: "the first client is answered again"})
	} else {
		gap.Timeline = append(gap.Timeline, summary.GapEvent{AtMS: at.Add(302 * time.Millisecond).UnixMilli(), Text: "nobody can get a majority of votes"})
	}
	w.gaps = append(w.gaps, gap)
}

func (w *world) removeLeader(g *group, at time.Time) {
	for i := range w.reigns {
		if w.reigns[i].Group == g.id && w.reigns[i].ToMS == 0 {
			w.reigns[i].ToMS = at.UnixMilli()
		}
	}
	g.leader = ""
}

func (w *world) setLeader(g *group, id string, at time.Time) {
	g.leader, g.term = id, g.term+1
	g.terms = append(g.terms, wire.TermStart{From: w.last(at), Term: g.term})
	w.reigns = append(w.reigns, summary.Reign{Group: g.id, Node: id, Term: g.term, FromMS: at.UnixMilli()})
	w.addEvent(at, wire.EventLeader, fmt.Sprintf("%s leads group %d", id, g.id), "it got a majority of votes")
}

// heal ends all that is broken.
func (w *world) heal(at time.Time) {
	for i := range w.nodes {
		if n := &w.nodes[i]; n.State != summary.Up {
			n.State, n.SinceMS = summary.Up, at.UnixMilli()
		}
	}
	for i := range w.broken {
		if w.broken[i].ToMS == 0 {
			w.broken[i].ToMS = at.UnixMilli()
		}
	}
	for i := range w.groups {
		g := &w.groups[i]
		clear(g.stopped)
		if g.leader == "" {
			w.setLeader(g, g.nodes[0], at)
		}
	}
	for i := range w.gaps {
		if w.gaps[i].ToMS == 0 {
			w.gaps[i].ToMS = at.UnixMilli()
			w.gaps[i].SetOutage(at.UnixMilli() - w.gaps[i].FromMS)
			w.gaps[i].Timeline = append(w.gaps[i].Timeline, summary.GapEvent{AtMS: at.UnixMilli(), Text: "the first client is answered again"})
		}
	}
	w.say, w.wrong, w.hot = nil, nil, false
}
