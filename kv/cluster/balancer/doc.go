// The next sections describe the balancer's rare cases as a user sees them. docs/reference/behavior.md has the normal ones, and
// plan.Options has the thresholds.
//
// # How load is counted
//
// Load is a number of commands, so a large SINTER counts as much as a GET. A command or script on several keys counts once for each key,
// and once for each of their slots. Redirects and refusals do not count. `raftkv hot` names the keys that have much more load than most
// others, or a large share of all load (shard/heat/topkeys.go).
//
// Writes, and the reads of cluster clients, are load of the group's leader. A local read is one that a node answers from its own copy, at
// its standalone port or after READONLY. It stays at that node whichever node leads, so it causes no move. In `raftkv hot --json`,
// "served" is the load that a node serves, and "ops" is the load of the groups that it leads.
//
// Writes are sent together if they reach several slots in one pipeline, command, MULTI or script at the standalone port, or if they
// alternate with reads of other slots. Separating their slots would make them need two-phase commit. So they count as load of the leader
// and can move leadership, but they move no slots. A slot whose load is mostly of this kind moves only to even out the numbers of slots,
// as for a new group. `raftkv hot` and `raftkv balance plan` say so. Slots that are already in different groups are not gathered.
//
// # When slots stay
//
//   - Nothing moves for load while some load is unknown. That lasts for up to 15 s after the restart of a node that led group 0 or was
//     down for long.
//   - A node for which no group is left to lead has no share of the load, and so does not count as underloaded.
//   - A hot key does not displace the cold data of its node.
//   - Under skewed load a new group may get only hot slots. It gets its share of the keys when each node's load is below MinLoad.
//
// # Memory
//
// The old group deletes its keys only at the end of a move, so moves for load are limited by the memory of the receiving nodes. A full
// cache evicts a little for them: see MoveBudget and GrowthBudget in kv/cluster/eviction. The sizes of slots are estimates, so a single
// large slot may go unnoticed.
//
// # Copies and groups
//
// The balancer spreads copies evenly over the nodes. It never removes a group that has slots. After `raftkv balance off` it still replaces
// the copies on dead and draining nodes, but it does not move leadership away from a node that others cannot reach.
package balancer
