package node

import (
	"cmp"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/eventlog"
	"raftkv/kv/replication/group"
	"raftkv/kv/replication/raftlog"
	"raftkv/shard"
)

// groupConfig is what a replica on this node runs with.
func (n *Node) groupConfig(id uint32, replica string, founders []raft.Server) group.Config {
	m := n.metrics.Group(id)
	applied := func(commands, bytes int, took time.Duration) {
		n.evictor.Check()
		m.Applied(commands, bytes, took)
	}
	logger := n.log.With(eventlog.KeyGroup, id)
	server := raft.ServerID(replica)
	stored := func(entries, bytes int, took time.Duration) {
		n.health.ObserveWrite(took)
		m.LogStored(entries, bytes, took)
	}
	config := group.Config{
		ID: id, Cluster: n.folder.Cluster(), Node: n.config.ID, Replica: server, Dir: n.folder.Group(id),
		Timing:    group.Timings[n.config.Profile],
		Transport: n.cluster.Transport.Group(id, server),
		Sender:    n.cluster.Senders.Of(id),
		Log: raftlog.Options{
			Store: n.config.LogStore, MinFree: n.config.MinFree, HangTimeout: n.config.HangTimeout,
			Faults: n.diskFaults(id), Logger: eventlog.Hclog(logger, eventlog.TopicStore), Stored: stored, Flushed: m.LogSynced,
		},
		Founders:     founders,
		ReplayBudget: max(cmp.Or(n.config.ReplayBudget, DefaultReplayBudget), 0),
		SoftBudget:   n.config.ReplayBudget == 0,
		Fatal:        n.fail,
		Poisoned:     func(entry *raft.Log, deaths int) { n.reportPoison(id, entry, deaths) },
		Diverged:     n.nudge,
		Now:          n.time.Now,
		Latest:       n.time.Latest,
		Scripted:     n.faults.Scripted,
		NodeLoading:  func() bool { return !n.loaded.Load() },
		Hurry:        n.hurry.begin,
		LeaderChanged: func(serving bool) {
			if serving && id == shard.Controller {
				n.ledAt.Store(n.now().UnixMilli())
			}
			if !serving {
				n.subscriptions.Tracking.InvalidateSlots(n.routes.SlotsOf(id)) // another node may change them now
			}
			n.routes.Leads(id, serving)
			n.reportNow()
			n.nudge()
			n.routes.NotifyChanged()
		},
		GateChanged: func() {
			n.slotChecker.GateChanged()
			n.routes.NotifyChanged()
		},
		MapChanged: n.nudge,
		Observe: group.Observer{
			Proposed: m.Proposed, Applied: applied, Snapshot: m.Snapshot, ReadRound: m.ReadRound,
			Restored: m.Restored, Replayed: m.Replayed, Leadership: m.Leadership,
		},
		Trace:   n.trace,
		Logger:  n.log,
		RaftLog: eventlog.Hclog(logger, eventlog.TopicReplication),
	}
	config.SealableOnDisk = n.sealableOnDisk
	if id != shard.Controller { // it has no keys
		config.History, config.Watched = n.config.History, n.subscriptions.KeysChanged
		config.Limits = n.commandLimits
		config.Headroom, config.FreeMemory = &n.evictor.Headroom, n.evictor.FreeMemory
		config.Live, config.NotesUse, config.Room = n.subscriptions.Observer(id), &n.evictor.TrackAccess, n.evictor.WaitForRoom
	}
	n.faults.BreakRules(&config)
	return config
}

// sealableOnDisk implements group.Config.SealableOnDisk. It assumes that all nodes share this disk, as in a local cluster, and have
// logs like this one's. Too high an estimate only shrinks the reserve for ticks; too low a one would keep writes refused.
func (n *Node) sealableOnDisk() (bytes uint64) {
	for _, g := range n.cluster.Groups() {
		bytes += g.SealableBytes()
	}
	return bytes * uint64(max(len(n.cluster.Map().Nodes), 1))
}
