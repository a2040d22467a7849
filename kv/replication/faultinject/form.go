package faultinject

import "strings"

// valueKind is what the last word of a fault's line is.
type valueKind uint8

const (
	noValue         valueKind = iota
	aSpan                     // 20ms or 20ms±5ms
	aDuration                 // 200ms
	anOffset                  // +5s, -1h
	aRate                     // 100kb/s
	aSize                     // 10mb
	aPercent                  // 1%
	aGroup                    // 2
	twoSides                  // n1,n2 n3
	aRule                     // stale-reads; it stands before the nodes
	aFilter                   // INCR,SET key user:* client worker 10% once
	aDelayAndFilter           // 2s, and a filter
	someMessages              // entries,votes from n1 to n2,n3 group 1
	aStep                     // elected; it stands before the nodes
)

// form is what the line of a kind looks like.
type form struct {
	kind             Kind
	least, most      int // nodes
	value            valueKind
	optional         bool // the value may be left out
	oneWay, reset    bool
	every            bool
	example, meaning string
}

// many is more nodes than a line may name.
const many = 64

// forms lists all kinds, in the order in which they are explained.
var forms = []form{
	{Cut, 1, 2, noValue, false, true, true, false, "cut n1 n2",
		"block traffic between two nodes; one-way: only from the first to the second; reset: close connections instead of stalling"},
	{Isolate, 1, 1, noValue, false, true, true, false, "isolate n1", "partition a node from all others"},
	{IsolateLeader, 0, 0, aGroup, true, true, true, false, "isolate-leader 1",
		"isolate a group's leader (default: group 0); 'isolate leader' defaults to group 1"},
	{Halves, 0, 0, noValue, false, false, true, false, "halves", "partition the nodes into two random halves"},
	{Minority, 0, 0, aGroup, true, false, true, false, "minority 1",
		"partition the nodes, with a group's leader in the minority (default: group 0)"},
	{Majority, 0, 0, aGroup, true, false, true, false, "majority 1",
		"partition the nodes, with a group's leader in the majority (default: group 0)"},
	{Bridge, 0, 1, noValue, false, false, true, false, "bridge n2", "partition the nodes into two halves that share one node"},
	{Ring, 0, many, noValue, false, false, true, false, "ring", "let each node reach only its two neighbours; needs at least 4 nodes"},
	{Split, 0, 0, twoSides, false, true, true, false, "split n1,n2 n3", "partition two sets of nodes from each other"},
	{Flapping, 0, 0, noValue, false, false, true, true, "flapping every 2s", "randomly repartition or reconnect the network at an interval"},
	{Delay, 0, 2, aSpan, false, true, false, false, "delay n1 n2 20ms±5ms", "add network latency, with optional jitter (± or +-)"},
	{Bandwidth, 0, 2, aRate, false, true, false, false, "bandwidth n1 n2 100kb/s", "limit a link's bandwidth in each direction"},
	{Drop, 0, 2, aPercent, false, true, false, false, "drop 1%", "break the connection on a percentage of messages"},
	{Flip, 0, 2, aPercent, false, true, false, false, "flip 0.1%", "flip one bit in a percentage of messages"},

	{kind: Hold, value: someMessages, example: "hold entries from n1 to n2,n3 group 1",
		meaning: "hold matching Raft requests at the receiver until healed; other requests overtake them"},
	{kind: Discard, value: someMessages, example: "discard pre-votes,votes from n3",
		meaning: "drop matching Raft requests; the sender gets an error"},
	{kind: Campaign, least: 1, most: 1, value: aGroup, optional: true, example: "campaign n3 1",
		meaning: "make a node start an election now, without a pre-vote"},
	{kind: Compact, least: 1, most: 1, value: aGroup, optional: true, example: "compact n1 1",
		meaning: "make a node take a snapshot and keep only the last 64 log entries"},
	{kind: CrashAt, most: many, value: aStep, example: "crash-at elected n3 group 1",
		meaning: "crash the first node to reach a step; nodes that reach it simultaneously all crash"},
	{kind: StopAt, most: many, value: aStep, example: "stop-at migration-freeze", meaning: "block at a step until healed"},

	{SlowFsync, 1, 1, aDuration, false, false, false, false, "slow-fsync n2 200ms", "add latency to Raft log writes"},
	{HangFsync, 1, 1, noValue, false, false, false, false, "hang-fsync n2", "hang disk writes until the watchdog stops the node"},
	{FailFsync, 1, 1, noValue, false, false, false, false, "fail-fsync n2", "fail disk writes; the node exits"},
	{Full, 1, 1, aSize, true, false, false, false, "full n2",
		"simulate a nearly full disk; SIZE is the free space (default: half of --min-free)"},
	{TornWrite, 1, 1, aGroup, true, false, false, false, "torn-write n2", "crash a node during its next log write, losing part of it"},
	{LostWrite, 1, 1, aGroup, true, false, false, false, "lost-write n2", "crash a node during its next log write, losing all of it"},
	{FlipLog, 1, 1, aGroup, true, false, false, false, "flip-log n2 1", "flip one bit in a group's log; the next start detects it"},
	{FlipSnapshot, 1, 1, aGroup, true, false, false, false, "flip-snapshot n2 1", "flip one bit in a group's latest snapshot"},

	{Clock, 1, 1, anOffset, false, false, false, false, "clock n3 +5s", "skew a node's clock; the system clock is not changed"},
	{ClockJumps, 1, 1, aDuration, false, false, false, true, "clock-jumps n3 10s every 1s",
		"skew a node's clock by a new random offset, up to a limit, at an interval"},

	{TransferStorm, 0, 0, aGroup, true, false, false, true, "transfer-storm every 1s", "transfer leadership repeatedly"},
	{SnapshotStorm, 0, 0, aGroup, true, false, false, true, "snapshot-storm every 1s", "take snapshots repeatedly"},
	{MigrationStorm, 0, 0, noValue, false, false, false, true, "migration-storm every 1s", "migrate slots between groups repeatedly"},

	clientForm(LoseReply, aFilter, "lose-reply INCR once", "execute a client's command, then close the connection without replying"),
	clientForm(LoseRequest, aFilter, "lose-request 5%", "close a client's connection without executing its command"),
	clientForm(DelayReply, aDelayAndFilter, "delay-reply 2s key cart:*", "execute a client's command, but delay the reply"),
	clientForm(Uncertain, aFilter, "uncertain SET,DEL once", "execute a client's write, but reply UNCERTAIN"),
	clientForm(UncertainLost, aFilter, "uncertain-lost client worker", "drop a client's write and reply UNCERTAIN"),

	{BreakRule, 0, many, aRule, false, false, false, false, "rule stale-reads",
		"enable a deliberate bug: stale-reads, no-barrier or ack-before-commit"},

	{Kill, 1, many, noValue, false, false, false, false, "kill n1", "kill a node (SIGKILL); healing restarts it"},
	{KillAll, 0, 0, noValue, false, false, false, false, "kill-all", "kill all nodes at once (SIGKILL)"},
	{Pause, 1, many, noValue, false, false, false, false, "pause n2", "freeze a node (SIGSTOP) until healed"},
	{Restart, 1, many, noValue, false, false, false, false, "restart n1", "kill a node (SIGKILL) and restart it immediately"},
	{RollingRestart, 0, 0, noValue, false, false, false, false, "rolling-restart", "gracefully restart the nodes one at a time"},
	{Wipe, 1, 1, noValue, false, false, false, false, "wipe n1",
		"kill a node and delete its data; when healed, it rejoins as a new node"},
}

