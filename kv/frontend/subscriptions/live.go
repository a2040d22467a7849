package subscriptions

import (
	"context"
	"sync"
	"time"

	"raftkv/kv/cluster/eviction"
	"raftkv/kv/frontend/keylist"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/tracking"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// live hears what changes in a group, for clients that keep values which they have read, and for
// those who subscribe to what happens to keys.
type live struct {
	of    *Audience
	group uint32
	by    *tracking.Reader // whose command is executed, if he keeps values

	events pubsub.KeyEvents // to be told of the entry: by the one replica that answers it, to most clients
	away   bool             // it is another one
	others []string         // peer addresses of the nodes without a copy, which that replica tells
	naming sync.Mutex       // of who asks for names
	names  keylist.Names    // under the state's lock

	spec   *command.Spec // the command that is executed, and its arguments
	args   [][]byte
	evicts bool // by the node, as memory is nearly full
	lapses bool // no command: fields of hashes are due
}

var _ fsm.Live = (*live)(nil)

// Hears returns what a replica of a group that opens here tells of its changes.
func (au *Audience) Hears(group uint32) fsm.Live {
	l := &live{of: au, group: group}
	au.live.Store(group, l)
	return l
}

// Leaves lets go of what Hears keeps for a group, when its replica here is closed.
func (au *Audience) Leaves(group uint32) { au.live.Delete(group) }

func (l *live) Begins(answers bool) {
	l.Runs(nil, nil, nil)
	l.events, l.away = "", !answers
	if answers || l.of.hearsOfAll() {
		l.events = l.of.KeyEvents()
	}
	if l.others = l.others[:0]; !answers || l.events == "" || l.group == shard.Controller || l.of.ctx.Err() != nil {
		return
	}
	m := l.of.Cluster.Map()
	g := m.Group(l.group)
	for _, n := range m.Nodes {
		if g != nil && g.On(n.ID) == nil && n.ID != l.of.Cluster.Self {
			l.others = append(l.others, n.Peer)
		}
	}
}

func (l *live) Runs(spec *command.Spec, args [][]byte, by any) {
	l.by, _ = by.(*tracking.Reader)
	_, l.evicts = by.(eviction.Author)
	_, l.lapses = by.(fsm.FieldsExpire)
	l.spec, l.args = spec, args
}

func (l *live) Wrote(_ uint64, key, _ string, expireAt int64) {
	l.names.Wrote(key)
	l.of.Blocked.Wrote(key)
	l.of.Tracking.Changed(key, l.by)
	if l.events != "" {
		l.tell(pubsub.KeyChange{Key: key, Expires: expireAt != 0})
	}
}

func (l *live) Removed(_ uint64, key string, expired bool) {
	l.names.Removed(key)
	l.of.Blocked.Removed(key)
	l.of.Tracking.Changed(key, l.by)
	if l.events != "" {
		l.tell(pubsub.KeyChange{Key: key, Removed: true, Expired: expired, Evicted: l.evicts})
	}
}

func (l *live) tell(c pubsub.KeyChange) {
	c.Spec, c.Args, c.Elsewhere, c.Fields = l.spec, l.args, l.away, l.lapses
	if clients := l.of.clients.Load(); clients != nil {
		(*clients).TellChange(l.events, c)
	}
	for _, peer := range l.others {
		c.Messages(l.events, func(channel, text string) { l.of.say(peer, resp.AppendCommand(nil, pubsub.KeyEvent, channel, text)) })
	}
}

// hearsOfAll tells whether some client of this node hears of changes that others answer.
func (au *Audience) hearsOfAll() bool {
	clients := au.clients.Load()
	return clients != nil && (*clients).HearsOfAll()
}

func (l *live) Cleared(uint64) { l.Lost([]shard.Range{shard.All}) }

func (l *live) Lost(slots []shard.Range) {
	l.names.Forget()
	l.of.Blocked.All()
	l.of.Tracking.Lost(slots)
}

const (
	// trackedBeat is how often a replica that does not lead has to prove that it hears of
	// changes, while clients keep values that they have read there.
	trackedBeat = time.Second
	// trackedTimeout is how long that may take.
	trackedTimeout = time.Second
)

// keepTracked has clients forget what they have read from replicas that are cut off. One that
// leads ceases to when it is, and then they forget as well. By its questions the leaders know that somebody
// waits for changes here.
func (au *Audience) keepTracked() {
	ctx := au.ctx
	tick := time.NewTicker(trackedBeat)
	defer tick.Stop()
	for {
		au.Tracking.Beat(time.Now())
		var proofs sync.WaitGroup
		for _, g := range au.Cluster.Groups() {
			slots := au.SlotsOf(g.ID())
			if g.ID() == shard.Controller || g.Serving() || !au.Tracking.Keeps(slots) && !au.hearsOfAll() && au.Blocked.Len() == 0 {
				continue
			}
			proofs.Go(func() {
				proof, cancel := context.WithTimeout(ctx, trackedTimeout)
				defer cancel()
				if g.ReadIndex(proof, group.Linearizable) != nil {
					au.Tracking.Lost(slots)
				}
			})
		}
		proofs.Wait()
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}
