package stage

import (
	"context"
	"fmt"

	"raftkv/kv"
	"raftkv/kv/admin/slowmotion"
)

// Film implements page.Backend.
func (s *Stage) Film(_ context.Context, group uint32, toMS int64) (slowmotion.Film, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range s.world.gaps {
		if g.Group == group && g.ToMS == toMS {
			return election(group, g.PreviousLeader, s.world.groups[group-1].leader, g.FromMS), nil
		}
	}
	return slowmotion.Film{}, kv.ReplyError("ERR there is no such gap")
}

// election is how one goes among three nodes.
func election(group uint32, lost, next string, fromMS int64) slowmotion.Film {
	other := "n1"
	for _, id := range []string{"n2", "n3"} {
		if other == lost || other == next {
			other = id
		}
	}
	f := slowmotion.Film{Title: fmt.Sprintf("Group %d loses %s", group, lost), Group: group, Leader: lost, Nodes: []string{"n1", "n2", "n3"}, FromMS: fromMS - 60, Length: 480_000}
	say := func(kind slowmotion.Kind, from, to string, sent int64) {
		f.Messages = append(f.Messages, slowmotion.Message{Kind: kind, From: from, To: to, Term: 3, Sent: sent, Received: sent + 2_000})
	}
	tell := func(at int64, node string, kind slowmotion.Kind, text string) {
		f.Annotations = append(f.Annotations, slowmotion.Annotation{At: at, Node: node, Kind: kind, Text: text})
	}
	for at := int64(5_000); at < 60_000; at += 18_000 {
		say(slowmotion.Append, lost, next, at)
		say(slowmotion.Append, lost, other, at)
	}
	tell(60_000, lost, slowmotion.Silent, next+" hears from "+lost+" for the last time")
	tell(370_000, next, slowmotion.Timeout, next+" has had no heartbeat from "+lost+" for 0.31 s: its election timeout expires")
	say(slowmotion.Vote, next, other, 371_000)
	tell(371_000, next, slowmotion.Asks, next+" votes for itself in term 3, and asks for more votes")
	say(slowmotion.Yes, other, next, 392_000)
	tell(392_000, other, slowmotion.Grants, other+" votes for "+next)
	tell(395_000, next, slowmotion.Leads, next+" has the votes of a majority: it leads term 3")
	say(slowmotion.Append, next, other, 396_000)
	tell(440_000, next, slowmotion.Answered, "The first client is answered again")
	return f
}

// Write implements page.Backend.
func (s *Stage) Write(ctx context.Context, line string) (string, slowmotion.Film, error) {
	text, err := s.Command(ctx, line)
	f := slowmotion.Film{Title: line, Group: 1, Leader: "n1", Nodes: []string{"n1", "n2", "n3"}, Length: 6_000}
	for i, to := range []string{"n2", "n3"} {
		late := int64(i) * 1_500
		f.Messages = append(f.Messages,
			slowmotion.Message{Kind: slowmotion.Append, From: "n1", To: to, Term: 2, Sent: 600, Received: 1_100 + late},
			slowmotion.Message{Kind: slowmotion.Ack, From: to, To: "n1", Term: 2, Sent: 2_500 + late, Received: 3_000 + late})
	}
	f.Annotations = []slowmotion.Annotation{
		{At: 0, Node: "n1", Kind: slowmotion.Arrives, Text: "The command reaches n1, which leads group 1"},
		{At: 2_000, Node: "n1", Kind: slowmotion.Stored, Text: "n1 has it on its disk"},
		{At: 2_400, Node: "n2", Kind: slowmotion.Stored, Text: "n2 has it on its disk: 2 of 3, a majority"},
		{At: 3_100, Node: "n1", Kind: slowmotion.Answered, Text: "The client gets its reply, 3.1 ms after it asked"},
		{At: 3_900, Node: "n3", Kind: slowmotion.Stored, Text: "n3 has it on its disk, too: nobody waited for that"},
	}
	return text, f, err
}
