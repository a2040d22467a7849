// Package plan decides what group 0's leader does next: replace dead nodes' replicas, spread replicas and leaders, move hot slots. It is a
// pure function of the shard map and soft state: no clock, no I/O, no goroutine, no memory. What is under way stands in the map and counts
// as done, so planning again before it has ended repeats nothing. A plan's actions are safe in any order, because a group gets at most one
// that can cost it a voter or its leader.
//
// Options has the thresholds, and docs/internals/cluster.md explains why the moves converge. The subjects come in this order. With the
// balancer off, the planner takes only the first three subjects, and adds or removes no groups after the first ones.
//
//  1. Group 0 (controller.go). Nodes that do not vote there have a replica without a vote, by which they route clients.
//  2. Repair (repair.go, quorum.go, stalled.go). Each group has Map.Copies replicas, or with too few nodes a smaller odd number. A group
//     without a quorum or a leader stays as it is.
//  3. Groups (found.go). A group that has slots is never removed.
//  4. Cut links (cuts.go). A link is cut if both ends report that their probes fail. Leaders move to the voters with the fewest cut links,
//     because a node serves only the groups whose leader it reaches.
//  5. Leaders (leaders.go).
//  6. Slots (slots.go, worth.go, together.go, memory.go).
//  7. Replicas (spread.go).
//
// If you change a rule: sim_test.go plays plans on a simulated cluster, and TestPlannerSettlesEverything looks for clusters that never
// converge. The first command below prints how fast skewed load evens out, and the second what a plan costs:
//
//	go test -tags long -run Zipf -v ./kv/cluster/balancer/plan
//	go test -tags long -run Table -v ./kv/cluster/balancer/plan
package plan
