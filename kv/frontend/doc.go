// Package frontend holds the servers that clients connect to, the Redis port (redisserver) and HTTP (httpapi), and the
// packages that they share:
//
//	routing, slottable  find the group of a slot, or answer MOVED
//	txn                 scripts and transactions: optimistic concurrency control, two-phase commit
//	blocking            wait queues of BLPOP and other blocking commands
//	listener, inbox     limits on connections; the input buffer and parser of one
//	budget              the memory that all clients cause
//	clients, stats      the state behind CLIENT, INFO and SLOWLOG
//	acl, limits         permissions; size limits and cost estimates
//	settings            users, scripts and settings, which group 0 stores
//	keyspace, keylist   commands on all keys; ordered listings
//	clusterinfo         the replies of CLUSTER and ROLE
//	subscriptions       change feeds, pub/sub and cache invalidation across nodes
//	pubsub, tracking    one node's subscribers; its table for client-side caching
//
// Begin with redisserver/command.go, which shows the path of a command.
package frontend
