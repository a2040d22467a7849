package clusterinfo

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/stats"
	"raftkv/kv/frontend/tracking"
	"raftkv/kv/redis/database"
)

// Info is what the node itself knows, for INFO.
type Info struct {
	Memory       int64 // bytes of the process, resident
	StateMemory  int64 // estimated bytes of keys and sessions
	MaxMemory    int64
	MemoryPolicy string // which keys go when memory is full
	Evicted      int64  // keys, since the start
	Keys         int64  // of all databases
	Databases    [database.Count]struct{ Keys, Expires int }
	Expired      int64  // keys, since the start, while this node led their groups
	Unsaved      uint64 // entries of logs that no snapshot has
	LastSave     int64  // Unix time in s of the newest snapshot
	Saving       bool
	Fields       []Field // raftkv's own section
}

// Field is a line of INFO.
type Field struct{ Name, Value string }

// Source is what INFO tells of.
type Source struct {
	Node                     Info
	Topology                 Topology
	Stats                    *stats.Stats
	Recent                   *stats.Steps
	Tracking                 *tracking.Table
	Hub                      *pubsub.Hub
	Version                  string // of raftkv
	Port                     string // as clients know it
	Start                    time.Time
	Clients                  int
	Awaited, AwaitedByGroups int   // keys that clients wait for
	Blocked                  int64 // clients that wait, for an element or the end of a pause
	Scripts                  int   // compiled here
	MaxClients               int64
	ClientMemory             budget.Usage
}

// RedisVersion is the version that clients see. From 7.4 libraries infer support for hash field expiry and client-side
// caching, which raftkv has; 8 would promise too much.
const RedisVersion = "7.4.0"

// sections in the order in which INFO prints them.
var sections = []struct {
	name  string
	write func(s *Source, line func(name string, value any))
}{
	{"server", (*Source).server},
	{"clients", (*Source).clients},
	{"memory", (*Source).memory},
	{"persistence", (*Source).persistence},
	{"stats", (*Source).stats},
	{"replication", func(s *Source, line func(string, any)) { s.Topology.Replication(line) }},
	{"cpu", (*Source).processor},
	{"commandstats", (*Source).commands},
	{"latencystats", (*Source).latencies},
	{"errorstats", (*Source).errors},
	{"cluster", func(s *Source, line func(string, any)) { line("cluster_enabled", s.Topology.clusterEnabled()) }},
	{"keyspace", (*Source).keyspace},
	{"raftkv", (*Source).raftkv},
}

// Answer answers INFO.
func (s *Source) Answer(a [][]byte) kv.Reply {
	var b strings.Builder
	for _, section := range sections {
		if !Wants(a, section.name) {
			continue
		}
		if s.Topology.Sentinel && !slices.Contains([]string{"server", "clients", "stats", "cpu", "raftkv"}, section.name) {
			continue
		}
		if b.Len() > 0 {
			b.WriteString("\r\n")
		}
		fmt.Fprintf(&b, "# %s\r\n", strings.ToUpper(section.name[:1])+section.name[1:])
		section.write(s, func(name string, value any) { fmt.Fprintf(&b, "%s:%v\r\n", name, value) })
	}
	return kv.Reply{Kind: kv.Verbatim, Str: []byte(b.String())}
}

// Wants reports whether the arguments of INFO ask for a section.
func Wants(a [][]byte, section string) bool {
	named := func(name string) bool {
		return slices.ContainsFunc(a[1:], func(arg []byte) bool { return strings.EqualFold(string(arg), name) })
	}
	usual := section != "commandstats" && section != "latencystats"
	return named(section) || named("all") || named("everything") || usual && (len(a) == 1 || named("default"))
}

func (s *Source) server(line func(string, any)) {
	up := time.Since(s.Start)
	line("redis_version", RedisVersion)
	line("redis_git_sha1", "00000000") // as of a release
	line("redis_mode", s.Topology.Mode())
	line("raftkv_version", s.Version)
	line("os", runtime.GOOS+" "+runtime.GOARCH)
	line("arch_bits", 64)
	line("process_id", os.Getpid())
	line("run_id", NodeID(s.Topology.Self))
	line("tcp_port", s.Port)
	line("uptime_in_seconds", int(up.Seconds()))
	line("uptime_in_days", int(up.Hours()/24))
}

