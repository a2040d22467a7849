package livecheck

import (
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/timing"
)

// pinnedReader keeps reading from one node, whether or not it is the leader.
type pinnedReader struct {
	worker
	address   string
	link      nodeConn
	open      bool
	led       []*key // that the node answers
	redirects int    // consecutive ones
}

const (
	// leaderReadTimeout is long, because a paused leader answers when it resumes, perhaps before it learns that it was
	// deposed.
	leaderReadTimeout = 5 * time.Second
	// probeTimeout is for keys that the node has not led so far.
	probeTimeout = 200 * time.Millisecond
	// redirectBackoff is the pause after a node has redirected every key: a stopping node waits until no client has
	// come for a while.
	redirectBackoff = 2 * time.Second
)

// work works until the load stops.
func (w *pinnedReader) work() {
	for w.ctx.Err() == nil {
		begin := w.load.now()
		if w.read(); w.redirects >= keyCount {
			w.disconnect()
			w.redirects = 0
			timing.Pause(w.ctx, redirectBackoff)
			continue
		}
		w.pace(begin, w.load.nodes.count(), 3)
	}
	w.disconnect()
}

func (w *pinnedReader) disconnect() {
	if w.open {
		w.link.close()
		w.open = false
	}
}

// read reads a key.
func (w *pinnedReader) read() {
	if !w.open {
		l, err := w.dial(w.address)
		if err != nil {
			return
		}
		w.link, w.open = l, true
	}
	w.led = slices.DeleteFunc(w.led, func(k *key) bool { return k.retired.Load() })
	k, timeout := w.load.chooseKey(w.rnd), probeTimeout
	if n := len(w.led); n > 0 && w.rnd.IntN(8) > 0 {
		k = w.led[w.rnd.IntN(n)]
	}
	known := slices.Contains(w.led, k)
	if known {
		timeout = leaderReadTimeout
	}
	o := k.read(w.id)
	reply, err := w.link.Do(timeout, []string{"GET", k.redisKey})
	end, moved := nodeclient.OutcomeOf(reply, err)
	switch {
	case err != nil:
		w.disconnect()
	case moved != "":
		w.redirects++
		w.load.addNode(moved)
		w.led = slices.DeleteFunc(w.led, func(led *key) bool { return led == k })
	case end == nodeclient.Done && reply.Kind != kv.Error:
		w.redirects = 0
		if !known {
			w.led = append(w.led, k)
		}
		o.Answered(&reply)
		o.Unknown, o.Return, o.Node = false, w.load.now(), w.load.nameOf(w.address)
		k.check(o, false)
	}
}
