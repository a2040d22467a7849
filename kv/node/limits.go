package node

import (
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
)

// systemMemory is the memory of the process's container, or else of its machine; 0: unknown.
var systemMemory = sync.OnceValue(memory.Available)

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
