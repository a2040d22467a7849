package node

import (
	"cmp"

	"raftkv/kv/cluster/eviction"
	"raftkv/kv/platform/memory"
	"raftkv/kv/redis/execute"
	"raftkv/kv/replication/group"
	"raftkv/shard/agreed"
)

const (
	// BudgetGrowth is the multiple of the state's size that an entry may create without --max-memory, in addition to
	// agreed.DefaultBudget. Sorting needs that multiple of the memory of small elements.
	BudgetGrowth = 8
	// MinReplyLimit is the memory that a reply may take on any node, in bytes.
	MinReplyLimit = 64 << 20
	// MinCommandLimit is the lowest Config.MaxCommand. The batches of a restore must fit.
	MinCommandLimit = 4 << 20
	// MinClientMemory is the lowest budget for clients, in bytes.
	MinClientMemory = 16 << 20
)

// SetMemory tells a running node that its share of memory has changed.
func (n *Node) SetMemory(share memory.Share) {
	n.resized.Store(&share)
	n.logDerivedLimit(n.reloadable().MemoryPolicy)
}

func (n *Node) memoryShare() memory.Share {
	if share := n.resized.Load(); share != nil {
		return *share
	}
	return n.config.Memory
}

// memoryLimit returns the limit for keys and values that is in effect.
func (n *Node) memoryLimit() eviction.Limit {
	given, share := n.reloadable().MaxMemory, n.memoryShare()
	if given > 0 || !share.Enforced || !n.reloadable().DeriveMaxMemory {
		return eviction.Limit{Bytes: given}
	}
	return eviction.Limit{Bytes: derivedLimit(share.Bytes, n.clientMemory()), Derived: true}
}

// baseMemory is what a node takes without data and clients: 40 MiB of its own, the log caches of three groups, and the least garbage.
const baseMemory = 80 << 20

// derivedLimit returns how much data fits into share bytes beside a budget for clients, who cause up to twice that budget with
// their garbage. Data takes six fifths of its limit in the stores (eviction.Evictor.Headroom), and one and a half times with
// garbage and snapshots. In a large share that margin includes baseMemory; a small one must reserve it.
func derivedLimit(share, clients int64) int64 {
	rest := share - 2*clients
	// A node that refuses every write is of no use, and 0 would mean no limit.
	return max(min(rest/3*2, (rest-baseMemory)/6*5), share/8, 1<<20)
}

// logDerivedLimit logs a limit that no setting shows.
func (n *Node) logDerivedLimit(policy string) {
	limit := n.memoryLimit()
	if !limit.Derived {
		return
	}
	n.log.Info("the limit for keys and values follows the container's memory limit; --max-memory sets another, or 0 for none",
		"topic", "node", "max_memory", limit.Bytes, "memory_share", n.memoryShare().Bytes, "client_memory", n.clientMemory())
	if policy != string(eviction.NoEviction) {
		n.log.Warn("--max-memory-policy evicts nothing unless --max-memory is a size: when memory is full, writes get -OOM",
			"topic", "node", "max_memory_policy", policy)
	}
}

// clientMemory returns the budget for the memory of all clients, in bytes. It does not change while the node runs.
func (n *Node) clientMemory() int64 {
	c := &n.config
	return cmp.Or(c.ClientMemory, defaultClientMemory(c.MaxMemory, c.Memory.Bytes, c.MaxValue))
}

// defaultClientMemory is an eighth of the node's memory: of one and a half times --max-memory, or else of the system's.
// A small --max-memory does not lower it below 64 MiB, but a small system does, because there the memory does not exist.
func defaultClientMemory(maxMemory, system int64, maxValue int) int64 {
	const usualMin, usualMax = 64 << 20, 256 << 20
	budget := int64(usualMax)
	if maxMemory > 0 {
		budget = min(budget, max(maxMemory/16*3, usualMin))
	}
	if system > 0 {
		budget = min(budget, system/8)
	}
	if budget < usualMin {
		return max(budget, MinClientMemory)
	}
	return max(budget, 4*int64(maxValue))
}

// commandLimits returns how much data the commands of a log entry may create now, and how large a reply may be.
func (n *Node) commandLimits() execute.Usage {
	return limitsFor(n.memoryLimit(), n.memoryShare().Bytes, eviction.Memory(n.cluster), n.evictor.TrackAccess.Load())
}

// limitsFor derives the limits from the limit for keys and values or, without one, from two thirds of the system's memory.
// evicts says that an eviction policy is selected.
func limitsFor(limit eviction.Limit, system, used int64, evicts bool) execute.Usage {
	maxMemory := limit.Bytes
	limits := execute.Usage{Data: agreed.DefaultBudget + BudgetGrowth*used, Reply: agreed.MaxReplySize}
	switch {
	case limit.Derived:
		limits.Data = min(limits.Data, maxMemory-used)
	case maxMemory > 0 && evicts:
		limits.Data = max(maxMemory-used, maxMemory/8)
	case maxMemory > 0:
		limits.Data = maxMemory - used
	case system > 0:
		maxMemory = system / 3 * 2
		limits.Data = min(limits.Data, maxMemory-used)
	}
	if maxMemory > 0 {
		limits.Reply = min(max(maxMemory/4, MinReplyLimit), limits.Reply)
	}
	limits.Data = max(limits.Data, group.MaxEntryWeight)
	return limits
}
