package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/wire"
	"raftkv/shard"
)

// fakeCluster is a cluster of three nodes and three groups, played step by step: n1 leads group 1,
// and so on. Clients ask all the time.
type fakeCluster struct {
	*Observer
	now      int64
	skew     map[string]int64 // of clocks
	gone     map[string]bool
	ended    wire.ExitKind // how, if anybody knows
	silent   map[string]bool
	cut      map[string]bool
	cutAt    int64             // without a fault
	leaders  map[uint32]string // empty: nobody
	terms    map[uint32]uint64
	reigns   map[string][]wire.PastReign
	over     []wire.PastLeader           // on the clock of the observer
	stalls   map[string][]wire.PastStall // likewise
	spoke    map[string]int64            // when each node last sent a message
	since    map[string]int64            // when each node started
	behind   map[string]uint64
	problems map[string][]wire.Problem
	degraded map[string]string
	damaged  map[string][]uint32
	faults   []wire.FaultStatus
	quiet    bool // no client asks
	loading  map[string]bool
	slow     bool // the cluster's status does not come
}

const began = 1_000_000_000_000

func newFakeCluster() *fakeCluster {
	a := &fakeCluster{
		Observer: NewObserver(), ended: wire.Crashed, now: began, skew: map[string]int64{"n2": 7_000, "n3": -90_000},
		gone: map[string]bool{}, silent: map[string]bool{}, cut: map[string]bool{}, leaders: map[uint32]string{}, terms: map[uint32]uint64{},
		reigns: map[string][]wire.PastReign{}, since: map[string]int64{"n1": began - 60_000, "n2": began - 60_000, "n3": began - 60_000},
		spoke: map[string]int64{}, behind: map[string]uint64{}, problems: map[string][]wire.Problem{},
	}
	for g, n := range []string{"n1", "n2", "n3"} {
		a.lead(uint32(g+1), n, 0)
	}
	return a
}

// lead lets a node lead a group from now on, which had lost its leader a while ago.
func (a *fakeCluster) lead(group uint32, node string, lost int64) {
	if old := a.leaders[group]; old != "" {
		list := a.reigns[old]
		list[len(list)-1].ToMS = a.now - lost - a.skew[old]
		a.over = append(a.over, wire.PastLeader{Group: group, Term: a.terms[group], Node: old, ToMS: a.now - lost, ContactMS: a.now - lost,
			FromMS: list[len(list)-1].FromMS + a.skew[old]})
		a.spoke[old] = max(a.spoke[old], a.now-lost)
	}
	a.terms[group]++
	a.leaders[group] = node
	r := wire.PastReign{Group: group, Term: a.terms[group], FromMS: a.now - a.skew[node]}
	if lost > 0 {
		r.HeardMS = r.FromMS - lost
	}
	a.reigns[node] = append(a.reigns[node], r)
}

func (a *fakeCluster) nodes() []string { return []string{"n1", "n2", "n3"} }

// pass lets time pass, in ms, and returns what is said then.
func (a *fakeCluster) pass(ms int64) Headline {
	var s Scene
	for until := a.now + ms; a.now < until; {
		a.now += stepMS
		if !a.slow {
			a.RecordStatus(a.now, a.status())
		}
		for _, id := range a.nodes() {
			switch {
			case a.loading[id]:
				a.RecordRequest(id, a.now)
				a.RecordLoading(id)
			case a.gone[id]:
				a.RecordRequest(id, a.now)
				a.RecordNoAnswer(id, true, a.ended)
			case a.silent[id]:
				a.RecordRequest(id, a.now)
			default:
				a.spoke[id] = a.now
				a.RecordAnswer(id, a.now-2, a.now, a.past(id))
			}
		}
		s = a.Scene(a.now)
	}
	return s.Headline
}

