// Package cluster holds the control plane. Every node keeps a view of the shard map and of the leaders (view), and
// reports its load to the controller, which is the leader of group 0 (reports). The controller decides which slots,
// replicas and leaders move (balancer, balancer/plan) and writes that into the shard map. The leaders of the groups
// then reconcile their members with the map (membership) and hand slots over (migration, which runs shard/migrate).
//
// Beside them: join admits nodes, datadir owns a node's data folder, eviction enforces the memory limit, calls lists
// the RPCs between nodes, and adminops and faultcontrol execute an operator's commands.
//
// Begin with view, which all others use. docs/internals/cluster.md explains the design, and kv/node/loops.go has the loops that reconcile a
// node with the map.
//
// # The shard map
//
// The map (shard/map.go) is immutable, and only State.Apply in shard/controller makes a new one. Its commands are safe to repeat, except
// AddGroup. Other code relies on these rules:
//
//   - Numbers of groups and ids of replicas (NODE.EPOCH) are never used again. So a node creates a replica only after a linearizable read
//     of the map (ReadMap): an old map may list one that it has deleted.
//   - No command removes a group's last voter, except PutNode with a new incarnation: a known node that has a new data folder.
//     join/emptyfolder.go refuses such a node while a group may need the old folder for its quorum.
//   - Only founded groups own slots: those that have had a leader. AssignSlots gives a slot to its first owner, and after that only
//     FinishMigration changes the owner.
//
// The history keeps earlier maps as deltas, not as commands, so that a later change of the commands' rules cannot change an old map.
//
// A node deletes a replica only if the map no longer lists it, and the group's leader confirms that it is no longer a member (closeGone).
// If a node cannot reach a group's leader, another node relays the calls of the control plane (view/relay.go). Raft's messages and clients'
// commands are never relayed.
//
// # New groups
//
// The replicas of a new group found it: they bootstrap Raft with empty logs. That must happen only once, or a second, empty group would
// answer instead of the first. So a replica first asks group 0's leader, and founds the group only if the current map does not mark it as
// Founded. All founders must agree on the first members. So they take them from the map that added the group, even if one has been lost.
//
// # Load
//
// Each node counts the commands of its own clients with their final replies, for the slots of all groups. The controller adds them up
// (reports/load.go), so neither a move nor an election affects a slot's load. Under heavy load the slots are sampled.
package cluster
