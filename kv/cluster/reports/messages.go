package reports

import (
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// Report is what a node says of itself.
type Report struct {
	Node  string            `json:"node"`
	Leads map[uint32]uint64 `json:"leads"`          // the groups that it leads -> term
	Seen  uint64            `json:"seen"`           // version of the bulletin that it has
	Load  map[uint32][]byte `json:"load,omitempty"` // of the groups that it leads and knows it of, see Gauge
	Told  uint64            `json:"told"`           // number of the last event that it has
	// KeyBytes is the mean memory of a key in each group of Load.
	KeyBytes map[uint32]int64 `json:"key_bytes,omitempty"`
	// MoveBudget is eviction.Evictor.MoveBudget.
	MoveBudget *int64 `json:"move_budget,omitempty"`
	// GrowthBudget is eviction.Evictor.GrowthBudget.
	GrowthBudget *int64      `json:"growth_budget,omitempty"`
	Clients      *ClientLoad `json:"clients,omitempty"`
	// Moves are the migrations that it carries out, by epoch.
	Moves map[uint64]Move `json:"moves,omitempty"`
	// Faults began or ended on the node, and it does not know that it was heard.
	Faults []faultinject.Event `json:"faults,omitempty"`
	// Replica is where clients read from it as from a replica; empty: nowhere.
	Replica string `json:"replica,omitempty"`
	// Standalone is the address of its standalone port, or empty.
	Standalone string `json:"standalone,omitempty"`
	// Sentinel is the address of its port that is only a Sentinel, or empty.
	Sentinel string `json:"sentinel,omitempty"`
	// SentinelInUse says that a client has asked some node for the Sentinel master.
	SentinelInUse bool `json:"sentinel_in_use,omitempty"`
	// FollowsMaster is always set. Only a controller of 1.5.0 reads it.
	FollowsMaster bool `json:"follows_master,omitempty"`
	// Leaving says that the node is about to end, and should not lead anything.
	Leaving bool `json:"leaving,omitempty"`
	Health
	// Stalled has the ids of the learners that make no progress, for the groups that it leads.
	Stalled map[uint32][]string `json:"stalled,omitempty"`
	// Resigned has the former leaders that have just asked it to take their place, for the groups that it leads.
	Resigned map[uint32]Resignation `json:"resigned,omitempty"`
	// Tells is always set. Only a controller of 1.5.0 reads it.
	Tells bool `json:"tells,omitempty"`
	// Heard says how many ms ago it had word of the other nodes that it hears.
	Heard map[string]int64 `json:"heard,omitempty"`
	// Started is when the process began, Unix time in ms by its own clock.
	Started int64 `json:"started,omitempty"`
}

// Bulletin is what all nodes know of each other. It is replaced, never changed.
type Bulletin struct {
	Version uint64             `json:"version"`
	Leaders map[uint32]Leading `json:"leaders"` // by group
	Dead    []string           `json:"dead"`    // nodes that do not answer, sorted
	// Health has the last report of each node that is not healthy.
	Health map[string]Health `json:"health,omitempty"`
	// Replicas are the replica addresses of the nodes that have one.
	Replicas map[string]string `json:"replicas,omitempty"`
	// Standalone are the standalone addresses of the nodes that have one.
	Standalone map[string]string `json:"standalone,omitempty"`
	// Sentinels are the addresses of the nodes that have a port which is only a Sentinel.
	Sentinels map[string]string `json:"sentinels,omitempty"`
	// Master is the Sentinel master of a divided cluster, and Avoid are the nodes that Sentinel clients should leave: see
	// master.go.
	Master string   `json:"master,omitempty"`
	Avoid  []string `json:"avoid,omitempty"`
	// SentinelInUse is set once any report has had it.
	SentinelInUse bool `json:"sentinel_in_use,omitempty"`
	// Leaving tells whether a node was about to end when it was heard last, of those that would tell.
	Leaving map[string]bool `json:"leaving,omitempty"`
	// Events are those that the reporter does not have yet.
	Events []wire.Event `json:"events,omitempty"`
}

// Term returns the term of the controller that has made the bulletin.
func (b *Bulletin) Term() uint64 { return b.Version >> 32 }

// Leading says who leads a group.
type Leading struct {
	Node string `json:"node"`
	Term uint64 `json:"term"`
}

// Resignation says why the leader of a term could not do its work.
type Resignation struct {
	Term   uint64 `json:"term"`
	Reason string `json:"reason"`
}
