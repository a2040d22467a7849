package controls

import (
	"cmp"
	"context"
	"slices"
	"time"

	"raftkv/kv/admin/slowmotion"
	"raftkv/kv/admin/summary"
	"raftkv/kv/replication/group"
	"raftkv/kv/wire"
	"raftkv/shard"
)

const (
	// heartbeatsShown is the time before a leader's death that the picture of a failover includes.
	heartbeatsShown = 300 * time.Millisecond
	// shardingInterval is how often the shard map and the load of a scenario's cluster are read.
	shardingInterval = 500 * time.Millisecond
)

// leaderKill is the death of the leader of group 1 during a statement. The zero value is none.
type leaderKill struct {
	node         string
	began, ended time.Time // of the statement
}

// recordFailover reads the election after a kill from the nodes' traces.
func (s *Panel) recordFailover(ctx context.Context, killed leaderKill) {
	if killed.node == "" {
		return
	}
	now, from, to := s.currentScene(), killed.began.Add(-heartbeatsShown), time.Now()
	lines := s.fetchTraceLines(ctx, &now, 1, from.Add(-slowmotion.MarginBefore), to)
	film, err := slowmotion.Election(1, voters(&now, 1), killed.node, from.UnixMilli(), to.UnixMilli(), lines)
	if err != nil {
		return // the page draws the logs instead
	}
	least := group.Timings[cmp.Or(s.opts.Scenario.Profile, "local")].Heartbeat.Microseconds()
	most := least + least*4/5 // as electionSpread of package group
	failover := &summary.Failover{Film: film, KilledUS: killed.began.UnixMicro() - film.FromMS*1000, TimeoutUS: [2]int64{least, most}}
	if heard := s.lastContact(ctx, &now); heard > 0 { // a later contact was with a candidate
		failover.HeardUS = (min(heard, killed.ended.UnixMilli()) - film.FromMS) * 1000
	}
	s.updateScenario(func(x *summary.ScenarioRun) { x.Failover = failover })
}

// recordMessages reads the messages of a step from the traces. The simulator reports all messages itself.
func (s *Panel) recordMessages(ctx context.Context, from time.Time) {
	if from.IsZero() || !s.opts.Scenario.Trace || s.opts.Simulated {
		return
	}
	now, to := s.currentScene(), time.Now()
	messages := slowmotion.Messages(from.UnixMilli(), to.UnixMilli(), s.fetchTraceLines(ctx, &now, 1, from, to))
	s.updateScenario(func(x *summary.ScenarioRun) { x.Messages = messages })
}

// lastContact returns when the leader of group 1 last heard from its predecessor, in Unix ms, or 0.
func (s *Panel) lastContact(ctx context.Context, now *summary.Scene) (heard int64) {
	ctx, cancel := context.WithTimeout(ctx, filmTimeout)
	defer cancel()
	for _, n := range now.Nodes {
		var past wire.Past
		_ = s.question(n.HTTP, "/v1/past").Into(ctx, &past) // a dead node has no reigns
		for _, reign := range past.Reigns {
			if reign.Group == 1 && reign.ToMS == 0 {
				heard = reign.HeardMS
			}
		}
	}
	return heard
}

// recordSharding reads the shard map and the load. The watcher's polls are too rare to show single moves.
func (s *Panel) recordSharding(ctx context.Context) {
	if s.opts.Scenario.Groups < 2 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, replicaTimeout)
	defer cancel()
	var m shard.Map
	if _, err := s.opts.Cluster.Fetch(ctx, "/v1/map", &m); err != nil {
		return
	}
	var hot wire.HotStatus
	_, _ = s.opts.Cluster.Fetch(ctx, "/v1/hot?top=60", &hot) // without a controller the load is unknown
	sharding := &summary.Sharding{Slots: hot.Slots}
	for slot := range uint16(len(m.Owner)) {
		if slot == 0 || m.Owner[slot] != m.Owner[slot-1] {
			sharding.Owners = append(sharding.Owners, summary.Owner{From: slot, Group: m.Owner[slot]})
		}
		sharding.Owners[len(sharding.Owners)-1].To = slot
	}
	s.updateScenario(func(x *summary.ScenarioRun) { x.Sharding = sharding })
}

// startRaceOnce starts the race of two restarts on a scenario's cluster. A repeated press does not stop it.
func (s *Panel) startRaceOnce() error {
	s.mu.Lock()
	tooLate := s.experiment != nil || s.scenarioRun.Abandoned
	s.mu.Unlock()
	if tooLate {
		return nil
	}
	return s.pressExperiment(&experiments[slices.IndexFunc(experiments, func(e experiment) bool { return e.id == RaceButton })])
}

// cancelRace does not wait for the race's end, because time may be paused in the playground. A restart under way completes.
func (s *Panel) cancelRace() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.experiment != nil {
		s.experiment.stop()
	}
}