func (s *Source) clients(line func(string, any)) {
	line("connected_clients", s.Clients)
	line("maxclients", s.MaxClients)
	line("blocked_clients", s.Blocked)
	line("total_blocking_keys", s.Awaited)
	line("total_blocking_keys_on_nokey", s.AwaitedByGroups)
	keys, clients := s.Tracking.Size()
	line("tracking_clients", clients)
	line("tracking_total_keys", keys)
	line("tracking_total_items", s.Tracking.Items())
}

func (s *Source) memory(line func(string, any)) {
	line("used_memory", s.Node.Memory)
	line("used_memory_human", human(s.Node.Memory))
	line("used_memory_rss", s.Node.Memory)
	if peak := max(s.Node.Memory, peakMemory()); peak > 0 {
		line("used_memory_peak", peak)
		line("used_memory_peak_human", human(peak))
	}
	line("used_memory_dataset", s.Node.StateMemory)
	line("maxmemory", s.Node.MaxMemory)
	line("maxmemory_human", human(s.Node.MaxMemory))
	line("maxmemory_policy", s.Node.MemoryPolicy)
	line("mem_clients_normal", s.ClientMemory.Total())
	line("maxmemory_clients", s.ClientMemory.Limit)
	line("clients_waiting_for_memory", s.ClientMemory.Waiting)
	line("number_of_cached_scripts", s.Scripts)
	line("lazyfree_pending_objects", 0) // what is deleted is gone
}

func human(n int64) string {
	switch f := float64(n); {
	case n >= 1<<30:
		return fmt.Sprintf("%.2fG", f/(1<<30))
	case n >= 1<<20:
		return fmt.Sprintf("%.2fM", f/(1<<20))
	case n >= 1<<10:
		return fmt.Sprintf("%.2fK", f/(1<<10))
	}
	return fmt.Sprintf("%dB", n)
}

func (s *Source) persistence(line func(string, any)) {
	saving := 0
	if s.Node.Saving {
		saving = 1
	}
	line("loading", 0)
	line("rdb_bgsave_in_progress", saving)
	line("rdb_changes_since_last_save", s.Node.Unsaved)
	line("rdb_last_save_time", s.Node.LastSave)
	line("rdb_last_bgsave_status", "ok")
	line("aof_enabled", 1)
	line("aof_last_write_status", "ok")
}

// stats omits the counters that raftkv lacks, because a zero would be misleading.
func (s *Source) stats(line func(string, any)) {
	counts := s.Stats
	line("total_connections_received", counts.Accepted.Lately())
	line("rejected_connections", counts.Rejected.Lately())
	line("total_commands_processed", counts.Commands.Lately())
	line("total_net_input_bytes", counts.BytesIn.Lately())
	line("total_net_output_bytes", counts.BytesOut.Lately())
	line("instantaneous_ops_per_sec", s.operationsPerSecond())
	line("expired_keys", s.Node.Expired-counts.Expired.Load())
	line("evicted_keys", s.Node.Evicted-counts.Evicted.Load())
	line("keyspace_hits", counts.Found.Lately())
	line("keyspace_misses", counts.Missing.Lately())
	line("pubsub_channels", s.Hub.Size(pubsub.Channels))
	line("pubsub_patterns", s.Hub.Size(pubsub.Patterns))
	line("pubsubshard_channels", s.Hub.Size(pubsub.ShardChannels))
	_, failed := counts.Errors.All()
	line("migrate_cached_sockets", 0) // there is no MIGRATE
	line("total_error_replies", failed)
}

func (s *Source) keyspace(line func(string, any)) {
	for i, db := range s.Node.Databases {
		if db.Keys > 0 {
			line("db"+strconv.Itoa(i), fmt.Sprintf("keys=%d,expires=%d,avg_ttl=0", db.Keys, db.Expires))
		}
	}
}

func (s *Source) raftkv(line func(string, any)) {
	for _, f := range s.Node.Fields {
		line(f.Name, f.Value)
	}
}
