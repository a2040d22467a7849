package command

import "raftkv/kv"

// refusals are what clients and operators know of Redis and a node does not do, with the
// reason and what to do instead. The first ones are Redis's own, in a cluster.
var refusals = map[string]kv.ReplyError{
	"failover": "ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.",
	"move":     "ERR MOVE is not allowed in cluster mode",
	"swapdb":   "ERR SWAPDB is not allowed in cluster mode",

	"psync":     errNoReplication,
	"replconf":  errNoReplication,
	"replicaof": errNoReplication,
	"slaveof":   errNoReplication,
	"sync":      errNoReplication,

	"fcall":            errNoFunctions,
	"fcall_ro":         errNoFunctions,
	"function|delete":  errNoFunctions,
	"function|dump":    errNoFunctions,
	"function|kill":    errNoFunctions,
	"function|load":    errNoFunctions,
	"function|restore": errNoFunctions,

	"bgrewriteaof": unsaved,
	"bgsave":       unsaved,
	"save":         unsaved,
	"shutdown":     "ERR clients cannot stop a node: end its process, which saves what it has to",

	"acl|load": noUserFile,
	"acl|save": noUserFile,

	"cluster|addslots":              slotsMove,
	"cluster|addslotsrange":         slotsMove,
	"cluster|bumpepoch":             ownEpochs,
	"cluster|count-failure-reports": "ERR nodes do not report others: 'raftkv status' says who is down",
	"cluster|delslots":              slotsMove,
	"cluster|delslotsrange":         slotsMove,
	"cluster|failover":              "ERR leaders are moved by 'raftkv leader move'",
	"cluster|flushslots":            slotsMove,
	"cluster|forget":                "ERR nodes are removed by 'raftkv node remove'",
	"cluster|meet":                  "ERR nodes join by 'raftkv serve --join'",
	"cluster|replicate":             "ERR replicas are placed by the cluster itself: see 'raftkv group list'",
	"cluster|reset":                 "ERR nodes are removed by 'raftkv node remove'",
	"cluster|saveconfig":            "ERR there is nothing to save: what the cluster decides is on the disks of a quorum",
	"cluster|set-config-epoch":      ownEpochs,
	"cluster|setslot":               slotsMove,
}

const (
	errNoFunctions kv.ReplyError = "ERR there are no functions: SCRIPT LOAD makes a script known to all nodes, and EVALSHA runs it"

	errNoReplication kv.ReplyError = "ERR nodes do not replicate to or from Redis: " +
		"'raftkv backup' copies the data out, and 'raftkv restore' in"

	unsaved kv.ReplyError = "ERR there is nothing to save: acknowledged writes are on the disks of a quorum, and snapshots are made when they are due"
	// noUserFile is why users are neither loaded nor saved.
	noUserFile kv.ReplyError = "ERR there is no file of users: the cluster keeps what ACL SETUSER says"
	ownEpochs  kv.ReplyError = "ERR the cluster counts its epochs itself"
	slotsMove  kv.ReplyError = "ERR slots are moved by 'raftkv slots move', or by the balancer"
)

// Refusal returns why a command, or what a container holds, is refused, or "".
func Refusal(spec *Spec, args [][]byte) kv.ReplyError { return refusals[spec.Meant(args).Name] }
