// Package page serves the web page that shows a cluster and injects faults into it. docs/laptop.md introduces the page,
// docs/reference/behavior.md has its permissions and limits, and web/README.md maps its modules.
//
// # What the page claims
//
//   - The time without a leader appears once the nodes have reported it, for each group by itself. The sentence on top gives the
//     newest one. Clients may wait longer, until they retry.
//   - A node is "cut off" if a fault isolates it, or if it reaches none of the other nodes while those reach each other.
//   - The sentence on top adds "Nothing was lost" only if the test clients ran before the failure, have read their keys again and got no
//     wrong answer, and no safety rule was off.
//   - A copy is "catching up" if it lacks an entry that was committed 3 s ago.
//   - The percentiles of latency cover the last 2 s. The p99 of fewer than 100 commands is the slowest one. Timeouts count, but commands
//     that are refused during an election appear as a red bar instead.
//   - A real cluster is polled three times a second. A node that does not answer keeps its last known state, and its later entries are "not
//     known".
//   - Unlike in the Raft paper, a node that loses a forced campaign stays a candidate until its next timeout, because hashicorp/raft works
//     that way.
//   - Messages travel along the links in their true order, but slowed down. A real cluster shows only messages from its traces. Traces only
//     sample heartbeats, so the first stop draws them at their regular interval.
//
// # Test clients
//
// They pause while the Raft view is open, so that a typed entry stays in sight. Experiments run one at a time. Afterwards the test clients
// take new keys, equally many in each group, because the balancer may have gathered their old keys in one group.
//
// # Scenarios and the tour
//
// Each comment of a scenario is the caption of a step, and $name in it shows that variable. A real cluster keeps running between two steps,
// so a command in the background may time out while the user reads; the playground waits. Typed commands can make the scenario fail.
//
// A link into the tour needs up to 20 s to reach its step, and longer in the playground. Going back shows a recording. The steps of a slot
// move from the copy to the activation are a recording too, because a cluster may freeze a slot for only 500 ms.
//
// # The playground
//
// The playground is one file of less than 15.5 MB, which works from a disk or any static host. All its times are simulated, and computing
// takes none, so the race of two restarts counts only entries. After an action in the past, the run is computed again from its seed and its
// inputs, which is why the length of a run is limited. A shared run may differ in another build. Entries and votes in flight still arrive
// if their sender dies, unless a fault delays them or cuts their link.
package page
