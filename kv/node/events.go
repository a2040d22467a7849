package node

import (
	"context"
	"strings"
	"time"

	"raftkv/kv/cluster/reports"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// Events returns what was decided and what happened after a position, as far as it
// is kept, and a channel that closes when there is more.
func (n *Node) Events(after wire.EventPosition) ([]wire.Event, <-chan struct{}) {
	return n.feed.After(after)
}

// EventsEnd returns the position after all events that this node has.
func (n *Node) EventsEnd() wire.EventPosition { return n.feed.Position() }

// followMap puts every change of the map into the feed, with the reason that stands
// in its log. On the controller's leader it goes into the node's log, too: so it is
// there once, whoever asked for the change.
func (n *Node) followMap(context.Context) {
	g := n.cluster.Group(shard.Controller)
	if g == nil {
		return
	}
	epoch := g.State().Map().Epoch
	if epoch == n.followed {
		return
	}
	n.followed = epoch // what comes meanwhile is read once more in the next pass
	for _, e := range n.feed.Add(mapEvents(g.State(), n.feed.Position().Epoch)...) {
		n.countEvent(e)
		// What a start applies anew was logged when it was news.
		if g.Serving() && e.Time.UnixMilli() >= n.ledAt.Load() {
			n.logEvent(e)
		}
	}
}

// mapEvents returns the events for the changes of the map after an epoch.
func mapEvents(state *fsm.FSM, after uint64) (events []wire.Event) {
	notes := state.Notes(after, reports.FeedSize)
	if len(notes) == 0 {
		return nil
	}
	subjects := state.Subjects(notes[0].Epoch - 1)
	for _, note := range notes {
		subject := subjects[note.Epoch]
		e := wire.Event{
			Time: eventTime(note.At), Kind: wire.EventKind(note.Op), Node: note.Node, Group: note.Group, Epoch: note.Epoch,
			Text: note.Text, Reason: note.Reason, Joins: subject.NewNode,
		}
		if subject.Migration != nil && strings.HasSuffix(note.Op, "-migration") { // the removal of a node or group may end one too
			e.Migration = wire.NewEventMigration(subject.Migration)
		}
		events = append(events, e)
	}
	return events
}

// countEvent counts an event that did not happen before this node was there.
func (n *Node) countEvent(e wire.Event) {
	if e.Time.After(n.started) {
		n.metrics.Happened(string(e.Kind))
	}
}

// tell takes an event from the board, on the controller's leader.
func (n *Node) tell(term uint64, e wire.Event) {
	at := n.config.Now()
	if !e.Time.IsZero() { // the board dates a late report by the system clock, which may differ from the node's
		at = at.Add(-time.Since(e.Time))
	}
	e.Time = eventTime(at.UnixMilli())
	if e.Migration != nil { // the board knows only its epoch
		e.Migration = n.migrationAt(e.Migration.Epoch)
	}
	if n.feed.Tell(term, e) {
		n.countEvent(e)
		n.logEvent(e)
	}
}

// migrationAt describes the migration that began at an epoch, or returns nil if it has ended.
func (n *Node) migrationAt(epoch uint64) *wire.EventMigration {
	for _, m := range n.cluster.Map().Migrations {
		if m.Epoch == epoch {
			return wire.NewEventMigration(&m)
		}
	}
	return nil
}

func (n *Node) logEvent(e wire.Event) {
	topic := eventlog.TopicMembership
	switch {
	case e.Kind == wire.EventFault:
		return // it stands in the log of the node that has it
	case e.Kind == wire.EventLeader || e.Kind == wire.EventLetLead || e.Kind == wire.EventLetLeadFailed:
		topic = eventlog.TopicLeadership
	case strings.Contains(string(e.Kind), "migration"):
		topic = eventlog.TopicMigration
	}
	n.log.Info(e.Text, "topic", topic, "group", e.Group, "kind", string(e.Kind), "epoch", e.Epoch, "reason", e.Reason)
}

// eventTime is the time of an event.
func eventTime(ms int64) time.Time { return time.UnixMilli(ms).UTC() }
