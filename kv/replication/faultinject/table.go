package faultinject

// form describes a kind of fault: its classification, and the syntax of its line.
type form struct {
	kind   Kind
	family family // required
	damage damage // required
	random bool   // the effect depends on the seed

	refusedBy []Entry

	least, most          int // nodes
	value                valueKind
	optional             bool   // the value may be left out
	oneWay, reset, every bool   // the line takes this option
	example, meaning     string // required
}

// family selects the code that carries a fault out.
type family uint8

const (
	linkFault    family = iota + 1 // on the bytes that a node sends: links.go
	shapeFault                     // becomes a linkFault when it is ordered: resolve.go
	messageFault                   // on the Raft requests that a node receives: messages.go
	stepFault                      // at one of the Steps: steps.go
	diskFault                      // on writes of the log: disk.go
	clockFault                     // clock.go
	instantFault                   // one call of Body, with nothing to heal: Set.act
	stormFault                     // repeated calls of Body: storm.go
	clientFault                    // on Redis connections: kv/frontend/redisserver/clientfaults.go
	ruleFault                      // kv/cluster/faultcontrol/brokenrule.go
	processFault                   // from outside the node: kv/admin/operate/processfault.go and kv/verify/processfault
)

// damage is the harm that a node still has after a fault, apart from the signals of a processFault.
type damage uint8

const (
	noDamage    damage = iota + 1
	nodeExits          // the node exits by itself, so healing starts it again
	diesInWrite        // as nodeExits, but in the next write, which also ends the fault
	losesData          // the fault is refused unless other nodes have the data
)

