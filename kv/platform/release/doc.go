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
// # Additions to JSON output
//
// A script that reads the output of several releases cannot expect these in the earlier ones:
//
//   - After 1.2.0, `raftkv hot --json` has the field "leader". After 1.1.0 it has "served", "local_reads" and "advice".
//   - After 1.0.0, `logfilter --why --json` has the kind "symptom", and one "broken rule" for each conflict.
//   - After 0.5.0 it has the kinds "no leader", "failed test" and "broken rule".
package release
