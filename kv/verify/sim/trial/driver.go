package trial

import "raftkv/kv"

// The driver is the simulated process that starts the nodes, has the clients, and injects the faults. Its arguments are
// a mode and the JSON of that mode's input.
const (
	Driver = "driver" // the name of its machine

	// ModeCheck runs a Trial, leaves check's report and history in OutDir, and exits.
	ModeCheck = "check"
	// ModeServe starts a Cluster, and executes one Command for each protocol.Ask.
	ModeServe = "serve"

	OutDir = "/out"
)

// Command is a request to a driver in ModeServe. An empty one returns when the cluster serves.
type Command struct {
	Node  string   `json:",omitempty"` // with Words: a Redis command for that node's standalone port
	Words []string `json:",omitempty"`
	Fault string   `json:",omitempty"` // a fault line; LEADER stands for the leader of group 1
	Heal  bool     `json:",omitempty"`
}

// Answer is the result of a Command.
type Answer struct {
	Reply kv.Reply `json:",omitzero"`
	Fault string   `json:",omitempty"` // with the nodes that were chosen
	Error string   `json:",omitempty"`
}
