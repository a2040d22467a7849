// Package pubsub holds the subscriptions of a node's clients, and delivers published messages and key events to them.
//
// # Order of messages
//
// In a pipeline such as SET a 1, PUBLISH news a, SET b 2, the message is published after a is written. b may be written before the
// message too, unless keyspace notifications are on.
//
// A script's messages are published after its writes commit. If the script was forwarded to another node, they sometimes travel back
// with the reply, to keep their order, and are then lost whenever that reply is lost. This applies in a pipeline, in a MULTI with
// commands such as PUBLISH, and on a connection that has published before.
//
// # PUBSUB
//
// At the standalone port PUBSUB covers all nodes that answer within 1.5 s. It waits at most 50 ms for a node that was silent or dead
// before, so a reply may lack a node that has just returned. At the Redis port it covers one node, because cluster clients add up the
// nodes themselves.
//
// # Keyspace notifications
//
// At the Redis port a leader notifies only its own subscribers. Events describe what the log entry did, which is not always the
// client's command:
//
//   - A script or very large transaction that uses only strings sends one event for the final state of each key: set, del, expire or
//     persist. A script that uses collections sends at most one expire for each key, after its other events.
//   - Across groups, RENAME, COPY and commands such as ZUNIONSTORE write their whole result to the log, and send set, restore and del.
//     So does a write that runs again after a conflict, if its key expires within 10 s.
//   - An XADD that trims sends no xtrim, and only XGROUP CREATECONSUMER sends xgroup-createconsumer.
//   - Expired fields of a hash are freed in steps of about 100, and each step sends hexpired.
package pubsub
