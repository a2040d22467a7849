// Package keyspace answers commands about the whole key space, or about slots, which name no key.
// What a node covers may be in several groups, and some at other nodes.
//
// A scan of all masters finds every key even if leaders change or slots move, because a node still answers for the slots that it led in the
// last 10 minutes (for KEYS, in the last minute). In a group of more than 32,768 keys KEYS works in steps, but finds all keys that exist
// throughout the call.
package keyspace
