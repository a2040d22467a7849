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
	limit := sr.o.Evictor.Limit().Bytes
	return limit > 0 && sr.StateMemory() > limit
}

// memoryFull reports whether the state exceeds its limit and eviction cannot help.
func (sr *StatusReporter) memoryFull() bool { return sr.OverMemory() && !sr.o.Evictor.CanEvict() }

// outOfMemory returns the problem for memoryFull, if that holds.
func (sr *StatusReporter) outOfMemory() []wire.Problem {
	if !sr.memoryFull() {
		return nil
	}
	limit := sr.o.Evictor.Limit()
	source, remedy := "of --max-memory", ""
	if limit.Derived {
		source, remedy = "that its container has room for", " or the container gets more memory"
		if sr.o.Evictor.Policy() != eviction.NoEviction {
			remedy += "; eviction needs a size for --max-memory"
		}
	}
	return []wire.Problem{{
		Kind: wire.ProblemMemoryFull, Limit: limit.Bytes, Derived: limit.Derived, MissingBytes: max(sr.StateMemory()-limit.Bytes, 0),
		Text: fmt.Sprintf("its memory is full: keys and values take more than the %d MiB %s, "+
			"so that writes get -OOM until some are deleted%s", limit.Bytes>>20, source, remedy),
	}}
}
