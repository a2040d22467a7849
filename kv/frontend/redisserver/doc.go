// Package redisserver serves the Redis protocol: connections, pipelines, transactions, redirects, and the commands about connections and
// the cluster. It passes data commands to Raft groups. docs/internals/commands.md explains the design, and these files begin with their
// part of it:
//
//	command.go     the path of a command; begin here
//	turn.go        the order of the commands in a turn, which is one pipeline batch
//	order.go       turns with scripts, transactions or several groups
//	loop_linux.go  the event loop
//	output.go      backpressure; also reads.go
//	memory.go      the node's budget for its clients; also memory_replies.go and memory_proxy.go
//	throttle.go    thousands of clients
//	exec.go        transactions
//	blpop.go       blocking commands
//	proxy_send.go  groups without a local replica
//	do.go          commands of HTTP
//	sentinel.go    Sentinel
//
// Systems without epoll have a goroutine for each connection, which runs the same turns. The tests run both (eachWay).
//
// # Long reads
//
// A group's writes wait while a read holds its state's lock. So KEYS and SCAN take up to 32,768 keys at a time and
// match the pattern after releasing the lock. LCS, BITCOUNT, DUMP and the like copy their values first. A command that
// computes for more than 5 ms raises GOMAXPROCS (timing.Hurry) and sleeps briefly each millisecond, so that Raft
// messages are not delayed.
package redisserver