func (a *fakeCluster) status() wire.Status {
	var st wire.Status
	for _, id := range a.nodes() {
		st.Nodes = append(st.Nodes, wire.NodeStatus{ID: id, State: wire.NodeUp})
	}
	for g := uint32(0); g <= 3; g++ {
		is := wire.GroupStatus{ID: g, Slots: []shard.Range{{0, 5460}}}
		for _, id := range a.nodes() {
			is.Replicas = append(is.Replicas, wire.ReplicaStatus{Node: id, Role: wire.RoleFollower})
		}
		st.Groups = append(st.Groups, is)
	}
	st.Faults = a.faults
	return st
}

func (a *fakeCluster) past(id string) wire.Past {
	clock := a.now - a.skew[id]
	p := wire.Past{Node: id, NowMS: clock, UptimeMS: a.now - a.since[id], StepMS: stepMS, Reigns: a.reigns[id]}
	p.Problems, p.Damaged = a.problems[id], a.damaged[id]
	for _, l := range a.over {
		if l.ToMS > a.since[id] {
			l.FromMS, l.ToMS, l.ContactMS = l.FromMS-a.skew[id], l.ToMS-a.skew[id], l.ContactMS-a.skew[id]
			p.Leaders = append(p.Leaders, l)
		}
	}
	for _, s := range a.stalls[id] {
		p.Stalls = append(p.Stalls, wire.PastStall{RanMS: s.RanMS - a.skew[id], FromMS: s.FromMS - a.skew[id], ToMS: s.ToMS - a.skew[id]})
	}
	p.Degraded = a.degraded[id]
	p.Faults = append([]wire.FaultStatus{}, a.faults...)
	step := wire.PastStep{AtMS: clock - stepMS, Groups: map[uint32]uint32{}}
	for g := uint32(1); g <= 3; g++ {
		is := wire.PastGroup{ID: g, Term: a.terms[g], Leader: a.leaders[g], Last: 1000 - a.behind[id], Commit: 1000 - a.behind[id], Role: wire.RoleFollower}
		if a.leaders[g] == "" {
			is.Role = wire.RoleCandidate
		}
		if a.leaders[g] == id {
			is.Serving, is.Role = true, wire.RoleLeader
			if !a.quiet {
				step.Reads, step.Writes, step.SlowestUS = step.Reads+200, step.Writes+100, 3000
				step.Groups[g] = 300
			}
		}
		p.Groups = append(p.Groups, is)
	}
	if len(step.Groups) > 0 {
		p.Steps = []wire.PastStep{step}
	}
	for _, other := range a.nodes() {
		if other != id {
			peer := wire.PastPeer{Node: other, HeardMS: 50}
			if a.gone[other] || a.silent[other] {
				peer.HeardMS = a.now - cmp.Or(a.spoke[other], began-60_000)
			}
			if a.cut[other] || a.cut[id] {
				peer.HeardMS = a.now - a.cutAt
				if len(a.faults) > 0 {
					peer.HeardMS = a.now - a.faults[0].StartedMS
				}
			}
			p.Peers = append(p.Peers, peer)
		}
	}
	return p
}

