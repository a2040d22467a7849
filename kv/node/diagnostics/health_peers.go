package diagnostics

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"time"

	"raftkv/kv/cluster/reports"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/logline"
)

// peerHealth is the monitor's state for another node.
type peerHealth struct {
	activeChecks int // consecutive checks that found recent traffic
	lastProbe    time.Time
	probeError   string    // of the last probe; "" if it answered
	failures     int       // of probes, in a row
	unanswered   int       // of these, since the last refused connection
	lastContact  time.Time // zero if never: the node may still be joining
	since        time.Time // the earliest time at which it may have failed
}

// unansweredWithoutContact is the number of probes after which a peer is reported that this process has never heard. A link may
// have failed before both processes started. A peer that refuses connections has only not started yet.
const unansweredWithoutContact = 3

func (p *peerHealth) noteProbe(err error) {
	switch {
	case err == nil:
		p.probeError, p.failures, p.unanswered = "", 0, 0
	case errors.Is(err, syscall.ECONNREFUSED):
		p.probeError, p.failures, p.unanswered = err.Error(), p.failures+1, 0
	default:
		p.probeError, p.failures, p.unanswered = err.Error(), p.failures+1, p.unanswered+1
	}
}

// checkPeers returns the nodes that have fallen silent, and updates Unreachable. It probes only nodes without recent traffic.
func (hm *HealthMonitor) checkPeers(ctx context.Context, t *alerts, peers map[string]*peerHealth) (silent []string) {
	now := time.Now()
	quiet := make(map[string]string) // peer addresses by node
	fell := false                    // a peer with steady traffic has gone quiet, or one has failed its first probe
	for _, info := range hm.Cluster.OtherNodes(hm.Cluster.Map()) {
		p := peers[info.ID]
		if p == nil {
			p = new(peerHealth)
			peers[info.ID] = p
		}
		heard := time.Duration(hm.Cluster.Transport.Peer(info.ID, info.Peer).HeardMS) * time.Millisecond
		if heard >= 0 {
			p.lastContact = now.Add(-heard)
		}
		if heard >= 0 && heard < reports.AnswersWithin {
			p.noteProbe(nil)
			p.activeChecks++
			continue
		}
		quiet[info.ID] = info.Peer
		switch {
		case p.activeChecks > 0:
			fell, p.since = fell || p.activeChecks >= activePeerChecks, p.lastContact
		case p.probeError == "": // it is normally quiet
			p.since = now
		}
		p.activeChecks, fell = 0, fell || p.failures == 1
	}
	var asking sync.WaitGroup
	for id, addr := range quiet {
		// When one peer goes quiet, probe all quiet ones: if none answers, this node is the one that is cut off.
		if p := peers[id]; fell || p.probeError != "" || now.Sub(p.lastProbe) >= idleProbeInterval {
			p.lastProbe = now
			asking.Go(func() {
				_, err := hm.Cluster.Hello(ctx, addr)
				p.noteProbe(err)
			})
		}
	}
	asking.Wait()
	if ctx.Err() != nil {
		return nil
	}
	var unreachable []string
	for _, info := range hm.Cluster.Map().Nodes {
		p := peers[info.ID]
		if p == nil {
			continue
		}
		// One probe may have spanned a pause of either process. Earlier contact is not needed: the link may have been cut
		// before this process started.
		if p.failures > 1 {
			unreachable = append(unreachable, info.ID)
		}
		if p.probeError != "" && (!p.lastContact.IsZero() || p.unanswered >= unansweredWithoutContact) {
			silent = append(silent, info.ID)
			t.raise(alertKey{logline.Silent, info.ID}, logline.SilentOver, p.since, []any{"topic", eventlog.TopicReplication, "peer", info.ID}, []any{"error", p.probeError})
		}
	}
	hm.unreachable.Store(&unreachable)
	return silent
}

// Unreachable returns the nodes that keep failing this node's probes, sorted. The caller must not modify the slice.
func (hm *HealthMonitor) Unreachable() []string {
	if nodes := hm.unreachable.Load(); nodes != nil {
		return *nodes
	}
	return nil
}