// forms lists all kinds, in the order in which they are explained.
var forms = []form{
	{kind: Cut, family: linkFault, damage: noDamage, least: 1, most: 2, oneWay: true, reset: true,
		example: "cut n1 n2",
		meaning: "block traffic between two nodes; one-way: only from the first to the second; reset: close connections instead of stalling"},
	{kind: Isolate, family: linkFault, damage: noDamage, least: 1, most: 1, oneWay: true, reset: true,
		example: "isolate n1", meaning: "partition a node from all others"},
	{kind: IsolateLeader, family: shapeFault, damage: noDamage, value: aGroup, optional: true, oneWay: true, reset: true,
		example: "isolate-leader 1", meaning: "isolate a group's leader (default: group 0); 'isolate leader' defaults to group 1"},
	{kind: Halves, family: shapeFault, damage: noDamage, random: true, reset: true,
		example: "halves", meaning: "partition the nodes into two random halves"},
	{kind: Minority, family: shapeFault, damage: noDamage, random: true, value: aGroup, optional: true, reset: true,
		example: "minority 1", meaning: "partition the nodes, with a group's leader in the minority (default: group 0)"},
	{kind: Majority, family: shapeFault, damage: noDamage, random: true, value: aGroup, optional: true, reset: true,
		example: "majority 1", meaning: "partition the nodes, with a group's leader in the majority (default: group 0)"},
	{kind: Bridge, family: shapeFault, damage: noDamage, random: true, most: 1, reset: true,
		example: "bridge n2", meaning: "partition the nodes into two halves that share one node"},
	{kind: Ring, family: linkFault, damage: noDamage, most: many, reset: true,
		example: "ring", meaning: "let each node reach only its two neighbours; needs at least 4 nodes"},
	{kind: Split, family: linkFault, damage: noDamage, value: twoSides, oneWay: true, reset: true,
		example: "split n1,n2 n3", meaning: "partition two sets of nodes from each other"},
	{kind: Flapping, family: linkFault, damage: noDamage, random: true, reset: true, every: true,
		example: "flapping every 2s", meaning: "randomly repartition or reconnect the network at an interval"},
	{kind: Delay, family: linkFault, damage: noDamage, most: 2, value: aSpan, oneWay: true,
		example: "delay n1 n2 20ms±5ms", meaning: "add network latency, with optional jitter (± or +-)"},
	{kind: Bandwidth, family: linkFault, damage: noDamage, most: 2, value: aRate, oneWay: true,
		example: "bandwidth n1 n2 100kb/s", meaning: "limit a link's bandwidth in each direction"},
	{kind: Drop, family: linkFault, damage: noDamage, random: true, most: 2, value: aPercent, oneWay: true,
		example: "drop 1%", meaning: "break the connection on a percentage of messages"},
	{kind: Flip, family: linkFault, damage: noDamage, random: true, most: 2, value: aPercent, oneWay: true,
		example: "flip 0.1%", meaning: "flip one bit in a percentage of messages"},

	{kind: Hold, family: messageFault, damage: noDamage, value: someMessages,
		example: "hold entries from n1 to n2,n3 group 1",
		meaning: "hold matching Raft requests at the receiver until healed; other requests overtake them"},
	{kind: Discard, family: messageFault, damage: noDamage, value: someMessages,
		example: "discard pre-votes,votes from n3", meaning: "drop matching Raft requests; the sender gets an error"},
	{kind: Campaign, family: instantFault, damage: noDamage, least: 1, most: 1, value: aGroup, optional: true,
		example: "campaign n3 1", meaning: "make a node start an election now, without a pre-vote"},
	{kind: Compact, family: instantFault, damage: noDamage, least: 1, most: 1, value: aGroup, optional: true,
		example: "compact n1 1", meaning: "make a node take a snapshot and keep only the last 64 log entries"},
	{kind: CrashAt, family: stepFault, damage: nodeExits, most: many, value: aStep,
		example: "crash-at elected n3 group 1", meaning: "crash the first node to reach a step; nodes that reach it simultaneously all crash"},
	{kind: StopAt, family: stepFault, damage: noDamage, most: many, value: aStep,
		example: "stop-at migration-freeze", meaning: "block at a step until healed"},

	{kind: SlowFsync, family: diskFault, damage: noDamage, least: 1, most: 1, value: aDuration,
		example: "slow-fsync n2 200ms", meaning: "add latency to Raft log writes"},
	{kind: HangFsync, family: diskFault, damage: nodeExits, least: 1, most: 1,
		example: "hang-fsync n2", meaning: "hang disk writes until the watchdog stops the node"},
	{kind: FailFsync, family: diskFault, damage: nodeExits, least: 1, most: 1,
		example: "fail-fsync n2", meaning: "fail disk writes; the node exits"},
	{kind: Full, family: diskFault, damage: noDamage, least: 1, most: 1, value: aSize, optional: true,
		example: "full n2", meaning: "simulate a nearly full disk; SIZE is the free space (default: half of --min-free)"},
	{kind: TornWrite, family: diskFault, damage: diesInWrite, random: true, least: 1, most: 1, value: aGroup, optional: true,
		example: "torn-write n2", meaning: "crash a node during its next log write, losing part of it"},
	{kind: LostWrite, family: diskFault, damage: diesInWrite, least: 1, most: 1, value: aGroup, optional: true,
		example: "lost-write n2", meaning: "crash a node during its next log write, losing all of it"},
	{kind: FlipLog, family: instantFault, damage: losesData, random: true, least: 1, most: 1, value: aGroup, optional: true,
		example: "flip-log n2 1", meaning: "flip one bit in a group's log; the next start detects it"},
	{kind: FlipSnapshot, family: instantFault, damage: losesData, random: true, least: 1, most: 1, value: aGroup, optional: true,
		example: "flip-snapshot n2 1", meaning: "flip one bit in a group's latest snapshot"},

	{kind: Clock, family: clockFault, damage: noDamage, least: 1, most: 1, value: anOffset,
		example: "clock n3 +5s", meaning: "skew a node's clock; the system clock is not changed"},
	{kind: ClockJumps, family: clockFault, damage: noDamage, random: true, least: 1, most: 1, value: aDuration, every: true,
		example: "clock-jumps n3 10s every 1s", meaning: "skew a node's clock by a new random offset, up to a limit, at an interval"},

	{kind: TransferStorm, family: stormFault, damage: noDamage, value: aGroup, optional: true, every: true,
		example: "transfer-storm every 1s", meaning: "transfer leadership repeatedly"},
	{kind: SnapshotStorm, family: stormFault, damage: noDamage, value: aGroup, optional: true, every: true,
		example: "snapshot-storm every 1s", meaning: "take snapshots repeatedly"},
	{kind: MigrationStorm, family: stormFault, damage: noDamage, random: true, every: true,
		example: "migration-storm every 1s", meaning: "migrate slots between groups repeatedly"},

	{kind: LoseReply, family: clientFault, damage: noDamage, value: aFilter,
		example: "lose-reply INCR once", meaning: "execute a client's command, then close the connection without replying"},
	{kind: LoseRequest, family: clientFault, damage: noDamage, value: aFilter,
		example: "lose-request 5%", meaning: "close a client's connection without executing its command"},
	{kind: DelayReply, family: clientFault, damage: noDamage, value: aDelayAndFilter,
		example: "delay-reply 2s key cart:*", meaning: "execute a client's command, but delay the reply"},
	{kind: Uncertain, family: clientFault, damage: noDamage, value: aFilter,
		example: "uncertain SET,DEL once", meaning: "execute a client's write, but reply UNCERTAIN"},
	{kind: UncertainLost, family: clientFault, damage: noDamage, value: aFilter,
		example: "uncertain-lost client worker", meaning: "drop a client's write and reply UNCERTAIN"},

	{kind: BreakRule, family: ruleFault, damage: noDamage, most: many, value: aRule,
		example: "rule stale-reads", meaning: "enable a deliberate bug: stale-reads, no-barrier or ack-before-commit"},

	{kind: Kill, family: processFault, damage: noDamage, least: 1, most: many,
		example: "kill n1", meaning: "kill a node (SIGKILL); healing restarts it"},
	{kind: KillAll, family: processFault, damage: noDamage,
		example: "kill-all", meaning: "kill all nodes at once (SIGKILL)"},
	{kind: Pause, family: processFault, damage: noDamage, least: 1, most: many,
		example: "pause n2", meaning: "freeze a node (SIGSTOP) until healed"},
	{kind: Restart, family: processFault, damage: noDamage, least: 1, most: many, refusedBy: []Entry{Check},
		example: "restart n1", meaning: "kill a node (SIGKILL) and restart it immediately"},
	{kind: RollingRestart, family: processFault, damage: noDamage, refusedBy: []Entry{Scenario, Node, Check},
		example: "rolling-restart", meaning: "gracefully restart the nodes one at a time"},
	{kind: Wipe, family: processFault, damage: losesData, least: 1, most: 1, refusedBy: []Entry{Node, Check},
		example: "wipe n1", meaning: "kill a node and delete its data; when healed, it rejoins as a new node"},
}
