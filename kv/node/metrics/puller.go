package metrics

import (
	"cmp"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"raftkv/kv/frontend/budget"
	"raftkv/kv/wire"
)

// Descriptions of what is pulled.
var (
	descRole      = desc("raft_leader", "1 if this replica leads the group and may serve.", "group")
	descState     = desc("raft_role", "Always 1; the label is the replica's role in raft.", "group", "role")
	descLed       = desc("raft_leader_known", "1 if this replica leads the group, or hears its leader.", "group")
	descLevel     = desc("feature_level", "The group's feature level.", "group")
	descLevelLag  = desc("feature_levels_behind", "Feature levels that this program knows and the group has not reached.", "group")
	descTerm      = desc("raft_term", "The replica's term.", "group")
	descCommit    = desc("raft_commit_index", "Last index known to be committed.", "group")
	descApplied   = desc("raft_applied_index", "Last index applied to the state.", "group")
	descLast      = desc("raft_last_index", "Last index in the log.", "group")
	descMatch     = desc("raft_peer_match_index", "On the leader: last index known to be in another replica's log.", "group", "peer")
	descSnapIndex = desc("snapshot_index", "Index of the newest snapshot; 0 without a snapshot.", "group")
	descSnapTime  = desc("snapshot_timestamp_seconds", "When the newest snapshot was finished, Unix time; 0 without a snapshot.", "group")
	descKeys      = desc("keys", "Keys in the state.", "group")
	descStateLen  = desc("state_bytes", "Estimated memory of keys, values and sessions.", "group")
	descSessions  = desc("sessions", "Sessions that are remembered for exactly-once writes.", "group")
	descLogLen    = desc("log_disk_bytes", "Size of the log on disk.", "group")
	descWaiting   = desc("proposer_waiting", "Proposals that wait for their entry.", "group")
	descWaitLen   = desc("proposer_waiting_bytes", "Bytes of the proposals that wait for their entry.", "group")
	descPipelined = desc("pipelined_total", "Batches that left while an earlier one was in flight (entry, forward, read), "+
		"and appends that shared an fsync (merged_append) or followed an unsynced entry (unsynced).", "group", "kind")
	descLocked = desc("transaction_locked_seconds", "Age of the locks of a transaction across groups; 0: none.", "group")

	descTransactions = desc("transactions_total", "Work as coordinator of transactions across groups, by event: job (a command, "+
		"MULTI or script), commit (of a batch), conflict, abort, recovery.", "event")
	descCommands = desc("commands_total", "Commands of clients, by outcome: ok, error (no change), moved, uncertain.", "command", "outcome")
	descLatency  = desc("command_seconds", "How long clients' pipelines took in the server, counted for each command.", "kind")

	descClients  = desc("clients_connected", "Open Redis connections.")
	descAccepted = desc("clients_accepted_total", "Redis connections accepted.")
	descRejected = desc("clients_rejected_total", "Redis connections refused because there were too many.")
	descIn       = desc("network_in_bytes_total", "Bytes read from Redis clients.")
	descOut      = desc("network_out_bytes_total", "Bytes written to Redis clients.")
	descProtocol = desc("protocol_errors_total", "Connections closed because of malformed input.")
	descSlow     = desc("slow_readers_total", "Connections closed because their client did not read, or stalled under overload.")

	descUnhealthy = desc("unhealthy", "1 while the node has the condition: disk_full, slow_disk, uncommitted (it leads without progress), "+
		"cut_link, unserved (it reaches no leader of a group), entries_lost (it has resigned for that) or stopping.", "condition")

	descClientMemory = desc("client_memory_bytes", "Memory that clients cause beyond their free allowance: input, replies, pushes, "+
		"or forwarded (replies for other nodes).", "kind")
	descClientLimit    = desc("client_memory_limit_bytes", "The budget for that memory: see --client-memory.")
	descClientsWaiting = desc("client_memory_waiting", "Clients that wait for a part of that budget.")

	descMemory   = desc("memory_state_bytes", "Estimated memory of all groups' states.")
	descLimit    = desc("memory_limit_bytes", "Bytes of state beyond which writes are refused; 0: no limit.")
	descDiskFree = desc("disk_free_bytes", "What the data folder's file system has left.")
	descRefuses  = desc("writes_refused", "1 while the node refuses clients' writes, for example because its disk or its memory is nearly full.")
	descDropped  = desc("log_lines_dropped_total", "Lines of the node log that were dropped to spare the data path.")
	descCertDays = desc("certificate_days_left", "Days until the node's certificate, or its CA's, ends; less than 0 afterwards. There only with TLS.")
)

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(prometheus.BuildFQName(namespace, "", name), help, labels, nil)
}

// puller asks the sources at each scrape.
type puller struct{ sources Sources }

var _ prometheus.Collector = (*puller)(nil)

// Describe announces every metric that Collect may send.
func (p *puller) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range append([]*prometheus.Desc{
		descRole, descState, descTerm, descCommit, descApplied, descLast, descMatch,
		descSnapIndex, descSnapTime, descKeys, descStateLen, descSessions, descLogLen, descWaiting, descWaitLen, descPipelined,
		descCommands, descLatency, descLocked, descTransactions, descLed, descLevel, descLevelLag, descUnhealthy,
		descClients, descAccepted, descRejected, descIn, descOut, descProtocol, descSlow,
		descClientMemory, descClientLimit, descClientsWaiting,
		descMemory, descLimit, descDiskFree, descRefuses, descDropped, descCertDays,
	}, clusterDescs...) {
		ch <- d
	}
}

