// # Verdicts
//
// docs/reference/checks.md lists the checks and workloads. The printed report may leave out the checks of workloads that did not
// run, and has details such as the row "lost answers" only if the run does not pass; report.json always has them. For a wrong
// answer it lists the operations that prove it, or else the last twelve. The violation's files have the operations on the
// affected keys, up to the first answer without an explanation.
//
// Each workload has a defining operation: an acknowledged write of its kind, a swap that succeeds, a job that is taken, a read at
// any node, or a change that a watch receives. A named workload without one gives no verdict. With "all", the report names it as
// not tested.
//
// A run refuses to start if the cluster cannot support a named fault or workload, and gives no verdict if every try to inject a
// fault fails. It warns if it ends before a fault was due, and if a fault of clients, crash-at or stop-at never fired. With
// --addr it cannot read the nodes' logs, and warns that this is unknown.
//
// One key of each window stays until the end, to show late losses. Outages are measured for each set of keys separately, so a
// healthy group hides none, and a warning says if the checker itself was suspended.
//
// # Limits of the search
//
// Porcupine searches an order for each set of keys that are used together. Dozens of unknown writes on a key usually take less
// than a second, but the worst case is exponential. A search may keep about 512 MiB of states, and more for very long histories;
// the process may need twice that. If a read of balances has too many subsets of concurrent transfers to try, each balance must
// only be within their bounds.
//
// # Expiry
//
// A key may expire at any moment between the start and the end of its SET, each plus its time to live. Both limits are wider by
// a tolerance, which depends on the faults near the key's lifetime (deadline.go):
//
//   - It is 25 ms without faults, and with kills, storms, faults of clients, and slow, full or failing disks.
//   - A wrong clock adds twice the largest error and 300 ms. That lasts for 8 s and twice the error after the fault, and for
//     5 minutes more if the error is 30 s or more.
//   - All other faults, such as pauses and partitions, delay the reports of clocks. They add their duration and 3 s, until 3 s
//     after the fault.
//
// For example, a pause of 2 s just after a SET lets its key expire 5 s late, but no earlier. Times to live are at most 1.6 s, so
// that says little. The default faults widen most deadlines, and report.json counts the others. The checker knows its own
// faults, those of its scenario, and those that were active at its start. It assumes that clocks are otherwise right.
//
// In a history, a set with a time to live needs an expire with the same value, whose call and return are these limits. On a key
// that also has append, incr or pop, a missed expiry goes unnoticed if the limits overlap the set. The note "final" marks the
// last read of a key.
//
// # Workloads
//
//   - lock has three clients of its own.
//   - jobs must keep the order of their pushes, and delayed jobs that of their times. A job whose LMOVE or BLMOVE got no reply
//     must be in the destination list. After RPOP or BRPOP it is gone, as in Redis, and report.json names it. So a missing job is
//     a violation only if no unanswered pop can have taken it.
//   - optimistic lets some collections grow and shrink past the 4 KiB at which they become trees.
//   - order sends its pushes plain, in MULTI and in scripts. "all" leaves out optimistic, order and disconnect if the cluster
//     has no standalone ports. A run of at least 30 s permits the longer faults that they need.
//   - list-append reads lists and appends unique tokens, up to four steps at once: in MULTI, under WATCH, in scripts, and as
//     single commands, also in pipelines.
//   - bank transfers amounts between six accounts, in scripts, pipelines and under WATCH, beside keys that expire within 60 ms.
//   - rename moves a token between two keys and reads both: the total must be 1.
//
// The last three combine keys of four slots, in as many groups as possible, at the standalone ports. Without these ports, or
// after CROSSSLOT, their keys share one {tag}, and the report says so.
//
// list-append reports anomalies by the names that Elle uses. G0, G1c, G-single and G2 are cycles of transactions, each of which
// must come before the next. The suffix -realtime means that the cycle also relies on one transaction having ended before
// another began. The report explains each edge of the shortest cycle that a bounded search finds. G1a is a read of a write whose
// transaction was refused, and G1b a read of only a part of a transaction. Two reads that show one list in different orders are
// an anomaly, too.
package check
