package subscriptions

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/platform/timing"
	"raftkv/shard"
)

// A node is suspect if it is reported dead, or has not answered its newest request. It is asked all the same, because it may just
// have returned, but clients wait less for it. Other nodes always get the full time, however far or busy they are.
const (
	suspectTimeout = 50 * time.Millisecond
	// Scripts hold the locks of their keys while they wait, so their waits add up. Therefore clients may wait in vain for a suspect
	// node vainWaits times in a row, and then once in each vainInterval. The others do not wait for it.
	vainWaits    = 3
	vainInterval = 10 * suspectTimeout
)

// responsiveness records how another node has answered PUBSUB.
type responsiveness struct {
	awaited atomic.Bool // awaitReturn runs

	mu sync.Mutex
	// When the newest request was sent: of all, of the answered ones, and of the failed ones.
	asked, answered, missed time.Time
	refilled                time.Time // when all vainWaits are available again
}

// plan returns how long a client waits for the node, and whether it sends a request. Without a wait, one in each suspectTimeout is
// enough to notice the node's return.
func (r *responsiveness) plan(now time.Time, reportedDead bool) (wait time.Duration, send bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	silent := !r.missed.IsZero() && !r.answered.After(r.missed)
	switch {
	case !silent && (!reportedDead || now.Sub(r.answered) < reports.AnswersWithin):
		wait = reports.AnswersWithin
	case r.refilled.Sub(now) <= (vainWaits-1)*vainInterval:
		wait = suspectTimeout
	case now.Sub(r.asked) < suspectTimeout:
		return 0, false
	}
	r.asked = now
	return wait, true
}

// record notes the outcome of a request. Requests end in any order.
func (r *responsiveness) record(sent time.Time, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil && sent.After(r.answered) {
		r.answered = sent
	}
	if err != nil && sent.After(r.missed) {
		r.missed = sent
	}
}

func (r *responsiveness) waitedInVain(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refilled = now.Add(min(max(r.refilled.Sub(now), 0)+vainInterval, vainWaits*vainInterval))
}

// AskOthers implements redisserver.Options.AskOthers, for PUBSUB.
func (mgr *Manager) AskOthers(ctx context.Context, request []byte, skip []string) (responses [][]byte, silent []string) {
	nodes := slices.DeleteFunc(mgr.Cluster.OtherNodes(mgr.Cluster.Map()), func(n shard.Node) bool { return slices.Contains(skip, n.ID) })
	responses = calls.FanOut(nodes, func(n shard.Node) []byte { return mgr.ask(ctx, n, request) })
	for i, response := range responses {
		if response == nil {
			skip = append(skip, nodes[i].ID)
		}
	}
	return slices.DeleteFunc(responses, func(response []byte) bool { return response == nil }), skip
}

// ask returns a node's response, or nil.
func (mgr *Manager) ask(ctx context.Context, n shard.Node, request []byte) []byte {
	stored, _ := mgr.responsiveness.LoadOrStore(n.ID, new(responsiveness))
	node := stored.(*responsiveness)
	wait, send := node.plan(time.Now(), slices.Contains(mgr.Cluster.Bulletin().Dead, n.ID))
	if !send {
		return nil
	}
	answered := make(chan []byte, 1)
	mgr.tasks.Go(func() {
		response := mgr.call(node, n.Peer, calls.Proxy, request)
		answered <- response
		if response == nil {
			mgr.awaitReturn(node, n.ID)
		}
	})
	var timeout <-chan time.Time
	switch wait {
	case 0:
		return nil
	case suspectTimeout:
		timeout = time.After(wait)
	}
	select {
	case response := <-answered:
		return response
	case <-timeout:
		node.waitedInVain(time.Now())
	case <-ctx.Done():
	}
	return nil
}

// call sends a request with the full timeout, however long its client waits. It returns the response, or nil.
func (mgr *Manager) call(node *responsiveness, peer string, method uint8, request []byte) []byte {
	ctx, cancel := context.WithTimeout(mgr.ctx, reports.AnswersWithin)
	defer cancel()
	sent := time.Now()
	response, err := mgr.Cluster.Transport.Spread(ctx, peer, method, request)
	node.record(sent, err)
	if err != nil {
		return nil
	}
	return response
}

// awaitReturn probes the node until it answers or is removed. A far node never answers within suspectTimeout, so it must be cleared
// before the next client asks. The failed request is no probe: it may be expensive, and fail each time.
func (mgr *Manager) awaitReturn(node *responsiveness, id string) {
	if !node.awaited.CompareAndSwap(false, true) {
		return
	}
	defer node.awaited.Store(false)
	for {
		timing.Pause(mgr.ctx, vainInterval)
		peer := mgr.Cluster.PeerOf(id)
		if mgr.ctx.Err() != nil || peer == "" || mgr.call(node, peer, calls.Hello, nil) != nil {
			return
		}
	}
}
