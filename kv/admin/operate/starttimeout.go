package operate

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/wire"
)

// startTimeout is how long starting nodes may go without progress. Tests shorten it.
var startTimeout = time.Minute

// startProgress is the progress of a starting node.
type startProgress struct {
	at       time.Time     // of the last check
	cpuTime  time.Duration // used by the process until then
	checks   int
	loading  string // as last seen
	activity string // describes the loading of data, if the node makes progress
}

// withProgressTimeout wraps probe, and returns a context that ends once no node has made progress for startTimeout. A
// fixed timeout would not do, because loading much data takes longer.
func (c *Target) withProgressTimeout(ctx context.Context, probe localcluster.Probe) (context.Context, localcluster.Probe, func()) {
	ctx, end := context.WithCancelCause(ctx)
	late := time.AfterFunc(startTimeout, func() { end(context.DeadlineExceeded) })
	var mu sync.Mutex
	nodes := make(map[string]*startProgress)
	patient := func(n *localcluster.Node, ctx context.Context) error {
		err := probe(n, ctx)
		if err == nil {
			return nil
		}
		mu.Lock()
		h := nodes[n.ID]
		if h == nil {
			h = &startProgress{at: time.Now(), cpuTime: n.Worked()}
			nodes[n.ID] = h
		}
		mu.Unlock()
		if time.Since(h.at) >= startTimeout/10 {
			c.checkProgress(ctx, n, h)
		}
		if h.activity == "" {
			return err
		}
		late.Reset(startTimeout)
		return errors.New(h.activity)
	}
	return ctx, patient, func() { late.Stop(); end(nil) }
}

// checkProgress checks whether a node makes progress. A loading process uses more than a tenth of a core; one that
// waits for other nodes does not. Without processor times, a node that answers must have gained keys.
func (c *Target) checkProgress(ctx context.Context, n *localcluster.Node, h *startProgress) {
	loads := c.loadingText(ctx, n)
	now, worked := time.Now(), n.Worked()
	busy := worked-h.cpuTime >= now.Sub(h.at)/10
	if worked == 0 {
		busy = loads != h.loading || loads == loadsSilently && h.checks < maxSilentChecks
	}
	*h = startProgress{at: now, cpuTime: worked, loading: loads, checks: h.checks + 1}
	if busy {
		h.activity = loads
	}
}

// maxSilentChecks is four times startTimeout: without processor times, a node that hangs looks like one that loads.
const maxSilentChecks = 40

// minReplay is the number of unapplied entries from which a node is described as loading.
const minReplay = 100

// loadsSilently describes a node that does not answer yet.
const loadsSilently = "it loads its data"

// loadingText describes a node that has not applied its whole log yet, or that does not answer. It returns "" for other
// nodes.
func (c *Target) loadingText(ctx context.Context, n *localcluster.Node) string {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	var status wire.Status
	answer, err := nodeclient.Question{Addr: n.HTTP, Path: "/v1/status", Password: c.Password, Web: c.Web}.Raw(ctx)
	if err != nil || json.Unmarshal(answer, &status) != nil {
		return loadsSilently
	}
	keys, lacks := 0, false
	for _, g := range status.Groups {
		at := slices.IndexFunc(g.Replicas, func(r wire.ReplicaStatus) bool { return r.Node == n.ID })
		if at < 0 {
			continue
		}
		own := g.Replicas[at]
		end := own.Last
		for _, r := range g.Replicas {
			end = max(end, r.Commit)
		}
		keys += int(own.Keys)
		lacks = lacks || own.Applied+minReplay < end
	}
	if !lacks {
		return ""
	}
	return "it loads its data, " + humanize.Comma(keys) + " keys by now"
}
