// Package redisserver serves the Redis protocol: connections, pipelines, transactions, redirects, and the commands
// about connections and the cluster. It passes data commands to Raft groups. command.go shows the path of a command,
// blpop.go how blocking commands wait, and exec.go how transactions run.
//
// # Turns (pipeline batches)
//
// A connection executes the contents of its socket as one batch, called a turn (command.go, turn.go). All writes to one
// group become one proposal, and all reads from one group share one read index. Replies come in command order, and each
// command sees the effects of all earlier ones. Therefore a read after a write to the same group goes through the log
// with that write, and a write after reads waits for them. PING, PUBLISH, redirects and errors need no group; they only
// keep their place among the replies. Scripts and transactions of a turn share log entries too (pipeline.go), and at
// the standalone port the order also holds across groups. order.go schedules both.
//
// # Backpressure
//
// A turn has at most 1024 commands or 256 KiB (conn.execute). The rest stays in the socket, so TCP flow control slows
// down a client that sends too fast. Many clients write a whole pipeline before they read the first reply. So if the
// socket has no room for replies, the connection keeps reading and buffers up to 64 MiB of commands (package inbox),
// which are usually smaller than their replies. Large replies are streamed (output.go), and reads run only as fast as
// the client takes their replies (reads.go). throttle.go keeps thousands of clients from delaying Raft.
//
// # Event loops
//
// With a goroutine for each connection, each command would wake a goroutine, make two system calls and reach its group
// alone. So an event loop (loop_linux.go) watches many sockets with epoll; there is one loop for every two processors.
// In one iteration (loop_pass_linux.go) the loop reads all sockets that have data, proposes all writes together, adds
// the reads to the group's readers (loop_readers_linux.go), and writes once to each connection. Readers share one read
// index, and up to 64 connections read under one lock of the state. io_uring reads or writes up to 64 sockets with one
// system call; without it each socket needs its own. Loops also serve TLS connections, after a handshake on a goroutine
// (kv/platform/rawio/tls_linux.go).
//
// A loop never blocks. While a connection runs on it (conn.inline), a function that would block returns false instead.
// The turn then stops with errMustWait, and a goroutine continues it and returns the connection to the loop
// (conn.goOn). That happens to a command on another group than those before it, a write after reads, a command on a
// moving slot, scripts, EXEC after WATCH, a pop that must wait, SCAN, CLUSTER and INFO, long reads such as LCS, and a client
// that does not read its replies. The goroutine or loop that runs a turn owns the connection; the state idle, busy or again records
// the owner.
//
// Systems without epoll have a goroutine for each connection, which runs the same turns. The
// tests run both (eachWay).
//
// # Nodes without a replica
//
// At the standalone port, a node that has no replica of a group forwards its commands to the leader as proxied requests
// (proxy_send.go). There a connection without a socket runs them (proxy_serve.go). Blocking commands take the same path
// (proxy_blocking.go).
//
// # Long reads
//
// A group's writes wait while a read holds its state's lock. So KEYS and SCAN take up to 32,768 keys at a time and
// match the pattern after releasing the lock. LCS, BITCOUNT, DUMP and the like copy their values first. A command that
// computes for more than 5 ms raises GOMAXPROCS (timing.Hurry) and sleeps briefly each millisecond, so that Raft
// messages are not delayed.
//
// # Pushes and timeouts
//
// MONITOR output, pub/sub messages and key events go to a connection's push buffer (push.go). The next turn sends them
// before its replies. A client with more than 32 MiB of unread pushes is disconnected. For CLIENT TRACKING (tracking.go)
// the server registers the client before the command reads the key. If the key changes between the read and the reply,
// the server repeats the invalidation after the reply.
//
// Once a second the server closes connections that have not authenticated for 10 s, or that have been idle for longer
// than --idle-timeout (idle.go). At the connection limit, the oldest unauthenticated client is evicted to make room for
// a new one.
//
// # Order at the standalone port
//
// A pipeline that switches between groups more than twice is combined into transactions across groups. While group 0 is unavailable,
// the node has to wait at each switch instead, which is much slower. The order has one exception: while a command waits for a moving
// slot, later commands on other slots of its group may overtake it, and the waiting command may then get CLUSTERDOWN.
//
// # Sentinel
//
// In an undivided cluster the master is the leader, which saves forwarding. A divided cluster picks one node that can serve all keys.
// Clients reconnect whenever the master changes, so the cluster keeps its choice until that node can no longer serve all keys. Nodes
// announce a new master with +switch-master, and clients cannot publish to such channels. A healthy former master keeps serving.
//
// A node that is cut off sends its clients away after about a second (8 s with --profile wan): it closes its standalone connections, and
// answers ROLE with "slave". A sick node does the same a few seconds later, if another node can serve all keys. Both happen only in a
// cluster where some client has used SENTINEL, as StackExchange.Redis always does. A node that knows no master, or cannot check the
// user's login, closes the Sentinel connection, so that the library asks another node. sentinel.go has the reasons.
//
// # Sharing a transaction
//
// The commands of a turn share a transaction across groups only if they have more than three segments (order.go). A job that writes
// across groups counts as three. Jobs on one slot share a workspace if the node has a replica, and with more than three segments
// the plain commands among them join it. Shared SETs copy no keys.
//
// Some commands always run by themselves: long ones, which process whole values as DUMP does (limits.Long), commands with sessions or
// versions, an EXEC after WATCH, and jobs under MONITOR or client tracking. A job whose keys are in one group leaves a shared
// transaction after 100 ms, and runs in its own group (txn/onegroup.go).
//
// If the outcome of a shared transaction is unknown, all its writes get UNCERTAIN. After a definite failure the next command runs by
// itself, and then sharing is tried again, with exponential backoff.
//
// # Proxied requests and fencing
//
// A proxied request carries the user, the database, any watched keys, and one copy of the text of each script. It has a connection of
// its own, because it may block. HTTP (kv/node/do.go) forwards writes like the standalone port, but proxies reads even on a node with a
// replica. For very large reads it uses an older call without fencing.
//
// If the leader hangs, the client gets UNCERTAIN once another leader is elected, or after a timeout. slottable/fencing.go has the rules
// for the tokens. A request that the leader has accepted can still be overtaken while it waits for:
//
//   - free memory, a script's locks, a moving slot, or an element to pop;
//   - its turn at the coordinator;
//   - another node's key lease, or the locks of a prepared transaction.
//
// So the proposer checks the fence again (dropRefused in kv/replication/group/proposer.go). For a transaction across groups it does so
// before the decision's entry. Waiting for the window, the batching delay or a handover does not change the order.
//
// # Blocking commands
//
// blpop.go and package blocking have the invariants. A timeout or CLIENT UNBLOCK waits for a pop that is in flight. After a handover
// a waiter keeps its place. After a failover a follower sends its pops to the new leader, and a proxied request goes there with its
// remaining timeout. No element is reserved for a client of the dead leader. The scenario blocked-pop shows this.
//
// A follower takes a read index before it proposes a pop, so that it gives a definite error if it is cut off. For a BLMOVE within a slot,
// a recent one is enough (kv/replication/group/insync.go).
//
// A client that blocks at a node without a replica also needs a connection to the leader. A node sets up 16 of those at a time, in three
// round trips each, and that wait adds to the command's timeout. Other commands dial separately. So large fleets of workers should
// connect to nodes with a replica.
//
// # Thousands of clients
//
// Go runs goroutines in the order in which they become runnable. If thousands of clients send a command at once, Raft's goroutines could
// wait behind them for several election timeouts. So clients' goroutines pass a throttle before they compute (throttle.go). It admits
// them for 5 ms, and then lets them sleep until the scheduler has run everything else and polled the network.
//
// A goroutine passes the throttle before it even allocates, because during a garbage collection its first allocation costs about 0.1 ms
// of marking. The collector must also scan the stacks of all clients. So a node with many of them collects less often, and takes more
// memory.
package redisserver
