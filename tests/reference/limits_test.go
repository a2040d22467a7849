package reference

import (
	"fmt"
	"testing"
	"time"

	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/httpapi"
	"raftkv/kv/frontend/inbox"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/listener"
	"raftkv/kv/frontend/pubsub"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/tracking"
	"raftkv/kv/frontend/txn"
	"raftkv/kv/node"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/script"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/group"
	"raftkv/shard/agreed"
	"raftkv/tests/reference/page"
)

// TestReferenceLimits writes the one table of limits from the constants that the code obeys.
// Tests of each are in tests/limits and tests/timelimits, and beside the code.
func TestReferenceLimits(t *testing.T) {
	p := page.New("Limits", "The limits for clients, and the effect of exceeding them.")
	p.Paragraph(`"Guests" are clients that have not given the cluster's password. ` +
		"Sizes are for one client or command unless the table says otherwise. A refused command has no effect. " +
		"Operations has the limits of a node's [memory](operations.md#memory-in-a-container) and [disk](operations.md#full-disks).")
	const (
		guests   = "Redis, guests"
		redis    = "Redis"
		commands = "commands"
		scripts  = "scripts"
		web      = "HTTP"
		refused  = "refused"
		ended    = "disconnected"
	)
	p.Table([]string{"where", "what", "limit", "flag", "beyond it"},
		[]string{guests, "time to log in, or to begin TLS", duration(redisserver.DefaultLoginTimeout), "", ended},
		[]string{guests, "arguments of a command", fmt.Sprint(inbox.UnauthenticatedMaxArgs), "", ended},
		[]string{guests, "an argument; a command", size(inbox.UnauthenticatedMaxArgBytes) + "; " + size(budget.Free), "", ended},
		[]string{guests, "how long a guest is safe when the node is full", duration(redisserver.UnauthenticatedGrace), "",
			"the oldest one makes room for a new client"},

		[]string{redis, "connections", fmt.Sprint(node.DefaultMaxClients), "`--max-clients`", "new ones get an error"},
		[]string{redis, "time without a command", "unlimited; TCP notices clients that have gone", "`--idle-timeout`", ended},
		[]string{redis, "unread replies, besides the contents of sockets", size(redisserver.BatchReplies) + " and one reply, besides those of writes", "", "the node reads no more commands"},
		[]string{redis, "a command's wait for a processor, behind other clients", duration(redisserver.AdmissionTimeout), "",
			"`-BUSY`, except for blocking commands"},
		[]string{redis, "input, replies and messages of all clients, also over HTTP, beyond " + size(budget.Free) + " of each for a client",
			"[the budget](operations.md#memory-of-clients)", "`--client-memory`", "they wait"},
		[]string{redis, "time without reading or sending while replies wait", duration(redisserver.DefaultWriteTimeout), "", ended},
		[]string{redis, "commands sent before replies are read", size(redisserver.DefaultMaxAhead), "", "the node reads no more"},
		[]string{redis, "channels, patterns and shard channels that a client listens to, of each", fmt.Sprint(pubsub.MaxSubscriptions), "", refused},
		[]string{redis, "unsent keyspace notifications of a node", size(pubsub.MaxBacklog), "", "connections with patterns are closed"},
		[]string{redis, "prefixes of `CLIENT TRACKING` with `BCAST`", fmt.Sprint(tracking.MaxPrefixes), "", refused},
		[]string{redis, "the name of a channel", size(pubsub.MaxChannel), "", refused},

		[]string{commands, "a key", size(redisserver.DefaultMaxKey), "", refused},
		[]string{commands, "a value", size(limits.DefaultMaxValue),
			"`--max-value`", refused + "; beyond four times the limit, at least 16 MiB, the connection is closed"},
		[]string{commands, fmt.Sprintf("a command or a transaction, with %d bytes more for each argument and %d for each key",
			limits.ArgOverhead, limits.KeyOverhead), size(limits.DefaultMaxCommand) + ", or room for two values", "`--max-command`", refused},
		[]string{commands, "the same, whatever the flags", size(group.MaxProposal), "", refused},
		[]string{commands, "a write or script that adds more than " + size(limits.SmallWrite), "the free memory; with eviction, all of it",
			"`--max-memory`", "`-OOM`"},
		[]string{commands, "keys of a blocking command", fmt.Sprint(limits.MaxKeys), "", refused},
		[]string{commands, "data that the commands of one log entry create beyond their arguments, with the memory to sort it",
			fmt.Sprintf("the room below `--max-memory`, at least %s, and with eviction an eighth of it. Without the flag: %s and %d times the data, within two thirds of the memory (Linux)",
				size(group.MaxEntryWeight), size(agreed.DefaultBudget), node.BudgetGrowth), "`--max-memory`", "`-OOM`; a transaction or script has no effect"},
		[]string{commands, "elements that a command returns or sorts",
			fmt.Sprintf("%d; at %d bytes each no more than a quarter of `--max-memory`, but at least %d", agreed.MaxReplySize/agreed.ElementSize, agreed.ElementSize, node.MinReplyLimit/agreed.ElementSize),
			"`--max-memory`", refused},
		[]string{commands, "the reply of `RAFTKV.ONCE`", fmt.Sprintf("%s with %d bytes for each element, or one value", size(agreed.MaxKeptReply), agreed.ElementSize), "", refused},
		[]string{commands, "members that a union, intersection or difference looks at", fmt.Sprintf("%d million; one key %d times", agreed.MaxCombined>>20, agreed.MaxRepeats), "", refused},
		[]string{commands, "arguments of `BITFIELD`", fmt.Sprint(limits.MaxBitfield), "", refused},
		[]string{commands, "an entry of a stream with all its fields", "as a value", "`--max-value`", refused},
		[]string{commands, "the name of a consumer, or of its group", size(agreed.MaxConsumerName), "", refused},
		[]string{commands, "the pattern of `KEYS`, `SCAN` and `CONFIG GET`", size(command.MaxPattern), "", refused},
		[]string{commands, "bytes of the pattern that `KEYS` or `SCAN` compares, repeats included", fmt.Sprintf("%d million", execute.MaxSteps>>20), "", "it ends with an error"},
		[]string{commands, "the same for `HSCAN`, `SSCAN` and `ZSCAN`", fmt.Sprintf("%d million, and some for each byte of the elements", execute.MaxScanSteps>>20), "", "it ends with an error"},
		[]string{commands, "the result of `KEYS`", size(execute.MaxResultBytes), "", "it ends with an error: use `SCAN`"},
		[]string{commands, "the lengths of both values of `LCS`, multiplied", fmt.Sprintf("%d million", execute.MaxLCS>>20), "", refused},
		[]string{commands, "values that `BITOP`, `PFCOUNT` or `PFMERGE` combines, and weights of `SORT` above 1 KiB", size(agreed.MaxSources) + " together", "", refused},

		[]string{commands, "time that a transaction on large values takes", duration(script.MaxTime), "", "it is undone"},

		[]string{
			commands, "the reply to a write that a node passes on to the leader; without a replica, the replies to a pipeline",
			fmt.Sprintf("%s; %s for all its clients at a time", size(forward.MaxReplyBytes), size(forward.MaxBatchReplyBytes)),
			"", "without a replica, the reply is lost: `-UNCERTAIN`",
		},
		[]string{
			commands, "the reply to a write across groups, if the coordinator fails", size(txn.MaxLoggedResponse / 2),
			"", "it may be lost: `-UNCERTAIN`",
		},
		[]string{commands, "memory for the replies of a transaction on large values", size(limits.MaxReplyMemory) + ", or that of the largest reply", "`--max-memory`", "it is undone"},
		[]string{
			scripts, "time", fmt.Sprintf("%s, and %d µs for each key that it uses", duration(script.MaxTime), script.TimePerKey.Microseconds()),
			"", "the script is undone; writes to its keys may wait 5 s",
		},
		[]string{scripts, "memory that it holds, by estimate", size(script.MaxMemory), "", "the script is undone"},
		[]string{
			scripts, "the same for all scripts of a node",
			fmt.Sprintf("%s; in a container at most an eighth of the node's share, but at least %s",
				size(script.MaxTotalMemory), size(script.MinTotalMemory)),
			"", "the largest is undone",
		},
		[]string{scripts, "copies of the collections that it uses; across groups also of strings",
			"the larger of the limits on data and on a reply", "`--max-memory`", "the script is undone"},
		[]string{scripts, "the text", size(script.MaxText), "", refused},
		[]string{scripts, "a string, or the reply", size(script.MaxString), "", "an error in the script"},
		[]string{scripts, "the keys that it uses, and its writes", "as a transaction", "`--max-command`", "the script is undone"},

		[]string{web, "connections", fmt.Sprintf("%d, or a fourth of the files that the node may open", listener.MaxWebClients), "", "the one that has been idle longest is closed, or the new one"},
		[]string{web, "time to begin TLS, or to send the head of a request", duration(listener.WebHeaderTimeout), "", ended},
		[]string{web, "the head of a request", size(listener.WebHeadBytes), "", "status 431"},
		[]string{web, "time to send the body", duration(httpapi.BodyTimeout), "", ended},
		[]string{web, "time without reading the answer", duration(httpapi.ReadTimeout), "", ended},
		[]string{web, "time between two requests", duration(listener.WebIdleTimeout), "", ended},
		[]string{web, "watches of keys", fmt.Sprint(httpapi.MaxWatches), "", "status 503"},
	)
	p.Check(t, "limits.md", *update)
}

func duration(d time.Duration) string {
	if d >= time.Minute && d%time.Minute == 0 {
		return fmt.Sprintf("%d min", d/time.Minute)
	}
	return fmt.Sprintf("%g s", d.Seconds())
}

func size(bytes int) string {
	if bytes >= 1<<20 {
		return fmt.Sprintf("%d MiB", bytes>>20)
	}
	return fmt.Sprintf("%d KiB", bytes>>10)
}
