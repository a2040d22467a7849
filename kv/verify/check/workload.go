package check

import (
	"math/rand/v2"
	"path"
	"slices"
	"strings"

	"raftkv/kv/platform/spelling"
	"raftkv/kv/verify/history"
	"raftkv/shard/agreed"
)

// Workload is a sort of operations.
type Workload string

// The workloads.
const (
	Registers    Workload = "register" // SET and DEL
	Swaps        Workload = "cas"      // SET IFEQ
	Increments   Workload = "counter"  // INCR
	Appends      Workload = "append"   // APPEND of tokens that nobody else appends
	Transactions Workload = "exec"     // MULTI, INCR, SET, GET, EXEC
	Deadlines    Workload = "expiry"   // SET PX
	Sessions     Workload = "session"  // SET, INCR and APPEND by RAFTKV.ONCE, again until there is an answer
	Proxied      Workload = "http"     // PUT and GET at any node, which has the leader execute them
	Followers    Workload = "follower" // reads of any node, after READONLY, by half of the clients
	Versions     Workload = "version"  // SET IFVERSION, in the version that was read last
	Locks        Workload = "lock"     // writes of those who hold a lock, beside those of others
	Watched      Workload = "watch"    // a watch of all keys, which must hear of each change
	Lists        Workload = "list"     // RPUSH, LPOP and LRANGE
	Hashes       Workload = "hash"     // HINCRBY and HGET
	Sets         Workload = "set"      // SADD, SMEMBERS and DEL
	SortedSets   Workload = "zset"     // ZINCRBY and ZSCORE
	Streams      Workload = "stream"   // XADD, XREADGROUP, XACK, XTRIM and XINFO
	Queues       Workload = "jobs"     // producers and workers, on lists and sorted sets

	Optimistic    Workload = "optimistic" // WATCH, MULTI and scripts on small and large collections
	Ordering      Workload = "order"      // pipelines of writes on connections that outlast UNCERTAIN
	Disconnecting Workload = "disconnect" // clients that disconnect while they are blocked

	ListAppend Workload = "list-append" // transactions that read and append to lists of several groups
	Bank       Workload = "bank"        // transfers between accounts of several groups, and reads of all
	Renames    Workload = "rename"      // RENAME of a token between two groups
)

// Workloads lists them.
var Workloads = []Workload{
	Registers, Swaps, Increments, Appends, Transactions, Deadlines, Sessions, Proxied, Followers, Versions, Locks, Watched,
	Lists, Hashes, Sets, SortedSets, Streams, Queues, Optimistic, Ordering, Disconnecting, ListAppend, Bank, Renames,
}

// standalone tells whether the workload needs standalone ports.
func (w Workload) standalone() bool { return w == Optimistic || w == Ordering || w == Disconnecting }

// transactional reports whether the workload combines keys of several groups, where the cluster allows that.
func (w Workload) transactional() bool { return w == ListAppend || w == Bank || w == Renames }

// ownConnections reports whether the workload's clients are of type standaloneClient.
func (w Workload) ownConnections() bool { return w.standalone() || w.transactional() }

// level is the feature level that a cluster needs for the workload; 0: any.
func (w Workload) level() int {
	if w == Streams {
		return agreed.StreamsLevel
	}
	if slices.Contains([]Workload{Lists, Hashes, Sets, SortedSets, Queues}, w) || w.ownConnections() {
		return agreed.CollectionsLevel
	}
	return 0
}

