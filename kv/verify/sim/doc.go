// Package sim is a deterministic simulator of whole clusters. docs/internals/testing.md explains how it works, and lists what is not
// simulated. Every process, node or client, is an instance of one WebAssembly module.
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
// This package runs the module under wazero. Module.RunScenario runs a scenario, Module.Run that of a trial, and Module.Shrink reduces a
// failure.
package sim
