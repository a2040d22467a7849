// Package check tests a running cluster: clients work on a few keys and record their replies, faults are injected and healed meanwhile, and
// then the history is judged. It needs nothing of the cluster but its ports, so any client could have seen what it finds.
// docs/reference/checks.md lists the checks and workloads.
//
// A run is cut into windows, each with keys of its own. When the last client has left a window, its keys are read once more, and its
// history is judged and forgotten. So a run of hours needs the memory of a few windows. One key of each window stays until the end, to show
// late losses. Outages are measured for each set of keys separately, so a healthy group hides none, and a warning says if the checker
// itself was suspended.
//
// # Limits
//
//   - Each workload has a defining operation: an acknowledged write of its kind, a swap that succeeds, a job that is taken, a read at any
//     node, or a change that a watch receives. A named workload without one gives no verdict; with "all", the report names it as not
//     tested.
//   - With --addr a run cannot read the nodes' logs, so it cannot tell whether a fault of clients, crash-at or stop-at has fired.
//   - A search may keep about 512 MiB of states, and more for very long histories; the process may need twice that. If a read of balances
//     has too many subsets of concurrent transfers to try, each balance must only be within their bounds.
//   - A job whose LMOVE or BLMOVE got no reply must be in the destination list. After RPOP or BRPOP it is gone, as in Redis, and
//     report.json names it. So a missing job is a violation only if no unanswered pop can have taken it.
//   - deadline.go has the tolerance of expiry.
//
// list-append reports anomalies by the names that Elle uses. G0, G1c, G-single and G2 are cycles of transactions, each of which
// must come before the next. The suffix -realtime means that the cycle also relies on one transaction having ended before
// another began. The report explains each edge of the shortest cycle that a bounded search finds. G1a is a read of a write whose
// transaction was refused, and G1b a read of only a part of a transaction. Two reads that show one list in different orders are
// an anomaly, too.
package check
