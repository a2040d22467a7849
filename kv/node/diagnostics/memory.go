package diagnostics

import (
	"fmt"

	"raftkv/kv/cluster/eviction"
	"raftkv/kv/wire"
)

// StateMemory returns how many bytes the groups' states take, by estimate.
func (sr *StatusReporter) StateMemory() int64 { return eviction.Memory(sr.cluster) }

// OverMemory reports whether the state exceeds its limit. Clients may then only delete, until memory is freed.
func (sr *StatusReporter) OverMemory() bool {
	limit := sr.o.MaxMemory()
	return limit > 0 && sr.StateMemory() > limit
}

// memoryFull reports whether the state exceeds its limit and eviction cannot help.
func (sr *StatusReporter) memoryFull() bool { return sr.OverMemory() && !sr.o.Evictor.CanEvict() }

// outOfMemory returns the problem for memoryFull, if that holds.
func (sr *StatusReporter) outOfMemory() []wire.Problem {
	if !sr.memoryFull() {
		return nil
	}
	limit := sr.o.MaxMemory()
	return []wire.Problem{{Kind: wire.ProblemMemoryFull, Limit: limit, MissingBytes: max(sr.StateMemory()-limit, 0),
		Text: fmt.Sprintf("its memory is full: keys and values take more than the %d MiB of --max-memory, "+
			"so that writes get -OOM until some are deleted", limit>>20)}}
}