func clientForm(kind Kind, value valueKind, example, meaning string) form {
	return form{kind: kind, value: value, example: example, meaning: meaning}
}

// filterSyntax is the form of a Filter.
const filterSyntax = "[COMMAND[,COMMAND...]] [key PATTERN] [client PATTERN] [PERCENT%] [once]"

// formOf returns the form of a kind, or nil.
func formOf(kind Kind) *form {
	for i := range forms {
		if forms[i].kind == kind {
			return &forms[i]
		}
	}
	return nil
}

// names is how many words of a line are names in any case, before anything else may come.
func (f *form) names() int {
	switch f.value {
	case twoSides:
		return 2
	case aRule, aStep, someMessages:
		return 1
	}
	return f.least
}

// leads reports whether the value stands before the nodes.
func (f *form) leads() bool { return f.value == aRule || f.value == aStep }

// grouped reports whether the line takes the option "group N".
func (f *form) grouped() bool { return f.value == someMessages || f.value == aStep }

// breaks tells whether a rule can be broken for as long as the fault lasts.
func (f *form) breaks() bool { return f.value != aRule && !(&Fault{Kind: f.kind}).Once() }

// valueWords are what stands for the last word of a line where its form is shown.
var valueWords = map[valueKind]string{
	aSpan: "TIME[±TIME]", aDuration: "TIME", anOffset: "+TIME|-TIME", aRate: "SIZE/s", aSize: "SIZE", aPercent: "PERCENT%", aGroup: "GROUP",
	twoSides: "NODE[,NODE...] NODE[,NODE...]", aRule: "RULE", aFilter: filterSyntax, aDelayAndFilter: "TIME " + filterSyntax,
	someMessages: "KIND[,KIND...] [from NODE[,NODE...]] [to NODE[,NODE...]]", aStep: "STEP",
}

// syntax shows the form of a line, but for what all kinds take: "breaking RULE", "for TIME"
// and "seed N".
func (f *form) syntax() string {
	words := []string{string(f.kind)}
	add := func(word string, optional bool) {
		if optional {
			word = "[" + word + "]"
		}
		words = append(words, word)
	}
	if f.leads() {
		add(valueWords[f.value], false)
	}
	switch {
	case f.most == many:
		add("NODE ...", f.least == 0)
	case f.most == 2 && f.least == 0:
		add("NODE [NODE]", true)
	default:
		for i := range f.most {
			add("NODE", i >= f.least)
		}
	}
	if word := valueWords[f.value]; word != "" && !f.leads() {
		add(word, f.optional)
	}
	for _, option := range []struct {
		word  string
		taken bool
	}{{"one-way", f.oneWay}, {"reset", f.reset}, {"every TIME", f.every}, {"group GROUP", f.grouped()}} {
		if option.taken {
			add(option.word, true)
		}
	}
	return strings.Join(words, " ")
}

// Help is a kind as a person is told of it.
type Help struct {
	Kind                     Kind
	Syntax, Example, Meaning string
}

// Kinds lists what there is.
func Kinds() []Help {
	out := make([]Help, len(forms))
	for i, f := range forms {
		out[i] = Help{f.kind, f.syntax(), f.example, f.meaning}
	}
	return out
}
