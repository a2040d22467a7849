// Package blocking has the per-key FIFO wait queues of clients that are blocked on a list, a sorted set or a stream. The queues
// are local to a node and are not replicated. redisserver/blpop.go has the clients' side, and blpop_batch.go sends the pops.
//
// A waiter is a record. A write to a key only marks its queue. A marked queue has one owner, a goroutine, which works in rounds
// (round.go): it counts the elements, claims as many waiters from the head, and sends their pops in order as one batch. An
// element ends a wait. After nil the waiter keeps its position, so a wrong count only wastes a pop. Invariants:
//
//   - Every queue is sorted by arrival, and has at most one batch in flight.
//   - A waiter is in at most one batch, and cannot leave before it has the result.
//   - No lost wake-ups. A round begins after each mark. A queue that may have elements (pending) without an owner has a head that
//     waits for another queue; it is marked when that wait ends, and when the head leaves.
//
// # What clients see
//
// Unlike in Redis, the pop is a separate write after the push, which has these consequences:
//
//   - If a client's timeout ends between the push and the pop, it gets nil and the element stays.
//   - A client that finds an element and no blocked clients pops at once. If the element is gone by then, it joins the end of the queue.
//   - Say client 1 waits in BLPOP a 0, and then client 2 in BLPOP a b 0. A push to b wakes client 2. If a gets an element before that pop
//     commits, client 2 takes the element of a, ahead of client 1. If the pop needs an unavailable group, client 2 gets CLUSTERDOWN within
//     about 3 s. Meanwhile later clients leave an element in the list for it.
//   - A client that has closed only its sending side counts as gone: its pop returns nil, and its later commands are dropped.
//   - On a busy queue BLMOVE can get UNCERTAIN, like LMOVE, when a network partition begins. The element is then in one of the two lists,
//     and may still move when the partition ends.
//
// At a node without a copy of the key, the order is that of arrival at the group's leader, and a new leader starts a new order.
//
// A pop on keys of several groups is a transaction across groups, and the pops of other clients on the same keys share it. So if the
// leader of group 0 dies, these wait for its successor too. A common hash tag for the keys avoids that.
package blocking
