package slowmotion

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/logs/event"
	"raftkv/kv/platform/logline"
	"raftkv/kv/wire"
)

const (
	// MarginBefore is the time before a leaderless gap that its film includes.
	MarginBefore = 60 * time.Millisecond
	// MarginAfter is the same for the time after the gap.
	MarginAfter = 60 * time.Millisecond
	// maxMessages keeps a film watchable, and short in a file.
	maxMessages = 600
)

// ErrNoTrace means that the nodes' traces have no lines for the time or the key.
const ErrNoTrace = kv.ReplyError("ERR the nodes' traces have no record of that event: it is too old, or the nodes run with --trace off")

// Election builds the film of a group's leader election. all holds the nodes' lines from MarginBefore before the gap to
// MarginAfter after it. Times are Unix ms.
func Election(group uint32, nodes []string, lost string, fromMS, toMS int64, all []wire.Lines) (Film, error) {
	f := Film{
		Title: fmt.Sprintf("Group %d loses %s", group, lost), Group: group, Leader: lost, Nodes: nodes,
		FromMS: fromMS - MarginBefore.Milliseconds(), Length: (toMS - fromMS) * 1000, Messages: []Message{}, Annotations: []Annotation{},
	}
	f.Length += (MarginBefore + MarginAfter).Microseconds()
	lines := events(all)
	rpcs := collectRPCs(lines)
	end := f.annotateElection(lines, rpcs, fromMS*1e6)
	if end > 0 {
		f.Length = min(f.Length, end/1000+15_000-f.FromMS*1000) // normal operation follows
	}
	for _, x := range rpcs {
		// Heartbeats are of many groups: only those of the leader that is lost say something here.
		if len(f.Messages) < maxMessages && (x.kind != Heartbeat || x.from == lost || x.term > 0) {
			f.addRPC(x)
		}
	}
	f.sort()
	if len(f.Messages)+len(f.Annotations) <= 1 { // the last contact is known without any line
		return f, ErrNoTrace
	}
	return f, nil
}

// annotateElection annotates each step, and returns the time of the first reply to a client in Unix ns. lost is the
// next leader's last contact with the previous one.
func (f *Film) annotateElection(lines []*event.Event, rpcs []*rpc, lost int64) (end int64) {
	next, heard := f.annotateLastContact(lines, rpcs, lost)
	f.annotateVotes(rpcs)
	leader, serves, proposal := "", false, uint64(0)
	for _, e := range lines {
		at := e.Time
		switch e.Msg {
		case logline.RaftTimeout:
			if e.Text("last") != "" {
				continue // it stands for suppressed lines of an earlier time
			}
			if e.Node == f.Leader { // it has stepped down, and follows nobody
				f.annotate(at, e.Node, Timeout, e.Node+" no longer leads, and knows no leader: its election timeout expires")
				continue
			}
			silence := "too long"
			if e.Node == next && at > heard {
				silence = short((at - heard) / 1000)
			}
			f.annotate(at, e.Node, Timeout, fmt.Sprintf("%s has had no heartbeat from %s for %s: its election timeout expires",
				e.Node, f.Leader, silence))
		case logline.RaftWon:
			leader = e.Node
			f.annotate(at, e.Node, Leads, fmt.Sprintf("%s has the votes of a majority: it leads term %d", e.Node, e.Term.Value))
		case logline.Serves:
			serves = e.Node == leader
			f.annotate(at, e.Node, Serves, e.Node+"'s first entry is on most disks, so it may answer")
		case "proposed":
			if serves && e.Node == leader && e.Text("kind") == "commands" && proposal == 0 {
				proposal = e.Uint("proposal")
			}
		case "answered":
			if proposal > 0 && e.Node == leader && e.Uint("proposal") == proposal {
				f.annotate(at, e.Node, Answered, "The first client is answered again")
				return at
			}
		}
	}
	return 0
}

// annotateLastContact annotates the next leader's last contact with the lost one, and returns that node and the time. The node has
// recorded it as lost. The trace has only a sample of the heartbeats, so it cannot show the last contact of any other node.
func (f *Film) annotateLastContact(lines []*event.Event, rpcs []*rpc, lost int64) (next string, heard int64) {
	won := slices.IndexFunc(lines, func(e *event.Event) bool { return e.Msg == logline.RaftWon && e.Node != f.Leader })
	if won < 0 {
		f.annotate(lost, f.Leader, Silent, fmt.Sprintf("%s is heard of for the last time", f.Leader))
		return "", lost
	}
	next, heard = lines[won].Node, lost
	for _, x := range rpcs {
		if x.from == f.Leader && x.to == next && (x.kind == Heartbeat || x.kind == Append) && x.Received < lines[won].Time {
			heard = max(heard, x.Received)
		}
	}
	f.annotate(heard, f.Leader, Silent, fmt.Sprintf("%s hears from %s for the last time", next, f.Leader))
	return next, heard
}

// annotateVotes annotates the vote requests and their responses.
func (f *Film) annotateVotes(rpcs []*rpc) {
	type campaign struct {
		node string
		kind Kind
		term uint64
		at   int64 // one node may try again with the same term
	}
	told := make(map[campaign]bool)
	for _, x := range rpcs {
		if x.kind != Vote && x.kind != PreVote {
			continue
		}
		asked := cmp.Or(x.Sent, x.Received)
		if c := (campaign{x.from, x.kind, x.term, asked / int64(20*time.Millisecond)}); !told[c] {
			told[c] = true
			if x.kind == PreVote {
				f.annotate(asked, x.from, Asks, fmt.Sprintf("%s asks whether it could win term %d (pre-vote)", x.from, x.term))
			} else {
				f.annotate(asked, x.from, Asks, fmt.Sprintf("%s votes for itself in term %d, and asks for more votes", x.from, x.term))
			}
		}
		switch {
		case x.Answered == 0:
		case x.refusal != "":
			f.annotate(x.Answered, x.to, Refuses, fmt.Sprintf("%s says no: %s", x.to, x.refusal))
		case x.kind == PreVote && x.yes:
			f.annotate(x.Answered, x.to, Grants, fmt.Sprintf("%s says yes", x.to))
		case x.kind == PreVote:
			f.annotate(x.Answered, x.to, Refuses, fmt.Sprintf("%s refuses the pre-vote", x.to))
		case x.yes:
			f.annotate(x.Answered, x.to, Grants, fmt.Sprintf("%s votes for %s", x.to, x.from))
		default:
			f.annotate(x.Answered, x.to, Refuses, fmt.Sprintf("%s does not vote for %s", x.to, x.from))
		}
	}
}

// short writes µs as people read them.
func short(us int64) string {
	switch {
	case us < 1000:
		return fmt.Sprintf("%d µs", us)
	case us < 100_000:
		return fmt.Sprintf("%.1f ms", float64(us)/1000)
	}
	return fmt.Sprintf("%.2f s", float64(us)/1e6)
}
