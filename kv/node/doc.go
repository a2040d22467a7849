// Package node is one raftkv server process: its data folder, its replicas, and its listeners for Redis clients, HTTP
// and other nodes.
//
// It wires the components together (components.go), starts them (start.go), runs their loops (loops.go), dispatches
// RPCs to them (calls.go), and stops them in order (shutdown.go). The components are packages that do not import this
// one; only cmd/raftkv and tests do.
//
// The subpackages diagnostics and metrics report the node's state. Begin with node.go.
//
// # Where to begin a change
//
// CONTRIBUTING.md covers a new Redis command, metric, fault or node flag. Other subjects begin here:
//
//	the answer for a moved slot    kv/frontend/routing (MOVED), kv/frontend/slottable (CLUSTER SLOTS)
//	backpressure on slow clients   kv/frontend/redisserver/output.go
//	the format of a log entry      kv/replication/fsm/entry.go: a binary header, and commands in RESP
//	the headline of the page       kv/admin/summary/headline.go
//	backups and restores           kv/admin/backup, kv/admin/restore, kv/replication/fsm/pending.go (two-phase commit)
//	the changes that watches get   kv/replication/changelog
//	the renewal of a lock's lease  kv/client/lock_lease.go
package node
