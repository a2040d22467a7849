package redisserver

import (
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/command"
)

// Clients' goroutines pass a timing.Throttle wherever thousands may become runnable together, so that Raft never waits behind them:
//
//	Server.handoff     first of all, when an event loop passes a connection to a goroutine: even parsing may allocate
//	Server.admission   before each command
//	Server.resumption  after a wait for a read index, a commit or an element, and before a write to the socket
//	Server.building    before a large reply is computed
//
// The queues are separate so that a crowd of new commands does not delay those that hold locks or have their replies. Listeners, jobs
// and the owners of wait queues have throttles of their own. Event loops, the coordinator, PING and SCRIPT KILL need no admission.
//
// Go runs goroutines in the order in which they become runnable. If thousands of clients send a command at once, Raft's goroutines could
// wait behind them for several election timeouts. A goroutine passes the throttle before it even allocates, because during a garbage
// collection its first allocation costs about 0.1 ms of marking. The collector must also scan the stacks of all clients. So a node with
// many of them collects less often, and takes more memory.

// AdmissionTimeout is the wait after which a command on data is refused. Refusing is cheap, so the queue then shrinks quickly.
const AdmissionTimeout = 5 * time.Second

const errOverloaded kv.ReplyError = "BUSY the command has waited for a processor for 5 seconds; nothing was done, try again"

// awaitAdmission waits until a command may run, and returns an error if that has taken too long.
func (c *conn) awaitAdmission(spec *command.Spec, args [][]byte) kv.ReplyError {
	if c.inline || spec.Name == "ping" || spec.Name == "script" && len(args) > 1 && command.Is(args[1], "kill") {
		return ""
	}
	if c.server.admission.Wait() > AdmissionTimeout && (spec.OnStore || spec.Scripts()) && !spec.Blocks() {
		return errOverloaded
	}
	return ""
}
