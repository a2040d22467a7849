// Package plan decides which replicas, leaders and slots move. This overview has the planner's subjects in their order. Options has the
// thresholds, and docs/internals/cluster.md explains why the moves converge.
//
// Group 0's leader plans every second. A new leader first waits for the nodes' reports, because it has no soft state: live nodes,
// leaders, load and recent moves. A plan's actions are safe in any order, because a group gets at most one that can cost it a voter or
// its leader. If anything else changes the map meanwhile, the rest of the plan is dropped.
//
// With the balancer off, the planner takes only the first three subjects, and adds or removes no groups after the first ones.
//
//  1. Group 0 (controller.go). Up to 5 replicas vote, or 7 if groups have 7 copies. The other nodes have a replica without a vote, by
//     which they route clients.
//  2. Repair (repair.go). Each group has Map.Copies replicas, or with too few nodes a smaller odd number. The planner replaces replicas
//     on nodes that drain, or that no node has reached for --replace-after. quorum.go explains when dead members are removed without a
//     replacement. A stalled learner is replaced by one on another node (stalled.go). A group without a quorum or a leader stays as it is.
//  3. Groups (found.go). There are as many as live nodes, or --groups, and every slot gets an owner. A group that loses most of its
//     founders before its first election is replaced as a whole, because they may have founded it while they were cut off.
//  4. Cut links (cuts.go). A link is cut if both ends report that their probes fail. Leaders move to the voters with the fewest cut
//     links, because a node serves only the groups whose leader it reaches.
//  5. Leaders (leaders.go) move by load, and then by number.
//  6. Slots (slots.go) move from the busiest node to the least busy one.
//  7. Replicas (spread.go) move from the node with the most to the node with the fewest.
//
// # Leaders
//
// A node is not made leader if it is silent, sick, or keeps crashing (trial in plan.go). A sick node gets no groups, replicas or slots
// either. No leader moves for balance to a node that a live node cannot dial, as with a stale DNS entry. A leader that must leave its
// node prefers other successors, but may still choose such a node.
//
// A transfer that balances the number of leaders never lifts a node more than 7.5 % above its share of the load, or close to MinLoad.
// The work of followers does not count as load.
//
// # Slots
//
// A move takes a few of the hottest slots if they are enough, and otherwise one range of slots. It must pay for itself: the load that
// it shifts within a minute must exceed the cost of copying its keys. A slot is hot with four times the load of the mean slot; worth.go
// has the rule for the others. Moves begin at Options.Imbalance, and stop only when no node is 7.5 % above its share, or 30 % below.
// After a move a slot stays for 30 s, and a leader for 10 s.
//
// If no node has MinLoad, the planner balances the number of slots instead: it fills new groups, and evens out very large differences.
// together.go handles writes that are sent together, and memory.go the limits of memory.
//
// A group moves no slots while one of its nodes is silent and not yet due for replacement. No move begins while a transaction across
// groups has run for over 100 ms, because the move would force that transaction to run again.
package plan
