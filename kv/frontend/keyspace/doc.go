// Package keyspace answers commands about the whole key space, or about slots, which name no key.
// What a node covers may be in several groups, and some at other nodes.
//
// At the standalone port a command covers the whole cluster. At the Redis port clients ask every master, as in Redis Cluster; for
// reads one of its replicas will do. A scan of all masters finds every key even if leaders change or slots move, because a node still
// answers for the slots that it led in the last 10 minutes (for KEYS, in the last minute). A node that restarts forgets these slots.
//
// FLUSHALL and FLUSHDB take effect at one moment (flush.go). The other commands do not see a single moment:
//
//   - SCAN, KEYS and DBSIZE visit one group after the other, as watches do. So they may see only a part of a concurrent
//     transaction across groups.
//   - In a group of more than 32,768 keys KEYS works in steps, but finds all keys that exist throughout the call.
package keyspace
