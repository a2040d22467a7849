package slowmotion

import (
	"fmt"
	"slices"
	"time"

	"raftkv/kv/logs/event"
	"raftkv/kv/logs/way"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/wire"
)

// Write builds the film of the replication of the newest entry with a command on key, from the lines of the group's
// replicas.
func Write(group uint32, nodes []string, key string, all []wire.Lines) (Film, error) {
	lines := events(all)
	e, found := findEntry(lines, key)
	if !found {
		return Film{}, ErrNoTrace
	}
	begin := e.Queued/1e6 - 1
	f := Film{
		Title: "The way of one write", Group: group, Leader: e.Node, Nodes: nodes, FromMS: begin,
		Messages: []Message{}, Annotations: []Annotation{},
	}
	var appends []*rpc
	last := e.Answered
	for _, x := range collectRPCs(lines) {
		if x.kind == Append && x.from == e.Node && x.index >= e.Index && x.index-x.entries < e.Index {
			appends = append(appends, x)
			last = max(last, x.Received, x.Answered, x.Returned)
		}
	}
	disks := diskWrites(lines, e.Index)
	for _, d := range disks {
		last = max(last, d.Time)
	}
	f.Length = last/1000 - begin*1000 + 500
	for _, x := range appends {
		f.addRPC(x)
	}
	f.annotate(e.Queued, e.Node, Arrives, fmt.Sprintf("The command reaches %s, which leads group %d", e.Node, group))
	f.annotate(e.Proposed, e.Node, Asks, fmt.Sprintf("%s writes it to its log as entry %d, and sends that to the others", e.Node, e.Index))
	for i, d := range disks {
		text := fmt.Sprintf("%s has it on its disk", d.Node)
		switch {
		case i == len(nodes)/2 && len(nodes) > 1:
			text += fmt.Sprintf(": %d of %d, a majority", i+1, len(nodes))
		case i > len(nodes)/2 && d.Node == e.Node && d.Time <= e.Answered:
			text += fmt.Sprintf(", too: the reply waited for that, because %s leads", d.Node)
		case i > len(nodes)/2:
			text += ", too: nobody waited for that"
		}
		f.annotate(d.Time, d.Node, Stored, text)
	}
	f.annotate(e.Answered, e.Node, Answered, fmt.Sprintf("The client gets its reply, %s after it asked", short((e.Answered-e.Queued)/1000)))
	f.sort()
	return f, nil
}

// findEntry returns the newest entry with a command on key that has been answered.
func findEntry(lines []*event.Event, key string) (way.Entry, bool) {
	finder := way.Finder{Name: key, Most: len(lines)}
	for _, e := range lines {
		finder.Event(e)
	}
	for _, entry := range slices.Backward(finder.Found) {
		if entry.Index > 0 && entry.Failure == "" {
			return entry, true
		}
	}
	return way.Entry{}, false
}

// diskWrites returns each node's first line that says that the entry is on its disk.
func diskWrites(lines []*event.Event, index uint64) (out []*event.Event) {
	for _, e := range lines {
		if e.Topic != eventlog.TopicStore || e.Msg != "stored" || e.Index.Value < index || e.Index.Value-e.Uint("entries") >= index {
			continue
		}
		if !slices.ContainsFunc(out, func(d *event.Event) bool { return d.Node == e.Node }) {
			out = append(out, e)
		}
	}
	return out
}

// Refused builds the film of a write that a node refused because its group had no leader. It shows the attempts to
// elect one until end. asked and answered are the times of the command and its reply.
func Refused(group uint32, nodes []string, node, reply string, asked, answered, end time.Time, all []wire.Lines) Film {
	f := Film{Group: group, Nodes: nodes, FromMS: asked.UnixMilli() - 1, Messages: []Message{}, Annotations: []Annotation{}}
	f.Length = end.UnixMicro() - f.FromMS*1000
	rpcs := slices.DeleteFunc(collectRPCs(events(all)), func(x *rpc) bool { return x.kind != PreVote && x.kind != Vote })
	for _, x := range rpcs[:min(len(rpcs), maxMessages)] {
		f.addRPC(x)
	}
	f.annotateVotes(rpcs)
	f.annotate(asked.UnixNano(), node, Arrives, fmt.Sprintf("The command reaches %s, while group %d has no majority", node, group))
	f.annotate(answered.UnixNano(), node, Answered, fmt.Sprintf("%s refuses it, and it goes into no log: %s", node, reply))
	f.sort()
	last := f.Annotations[len(f.Annotations)-1].At // the command's arrival is always there
	for _, m := range f.Messages {
		last = max(last, m.Received)
	}
	f.Length = min(f.Length, last+500)
	return f
}