func TestSummarize(t *testing.T) {
	for name, x := range map[string]struct {
		play       func(a *fakeCluster) Headline
		mood       Severity
		text, more string
		do         string
	}{
		"well": {func(a *fakeCluster) Headline { return a.pass(5000) },
			Healthy, "All is well: 3 of 3 nodes are up and all keys are available.", "1,200 writes and 2,400 reads per second.", ""},
		"nobody asks": {func(a *fakeCluster) Headline { a.quiet = true; return a.pass(5000) },
			Healthy, "All is well: 3 of 3 nodes are up and all keys are available.", "No requests right now.", ""},
		"a leader dies": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n1"] = true
			a.now += 410
			a.lead(1, "n2", 410)
			return a.pass(3000)
		}, Degraded, "n1 died 3 s ago. No leader for 0.41 s.", "n2 now leads group 1.", "raftkv node start n1"},
		"a leader dies between two questions": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n1"] = true
			a.now += 200 + 410
			a.lead(1, "n2", 410)
			a.reigns["n1"][0].ToMS = 0
			return a.pass(3000)
		}, Degraded, "n1 died 3 s ago. No leader for 0.41 s.", "n2 now leads group 1.", "raftkv node start n1"},
		"a leader dies unnoticed": {func(a *fakeCluster) Headline {
			a.quiet = true
			a.pass(5000)
			a.gone["n1"] = true
			a.now += 410
			a.lead(1, "n2", 410)
			return a.pass(3000)
		}, Degraded, "n1 died 3 s ago. No leader for 0.41 s.", "n2 now leads group 1.", "raftkv node start n1"},
		"a node is stopped": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.lead(1, "n2", 0)
			a.gone["n1"], a.ended = true, wire.CleanExit
			return a.pass(3000)
		}, Degraded, "n1 was stopped 3 s ago. No group lost its leader.", "", "raftkv node start n1"},
		"nobody knows how a node ended": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.lead(1, "n2", 0)
			a.gone["n1"], a.ended = true, ""
			return a.pass(3000)
		}, Degraded, "n1 is down, last seen 3 s ago. No group lost its leader.", "", "raftkv node start n1"},
		"a follower of all hangs": {func(a *fakeCluster) Headline {
			a.lead(1, "n2", 0)
			a.pass(5000)
			a.silent["n1"] = true
			return a.pass(4000)
		}, Degraded, "n1 has not responded for 4 s. No group lost its leader.",
			"Requests to n1 hang until it is back.", ""},
		"an election": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n1"] = true
			a.leaders[1] = ""
			return a.pass(1000)
		}, Degraded, "Group 1 has no leader: an election is in progress.",
			"Requests for its keys are waiting. n1 died 1 s ago. Not all its groups have a new leader yet.", ""},
		"an event tells of the new leader first": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n1"] = true
			a.leaders[1] = ""
			a.pass(500)
			a.RecordEvent(wire.Event{Kind: wire.EventLeader, Group: 1, Node: "n2", Term: 2, Time: time.UnixMilli(a.now)})
			return a.pass(250)
		}, Degraded, "n1 died 0.75 s ago.", "n2 now leads group 1.", "raftkv node start n1"},
		"one of two successors is missing": {func(a *fakeCluster) Headline {
			a.quiet = true
			a.lead(2, "n1", 0)
			a.pass(5000)
			a.gone["n1"] = true
			a.leaders[2] = ""
			a.now += 410
			a.lead(1, "n2", 410)
			return a.pass(3000)
		}, Degraded, "Group 2 has had no leader for 3 s: an election is in progress.",
			"Requests for its keys are waiting. n1 died 3 s ago. Not all its groups have a new leader yet.", ""},
		"a node is cut off": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.cut["n1"] = true
			a.faults = []wire.FaultStatus{{ID: "f1", Fault: "isolate n1", StartedMS: a.now}}
			a.now += 500
			a.lead(1, "n3", 500)
			return a.pass(6000)
		}, Degraded, "n1 has been cut off from the others for 6 s. No leader for 0.50 s.",
			"n3 now leads group 1. Requests to n1 fail until it is back.", "raftkv fault heal"},
		"no majority": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n2"], a.gone["n3"] = true, true
			a.leaders = map[uint32]string{}
			return a.pass(5000)
		}, Critical, "Nothing can be written or read: n2 and n3 are not responding, and 1 of 3 is not a majority.",
			"Service resumes when one of them is back.", "raftkv node start n2"},
		"one is dead, and the others do not hear each other": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n2"], a.cut["n1"] = true, true
			a.faults = []wire.FaultStatus{{ID: "f1", Fault: "isolate n1", StartedMS: a.now}}
			a.leaders = map[uint32]string{}
			return a.pass(6000)
		}, Critical, "Nothing can be written or read: n2 is not responding, n1 is cut off, so no majority is connected.",
			"A network fault is active. Service resumes when a majority reconnects.", "raftkv fault heal"},
		"one is dead, and the link of the others fails without a fault": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n2"], a.leaders = true, map[uint32]string{}
			a.pass(1000)
			a.cut["n1"], a.cutAt = true, a.now
			return a.pass(6000)
		}, Critical, "Nothing can be written or read: n2 is not responding, n1 and n3 have no contact with another node, " +
			"so no majority is connected.", "Service resumes when a majority reconnects.", "raftkv node start n2"},
		"a new observer sees at once that the survivors have no contact": {func(a *fakeCluster) Headline {
			a.gone["n2"], a.leaders = true, map[uint32]string{}
			a.cut["n1"], a.cutAt = true, a.now-6000
			a.silent["n1"], a.silent["n3"] = true, true // their first answers are on the way
			a.pass(stepMS)
			clear(a.silent)
			return a.pass(1000)
		}, Critical, "Nothing can be written or read: n2 is not responding, n1 and n3 have no contact with another node, " +
			"so no majority is connected.", "Service resumes when a majority reconnects.", "raftkv node start n2"},
		"one is dead, and another has just woken up": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n1"], a.silent["n3"], a.leaders = true, true, map[uint32]string{}
			a.cut["n3"], a.cutAt = true, a.now // its first message is still to come
			a.pass(6000)
			a.silent["n3"] = false
			return a.pass(stepMS)
		}, Degraded, "Group 1 has had no leader for 6 s: an election is in progress.",
			"Requests for its keys are waiting. Group 2 has no leader: an election is in progress.", ""},
		"one is dead, and another has just started": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n1"], a.gone["n3"], a.leaders = true, true, map[uint32]string{}
			a.cut["n3"], a.cutAt = true, a.now
			a.pass(6000)
			a.gone["n3"], a.since["n3"] = false, a.now
			return a.pass(stepMS)
		}, Degraded, "Group 1 has had no leader for 6 s: an election is in progress.",
			"Requests for its keys are waiting. Group 3 has had no leader for 6 s: an election is in progress.", ""},
		"leaders without a majority go on, because a rule is off": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n2"], a.cut["n1"] = true, true
			a.faults = []wire.FaultStatus{{ID: "f1", Fault: "isolate n1 breaking stale-reads", StartedMS: a.now}}
			a.leaders = map[uint32]string{1: "n1", 2: "n1", 3: "n3"}
			return a.pass(6000)
		}, Critical, "No key can be written, and reads may be stale: n2 is not responding, n1 is cut off, so no majority is connected.",
			"A network fault is active. Service resumes when a majority reconnects.", "raftkv fault heal"},
		"back again": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n3"] = true
			a.lead(3, "n2", 0)
			a.pass(40_000)
			a.gone["n3"], a.since["n3"], a.behind["n3"] = false, a.now, 900
			if say := a.pass(1000); !strings.HasPrefix(say.Text, "n3 is catching up: 2,700 entries to go.") {
				return say
			}
			a.behind["n3"] = 0
			return a.pass(1000)
		}, Healthy, "n3 is back and has caught up.", "", ""},
		"a full disk": {func(a *fakeCluster) Headline {
			a.problems["n2"] = []wire.Problem{{Kind: wire.ProblemDiskFull, MissingBytes: 117 << 20}}
			return a.pass(5000)
		}, Degraded, "The disk of n2 is nearly full, so it refuses writes for group 2.",
			"Free 117 MiB, or delete keys; writes resume automatically.", ""},
		"a link is cut without a fault": {func(a *fakeCluster) Headline {
			a.degraded = map[string]string{"n2": "it cannot reach n1"}
			return a.pass(5000)
		}, Degraded, "n2 is degraded: it cannot reach n1.", "", ""},
		"full memory": {func(a *fakeCluster) Headline {
			a.problems["n2"] = []wire.Problem{{Kind: wire.ProblemMemoryFull}}
			return a.pass(5000)
		}, Degraded, "The memory of n2 is full, so it refuses writes for group 2.", "Delete keys, or raise --max-memory.", ""},
		"a slow disk": {func(a *fakeCluster) Headline {
			a.pass(1000)
			a.faults = []wire.FaultStatus{{ID: "f1", Fault: "slow-fsync n2 200ms", StartedMS: a.now}}
			return a.pass(5000)
		}, Degraded, "n2's disk is slow: each fsync takes 200 ms longer. Clients do not notice it.", "", ""},
		"a cut link costs an election": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.faults = []wire.FaultStatus{{ID: "f1", Fault: "cut n1 n2", StartedMS: a.now}}
			a.now += 170
			a.lead(1, "n3", 170)
			a.behind["n1"] = 900 // it does not fetch them: n2 leads group 2
			return a.pass(5000)
		}, Degraded, "n1 cut off from n2. No leader for 0.17 s.",
			"Group 1 got a new leader 5 s ago. No leader for 0.17 s.", ""},
		"a node joins": {func(a *fakeCluster) Headline {
			before := a.status()
			before.Nodes = before.Nodes[:2]
			a.RecordStatus(a.now, before)
			return a.pass(1000)
		}, Healthy, "n3 has joined the cluster, and leads group 3.", "", ""},
		"a node is drained": {func(a *fakeCluster) Headline {
			a.RecordMap(shard.Map{Nodes: []shard.Node{{ID: "n2", State: shard.Active}}})
			a.pass(1000)
			a.RecordMap(shard.Map{Nodes: []shard.Node{{ID: "n2", State: shard.Draining}}})
			return a.pass(1000)
		}, Healthy, "n2 is being drained: its replicas move to other nodes.", "", ""},
		"a wrong clock": {func(a *fakeCluster) Headline {
			a.pass(1000)
			a.faults = []wire.FaultStatus{{ID: "f1", Fault: "clock n2 +1h", StartedMS: a.now}}
			return a.pass(5000)
		}, Degraded, "n2's clock is one hour ahead.", "", ""},
		"two are back": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n2"], a.gone["n3"] = true, true
			a.leaders, a.reigns["n1"][0].ToMS = map[uint32]string{}, a.now+300
			a.pass(12_500)
			for _, id := range []string{"n2", "n3"} {
				a.gone[id], a.since[id], a.reigns[id] = false, a.now, nil
			}
			for g, n := range []string{"n1", "n2", "n3"} {
				a.lead(uint32(g+1), n, 0)
			}
			return a.pass(1000)
		}, Healthy, "n2 and n3 are back. For 12 s nothing could be read or written.", "", ""},
		"two are back, and only one group had to wait": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n3"] = true
			a.now += 1400
			a.lead(3, "n1", 1400)
			a.pass(2000)
			a.gone["n3"], a.since["n3"], a.reigns["n3"] = false, a.now, nil
			a.lead(2, "n1", 0)
			a.pass(1000)
			a.silent["n2"] = true
			a.pass(3000)
			a.silent["n2"] = false
			return a.pass(1000)
		}, Healthy, "n2 and n3 are back and have caught up.", "Group 3 got a new leader 7 s ago. No leader for 1.4 s.", ""},
		"a frozen leader wakes up": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.silent["n1"], a.faults = true, []wire.FaultStatus{{ID: "f1", Fault: "pause n1", StartedMS: a.now}}
			a.now += 500
			a.lead(1, "n2", 500)
			a.pass(30_000)
			a.silent["n1"], a.faults = false, nil
			return a.pass(1000)
		}, Healthy, "n1 woke up and thought that it still led. The others had moved on, so it stepped down.", "", ""},
		"a dead node opens its replicas": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.lead(3, "n2", 0)
			a.gone["n3"] = true
			a.pass(5000)
			a.loading = map[string]bool{"n3": true}
			return a.pass(60_000)
		}, Degraded, "n3 is starting.", "", ""},
		"the last leader has not noticed that it is alone": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n2"], a.gone["n3"] = true, true
			return a.pass(250)
		}, Critical, "Nothing can be written or read: n2 and n3 are not responding, and 1 of 3 is not a majority.",
			"Service resumes when one of them is back.", "raftkv node start n2"},
		"nodes tell of a fault before the status does": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.slow, a.faults = true, []wire.FaultStatus{{ID: "f1", Fault: "isolate n1 breaking stale-reads", StartedMS: a.now}}
			return a.pass(250)
		}, Degraded, "The rule that a leader asks a majority before it answers is off, so answers may be wrong.",
			"n1 has been cut off from the others for 0.05 s. It still thinks that it leads.", ""},
		"a leader is frozen": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.silent["n1"], a.faults = true, []wire.FaultStatus{{ID: "f1", Fault: "pause n1", StartedMS: a.now}}
			return a.pass(500)
		}, Degraded, "Group 1 has no leader: an election is in progress.",
			"Requests for its keys are waiting. n1 has not responded for 0.50 s. Not all its groups have a new leader yet.", ""},
		"a leader that is cut off steps down before the next one is elected": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.cut["n1"], a.faults = true, []wire.FaultStatus{{ID: "f1", Fault: "isolate n1", StartedMS: a.now}}
			a.now += 500
			a.lead(1, "n3", 500)
			a.reigns["n1"][0].ToMS = a.now - 100
			return a.pass(1000)
		}, Degraded, "n1 has been cut off from the others for 1 s. No leader for 0.50 s.",
			"n3 now leads group 1. Requests to n1 fail until it is back.", "raftkv fault heal"},
		"none is left": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.gone["n1"], a.gone["n2"], a.gone["n3"] = true, true, true
			return a.pass(5000)
		}, Critical, "Nothing can be written or read: n1, n2 and n3 are not responding, and 0 of 3 is not a majority.",
			"Service resumes when 2 of them are back.", "raftkv node start n1"},
		"slots move": {func(a *fakeCluster) Headline {
			a.RecordMigrations([]wire.Migration{{Migration: shard.Migration{From: 1, To: 2, Slots: []shard.Range{{0, 1999}}, Reason: "group 1 is hot"}, Progress: &wire.MoveProgress{Keys: 100, Records: 45}}})
			return a.pass(1000)
		}, Healthy, "2,000 slots move from group 1 to group 2 (45%).", "Group 1 is hot.", ""},
		"a wrong answer by a broken rule": {func(a *fakeCluster) Headline {
			a.pass(1000)
			a.faults = []wire.FaultStatus{{ID: "f1", Fault: "rule stale-reads n1", StartedMS: a.now}}
			a.pass(1000)
			a.RecordTraffic(a.now, Traffic{On: true, Violations: 1, LastViolation: &Violation{AtMS: a.now - 10, Text: "A read returned a value that a newer write had replaced.", Detail: "Client 4 read a=7."}})
			return a.pass(1000)
		}, Critical, "A read returned a value that a newer write had replaced.", "You switched off the rule that a leader asks a majority before it answers. Client 4 read a=7.", ""},
		"a wrong answer, and nobody knows yet what was broken": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.RecordTraffic(a.now+100, Traffic{On: true, Violations: 1, LastViolation: &Violation{AtMS: a.now + 100, Text: "A read returned a value that a newer write had replaced."}})
			return a.pass(250)
		}, Healthy, "All is well: 3 of 3 nodes are up and all keys are available.", "1,200 writes and 2,400 reads per second.", ""},
		"most copies are damaged": {func(a *fakeCluster) Headline {
			a.pass(1000)
			a.leaders[1] = ""
			a.damaged = map[string][]uint32{"n2": {1}, "n3": {1}}
			return a.pass(3000)
		}, Critical, "Group 1 can be neither written nor read: its copies on n2 and n3 are damaged.", "Stop all nodes, and recover the intact data from their folders.", "raftkv recover"},
		"a rule is off, and nobody checks answers": {func(a *fakeCluster) Headline {
			a.pass(5000)
			a.cut["n1"] = true
			a.faults = []wire.FaultStatus{{ID: "f1", Fault: "isolate n1 breaking stale-reads", StartedMS: a.now}}
			a.now += 500
			a.lead(1, "n3", 500)
			return a.pass(6000)
		}, Degraded, "The rule that a leader asks a majority before it answers is off, so answers may be wrong.",
			"n1 has been cut off from the others for 6 s. No leader for 0.50 s.", ""},
		"the rule holds again": {func(a *fakeCluster) Headline {
			a.faults = []wire.FaultStatus{{ID: "f1", Fault: "rule stale-reads n1", StartedMS: a.now}}
			a.pass(1000)
			a.RecordTraffic(a.now, Traffic{On: true, Violations: 1, CorrectSince: 12_000, LastViolation: &Violation{AtMS: a.now - 10, Text: "A read returned a value that a newer write had replaced."}})
			a.faults = nil
			return a.pass(5000)
		}, Healthy, "1 wrong answer while the rule was off, 12,000 right since.", "", ""},
		"a wrong answer above all": {func(a *fakeCluster) Headline {
			a.pass(1000)
			a.gone["n3"] = true
			a.RecordTraffic(a.now, Traffic{On: true, LastViolation: &Violation{AtMS: a.now - 10, Text: "A read returned a value that a newer write had replaced.", Detail: "Client 4 read a=7."}})
			return a.pass(1000)
		}, Critical, "A read returned a value that a newer write had replaced.", "Client 4 read a=7.", ""},
	} {
		t.Run(name, func(t *testing.T) {
			want := Headline{Severity: x.mood, Text: x.text, Detail: x.more, Advice: x.do}
			if got := x.play(newFakeCluster()); got != want {
				t.Errorf("\n%+v, want\n%+v", got, want)
			}
		})
	}
}

