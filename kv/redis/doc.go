// Package redis groups the Redis data model: the wire format, the commands and their effects on keys in memory,
// scripts, and the formats of values. It has no networking and no Raft. All of it is deterministic, since every replica
// executes the same commands.
//
//	resp, clusterreply  the protocol; redirects and errors of a cluster, as clients read them
//	command, execute    the table of commands; their effects
//	store, database     the keys in memory; the prefixes of numbered databases
//	collection, stream  lists, hashes, sets, sorted sets and streams, as B+ trees
//	geo, hll, rdb       positions, HyperLogLogs, and the format of DUMP
//	script              Lua
//
// Its packages import kv, shard, kv/platform and kv/security. Begin with command/table.go, where a command is added.
package redis
