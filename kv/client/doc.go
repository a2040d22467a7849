// Package client is the Go client for raftkv. Any Redis client can connect to raftkv; this one also retries writes safely,
// so that INCR or APPEND takes effect exactly once despite lost connections, failovers and timeouts.
//
// Create a client with [New], and share it between goroutines:
//
//	c, err := client.New(client.Options{Addrs: []string{"127.0.0.1:7001"}})
//	if err != nil {
//		log.Fatal(err)
//	}
//	defer c.Close()
//
//	n, err := c.Incr(context.Background(), "visits")
//	switch {
//	case err == nil:
//		fmt.Println("visit number", n)
//	case errors.Is(err, client.ErrUncertain):
//		fmt.Println("counted once or not at all:", err)
//	default:
//		fmt.Println("not counted:", err)
//	}
//
// [Client.Do] sends commands that have no method of their own. [Client.Watch] streams changes, [Client.List] iterates over
// keys, and [Client.Update] performs an atomic read-modify-write.
//
// # Outcomes
//
// A call returns one of:
//
//   - A reply.
//   - An error that wraps [ErrUncertain]: the outcome is unknown. The write takes effect at most once, possibly after the
//     call has returned.
//   - Any other error: the command had no effect. Use [errors.As] to get the server's [kv.ReplyError].
//
// # Retries
//
// A write with a key is sent as RAFTKV.ONCE, with a session id and a sequence number (Raft dissertation, section 6.3). If the
// connection breaks, or the node hangs or replies UNCERTAIN, the client resends the write with the same number. The cluster
// then either executes it or returns the original reply. Reads are retried without a session. [Client.Eval] and
// [Client.DoFenced] are not retried after a lost reply.
//
// Retries stop when the context ends, or after [DefaultTimeout] if it has no deadline. A write is retried for at most
// 30 minutes, because the cluster discards a session that has been idle for an hour.
//
// # Locks
//
// [Client.Lock] acquires a cluster-wide lock, and renews its lease in the background. [Lock.Context] is cancelled when the
// lock is released or lost.
package client

// To keep applications' builds small, this package imports only kv, shard, kv/security and kv/redis (without its store).
// Start reading at do.go. Package retryhook serves the console, and is not public.
