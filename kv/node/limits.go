package node

import (
	"cmp"
	"sync"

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

// systemMemory is the memory of the process's container, or else of its machine; 0: unknown.
var systemMemory = sync.OnceValue(memory.Available)

// clientMemory returns the budget for the memory of all clients, in bytes. It does not change while the node runs.
func (n *Node) clientMemory() int64 {
	c := &n.config
	return cmp.Or(c.ClientMemory, defaultClientMemory(c.MaxMemory, systemMemory(), c.MaxValue))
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
	return max(budget, MinClientMemory, 4*int64(maxValue))
}

// commandLimits returns how much data the commands of a log entry may create now, and how large a reply may be.
func (n *Node) commandLimits() execute.Usage {
	return limitsFor(n.reloadable().MaxMemory, systemMemory(), eviction.Memory(n.cluster), n.evictor.TrackAccess.Load())
}

// limitsFor derives the limits from --max-memory or, without it, from two thirds of the system's memory. evicts says
// that an eviction policy is active.
func limitsFor(maxMemory, system, used int64, evicts bool) execute.Usage {
	limits := execute.Usage{Data: agreed.DefaultBudget + BudgetGrowth*used, Reply: agreed.MaxReplySize}
	switch {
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
