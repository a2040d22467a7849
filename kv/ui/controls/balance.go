package controls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/kv/client"
	"raftkv/kv/platform/timing"
	"raftkv/shard"
)

const (
	// hotKeys are enough slots to divide among nine nodes.
	hotKeys = 48
	// evenKeys reach a quarter of all slots.
	evenKeys = 4096
	// loadClients each send a command every loadInterval: 3,200 a second, well above the least load that the balancer
	// acts on. They are many, so that slow answers hardly lower the rate.
	loadClients  = 128
	loadInterval = 40 * time.Millisecond
	// simulatedClients send 1,400 commands a second. The balancer ignores a node below 500, so a third of the load must be
	// near that for three nodes to level out.
	simulatedClients = 56
	// loadTime is the longest duration of an experiment's load, and levelShown how long it goes on once it is level.
	loadTime   = 40 * time.Second
	levelShown = 10 * time.Second
	// maxNodes is how many nodes the page has colours for.
	maxNodes = 9
)

// cannotSpread returns why load cannot be spread now, or "".
func (*Panel) cannotSpread(now *summary.Scene) string {
	if len(now.Nodes) < 2 || len(now.Groups) < 2 {
		return "that takes several nodes and groups"
	}
	return notSettled(now)
}

func (s *Panel) cannotGrow(now *summary.Scene) string {
	switch {
	case s.opts.Cluster.Local == nil:
		return "the nodes' processes are not on this machine"
	case len(now.Nodes) >= maxNodes:
		return "nine nodes are enough for one machine"
	}
	return notSettled(now)
}

// namesInGroup returns up to count names that hash to slots of a group. Each call returns others, because slots that
// have just moved stay where they are.
func namesInGroup(prefix string, owners []summary.Owner, group uint32, count int) (names []string) {
	first := rand.IntN(1_000_000)
	for i := first; len(names) < count && i < first+4*shard.Slots; i++ {
		name := prefix + strconv.Itoa(i)
		slot := shard.Slot([]byte(name))
		if slices.ContainsFunc(owners, func(o summary.Owner) bool { return o.Group == group && o.From <= slot && slot <= o.To }) {
			names = append(names, name)
		}
	}
	return names
}

func (s *Panel) makeHotSpot(ctx context.Context, now *summary.Scene) {
	s.heat(ctx, now, summary.HotSpot, "hot spot", hotKeys)
}

func (s *Panel) makeHotKey(ctx context.Context, now *summary.Scene) {
	s.heat(ctx, now, summary.HotKey, "hot key", 1)
}

// heat sends load to some keys of the largest group, and records that like a fault.
func (s *Panel) heat(ctx context.Context, now *summary.Scene, kind summary.BalanceKind, text string, count int) {
	largest := slices.MaxFunc(now.Groups, func(a, b summary.Group) int { return cmp.Compare(a.Slots, b.Slots) })
	keys := namesInGroup(experimentPrefix, s.watcher.Load().Owners, largest.ID, count)
	from := time.Now().UnixMilli()
	s.mu.Lock()
	s.hotSpots = append(s.hotSpots, summary.FaultRecord{ID: fmt.Sprintf("hot %d", from), Text: text, FromMS: from})
	s.mu.Unlock()
	s.runBalanceTrial(ctx, now, kind, keys, func(context.Context) error { return nil })
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hotSpots[len(s.hotSpots)-1].ToMS = time.Now().UnixMilli()
}

// addNode adds a node under even load.
func (s *Panel) addNode(ctx context.Context, now *summary.Scene) {
	keys := make([]string, evenKeys)
	for i := range keys {
		keys[i] = experimentPrefix + strconv.Itoa(i)
	}
	s.runBalanceTrial(ctx, now, summary.NewNode, keys, func(ctx context.Context) error {
		if timing.Pause(ctx, 2*time.Second); ctx.Err() != nil { // the load without the node is measured first
			return nil
		}
		_, err := s.opts.Cluster.AddNode(s.lifetime) // stopping the experiment must not leave it half added
		return err
	})
}

// runBalanceTrial sends load to keys, makes a change, and waits until the load has been level for a while. The scenes
// update the measurement meanwhile: see addExperiments.
func (s *Panel) runBalanceTrial(ctx context.Context, now *summary.Scene, kind summary.BalanceKind, keys []string,
	change func(context.Context) error,
) {
	run := &summary.BalanceRun{Kind: kind, Running: true, FromMS: time.Now().UnixMilli()}
	run.Update(now)
	s.mu.Lock()
	s.balanceRun = run
	s.mu.Unlock()
	c, err := s.newClient(now)
	if err == nil && len(keys) == 0 {
		err = errors.New("cannot generate load: no hash slots are assigned to any Raft group yet")
	}
	if c != nil {
		defer c.Close()
	}
	if err == nil {
		defer timing.Background(ctx, func(ctx context.Context) { s.sendLoad(ctx, c, keys) })()
		err = change(ctx)
	}
	for until := time.Now().Add(loadTime); err == nil && ctx.Err() == nil && time.Now().Before(until); timing.Pause(ctx, time.Second) {
		if x := s.currentScene().BalanceRun; x != nil && x.Running && x.LevelMS > 0 && time.Since(time.UnixMilli(x.LevelMS)) > levelShown {
			break
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	ended := *s.balanceRun
	if ended.End(&s.last); err != nil {
		ended.Failed, ended.Text, ended.Detail = true, "The experiment has no result.", err.Error()
	}
	s.balanceRun = &ended
}

// sendLoad reads and writes keys until ctx ends. The keys expire soon after that. Failures need no report, because the
// nodes count the answers.
func (s *Panel) sendLoad(ctx context.Context, c *client.Client, keys []string) {
	var clients sync.WaitGroup
	count := loadClients
	if s.opts.Simulated {
		count = simulatedClients
	}
	for range count {
		clients.Go(func() {
			for timing.Pause(ctx, rand.N(loadInterval)); ctx.Err() == nil; {
				begun, words := time.Now(), []string{"GET", keys[rand.IntN(len(keys))]}
				if rand.IntN(20) == 0 {
					words = []string{"SET", words[1], "1", "EX", "10"}
				}
				_, _ = c.Do(ctx, words...)
				timing.Pause(ctx, loadInterval-time.Since(begun))
			}
		})
	}
	clients.Wait()
}
