package trial

import "raftkv/kv/verify/sim/protocol"

// The driver is the simulated process that starts the nodes, has the clients, and injects the faults. Its arguments are
// a mode and the JSON of that mode's input.
const (
	Driver = protocol.Driver // the name of its machine

	// ModeScenario runs a scenario.Job, leaves its record in OutDir, and exits.
	ModeScenario = "scenario"

	OutDir = "/out"
)
