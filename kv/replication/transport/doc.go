// Package transport carries all traffic between nodes over one TCP port: the messages of all Raft groups, snapshots, and calls between
// nodes. It differs from hashicorp/raft's NetworkTransport in two facts that it knows: when each answered AppendEntries was sent, which
// confirms linearizable reads, and which replica a message is for, so that a replica never answers in the name of its lost predecessor at
// the same address. docs/internals/transport.md explains the design, and link.go has the timeouts.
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
// Each snapshot has a connection of its own, and so has each proxied request. The groups share the other connections, so a large entry of
// one group delays the entries of the others.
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
