// Package sim is a deterministic simulator of whole clusters. With the same module and the same seed, a run gives the
// same history and the same logs, byte for byte.
//
// Every process, node or client, is an instance of one WebAssembly module that is built from raftkv's own code. There Go
// has a single thread, and takes all time and all chance from its host. So neither Go nor hashicorp/raft needs a patch.
//
//	host      the world: clock, network and disks, behind WASI
//	audit     the rules of replication, checked against the disks
//	guest     the module's side of the network
//	protocol  the messages between these two
//	module    the program: a node, or the driver with clients and faults
//	trial     the description of a run, and the plan for a seed
//	recording a run of the playground: its text, and its execution
//	observe   the states and messages of a node's replicas, for the playground
//	browser   the program that runs host in the playground's worker
//	pack      the compression of the module in the playground
//
// This package runs the module under wazero. Module.RunScenario runs a scenario, Module.Run that of a trial, and
// Module.Shrink reduces a failure. docs/internals/testing.md lists what is not simulated.
package sim
