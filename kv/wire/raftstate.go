package wire

// RaftState is the state of a replica in the terms of the Raft paper.
type RaftState struct {
	Role     string `json:"role"` // RoleLeader also if the replica cannot commit
	Term     uint64 `json:"term"`
	Vote     string `json:"vote,omitempty"`   // the node for which it has voted in Term
	Leader   string `json:"leader,omitempty"` // as far as it knows
	Commit   uint64 `json:"commit"`
	First    uint64 `json:"first"`     // the oldest index in its log; Last+1 if the log is empty
	Last     uint64 `json:"last"`      // the newest index in its log or snapshot
	LastTerm uint64 `json:"last_term"` // of that entry
	Snapshot uint64 `json:"snapshot"`  // the last index that its newest snapshot covers
}
