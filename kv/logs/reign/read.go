package reign

import (
	"slices"
	"strings"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/platform/logline"
	"raftkv/shard"
)

// hole is how long a process must have written nothing to be worth a note, in ns.
const hole = int64(300 * time.Millisecond)

// Event takes the next line.
func (r *Reader) Event(e *event.Event) {
	r.noteTest(e)
	if !e.HasTime {
		r.noteClaim(e)
		return
	}
	if !r.begun {
		r.first, r.begun = e.Time, true
	}
	r.last = max(r.last, e.Time)
	r.live(e)
	switch {
	case e.Topic == "fault":
		r.fault(e)
	case e.Msg == logline.Stalled:
		r.stalled(e)
	case e.Msg == logline.Silent:
		r.silent(e)
	default: // a program with one group does not number it
		r.lead(e)
	}
}

// live notes that e's process is alive.
func (r *Reader) live(e *event.Event) {
	lives := r.lives[e.Node]
	starts := e.Topic == "node" && e.Msg == logline.Starting
	if len(lives) == 0 || starts {
		r.end(e.Node, lives)
		r.lives[strings.Clone(e.Node)] = append(lives, &Process{From: e.Time, Last: e.Time, Begins: starts})
		return
	}
	p := lives[len(lives)-1]
	if e.Time-p.Last > hole {
		p.holeFrom, p.holeTo = p.Last, e.Time
	}
	p.Last = max(p.Last, e.Time)
	if e.Topic == "node" && e.Msg == logline.Stopped {
		p.Stopped = true
	}
}

// end ends the reigns of a process that is no more.
func (r *Reader) end(node string, lives []*Process) {
	if len(lives) == 0 {
		return
	}
	for key := range r.open {
		if key.node == node {
			r.close(key, lives[len(lives)-1].Last)
		}
	}
}

func (r *Reader) close(key replicaKey, at int64) {
	if i, ok := r.open[key]; ok {
		r.reigns[i].To, r.reigns[i].Ended = at, true
		delete(r.open, key)
	}
}

// lead follows the states that hashicorp/raft logs. Other wordings are collected as claims.
func (r *Reader) lead(e *event.Event) {
	key := replicaKey{e.Node, e.Group.Value}
	msg := e.Msg
	r.noteAddress(key, e)
	switch msg {
	default:
		r.noteClaim(e)
	case logline.RaftCandidate, logline.RaftWon:
		if e.Term.Set {
			r.terms[key] = e.Term.Value
		}
	case logline.RaftLeads:
		term := r.terms[key]
		if e.Term.Set {
			term = e.Term.Value
		}
		if i, leads := r.open[key]; leads && term != 0 && r.reigns[i].Term == term {
			return // it says so again
		}
		r.close(key, e.Time)
		r.open[key] = len(r.reigns)
		r.reigns = append(r.reigns, Reign{Group: key.group, Node: e.Node, Term: term, From: e.Time, Line: msg, story: r.timelineOf(e)})
	case logline.Serves:
		i, ok := r.open[key]
		if !ok { // the log's beginning is missing
			i = len(r.reigns)
			r.open[key] = i
			r.reigns = append(r.reigns, Reign{Group: key.group, Node: e.Node, From: e.Time, Line: msg, story: r.timelineOf(e)})
		}
		if e.Term.Set {
			r.reigns[i].Term = e.Term.Value
		}
	case logline.RaftFollows:
		if i, leads := r.open[key]; leads {
			r.reigns[i].said = true
		}
		r.close(key, e.Time)
	}
	of := ""
	switch msg {
	case logline.RaftTimeout:
		leader := e.Text("last-leader-id")
		if leader == "" { // it had none: its election does not end another's reign
			return
		}
		of = shard.NodeOf(leader)
		msg += " (it has heard nothing of " + of + ")"
	case logline.HandsOver:
		if to := e.Text("to"); to != "" {
			msg += " to " + to
		}
	case logline.Resigns:
		msg += ": " + e.Text("reason")
	case logline.Fails:
		msg += ": " + e.Text("error")
	case logline.RaftStepsDown, logline.RaftTransfer:
	default:
		if !strings.HasPrefix(msg, "let ") || e.Topic != "leadership" {
			return
		}
	}
	r.signs[key.group] = append(r.signs[key.group], sign{Evidence{e.Time, e.Node, msg}, e.Msg, of})
}

// fault notes that a fault begins or ends. Each node tells of it.
func (r *Reader) fault(e *event.Event) {
	if e.Msg != logline.Fault && e.Msg != logline.FaultEnds {
		return
	}
	id := e.Text("id")
	at := slices.IndexFunc(r.faults, func(f *fault) bool { return f.id == id })
	switch {
	case e.Msg == logline.FaultEnds && at >= 0:
		r.faults[at].to = e.Time
	case e.Msg == logline.Fault && at >= 0:
		if f := r.faults[at]; !slices.Contains(f.told, e.Node) {
			f.told = append(f.told, e.Node)
		}
	case e.Msg == logline.Fault:
		r.faults = append(r.faults, &fault{id: id, text: e.Text("fault"), from: e.Time, told: []string{e.Node}})
	}
}

// stalled notes that a process did not run.
func (r *Reader) stalled(e *event.Event) {
	d := e.Length("for")
	if d == 0 {
		return
	}
	// It looks a few times a second whether it runs: what it wrote since, it did. And
	// others of its goroutines may have written before this one.
	from, to := e.Time-d, e.Time
	if lives := r.lives[e.Node]; len(lives) > 0 {
		if p := lives[len(lives)-1]; p.holeTo > from {
			from, to = max(from, p.holeFrom), p.holeTo
		}
	}
	r.stalls = append(r.stalls, stall{node: e.Node, from: from, to: to, said: e.Time})
}

// silent notes when a node was heard last that does not answer another one.
func (r *Reader) silent(e *event.Event) {
	if d := e.Length("for"); d != 0 {
		peer := e.Text("peer")
		r.heard[peer] = append(r.heard[peer], e.Time-d)
	}
}
