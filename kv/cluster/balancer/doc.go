// Package balancer is the cluster's controller, comparable to TiKV's placement driver. It runs on the leader of group 0:
//
//   - liveness.go receives the nodes' reports and detects dead nodes.
//   - planning.go collects the planner's input. The decision to move a slot, a replica or a leader is a pure function of that input, in
//     package plan.
//   - execute.go writes each decision into the shard map.
//
// kv/node creates one Controller on every node, calls Step whenever something may have changed, and routes RPCs to it. On a node that does
// not lead group 0 it does nothing. All its state is soft: a new leader starts without it, and first waits for the nodes' reports.
//
// # Load
//
// kv/frontend/redisserver/load.go says which commands count. Writes, and the reads of cluster clients, are load of the group's leader. A
// local read is one that a node answers from its own copy, at its standalone port or after READONLY. It stays at that node whichever node
// leads, so it causes no move. In `raftkv hot --json`, "served" is the load that a node serves, and "ops" is the load of the groups that it
// leads.
package balancer
