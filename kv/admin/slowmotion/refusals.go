package slowmotion

import (
	"strings"

	"raftkv/kv/logs/event"
	"raftkv/shard"
)

// explainRefusals gives a refused vote the reason that Raft logged while it executed the request. Responses carry none.
func explainRefusals(lines []*event.Event, rpcs []*rpc) {
	for _, e := range lines {
		reason := refusalOf(e)
		if reason == "" {
			continue
		}
		var open []*rpc
		for _, x := range rpcs {
			if (x.kind == PreVote || x.kind == Vote) && !x.yes && x.to == e.Node && x.Received <= e.Time && e.Time <= x.Answered {
				open = append(open, x)
			}
		}
		if len(open) == 1 { // otherwise the line may be about any of them
			open[0].refusal = reason
		}
	}
}

func refusalOf(e *event.Event) string {
	switch _, reason, _ := strings.Cut(e.Msg, "vote request since "); reason {
	case "we have a leader":
		return shard.NodeOf(e.Text("leader-id")) + " is still my leader"
	case "our last term is greater":
		return "my last term is higher"
	case "our last index is greater":
		return "my log is longer"
	}
	return ""
}