// What is new is told once, each part of it, whatever the clocks of the nodes say.
func TestNews(t *testing.T) {
	a := newFakeCluster()
	a.pass(10_000)
	first, _, seen := a.Updates(Cursor{})
	if len(first) < 36 || !slices.IsSortedFunc(first, func(a, b Step) int { return int(a.AtMS - b.AtMS) }) {
		t.Fatalf("%d steps of 10 s: %+v", len(first), first)
	}
	for _, s := range first[2:] {
		if s.Reads != 600 || s.Writes != 300 || s.Slowest != 3 {
			t.Errorf("at %d: %+v", s.AtMS-began, s)
		}
	}
	a.RecordEvent(wire.Event{ID: "1.1", Kind: wire.EventSilent})
	a.pass(1000)
	steps, events, seen := a.Updates(seen)
	if len(steps) < 3 || len(steps) > 6 || len(events) != 1 {
		t.Errorf("after another second: %d steps, %v", len(steps), events)
	}
	if steps, events, _ := a.Updates(seen); len(steps)+len(events) > 0 {
		t.Errorf("told again: %v, %v", steps, events)
	}
}

// However long answers take, what has happened stays where it is on the time axis.
func TestTimesDoNotTremble(t *testing.T) {
	a := newFakeCluster()
	a.pass(1000)
	began := a.Scene(a.now).Reigns[1].FromMS
	a.RecordAnswer("n2", a.now-18, a.now, a.past("n2"))
	if now := a.Scene(a.now).Reigns[1].FromMS; now != began {
		t.Errorf("a reign has moved by %d ms", now-began)
	}
}

