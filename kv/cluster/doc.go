// Package cluster holds the control plane. Every node keeps a view of the shard map and of the leaders (view), and
// reports its load to the controller, which is the leader of group 0 (reports). The controller decides which slots,
// replicas and leaders move (balancer, balancer/plan) and writes that into the shard map. The leaders of the groups
// then reconcile their members with the map (membership) and hand slots over (migration, which runs shard/migrate).
//
// Beside them: join admits nodes, datadir owns a node's data folder, eviction enforces the memory limit, calls lists
// the RPCs between nodes, and adminops and faultcontrol execute an operator's commands.
//
// Its packages import kv, kv/wire, shard, kv/platform, kv/security, kv/redis and kv/replication. Begin with view, which
// all others use.
//
// If you change a rule of balancer/plan: sim_test.go plays plans on a simulated cluster, and TestPlannerSettlesEverything
// looks for clusters that never converge. The first command below prints how fast skewed load evens out, and the second
// what a plan costs:
//
//	go test -tags long -run Zipf -v ./kv/cluster/balancer/plan
//	go test -tags long -run Table -v ./kv/cluster/balancer/plan
//
// # The shard map
//
// docs/internals/cluster.md explains the design. The map (shard/map.go) is immutable, and only State.Apply in shard/controller makes a
// new one. Its commands are safe to repeat, except AddGroup. Other code relies on these rules:
//
//   - Numbers of groups and ids of replicas (NODE.EPOCH) are never used again. So a node creates a replica only after a linearizable read
//     of the map (ReadMap): an old map may list one that it has deleted.
//   - No command removes a group's last voter, except PutNode with a new incarnation: a known node that has a new data folder.
//     join/emptyfolder.go refuses such a node while a group may need the old folder for its quorum.
//   - Only founded groups own slots: those that have had a leader. AssignSlots gives a slot to its first owner, and after that only
//     FinishMigration changes the owner.
//
// The history keeps earlier maps as deltas, not as commands, so that a later change of the commands' rules cannot change an old map. Each
// delta has the reason and the time of its change, which makes it an event.
//
// # Loops
//
// Reconciliation runs on each change, and every 200 ms. kv/node/loops.go has all loops; these are the main ones:
//
//	Member.Keep      join: records the node in the map, with its addresses and its folder's incarnation
//	alignReplicas    kv/node: opens and closes the node's replicas, and builds the table of routes
//	Tend             membership, on a group's leader: takes its first slots, and makes Raft's members agree with the map
//	Controller.Step  balancer, on group 0's leader: begins a cluster, and then plans
//	Drive            migration, on a group's leader: runs the migrations of its slots
//	reportLoop       kv/node: sends leadership and load to group 0's leader each second, and gets leaders and events
//
// Adding or removing a member, deleting a replica, reporting a node as drained and removing a node use ReadMap and SettledMembers. A node
// deletes a replica only if the map no longer lists it, and the group's leader confirms that it is no longer a member (closeGone).
// node.json lists the folder's replicas, so that a lost replica does not look like a new one.
//
// If a node cannot reach a group's leader and another node can, that one relays the calls of the control plane, including those that
// fetch the map (view/relay.go). Raft's messages and clients' commands are never relayed.
//
// # New groups
//
// --bootstrap creates only group 0. When --initial-nodes nodes have joined, its leader adds the first groups to the map
// (balancer/plan/begin.go).
//
// The replicas of a new group found it: they bootstrap Raft with empty logs. That must happen only once, or a second, empty group would
// answer instead of the first. So a replica first asks group 0's leader, and founds the group only if the current map does not mark it as
// Founded. All founders must agree on the first members. So they take them from the map that added the group, even if one has been lost.
//
// # Changes of members
//
// Members change only if a quorum of the resulting members is answering (membership/next.go). A learner gets a vote when it has loaded
// its state, and has all entries that the leader had a second ago, or up to 5 s on slow disks or links. A number of entries would not do,
// because a far node always lacks those of one round trip. The old member is removed when all members in the map vote or have stalled,
// or at once if it is dead.
//
// A learner has stalled if it is silent for 10 s, or if its log does not grow for a minute plus a second for each MiB of the group's data.
// Receiving or loading a snapshot counts as progress, within limits (membership/progress.go).
//
// # Failure detection
//
// Group 0's leader considers a node dead if no node has heard it for 3 s (balancer/liveness.go). A node answers CLUSTERDOWN for a group
// only if the group's leader is reported dead, and the node cannot reach it either (view/lost.go). In doubt it redirects, because a client
// may reach a leader that the node does not.
//
// # Load
//
// Each node counts the commands of its own clients with their final replies, for the slots of all groups. The rates decay with a
// half-life of 5 s (shard/heat). The controller adds them up (reports/load.go), so neither a move nor an election affects a slot's load.
// Under heavy load the slots are sampled. TopKeys samples a node's hottest keys with the Space-Saving algorithm, for `raftkv hot` only.
// A leader also counts the operations and bytes that it executes: for metrics, CLUSTER SLOT-STATS and older controllers.
package cluster
