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
package cluster