// The proof of a wrong answer says why it came about, for as long as it can be opened.
func TestWrongAnswerKeepsItsReason(t *testing.T) {
	a := newFakeCluster()
	a.faults = []wire.FaultStatus{{ID: "f1", Fault: "rule stale-reads n1", StartedMS: a.now}}
	a.pass(1000)
	a.RecordTraffic(a.now, Traffic{On: true, Violations: 1, LastViolation: &Violation{AtMS: a.now - 500}})
	a.faults = nil
	a.pass(120_000)
	if w := a.Scene(a.now).Traffic.LastViolation; w.Why != "You switched off the rule that a leader asks a majority before it answers." {
		t.Errorf("%+v", w)
	}
}

// The story of a gap has its cause, and who ended it.
func TestGaps(t *testing.T) {
	a := newFakeCluster()
	a.pass(3000)
	a.faults = []wire.FaultStatus{{ID: "f1", Fault: "kill n1", StartedMS: a.now}}
	a.gone["n1"] = true
	a.now += 410
	a.lead(1, "n2", 410)
	a.pass(1000)
	s := a.Scene(a.now)
	if len(s.Gaps) != 1 || s.Gaps[0].ToMS-s.Gaps[0].FromMS != 410 || !s.Gaps[0].ClientsAffected {
		t.Fatalf("%+v", s.Gaps)
	}
	story := fmt.Sprint(s.Gaps[0].Timeline)
	if !strings.Contains(story, "n1 killed") || !strings.Contains(story, "n2 is elected in term 2 and answers") {
		t.Error(story)
	}
}

