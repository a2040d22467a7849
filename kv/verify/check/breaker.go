package check

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/verify/processfault"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// Breaker injects faults into a cluster: those of processes by itself, on the machine
// of a local cluster, and all others by asking the nodes. Not safe for concurrent use,
// but for Move.
type Breaker struct {
	local   *localProcesses // nil: processes cannot be broken
	cluster cluster
	begun   map[string]faultinject.Fault // by id
}

func (b *Breaker) hasBegun(id string) bool {
	_, ok := b.begun[id]
	return ok
}

// revive ends the selected faults of processes, and brings back the nodes that no other fault holds.
func (b *Breaker) revive(ctx context.Context, ends func(id string) bool) error {
	if b.local == nil {
		return nil
	}
	return b.local.revive(ctx, ends)
}

// judgeDeaths makes the check NodesSurvive, which needs a local cluster. b may be nil.
func (b *Breaker) judgeDeaths(r *Report) {
	if b == nil || b.local == nil {
		r.drop(NodesSurvive)
		return
	}
	deaths, err := b.local.deaths()
	if err != nil {
		r.undecided(NodesSurvive, err.Error())
	}
	for _, text := range deaths {
		r.wrong(Problem{Check: NodesSurvive, Text: text})
	}
}

// NewRemoteBreaker is NewBreaker for a cluster whose processes cannot be broken.
func NewRemoteBreaker(addrs []string, password string, web nodeclient.Web) *Breaker {
	web.Cluster = nodeclient.NewClusterID("") // the first cluster that answers is meant
	return &Breaker{cluster: cluster{addrs, password, web}, begun: make(map[string]faultinject.Fault)}
}

// errNotLocal is why processes of other machines' clusters are not broken.
var errNotLocal = errors.New("process faults need a cluster on this machine")

// Break lets the cluster have faults for a while, begun one after the other (those of
// nodes that follow each other at the same time), undoes them, and brings back the nodes that ended of them. Those of nodes last longer by
// after. It returns as soon as ctx ends; then Heal must be called. begun is called when all faults are in effect.
func (b *Breaker) Break(ctx context.Context, faults []faultinject.Fault, last, after time.Duration, begun func()) error {
	var noted []string
	for len(faults) > 0 {
		// A node that is asked waits for all others, and one may hang.
		n := 1
		for !faults[0].OfProcess() && n < len(faults) && !faults[n].OfProcess() {
			n++
		}
		ids, err := b.beginAll(ctx, faults[:n], last+after)
		if err != nil {
			return err
		}
		if faults[0].OfProcess() {
			noted = append(noted, ids...)
		}
		faults = faults[n:]
	}
	begun()
	timing.Pause(ctx, last)
	if ctx.Err() != nil {
		return nil
	}
	err := b.revive(ctx, b.hasBegun)
	for _, id := range noted {
		// After kill-all nobody remembers it.
		b.cluster.any(ctx, http.MethodDelete, "/v1/faults/"+id, nil, nil)
	}
	timing.Pause(ctx, after)
	return err
}

// beginAll begins faults at the same time.
func (b *Breaker) beginAll(ctx context.Context, faults []faultinject.Fault, last time.Duration) ([]string, error) {
	ids, errs := make([]string, len(faults)), make([]error, len(faults))
	var all sync.WaitGroup
	for i, f := range faults {
		all.Go(func() { ids[i], errs[i] = b.begin(ctx, f, last) })
	}
	all.Wait()
	for i, id := range ids {
		if id != "" {
			b.begun[id] = faults[i]
		}
	}
	return ids, errors.Join(errs...)
}

// begin begins a fault and returns its id. Those of processes stay until they are
// undone, and the nodes take note of them alone.
func (b *Breaker) begin(ctx context.Context, f faultinject.Fault, last time.Duration) (id string, err error) {
	if !f.Kind.TakenBy(faultinject.Check) {
		return "", fmt.Errorf("fault type %q is not supported in a consistency check", f.Kind)
	}
	f.For = last
	if f.OfProcess() {
		// Break deletes the nodes' record of the fault earlier. The expiry removes it if the checker has died.
		f.For = f.For.Round(100*time.Millisecond) + 10*time.Second
		if b.local == nil {
			return "", errNotLocal
		}
	}
	var st wire.FaultStatus
	err = b.cluster.any(ctx, http.MethodPost, "/v1/faults", map[string]any{"fault": f.String(), "noted": f.OfProcess()}, &st)
	if err == nil && f.OfProcess() {
		err = processfault.Begin(b.local, st.ID, f)
	}
	return st.ID, err
}

// Heal ends all faults and brings back all nodes. It waits until they answer.
func (b *Breaker) Heal(ctx context.Context) error {
	for {
		err := b.revive(ctx, processfault.Any)
		if err == nil {
			err = b.cluster.any(ctx, http.MethodDelete, "/v1/faults", nil, nil)
		}
		var no *nodeclient.Refusal
		if err == nil || ctx.Err() != nil || errors.As(err, &no) && b.local == nil {
			return err
		}
		timing.Pause(ctx, 100*time.Millisecond)
	}
}

// reviveEach is how often dead nodes are looked for while all are waited for.
const reviveEach = time.Second

// AwaitReady waits until all nodes serve. A fault may end a node's process a moment
// after it was healed, as one that was about to tear a write, so nodes that have ended
// are started all the time.
func (b *Breaker) AwaitReady(ctx context.Context) error {
	for {
		round, cancel := context.WithTimeout(ctx, reviveEach)
		err := b.cluster.awaitReady(round)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
		if err := b.revive(ctx, processfault.Any); err != nil {
			return err
		}
	}
}

// Enabled returns nil if the nodes permit faults.
func (b *Breaker) Enabled(ctx context.Context) error {
	return b.cluster.any(ctx, http.MethodGet, "/v1/faults", nil, nil)
}

// Move begins to move a slot to another group than the one that has it. choice
// decides which.
func (b *Breaker) Move(ctx context.Context, slot uint16, choice int) (what string, err error) {
	m, err := b.cluster.shardMap(ctx)
	if err != nil {
		return "", err
	}
	others := slices.DeleteFunc(owners(m), func(id uint32) bool { return id == m.Owner[slot] })
	if len(others) == 0 {
		return "", errOneGroup
	}
	to := others[choice%len(others)]
	what = fmt.Sprintf("move slot %d from group %d to group %d", slot, m.Owner[slot], to)
	return what, b.cluster.any(ctx, http.MethodPost, "/v1/migrations", map[string]any{"slots": [][2]uint16{{slot, slot}}, "to": to, "reason": "check"}, nil)
}

// owners lists the groups that can own slots.
func owners(m *shard.Map) (out []uint32) {
	for _, g := range m.Groups {
		if g.ID != shard.Controller && g.Founded {
			out = append(out, g.ID)
		}
	}
	return out
}

// manyGroups returns an error if slots cannot move, since one group has all.
func (b *Breaker) manyGroups(ctx context.Context) error {
	m, err := b.cluster.shardMap(ctx)
	if err == nil && len(owners(m)) < 2 {
		err = errOneGroup
	}
	return err
}

var errOneGroup = errors.New("there is no other group that slots could move to")

// Leader returns the node that leads the group of a slot, or "".
func (b *Breaker) Leader(ctx context.Context, slot uint16) string {
	s, err := b.cluster.status(ctx)
	if err != nil {
		return ""
	}
	for _, g := range s.Groups {
		for _, r := range g.Slots {
			if r.From() <= slot && slot <= r.To() {
				return g.Leader
			}
		}
	}
	return ""
}
