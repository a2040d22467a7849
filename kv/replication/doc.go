// Package replication is one Raft group: its log on disk (raftlog), the messages between its replicas (transport), the
// replicated state machine (fsm), and the replica that drives them (group). Beside them are old logs and snapshots for
// point-in-time recovery (archive), the change feed for watches (changelog), the detection of entries that crash a
// replica (poison), decoders for people (dump), and fault injection (faultinject).
//
// Its packages import kv, kv/wire, shard, snapshot, kv/platform, kv/security and kv/redis. Begin with group:
// proposer.go for writes, readindex.go for reads. Package forward passes a follower's writes on to the leader.
package replication
