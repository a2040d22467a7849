// Package slowmotion builds the page's slow-motion replays ("films") of Raft messages: an election, or the replication
// of one write to all disks. Its input is the nodes' log and trace lines of that time. It parses them with kv/logs, as
// logfilter does, and does no I/O.
package slowmotion

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/format"
	"raftkv/kv/logs/message"
	"raftkv/kv/wire"
)

// Film is a replay of a short period in one group. Its times are µs since its start.
type Film struct {
	Title       string       `json:"title"`
	Group       uint32       `json:"group"`
	FromMS      int64        `json:"from_ms"` // when it was, Unix time
	Length      int64        `json:"length"`
	Leader      string       `json:"leader"` // when it begins; may be unknown
	Nodes       []string     `json:"nodes"`  // that have a copy of the group
	Messages    []Message    `json:"messages"`
	Annotations []Annotation `json:"beats"` // oldest first
}

// Message is one direction of an RPC: the request or the response.
type Message struct {
	Kind     Kind   `json:"kind"`
	From     string `json:"from"`
	To       string `json:"to"`
	Term     uint64 `json:"term,omitempty"`
	Sent     int64  `json:"sent"`
	Received int64  `json:"came"`             // the same as Sent if that is all that is known
	Reason   string `json:"reason,omitempty"` // of a No, if its sender has logged one
}

// Kind is what a message or a beat is about.
type Kind string

// The kinds of messages.
const (
	Heartbeat Kind = "heartbeat"
	Append    Kind = "append" // carries entries
	PreVote   Kind = "pre-vote"
	Vote      Kind = "vote"
	Yes       Kind = "yes" // the answers to them
	No        Kind = "no"
	Ack       Kind = "ack" // to what a leader sends
)

// The kinds of beats.
const (
	Silent   Kind = "silent"  // the last contact with the leader
	Timeout  Kind = "timeout" // a node's election timeout has expired
	Asks     Kind = "asks"    // for votes
	Grants   Kind = "grants"
	Refuses  Kind = "refuses"
	Leads    Kind = "leads"
	Stored   Kind = "stored" // an entry is on a disk
	Serves   Kind = "serves"
	Arrives  Kind = "arrives"  // a client's command
	Answered Kind = "answered" // a client
)

// Annotation is a notable event on a node.
type Annotation struct {
	At   int64  `json:"at"`
	Node string `json:"node"`
	Kind Kind   `json:"kind"`
	Text string `json:"text"`
}

// rpc is a request and its response. Like all times of lines, its times are Unix ns.
type rpc struct {
	message.Times
	kind                 Kind
	from, to             string
	term, index, entries uint64
	yes                  bool
	refusal              string
}

// events parses the nodes' lines and sorts them by time. It skips lines that do not parse.
func events(all []wire.Lines) (out []*event.Event) {
	parser := format.Detect(nil, format.Options{Format: "json"})
	for _, of := range all {
		for _, line := range of.Lines {
			e := &event.Event{Raw: bytes.TrimSpace(line)}
			if parser.Parse(e.Raw, e) && e.HasTime {
				out = append(out, e)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b *event.Event) int { return cmp.Compare(a.Time, b.Time) })
	return out
}

var kinds = map[string]Kind{"heartbeats": Heartbeat, "append": Append, "pre-vote": PreVote, "vote": Vote}

// collectRPCs returns the RPCs of the kinds that films show, in the order of their first lines.
func collectRPCs(lines []*event.Event) (out []*rpc) {
	known := make(map[message.Key]*rpc)
	for _, e := range lines {
		m, ok := message.Parse(e)
		kind := kinds[strings.TrimSuffix(e.Msg, " "+m.Phase)]
		if !ok || kind == "" {
			continue
		}
		x := known[m.Key]
		if x == nil {
			x = &rpc{kind: kind, from: m.From, to: m.To, term: e.Term.Value, index: e.Index.Value, entries: e.Uint("entries")}
			if kind == Append && e.Text("entries") == "0" {
				x.kind = Heartbeat // an empty append only shows that the leader is alive
			}
			known[m.Key] = x
			out = append(out, x)
		}
		x.Set(m.Phase, e.Time)
		x.yes = x.yes || e.Text("granted") == "true"
	}
	explainRefusals(lines, out)
	return out
}

// Messages lists the newest traced messages between two Unix times in ms, without heartbeats.
func Messages(fromMS, toMS int64, all []wire.Lines) []Message {
	const newest = 40
	f := Film{FromMS: fromMS, Length: (toMS - fromMS) * 1000}
	for _, x := range collectRPCs(events(all)) {
		if x.kind != Heartbeat && x.Received > 0 {
			f.addRPC(x)
		}
	}
	f.sort()
	return f.Messages[max(0, len(f.Messages)-newest):]
}

// addRPC adds the parts of an RPC that lie within the film's period.
func (f *Film) addRPC(x *rpc) {
	one := func(kind Kind, from, to string, sent, came int64) {
		sent, came = cmp.Or(sent, came)/1000, cmp.Or(came, sent)/1000
		begin := f.FromMS * 1000
		if came = max(came, sent); sent == 0 || came < begin || sent > begin+f.Length {
			return
		}
		f.Messages = append(f.Messages, Message{Kind: kind, From: from, To: to, Term: x.term, Sent: sent - begin, Received: came - begin})
		if kind == No {
			f.Messages[len(f.Messages)-1].Reason = x.refusal
		}
	}
	one(x.kind, x.from, x.to, x.Sent, x.Received)
	if answer := No; x.Answered > 0 {
		switch {
		case x.kind == Heartbeat || x.kind == Append:
			answer = Ack
		case x.yes:
			answer = Yes
		}
		one(answer, x.to, x.from, x.Answered, x.Returned)
	}
}

// annotate adds an annotation at a Unix time in ns.
func (f *Film) annotate(at int64, node string, kind Kind, text string) {
	at = at/1000 - f.FromMS*1000
	if at >= 0 && at <= f.Length {
		f.Annotations = append(f.Annotations, Annotation{At: at, Node: node, Kind: kind, Text: text})
	}
}

func (f *Film) sort() {
	slices.SortStableFunc(f.Messages, func(a, b Message) int { return cmp.Compare(a.Sent, b.Sent) })
	slices.SortStableFunc(f.Annotations, func(a, b Annotation) int { return cmp.Compare(a.At, b.At) })
}
