// Package release names the release that this source belongs to.
//
// # Versions
//
// `raftkv version` prints the version and the commit. A .deb or .rpm file has the version X.Y.Z+TIME.COMMIT, so that the package
// of a later commit upgrades an earlier one, or X.Y.Z if it was built without git. Before 1.0.0 it was 0.0.0+TIME.COMMIT.
//
// # Mixed releases
//
// The manual describes a cluster whose upgrade is finished. shard/agreed/levels.go lists what each feature level adds. While
// some nodes still run an older release, there are further differences:
//
//   - The cluster may abandon a new copy of a group if its transfer is slower than 1 MiB/s, or if its leader changes.
//   - A leader may keep accepting writes although its followers are full.
//   - With nodes of 1.3.0 or earlier, the balancer may split writes that are sent together, and PUBSUB NUMPAT may count a pattern twice.
//   - With nodes of 1.1.0 or earlier, an upgraded controller moves nothing for load. Those nodes do not count reads at followers,
//     scripts and transactions, so the figures of load rise with the upgrade.
//
// A new cluster of `raftkv up` uses --log-file-size, which releases before 1.0.0 do not know.
//
// Three changes share the feature level of another feature, so levels.go does not name them. From level 2 on, a cluster can require
// the organizational unit "raftkv node" in its nodes' certificates. From level 8 on, a cluster with several groups has numbered
// databases, and a restore builds a large collection in steps instead of in one.
//
// # Smaller changes of behavior
//
// docs/deploying/releases.md has the steps of an upgrade, and docs/reference/upgrades.md the main changes of interfaces.
// These further changes can affect a script or a test that was written for an earlier release.
//
// After 1.5.0:
//
//   - From feature level 9 on, TTL shows a longer time than was set while the group's clocks are in doubt.
//   - `raftkv check` and scenarios accept that keys expire late while one clock is fast, but still not early.
//
// After 1.4.0:
//
//   - `logfilter --why` reports each failed link as an incident of its own, also in --json.
//
// After 1.3.0:
//
//   - The standard error of `raftkv serve` also gets starts, stops, elections and the ends of alerts.
//   - `raftkv up --detach` may exit with 1 and leave the nodes running, if a majority serves while one node is not ready.
//
// After 1.2.0:
//
//   - A follower keeps storing entries under the fault full.
//   - A watch starts over if it pauses for ten minutes before "current".
//   - logfilter shows dates in logs of several days. --why only counts orderly stops, and dates the outage of a cut-off leader from
//     the lost contact, also in --json.
//
// After 1.1.0:
//
//   - After a WATCH with a temporary error, EXEC aborts instead of running unguarded.
//   - A connection that was told the role "slave" is closed when its node serves again.
//   - Pops on one queue and pops on several may share a transaction, also at the Redis port.
//   - Distant nodes pipeline their batches. tests/bench/README.md describes the costs.
//   - `raftkv hot` lists only keys that stand out.
//
// After 1.0.0:
//
//   - A command that does not block gets BUSY if it waits 5 s for a processor. Before, thousands of clients could cause elections,
//     in which popped elements were lost.
//   - A fencing token is at least the group's time in milliseconds. Older programs that take locks only add 1 to the stored token.
//   - Removing a password also disconnects its blocked and subscribed clients.
//   - `raftkv serve` copies warnings and errors to standard error.
//   - On arm64, Lua and PFCOUNT give the results of amd64 for numbers that are out of range.
//   - `raftkv check` judges deadlines and the reads of the workload bank more strictly, and so do scenarios. It exits with 2 if no
//     write was acknowledged, if a named workload never did its defining operation, or if --history has an invalid operation.
//   - Overlapping faults of a process end with the last one, and a restart does not start a node that another fault keeps down.
//     `raftkv fault heal` starts only the nodes that a fault has killed. A pre-candidate refuses the fault campaign.
//   - `raftkv run` prints its results in the order of its arguments.
//   - `raftkv cert --renew` without a CA exits with 1, unless it has --overwrite.
//   - In other programs' logs, logfilter counts only clear victories in elections. --leader describes the others.
//
// After 0.5.0, a new cluster of `raftkv up` keeps less history.
//
// After 0.3.0, the cluster stores the ACL rules -@admin, -@dangerous and resetchannels, and not only the role that results from them.
// ACL LIST shows the rules in force.
//
// # Additions to JSON output
//
// A script that reads the output of several releases cannot expect these in the earlier ones:
//
//   - After 1.2.0, `raftkv hot --json` has the field "leader". After 1.1.0 it has "served", "local_reads" and "advice".
//   - After 1.0.0, `logfilter --why --json` has the kind "symptom", and one "broken rule" for each conflict.
//   - After 0.5.0 it has the kinds "no leader", "failed test" and "broken rule".
package release
