package diagnostics

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/platform/diskfile"
	"raftkv/kv/platform/memory"

	"raftkv/kv/cluster/faultcontrol"
	"raftkv/kv/frontend/clusterinfo"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/node/metrics"
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/snapshot"
)

// Info returns the node's part of INFO, at an address where it covers these slots.
func (sr *StatusReporter) Info(covered []routing.Part) clusterinfo.Info {
	limit := sr.o.Evictor.Limit()
	info := clusterinfo.Info{Memory: memory.Resident(), StateMemory: sr.StateMemory(), MaxMemory: limit.Bytes}
	info.MemoryPolicy, info.Evicted = string(sr.o.Evictor.Policy()), sr.o.Evictor.Evicted()
	if limit.Derived {
		info.Fields = append(info.Fields, clusterinfo.Field{Name: "maxmemory_source", Value: "container"})
	}
	if sr.o.Unsafe != "" {
		info.Fields = append(info.Fields, clusterinfo.Field{Name: "unsafe", Value: sr.o.Unsafe},
			clusterinfo.Field{Name: "warning", Value: faultcontrol.UnsafeWarning(sr.o.Unsafe)})
	}
	var unhealthy []string
	for _, c := range sr.conditions() {
		if c.Holds {
			unhealthy = append(unhealthy, c.Name)
		}
	}
	info.Fields = append(info.Fields, clusterinfo.Field{Name: "health", Value: cmp.Or(strings.Join(unhealthy, ","), "ok")})
	standalone := strings.Join(slices.Sorted(maps.Values(sr.cluster.Bulletin().Standalone)), ",")
	info.Fields = append(info.Fields, clusterinfo.Field{Name: kv.ClusterField, Value: sr.cluster.ID()},
		clusterinfo.Field{Name: "standalone_addrs", Value: standalone})
	for _, g := range sr.cluster.Groups() {
		status := g.Status(sr.cluster.Self)
		if slices.ContainsFunc(covered, func(p routing.Part) bool { return p.Group != nil && p.Group.ID() == g.ID() }) {
			info.Keys += status.Keys
			g.State().View(func(st *store.Store) {
				for db := range info.Databases {
					keys, expires := st.Database(db)
					info.Databases[db].Keys += keys
					info.Databases[db].Expires += expires
				}
			})
		}
		info.Expired += g.State().Expired()
		info.Unsaved += status.Applied - min(status.Snapshot.Index, status.Applied)
		info.LastSave = max(info.LastSave, status.Snapshot.AtMS/1000)
		info.Saving = info.Saving || g.Snapshotting()
		for _, f := range []clusterinfo.Field{
			{Name: "role", Value: status.Role},
			{Name: "term", Value: strconv.FormatUint(status.Term, 10)},
			{Name: "commit", Value: strconv.FormatUint(status.Commit, 10)},
			{Name: "applied", Value: strconv.FormatUint(status.Applied, 10)},
			{Name: "leader", Value: sr.cluster.LeaderOf(g.ID())},
		} {
			f.Name = fmt.Sprintf("group%d_%s", g.ID(), f.Name)
			info.Fields = append(info.Fields, f)
		}
	}
	return info
}

// diskUsage adds up the blocks of the files in a folder, in bytes.
func diskUsage(dir string) (total int64) {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			inode, _ := diskfile.Stat(path)
			total += inode.Allocated
		}
		return nil // a file that has gone meanwhile does not count
	})
	return total
}

// DiskFree returns how many bytes the disk of a folder has left for the node.
func DiskFree(dir string) (int64, error) {
	free, _, err := snapshot.DiskSpace(dir)
	return int64(free), err
}

// diskFree is DiskFree of the node's folder as people are shown it: 0 if it cannot be told.
func (sr *StatusReporter) diskFree() int64 {
	free, _ := DiskFree(sr.o.Dir)
	return free
}

// MetricSources says what Prometheus finds out when it asks.
func (sr *StatusReporter) MetricSources() metrics.Sources {
	latency := func(l *stats.Latency) func() metrics.Distribution {
		return func() metrics.Distribution {
			buckets, count, sum := l.Snapshot()
			return metrics.Distribution{Buckets: buckets, Count: count, Sum: sum}
		}
	}
	served := sr.clients.Load().Stats
	return metrics.Sources{
		Groups:  sr.groupStates,
		Cluster: sr.clusterState,
		Conditions: func(emit func(metrics.Condition)) {
			for _, c := range sr.conditions() {
				emit(c.Condition)
			}
		},
		Commands: func(emit func(command, outcome string, n uint64)) {
			served.Each(func(name string, o stats.Outcome, count uint64) { emit(name, o.String(), count) })
		},
		Transactions: func(emit func(event string, n uint64)) {
			s := &sr.clients.Load().Coordinator().Stats
			emit("job", s.Jobs.Load())
			emit("commit", s.Commits.Load())
			emit("conflict", s.Conflicts.Load())
			emit("abort", s.Aborts.Load())
			emit("recovery", s.Recoveries.Load())
		},
		Reads:  latency(&served.Reads),
		Writes: latency(&served.Writes),
		Connections: func() metrics.Connections {
			return metrics.Connections{
				Open: int64(sr.clients.Load().Clients()), Accepted: served.Accepted.Load(), Rejected: served.Rejected.Load(),
				BytesIn: served.BytesIn.Load(), BytesOut: served.BytesOut.Load(),
				ProtocolErrors: served.ProtocolErrors.Load(), SlowReaders: served.SlowReaders.Load(),
			}
		},
		ClientMemory:    sr.clients.Load().Memory,
		Memory:          func() (state, limit int64) { return sr.StateMemory(), sr.o.Evictor.Limit().Bytes },
		DiskFree:        sr.diskFree,
		Refuses:         func() bool { return sr.Refuses() != "" || sr.memoryFull() },
		DroppedLogLines: sr.o.DroppedLogLines,
		CertificateDays: sr.o.Certificate.DaysLeft,
	}
}

func (sr *StatusReporter) clusterState() metrics.ShardMap {
	m := sr.cluster.Map()
	dead := sr.cluster.Bulletin().Dead
	mayDie := m.FaultTolerance(func(n *shard.Node) bool { return !slices.Contains(dead, n.ID) })
	down := 0
	for _, id := range dead {
		if m.Node(id) != nil { // it may have been removed since the bulletin
			down++
		}
	}
	return metrics.ShardMap{Epoch: m.Epoch, MayDie: mayDie, Down: down, Running: len(m.Migrations), Driven: sr.o.ActiveMigrations()}
}

func (sr *StatusReporter) groupStates() []metrics.GroupState {
	var out []metrics.GroupState
	for _, g := range sr.cluster.Groups() {
		state := metrics.GroupState{
			ID: g.ID(), Serving: g.Serving(), Status: g.Status(sr.cluster.Self), Sessions: g.State().Sessions(),
			Heat: g.Heat().Total(), KnowsLeader: g.Leader() != "", Level: g.Level(), NewestLevel: agreed.NewestLevel,
			Matches: make(map[string]uint64),
		}
		if locks := g.Locks(); locks != nil {
			state.LockedFor = time.Since(locks.Since)
		}
		for id, match := range g.Matches() {
			state.Matches[shard.NodeOf(id)] = match
		}
		state.WaitingProposals, state.WaitingBytes = g.Waiting()
		state.Pipelined = g.Pipelined()
		out = append(out, state)
	}
	return out
}
