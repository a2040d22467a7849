package summary

import (
	"cmp"
	"fmt"

	"raftkv/kv/platform/humanize"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// useStatusForUnreachable describes by the cluster's status those nodes that do not answer us, but do answer the others, as behind a
// published port. A status from before our first failed request proves nothing, unless the node has never answered.
func (c *Observer) useStatusForUnreachable(now int64) {
	for _, n := range c.nodes {
		failed := n.gone || n.failure != "" || n.pendingSince > 0 && now-n.pendingSince > answerTimeout
		n.indirect = failed && !c.statusFailed && n.status.State == wire.NodeUp && n.exitReason == "" &&
			(n.answeredAt == 0 || c.statusRequestedAt > n.pendingSince)
		if n.indirect {
			n.lastStep, n.answerRequestedAt, n.past, c.sawIndirect = n.reportedUntil(), c.statusRequestedAt, c.status.PastOf(&n.status), true
		}
	}
}

// isDead reports whether a node has no process. Where running nodes cannot be reached either, only the others can tell.
func (c *Observer) isDead(n *node) bool {
	if c.sawIndirect && n.answeredAt == 0 && !n.loading {
		return n.howEnded() != ""
	}
	return n.gone
}

// unreachableReason says why the node cannot be asked from here, or "" if it can or if its state says all that is known.
func (n *node) unreachableReason() string {
	switch {
	case n.gone && n.state != Dead:
		return "connection refused at " + n.status.HTTP
	case n.indirect:
		return cmp.Or(n.failure, "no response from "+n.status.HTTP)
	}
	return n.failure
}

// partialViewIssues reports that the state of a majority is unknown: it can neither be asked from here, nor by a node that can.
func partialViewIssues(s *Scene) []issue {
	var unknown []string
	for _, n := range s.Nodes {
		if n.State == Unresponsive && n.Unreachable != "" {
			unknown = append(unknown, n.ID)
		}
	}
	if len(unknown)*2 <= len(s.Nodes) || s.Status.Leader(shard.Controller) != "" {
		return nil
	}
	return []issue{{rank: rankPartialView, headline: Headline{Severity: Critical,
		Text:   fmt.Sprintf("No majority can be reached from here: whether %s serve the keys is unknown.", humanize.List(unknown)),
		Detail: "This is only the view of the node that was asked. Ask another one."}}}
}
