// Package verify groups the packages that put load on a cluster and check its replies:
//
//   - check is `raftkv check`, a Jepsen-style test. schedule.go chooses the faults, breaker.go injects them, and the
//     workload files generate the operations.
//   - history checks recorded operations: for linearizability with Porcupine, for strict serializability as Elle does,
//     and for the guarantees of queues and connections.
//   - sim is `raftkv sim`, the deterministic simulator. It runs whole nodes and check under WebAssembly.
//   - scenario is `raftkv run`: fault tests that are written as text, for real processes and for the simulator.
//   - processfault kills, pauses and starts nodes for check, sim and scenario.
//   - livecheck is a light load whose replies are checked online.
//   - loadgen is the load generator of `raftkv bench`.
//
// Begin with check.
package verify