// ParseWorkloads reads a list such as "register,cas"; "all" is a list, too.
func ParseWorkloads(words []string) ([]Workload, error) {
	var out []Workload
	for _, word := range words {
		switch {
		case word == "all":
			out = append(out, Workloads...)
		case slices.Contains(Workloads, Workload(word)):
			out = append(out, Workload(word))
		default:
			return nil, spelling.Unknown("workload", word, strings.Split("all, "+WorkloadNames(), ", "))
		}
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}

// WorkloadNames lists the workloads for a person.
func WorkloadNames() string {
	var out []string
	for _, w := range Workloads {
		out = append(out, string(w))
	}
	return strings.Join(out, ", ")
}

// write is a command, or a transaction, that changes keys; one is a read that only
// its workload needs.
type write struct {
	workload Workload
	weight   int
	once     bool // in a session
	proxied  bool // by HTTP
	steps    func(c *client, t *tag, value string) []history.Step
}

var writes = []write{
	{Registers, 20, false, false, set},
	{Registers, 4, false, false, func(_ *client, t *tag, _ string) []history.Step {
		return []history.Step{{Kind: history.Delete, Key: t.register()}}
	}},
	{Swaps, 2, false, false, set}, // a swap needs an existing key
	{Swaps, 16, false, false, func(c *client, t *tag, value string) []history.Step {
		return []history.Step{{Kind: history.Swap, Key: t.register(), Old: c.last[t.register()], Value: value}}
	}},
	{Versions, 4, false, false, set},
	{Versions, 8, false, false, readVersion},
	{Versions, 16, false, false, func(c *client, t *tag, value string) []history.Step {
		key := t.register()
		if c.versions[key] == 0 {
			return readVersion(c, t, value)
		}
		return []history.Step{{Kind: history.Swap, Key: key, Old: c.last[key], Version: c.versions[key], Value: value}}
	}},
	{Increments, 8, false, false, increment},
	{Transactions, 10, false, false, func(_ *client, t *tag, value string) []history.Step {
		return []history.Step{{Kind: history.Incr, Key: t.counter()}, {Kind: history.Set, Key: t.stamp(), Value: value}, {Kind: history.Get, Key: t.counter()}}
	}},
	{Appends, 5, false, false, appendToken},
	{Deadlines, 12, false, false, readLease},
	{Deadlines, 14, false, false, func(c *client, t *tag, value string) []history.Step {
		if t.leases.Add(1) > maxLeases {
			return readLease(c, t, value)
		}
		return []history.Step{{Kind: history.Set, Key: t.lease(), Value: value, TTL: 100 + c.rnd.Int64N(1500)}}
	}},
	{Proxied, 8, false, true, set},
	{Lists, 5, false, false, func(_ *client, t *tag, value string) []history.Step {
		return []history.Step{{Kind: history.Append, Key: t.queue(), Value: value}}
	}},
	{Lists, 5, false, false, func(_ *client, t *tag, _ string) []history.Step {
		return []history.Step{{Kind: history.Pop, Key: t.queue()}}
	}},
	{Hashes, 5, false, false, func(_ *client, t *tag, _ string) []history.Step {
		return []history.Step{{Kind: history.Incr, Key: t.fields()}}
	}},
	{Sets, 5, false, false, func(_ *client, t *tag, value string) []history.Step {
		return []history.Step{{Kind: history.Append, Key: t.members(), Value: value}}
	}},
	{Sets, 1, false, false, func(_ *client, t *tag, _ string) []history.Step {
		return []history.Step{{Kind: history.Delete, Key: t.members()}}
	}},
	{SortedSets, 5, false, false, func(_ *client, t *tag, _ string) []history.Step {
		return []history.Step{{Kind: history.Incr, Key: t.scores()}}
	}},
	{Streams, 12, false, false, func(c *client, t *tag, value string) []history.Step {
		return c.consumer.Next(t.stream(), value, c.rnd.IntN(100))
	}},
	{Sessions, 8, true, false, set},
	{Sessions, 14, true, false, increment},
	{Sessions, 5, true, false, appendToken},
}

func set(_ *client, t *tag, value string) []history.Step {
	return []history.Step{{Kind: history.Set, Key: t.register(), Value: value}}
}

func increment(_ *client, t *tag, _ string) []history.Step {
	return []history.Step{{Kind: history.Incr, Key: t.counter()}}
}

func appendToken(_ *client, t *tag, value string) []history.Step {
	s := history.Step{Kind: history.Append, Key: t.list(), Value: value}
	t.tokens.Add(1)
	return []history.Step{s}
}

func readVersion(_ *client, t *tag, _ string) []history.Step {
	return []history.Step{{Kind: history.Get, Key: t.register(), Versioned: true}}
}

func readLease(_ *client, t *tag, _ string) []history.Step {
	return []history.Step{{Kind: history.Get, Key: t.lease()}}
}

// look is a key to read, and whose keys it is among.
type look struct {
	weight    int
	workloads []Workload
	key       func(*tag) string
}

var looks = []look{
	{3, []Workload{Registers, Swaps, Versions, Sessions, Proxied}, (*tag).register},
	{2, []Workload{Increments, Transactions, Sessions}, (*tag).counter},
	{1, []Workload{Appends, Sessions}, (*tag).list},
	{1, []Workload{Transactions}, (*tag).stamp},
	{1, []Workload{Deadlines}, (*tag).lease},
	{1, []Workload{Lists}, (*tag).queue},
	{1, []Workload{Hashes}, (*tag).fields},
	{1, []Workload{Sets}, (*tag).members},
	{1, []Workload{SortedSets}, (*tag).scores},
	{1, []Workload{Streams}, (*tag).stream},
}

// mix is what the clients of a run do.
type mix struct {
	writes []write
	looks  []look
	roam   bool // half of the clients read from any node
	proxy  bool // a fourth of the other reads goes by HTTP
	locks  bool // there are holders, too
	watch  bool
	jobs   bool // there are producers and workers; without writes, nobody else

	standalone []Workload // that have clients of their own, likewise
}

// newMix makes the mix of some workloads. Those that need others' writes come with some.
func newMix(workloads []Workload) mix {
	has := func(w Workload) bool { return slices.Contains(workloads, w) }
	m := mix{roam: has(Followers), proxy: has(Proxied), locks: has(Locks), watch: has(Watched), jobs: has(Queues)}
	m.standalone = slices.DeleteFunc(slices.Clone(workloads), func(w Workload) bool { return !w.ownConnections() })
	if !slices.ContainsFunc(workloads, func(w Workload) bool { return w != Queues && !w.ownConnections() }) {
		return m
	}
	if !slices.ContainsFunc(writes, func(w write) bool { return has(w.workload) }) {
		workloads = []Workload{Increments, Appends}
		if m.roam {
			workloads = []Workload{Registers}
		}
	}
	if m.watch && !slices.ContainsFunc([]Workload{Increments, Appends, Transactions, Sessions, Locks}, has) {
		workloads = append(slices.Clone(workloads), Increments) // the watch judges only keys that grow
	}
	for _, w := range writes {
		if slices.Contains(workloads, w.workload) {
			m.writes = append(m.writes, w)
		}
	}
	for _, l := range looks {
		if slices.ContainsFunc(l.workloads, func(w Workload) bool { return slices.Contains(workloads, w) }) {
			m.looks = append(m.looks, l)
		}
	}
	return m
}

func (m *mix) transactional() bool { return slices.ContainsFunc(m.standalone, Workload.transactional) }

// lacks tells whether a key is a collection that nobody uses. The cluster may not know its type.
func (m *mix) lacks(t *tag, key string) bool {
	return path.Ext(key) != "" && !slices.ContainsFunc(m.looks, func(l look) bool { return l.key(t) == key })
}

// draw chooses by weight.
func draw[T any](rnd *rand.Rand, from []T, weight func(*T) int) *T {
	total := 0
	for i := range from {
		total += weight(&from[i])
	}
	n := rnd.IntN(total)
	for i := range from {
		if n -= weight(&from[i]); n < 0 {
			return &from[i]
		}
	}
	panic("weights do not add up")
}
