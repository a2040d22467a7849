package subscriptions

import (
	"context"
	"sync"
	"time"

	"raftkv/kv/cluster/eviction"
	"raftkv/kv/frontend/keylist"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/tracking"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// observer receives the changes of one replica from its state machine, under the state's lock. It passes them to
// blocked clients, cache tracking, key events and the name index of listings.
type observer struct {
	manager *Manager
	group   uint32
	author  *tracking.Reader // the client of the running command, if it tracks keys with NOLOOP

	events              pubsub.KeyEvents // the key events to send for this entry
	answeredElsewhere   bool             // another replica answers the entry's client
	peersWithoutReplica []string         // nodes without a replica, to which the answering replica sends the events
	namesMu             sync.Mutex       // serializes listings' use of names
	names               keylist.Names    // under the state's lock

	spec           *command.Spec // the command that is executed, and its arguments
	args           [][]byte
	evicting       bool // the command is an eviction
	expiringFields bool // no command is running: hash fields are expiring
}

var _ fsm.Listener = (*observer)(nil)

// Observer returns the change observer for a replica that is being opened.
func (mgr *Manager) Observer(group uint32) fsm.Listener {
	l := &observer{manager: mgr, group: group}
	mgr.observers.Store(group, l)
	return l
}

// RemoveObserver drops the observer of a replica that was closed.
func (mgr *Manager) RemoveObserver(group uint32) { mgr.observers.Delete(group) }

func (l *observer) BeginEntry(answers bool) {
	l.BeginCommand(nil, nil, nil)
	l.events, l.answeredElsewhere = "", !answers
	if answers || l.manager.anyWantsAllKeyEvents() {
		l.events = l.manager.KeyEvents()
	}
	if l.peersWithoutReplica = l.peersWithoutReplica[:0]; !answers || l.events == "" || l.group == shard.Controller || l.manager.ctx.Err() != nil {
		return
	}
	m := l.manager.Cluster.Map()
	g := m.Group(l.group)
	for _, n := range m.Nodes {
		if g != nil && g.On(n.ID) == nil && n.ID != l.manager.Cluster.Self {
			l.peersWithoutReplica = append(l.peersWithoutReplica, n.Peer)
		}
	}
}

func (l *observer) EndEntry() {
	l.args = nil // they would keep the entry alive
	l.manager.Tracking.Broadcast()
}

func (l *observer) BeginCommand(spec *command.Spec, args [][]byte, by any) {
	l.author, _ = by.(*tracking.Reader)
	_, l.evicting = by.(eviction.Author)
	_, l.expiringFields = by.(fsm.FieldExpiry)
	l.spec, l.args = spec, args
}

func (l *observer) RecordSet(_ uint64, key, _ string, _ store.Kind, expireAt int64) {
	l.names.Wrote(key)
	l.manager.Blocked.KeyWritten(key)
	l.manager.Tracking.Changed(key, l.author)
	if l.events != "" {
		l.notify(pubsub.KeyChange{Key: key, Expires: expireAt != 0})
	}
}

func (l *observer) RecordDelete(_ uint64, key string, expired bool) {
	l.names.Removed(key)
	l.manager.Blocked.KeyRemoved(key)
	l.manager.Tracking.Changed(key, l.author)
	if l.events != "" {
		l.notify(pubsub.KeyChange{Key: key, Removed: true, Expired: expired, Evicted: l.evicting})
	}
}

// WillChange does what must precede the reply to a write: caches drop the key, and its blocked clients come before later commands.
func (l *observer) WillChange(key []byte) {
	name := string(key)
	l.manager.Blocked.KeyLocked(name)
	l.manager.Tracking.Changed(name, nil)
}

func (l *observer) notify(c pubsub.KeyChange) {
	c.Spec, c.Args, c.Elsewhere, c.Fields = l.spec, l.args, l.answeredElsewhere, l.expiringFields
	if clients := l.manager.clients.Load(); clients != nil {
		(*clients).NotifyKeyChange(l.events, c)
	}
	for _, peer := range l.peersWithoutReplica {
		c.Messages(l.events, func(channel, text string) {
			l.manager.sendMessage(peer, resp.AppendCommand(nil, pubsub.KeyEvent, channel, text))
		})
	}
}

// anyWantsAllKeyEvents reports whether a local client wants key events of writes that other nodes answer.
func (mgr *Manager) anyWantsAllKeyEvents() bool {
	clients := mgr.clients.Load()
	return clients != nil && (*clients).AnyWantsAllKeyEvents()
}

func (l *observer) RecordFlush(uint64) { l.InvalidateSlots([]shard.Range{shard.All}) }

func (l *observer) InvalidateSlots(slots []shard.Range) {
	l.names.Reset()
	l.manager.Blocked.WakeAllQueues()
	l.manager.Tracking.InvalidateSlots(slots)
}

const (
	// followerCheckInterval is how often a follower with tracking or waiting clients checks that it is up to date.
	followerCheckInterval = time.Second
	// followerCheckTimeout bounds that check.
	followerCheckTimeout = time.Second
)

// checkFollowersLoop invalidates the keys that clients have cached from a partitioned follower, which it detects by a
// failed read index. A partitioned leader steps down and is then checked in the same way. The requests also show the
// leader that clients wait for changes on this node.
func (mgr *Manager) checkFollowersLoop() {
	timing.Every(mgr.ctx, followerCheckInterval, func(ctx context.Context) {
		mgr.Tracking.Heartbeat(time.Now())
		var proofs sync.WaitGroup
		for _, g := range mgr.Cluster.Groups() {
			slots := mgr.SlotsOf(g.ID())
			if g.ID() == shard.Controller || g.Serving() || !mgr.Tracking.TracksAny(slots) && !mgr.anyWantsAllKeyEvents() && mgr.Blocked.Len() == 0 {
				continue
			}
			proofs.Go(func() {
				proof, cancel := context.WithTimeout(ctx, followerCheckTimeout)
				defer cancel()
				if g.ReadIndex(proof, group.Linearizable) != nil {
					mgr.Tracking.InvalidateSlots(slots)
				}
			})
		}
		proofs.Wait()
	})
}