// A leader that died has not led since, though it has forgotten all when it is back.
func TestReignEndsWithItsNode(t *testing.T) {
	a := newFakeCluster()
	a.pass(3000)
	a.gone["n1"], a.gone["n2"], a.gone["n3"] = true, true, true
	died := a.now
	a.pass(30_000)
	for _, id := range a.nodes() {
		a.gone[id], a.since[id], a.reigns[id] = false, a.now, nil
	}
	a.leaders = map[uint32]string{}
	a.pass(2000)
	for _, r := range a.Scene(a.now).Reigns {
		if r.ToMS == 0 || r.ToMS > died+1000 {
			t.Errorf("%+v goes on %d ms after the node died", r, r.ToMS-died)
		}
	}
}

// What is not known yet is not said: nobody is well who has not answered, unless there was no time to.
func TestNothingIsKnownBeforeAllHaveAnswered(t *testing.T) {
	a := newFakeCluster()
	a.RecordStatus(a.now, a.status())
	known := func(want bool, when string) {
		t.Helper()
		if got := a.Complete(a.now); got != want {
			t.Errorf("%s: known is %v", when, got)
		}
	}
	known(false, "nobody was asked")
	for _, id := range a.nodes() {
		a.RecordRequest(id, a.now)
	}
	a.RecordAnswer("n1", a.now, a.now, a.past("n1"))
	a.RecordNoAnswer("n2", true, wire.Crashed)
	known(false, "n3 has not answered yet")
	a.now += answerTimeout + 1
	known(true, "n3 is silent")
	if say := a.Scene(a.now).Headline; say.Severity != Critical {
		t.Errorf("%+v", say)
	}
	a.silent["n2"], a.silent["n3"] = false, false
	a.pass(1000)
	a.Suspend()
	known(false, "nobody has asked for a while")
}

// People are told how many more nodes may die, as soon as it is known where replicas are.
func TestFaultTolerance(t *testing.T) {
	a := newFakeCluster()
	m := shard.Map{Groups: []shard.Group{{ID: 1, Founded: true}}}
	for _, id := range a.nodes() {
		m.Nodes = append(m.Nodes, shard.Node{ID: id})
		m.Groups[0].Replicas = append(m.Groups[0].Replicas, shard.Replica{Node: id, ID: id + ".1", Voter: true})
	}
	a.RecordMap(m)
	if say := a.pass(3000); !strings.HasPrefix(say.Detail, "The cluster can tolerate 1 node failure. ") {
		t.Errorf("all is well: %+v", say)
	}
	a.gone["n3"] = true
	a.pass(1000)
	a.lead(3, "n1", 400)
	if say := a.pass(3000); !strings.Contains(say.Detail, "Another failure could make keys unavailable.") {
		t.Errorf("n3 is dead: %+v", say)
	}
}
