package reports

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/wire"
)

// tellLeader tells of a group's new leader. It must be called with mu held.
func (b *Board) tellLeader(group uint32, now *Bulletin, resigned Resignation) {
	is, was := now.Leaders[group], b.led[group]
	if is == was {
		return // it was silent, and leads still
	}
	b.led[group] = is
	e := wire.Event{
		Kind: wire.EventLeader, Node: is.Node, Group: group, Term: is.Term,
		Text: fmt.Sprintf("%s leads group %d in term %d", is.Node, group, is.Term),
	}
	switch {
	case was.Node == "" && resigned.Reason != "": // this controller began after the resignation
		e.Reason = fmt.Sprintf("the leader of term %d resigned: %s", resigned.Term, resigned.Reason)
	case was.Node == "":
	case b.desired[group] == is.Node && was.Node != is.Node:
		e.Reason = fmt.Sprintf("moved by the balancer; %s led it in term %d", was.Node, was.Term)
	case was.Node == is.Node:
		e.Reason = fmt.Sprintf("elected again; it led in term %d, too", was.Term)
	case slices.Contains(now.Dead, was.Node):
		e.Reason = fmt.Sprintf("elected; %s, which led it in term %d, does not answer", was.Node, was.Term)
	case resigned.Term >= was.Term:
		e.Reason = fmt.Sprintf("%s, which led it in term %d, resigned: %s", was.Node, was.Term, resigned.Reason)
	case len(now.Cuts(was.Node)) > 0: // b.desired has stayed on the old leader of group 0
		e.Reason = fmt.Sprintf("%s, which led it in term %d, cannot reach %s", was.Node, was.Term, strings.Join(now.Cuts(was.Node), ", "))
	default:
		e.Reason = fmt.Sprintf("elected; %s led it in term %d", was.Node, was.Term)
	}
	delete(b.desired, group)
	b.tell(b.term, e)
}

// LetLead notes that the balancer lets a node lead a group, and why.
func (b *Board) LetLead(group uint32, node, reason string) {
	b.edit(func(*Bulletin) bool {
		if b.desired != nil {
			b.desired[group] = node
		}
		b.tell(b.term, wire.Event{
			Kind: wire.EventLetLead, Node: node, Group: group, Reason: reason,
			Text: fmt.Sprintf("%s is chosen to lead group %d", node, group),
		})
		return true
	})
}

// AwaitDelivery returns when a node has confirmed the current bulletin and its events, or after half a report interval.
func (b *Board) AwaitDelivery(ctx context.Context, node string) {
	ctx, cancel := context.WithTimeout(ctx, ReportInterval/2)
	defer cancel()
	sent, _ := b.Read()
	delivered := func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.last[node].seen >= sent.Version
	}
	for ctx.Err() == nil && !delivered() {
		timing.Pause(ctx, 5*time.Millisecond)
	}
}

// LetLeadFailed takes LetLead back, so that a later election of that node does not count as the balancer's work.
func (b *Board) LetLeadFailed(group uint32, node string, cause error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.desired[group] != node {
		return // the group has a new leader, and that was reported
	}
	delete(b.desired, group)
	b.tell(b.term, wire.Event{
		Kind: wire.EventLetLeadFailed, Node: node, Group: group, Reason: cause.Error(),
		Text: fmt.Sprintf("%s has not taken over group %d", node, group),
	})
}
