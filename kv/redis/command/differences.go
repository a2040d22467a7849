package command

// What several commands have in common that differs from Redis.
const (
	ofNode   = "At the Redis port it covers the slots of the node, or of its master if it is a replica. " + together
	listed   = "Replicas are all listed only with --advertise-replicas, at addresses of their own."
	flushes  = "At the Redis port it removes the keys of the slots that the node leads. " + together
	together = "There only undivided clusters take it in transactions and scripts."
	script   = "A script that fails is undone."
	own      = "Redis does not have it."

	apart = "The Redis port has the databases 1 to 15 only in undivided clusters."

	subscribers = "At the standalone port it covers all living nodes, and at the Redis port this one."

	ofRestore = own + " It is for `raftkv restore`."
)

// differences says for people where commands are not as in Redis 7.4, as far as their
// summaries do not say it already.
var differences = map[string]string{
	"asking": "Has no effect: there are no ASK redirects. A slot that has moved is answered with MOVED.",

	"acl|setuser": "Accepts roles and prefixes of keys, and no rules for single commands.",
	"client|tracking": "With NOLOOP, a key that the client itself has changed stays tracked. " +
		"After a script that writes, the client also gets notice of its own changes. That may also happen after a write to several slots.",
	"config|get":      "Shows the settings that have the same meaning here.",
	"object|encoding": "Depends only on the value, so it is never raw for a short value that APPEND has made.",

	"client|pause":   "Affects only the clients of this node. CLIENT itself never waits, so any client can end it.",
	"client|list":    "Sizes of buffers that are not measured are 0.",
	"cluster|nodes":  "A replica has copies of slots of several masters, and is shown with one of them.",
	"cluster|shards": listed,
	"cluster|slot-stats": "As in Redis 8.2, for the slots that the node leads: key-count, and since it began to lead them " +
		"network-bytes-in (of writes) and network-bytes-out (values that were read). There is no cpu-usec.",
	"cluster|slots": listed,
	"dbsize":        ofNode,
	"copy":          apart,
	"move":          apart,
	"select":        apart,
	"debug":         "Only SLEEP exists. It blocks the connection, not the node, and needs the password or the node's own machine.",
	"delifeq":       own + " Valkey 9 has it.",
	"eval":          script,
	"eval_ro":       script,
	"evalsha":       script,
	"evalsha_ro":    script,
	"config|set": "Changes slowlog-log-slower-than, slowlog-max-len, latency-monitor-threshold and " +
		"tracking-table-max-keys of the node, and notify-keyspace-events, maxmemory-policy and sentinel-master-name of all nodes. " +
		"The others are flags of raftkv serve: CONFIG SET accepts only their present value.",
	"latency|graph":       "The only event is command.",
	"latency|histogram":   "Times count from the arrival to the reply, including the log and other nodes, as in INFO commandstats. Sub-commands such as CLIENT LIST count as CLIENT.",
	"latency|history":     "The only event is command.",
	"latency|latest":      "The only event is command.",
	"monitor":             "Commands between MULTI and EXEC are shown when they come.",
	"publish":             "Reaches the clients of all nodes, and counts the clients of this one.",
	"spublish":            "Any node takes it. It reaches the clients of all nodes, and counts the clients of this one.",
	"ssubscribe":          "Any node takes it, and it goes on when the slot moves.",
	"slowlog|get":         "The time counts from the arrival to the reply, including the log and other nodes. Of commands that were executed together, the first is kept.",
	"flushall":            flushes,
	"flushdb":             flushes,
	"hgetdel":             own + " Redis 8 has it.",
	"hgetex":              own + " Redis 8 has it.",
	"hsetex":              own + " Redis 8 has it.",
	"info":                "Fields that raftkv does not measure are missing. used_memory is the memory of the whole process. The section raftkv is an addition.",
	"keys":                ofNode,
	"lastsave":            "The time of the node's newest snapshot; acknowledged writes are on disk without it.",
	"lolwut":              "Displays only the version.",
	"msetex":              own + " Redis 8.4 has it.",
	"msetnx":              "Has no request_policy tip, so that clients do not split it: in parts it would not be atomic.",
	"multi":               "At the Redis port only undivided clusters take commands on all keys, such as KEYS and FLUSHALL.",
	"object|freq":         "Counts the uses that this node has seen, and only with a memory limit. Otherwise it fails.",
	"object|idletime":     "Always 0.",
	"pfcount":             "Does not keep the count in the value, so that GET and DUMP return other bytes afterwards.",
	"raftkv.bring":        ofRestore,
	"raftkv.changes":      own + " Each change has a kind, key, value, expiry in Unix ms, position, and reason or collection type.",
	"raftkv.delifversion": own,
	"raftkv.put":          own,
	"raftkv.spop":         own,
	"raftkv.move":         own,
	"raftkv.fault":        own + " Needs --enable-faults, and is taken only from the node's own machine or with the password.",
	"raftkv.once":         own + " The command must be one that writes, at the Redis port in the slot of key; sequence counts up from 1.",
	"raftkv.show":         ofRestore,
	"raftkv.version":      own + " WITHVALUE adds the value.",
	"raftkv.list":         own + " The first element is the position of the next page, empty behind the last; then each key has its name, value, version and expiry in Unix ms.",
	"raftkv.watch":        own + " STATE first returns all keys; SINCE continues another watch, on any node.",
	"randomkey":           "At the Redis port it covers the slots of the node, or of its master if it is a replica. Refused in transactions and scripts.",
	"readonly":            "Reads from replicas are linearizable as well.",
	"restore":             "Accepts dumps of all versions of Redis, except values of modules. IDLETIME and FREQ have no effect.",
	"role":                "The epoch of the shard map replaces the replication offset.",
	"scan":                ofNode,
	"script|exists":       "Covers all nodes.",
	"script|flush":        "Covers all nodes.",
	"script|kill":         "Also ends scripts that have written, and undoes their changes.",
	"set":                 "IFEQ is Valkey's: set the key if it has this value. IFVERSION sets it if it has this version, 0 if it does not exist; WITHVERSION returns the new one.",
	"sentinel": "Only at the standalone port, and only the subcommands that clients need. " +
		"A wrong master name always gets an error.",
	"waitaof": "Returns at once, with 1 and the reply of WAIT: every acknowledged write is on the disks of a quorum.",
	"wait":    "Returns at once, with the size of a quorum less one: every acknowledged write is on the disks of a quorum.",

	"pubsub|channels":      subscribers,
	"pubsub|numpat":        subscribers,
	"pubsub|numsub":        subscribers,
	"pubsub|shardchannels": subscribers,
	"pubsub|shardnumsub":   subscribers,
}