// Collect asks all sources.
func (p *puller) Collect(ch chan<- prometheus.Metric) {
	s := &p.sources
	if s.Groups != nil {
		groups := s.Groups()
		for i := range groups {
			collectGroup(ch, &groups[i])
		}
		collectHeat(ch, groups)
	}
	if s.Cluster != nil {
		collectCluster(ch, s.Cluster())
	}
	if s.Conditions != nil {
		s.Conditions(func(c Condition) { sendFlag(ch, descUnhealthy, c.Holds, c.Name) })
	}
	if s.Commands != nil {
		s.Commands(func(command, outcome string, n uint64) {
			sendCounter(ch, descCommands, float64(n), command, outcome)
		})
	}
	if s.Transactions != nil {
		s.Transactions(func(event string, n uint64) { sendCounter(ch, descTransactions, float64(n), event) })
	}
	if s.Reads != nil {
		sendDistribution(ch, descLatency, s.Reads(), "read")
	}
	if s.Writes != nil {
		sendDistribution(ch, descLatency, s.Writes(), "write")
	}
	if s.Connections != nil {
		c := s.Connections()
		sendGauge(ch, descClients, float64(c.Open))
		sendCounter(ch, descAccepted, float64(c.Accepted))
		sendCounter(ch, descRejected, float64(c.Rejected))
		sendCounter(ch, descIn, float64(c.BytesIn))
		sendCounter(ch, descOut, float64(c.BytesOut))
		sendCounter(ch, descProtocol, float64(c.ProtocolErrors))
		sendCounter(ch, descSlow, float64(c.SlowReaders))
	}
	if s.Memory != nil {
		state, limit := s.Memory()
		sendGauge(ch, descMemory, float64(state))
		sendGauge(ch, descLimit, float64(limit))
	}
	if s.ClientMemory != nil {
		u := s.ClientMemory()
		for _, kind := range budget.Kinds {
			sendGauge(ch, descClientMemory, float64(u.Used[kind]), kind.String())
		}
		sendGauge(ch, descClientLimit, float64(u.Limit))
		sendGauge(ch, descClientsWaiting, float64(u.Waiting))
	}
	if s.DiskFree != nil {
		sendGauge(ch, descDiskFree, float64(s.DiskFree()))
	}
	if s.Refuses != nil {
		sendFlag(ch, descRefuses, s.Refuses())
	}
	if s.DroppedLogLines != nil {
		sendCounter(ch, descDropped, float64(s.DroppedLogLines()))
	}
	if s.CertificateDays != nil {
		if days, ok := s.CertificateDays(); ok {
			sendGauge(ch, descCertDays, float64(days))
		}
	}
}

func collectGroup(ch chan<- prometheus.Metric, g *GroupState) {
	id, r := g.label(), &g.Status
	sendFlag(ch, descRole, g.Serving, id)
	sendFlag(ch, descLed, g.KnowsLeader, id)
	sendGauge(ch, descLevel, float64(g.Level), id)
	sendGauge(ch, descLevelLag, float64(g.NewestLevel-g.Level), id)
	sendGauge(ch, descState, 1, id, g.role())
	sendGauge(ch, descTerm, float64(r.Term), id)
	sendGauge(ch, descCommit, float64(r.Commit), id)
	sendGauge(ch, descApplied, float64(r.Applied), id)
	sendGauge(ch, descLast, float64(r.Last), id)
	for peer, match := range g.Matches {
		sendGauge(ch, descMatch, float64(match), id, peer)
	}
	sendGauge(ch, descSnapIndex, float64(r.Snapshot.Index), id)
	sendGauge(ch, descSnapTime, float64(r.Snapshot.AtMS)/1e3, id)
	sendGauge(ch, descKeys, float64(r.Keys), id)
	sendGauge(ch, descStateLen, float64(r.Bytes), id)
	sendGauge(ch, descSessions, float64(g.Sessions), id)
	sendGauge(ch, descLogLen, float64(r.LogBytes), id)
	sendGauge(ch, descWaiting, float64(g.WaitingProposals), id)
	sendGauge(ch, descWaitLen, float64(g.WaitingBytes), id)
	for kind, n := range g.Pipelined {
		sendCounter(ch, descPipelined, float64(n), id, kind)
	}
	sendGauge(ch, descLocked, g.LockedFor.Seconds(), id)
}

// label is the value of the label group.
func (g *GroupState) label() string { return strconv.FormatUint(uint64(g.ID), 10) }

func (g *GroupState) role() string { return cmp.Or(g.Status.Role, wire.RoleUnknown) }

// The labels of a description and the values given here are both in this file,
// so a mismatch is a programming error that the first scrape of a test shows.

func sendGauge(ch chan<- prometheus.Metric, d *prometheus.Desc, v float64, labels ...string) {
	ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

func sendFlag(ch chan<- prometheus.Metric, d *prometheus.Desc, set bool, labels ...string) {
	value := 0.0
	if set {
		value = 1
	}
	sendGauge(ch, d, value, labels...)
}

func sendCounter(ch chan<- prometheus.Metric, d *prometheus.Desc, v float64, labels ...string) {
	ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, labels...)
}

func sendDistribution(ch chan<- prometheus.Metric, d *prometheus.Desc, v Distribution, labels ...string) {
	ch <- prometheus.MustNewConstHistogram(d, v.Count, v.Sum, v.Buckets, labels...)
}
