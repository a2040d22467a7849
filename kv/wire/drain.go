package wire

// Drained is what POST /v1/nodes/{id}/drain answers.
type Drained struct {
	Epoch   uint64 `json:"epoch"`   // of the map after it
	Changed bool   `json:"changed"` // false: it drained already
	// Copies is how many replicas groups have at most when the node is empty, if that is
	// fewer than now.
	Copies int `json:"copies,omitempty"`
}

// DrainStatus is what GET /v1/nodes/{id}/drain answers.
type DrainStatus struct {
	// Empty says that no group counts on the node, so it may be stopped.
	Empty bool `json:"empty"`
	// Waits says why not, as a sentence without its subject: "still votes in group 0".
	Waits string `json:"waits,omitempty"`
}
