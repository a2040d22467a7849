// Package transport carries all traffic between nodes. This overview has the connections and their timeouts, and
// docs/internals/transport.md explains the design.
//
// # Connections
//
// Each node dials its own connections to a peer when it needs them:
//
//	bulk       entries
//	urgent     messages that must not wait for entries: heartbeats, votes, and calls, which are raftkv's own RPCs
//	control    commands about faults; no fault affects this connection
//	spread     large or frequent calls, such as published messages and the chunks of migrations
//	proposals  batches of writes that followers forward to a leader
//
// Each snapshot has a connection of its own, and so has each proxied request. A node keeps up to 128 idle connections for proxied
// requests to each peer.
//
// A connection begins with a hello (hello.go), by which different clusters refuse each other. Each later frame (frame.go), and each
// part of a snapshot, has a checksum. Changed bytes break the connection.
//
// A group's queue refuses messages when it is full (queue.go). But the groups share the connection, so a large entry of one group
// delays the entries of the others.
//
// # Timeouts
//
// link.go has the timeouts of requests, and progress.go extends them while bytes arrive. A request whose connection breaks has up to
// four tries in all (repeat.go). A snapshot may stall for 30 s, and must be loaded within 10 minutes.
//
// On Linux a connection closes if its packets do not reach the other host for 2 s. TCP would retry at ever longer intervals, and so
// notice late that the link is back. A paused process loses no connection, because its kernel still confirms packets. From Linux
// 6.15 on, a lost packet is sent again 10 to 20 ms after its round trip, instead of 200 ms (TCP_RTO_MIN_US).
//
// # Heartbeats
//
// Periodic heartbeats wait for the next full 100 ms of the wall clock (beats.go), so those of 64 groups share one wake-up. The timer
// is the operating system's (kv/platform/timing), because one of Go's would wake the process several times. While four periodic
// messages are unanswered, the interval is 200 ms, so that heartbeats do not fill a link with little bandwidth.
//
// Reads send their own heartbeats. A leader's check for its quorum uses Raft's own timer.
//
// # Snapshots and elections
//
// A receiver aborts a transfer for a candidate after 3 s without a heartbeat (receivesnapshot.go). That time doubles with each abort,
// so a sender that hangs can delay an election by up to 30 s, when any stalled transfer ends.
//
// A sender stops a transfer to a voter when it learns of a later term, but not when it only loses its lease. Continuing would keep
// the voter from answering the new leader. So frequent handovers, as under the fault transfer-storm, can starve a snapshot.
// A transfer to a learner, which has no vote, may finish.
//
// # Changed addresses
//
// The transport prefers a node's address in the shard map to that in Raft's configuration; address.go gives the reason. Without a
// leader, nodes tell each other their addresses.
//
// # Authentication
//
// Both ends prove the cluster's secret (kv/security/clustersecret/handshake.go). A node that joins without a token proves the
// password instead, stretched by PBKDF2 against guessing, and gets the secret encrypted. Without TLS, the secret protects only the
// beginning of a connection.
//
// With TLS (tls.go, kv/security/certs) both ends need a certificate of the cluster's CA. The dialed node's certificate must have its
// host name. A node's id is not authenticated.
package transport
