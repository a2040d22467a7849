package subscriptions

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/shard"
)

const (
	// maxQueuedBytes bounds the send queue for one node. Further messages are dropped: pub/sub is at most once.
	// It holds at least one message of the largest permitted value.
	maxQueuedBytes = 64 << 20
	// sendTimeout bounds the sending of one batch.
	sendTimeout = 10 * time.Second
)

// messages holds the published messages that have not yet been sent to other nodes.
type messages struct {
	mu sync.Mutex
	to map[string]*sendQueue // by peer address
}

// sendQueue is the queue for one node. While it is in the map, exactly one goroutine drains it.
type sendQueue struct {
	waiting []byte
	lost    error
}

// Broadcast sends a published message to all other nodes; see redisserver.Node.
func (mgr *Manager) Broadcast(publish []byte) {
	for _, other := range mgr.Cluster.Map().Nodes {
		if other.ID != mgr.Cluster.Self {
			mgr.sendMessage(other.Peer, publish)
		}
	}
}

// sendMessage queues a message for a node. It does not block.
func (mgr *Manager) sendMessage(peer string, publish []byte) {
	mgr.messages.mu.Lock()
	defer mgr.messages.mu.Unlock()
	u := mgr.messages.to[peer]
	begin := u == nil
	if begin {
		if mgr.messages.to == nil {
			mgr.messages.to = make(map[string]*sendQueue)
		}
		u = new(sendQueue)
		mgr.messages.to[peer] = u
	}
	if len(u.waiting) > maxQueuedBytes { // a single message may be larger
		u.lost = errors.New("the send queue is full: messages are published faster than the destination node accepts them")
		return
	}
	u.waiting = append(u.waiting, publish...)
	if begin {
		mgr.tasks.Go(func() { mgr.flushMessages(peer, u) })
	}
}

// flushMessages sends batches to a node until its queue is empty.
func (mgr *Manager) flushMessages(peer string, u *sendQueue) {
	for {
		mgr.messages.mu.Lock()
		batch, lost := u.waiting, u.lost
		u.waiting, u.lost = nil, nil
		if len(batch) == 0 {
			delete(mgr.messages.to, peer)
			mgr.messages.mu.Unlock()
			return
		}
		mgr.messages.mu.Unlock()
		ctx, cancel := context.WithTimeout(mgr.ctx, sendTimeout)
		_, err := mgr.Cluster.Transport.Spread(ctx, peer, calls.Publish, batch)
		cancel()
		if err = errors.Join(lost, err); err != nil {
			err = fmt.Errorf("%s: %w", peer, err)
		}
		mgr.RetryLog.Record("clients of a node do not hear all messages that others publish", shard.Controller, err)
	}
}

// ServeMessages delivers another node's batch of messages to the local subscribers.
func (mgr *Manager) ServeMessages(payload []byte) error {
	clients := mgr.clients.Load()
	if clients == nil {
		return calls.ErrStarting
	}
	return (*clients).DeliverMessages(payload)
}
