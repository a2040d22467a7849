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
	{Cut, 1, 2, noValue, false, true, true, false, "cut n1 n2", "no message arrives; one-way: only those from n1 to n2 are held back; reset: connections break at once instead of falling silent"},
	{Isolate, 1, 1, noValue, false, true, true, false, "isolate n1", "cut between a node and all others"},
	{IsolateLeader, 0, 0, aGroup, true, true, true, false, "isolate-leader 1", "isolate the node that leads a group (default: group 0)"},
	{Halves, 0, 0, noValue, false, false, true, false, "halves", "cut between two halves of the nodes, chosen by chance"},
	{Minority, 0, 0, aGroup, true, false, true, false, "minority 1", "cut off a minority that includes the group's leader"},
	{Majority, 0, 0, aGroup, true, false, true, false, "majority 1", "cut off a minority that does not include the group's leader"},
	{Bridge, 0, 1, noValue, false, false, true, false, "bridge n2", "two halves connected only through one node"},
	{Ring, 0, many, noValue, false, false, true, false, "ring", "each node reaches only its two neighbours; for four nodes and more"},
	{Split, 0, 0, twoSides, false, true, true, false, "split n1,n2 n3", "cut between two sets of nodes"},
	{Flapping, 0, 0, noValue, false, false, true, true, "flapping every 2s", "a new random split each time, or no split"},
	{Delay, 0, 2, aSpan, false, true, false, false, "delay n1 n2 20ms±5ms", "what is sent arrives later (+- may be typed for ±)"},
	{Bandwidth, 0, 2, aRate, false, true, false, false, "bandwidth n1 n2 100kb/s", "each direction carries so much"},
	{Drop, 0, 2, aPercent, false, true, false, false, "drop 1%", "a message in a hundred breaks its connection"},
	{Flip, 0, 2, aPercent, false, true, false, false, "flip 0.1%", "a message in a thousand arrives with a bit changed"},

	{kind: Hold, value: someMessages, example: "hold entries from n1 to n2,n3 group 1",
		meaning: "these Raft requests wait at their receiver until the fault ends; others overtake them"},
	{kind: Discard, value: someMessages, example: "discard pre-votes,votes from n3",
		meaning: "these Raft requests are lost; their sender gets an error"},
	{kind: Campaign, least: 1, most: 1, value: aGroup, optional: true, example: "campaign n3 1",
		meaning: "the node starts an election at once, without a pre-vote"},
	{kind: Compact, least: 1, most: 1, value: aGroup, optional: true, example: "compact n1 1",
		meaning: "the node takes a snapshot and keeps only the last 64 entries"},
	{kind: CrashAt, most: many, value: aStep, example: "crash-at elected n3 group 1",
		meaning: "the first node at the step dies there, or several if they reach it together; then the fault ends"},
	{kind: StopAt, most: many, value: aStep, example: "stop-at migration-freeze", meaning: "the step waits until the fault ends"},

	{SlowFsync, 1, 1, aDuration, false, false, false, false, "slow-fsync n2 200ms", "each write of raft's log takes longer"},
	{HangFsync, 1, 1, noValue, false, false, false, false, "hang-fsync n2", "no write ends; the node's watchdog stops it"},
	{FailFsync, 1, 1, noValue, false, false, false, false, "fail-fsync n2", "writes fail; the node stops"},
	{Full, 1, 1, aSize, true, false, false, false, "full n2", "little disk seems to be free, half of the low-water mark or as much as is said"},
	{TornWrite, 1, 1, aGroup, true, false, false, false, "torn-write n2", "the node dies in its next write to a log, a part of which is on disk"},
	{LostWrite, 1, 1, aGroup, true, false, false, false, "lost-write n2", "the node dies in its next write to a log, which does not reach the disk"},
	{FlipLog, 1, 1, aGroup, true, false, false, false, "flip-log n2 1", "a bit of a group's log changes on disk, which the next start finds"},
	{FlipSnapshot, 1, 1, aGroup, true, false, false, false, "flip-snapshot n2 1", "a bit of a group's newest snapshot changes on disk"},

	{Clock, 1, 1, anOffset, false, false, false, false, "clock n3 +5s", "raftkv's clock on the node is wrong by so much"},
	{ClockJumps, 1, 1, aDuration, false, false, false, true, "clock-jumps n3 10s every 1s", "it is wrong by up to so much, by another amount each time"},

	{TransferStorm, 0, 0, aGroup, true, false, false, true, "transfer-storm every 1s", "leaders hand over, again and again"},
	{SnapshotStorm, 0, 0, aGroup, true, false, false, true, "snapshot-storm every 1s", "replicas take snapshots, again and again"},
	{MigrationStorm, 0, 0, noValue, false, false, false, true, "migration-storm every 1s", "slots move between groups, again and again"},

	clientForm(LoseReply, aFilter, "lose-reply INCR once", "a client's command is executed, and its connection closes before the reply"),
	clientForm(LoseRequest, aFilter, "lose-request 5%", "a client's connection closes before its command is executed"),
	clientForm(DelayReply, aDelayAndFilter, "delay-reply 2s key cart:*", "a client's command is executed, and its reply comes late"),
	clientForm(Uncertain, aFilter, "uncertain SET,DEL once", "a client's write is executed, and answered with UNCERTAIN"),
	clientForm(UncertainLost, aFilter, "uncertain-lost client worker", "a client's write is not executed, and answered with UNCERTAIN"),

	{BreakRule, 0, many, aRule, false, false, false, false, "rule stale-reads", "a rule does not hold that right answers depend on: stale-reads, no-barrier or ack-before-commit"},

	{Kill, 1, many, noValue, false, false, false, false, "kill n1", "kill -9; started again when it is healed"},
	{KillAll, 0, 0, noValue, false, false, false, false, "kill-all", "kill -9 of all nodes at once"},
	{Pause, 1, many, noValue, false, false, false, false, "pause n2", "SIGSTOP, as a machine that hangs; resumed when it is healed"},
	{Restart, 1, many, noValue, false, false, false, false, "restart n1", "kill -9, and start at once"},
	{RollingRestart, 0, 0, noValue, false, false, false, false, "rolling-restart", "stop and start in order, one node after the other"},
	{Wipe, 1, 1, noValue, false, false, false, false, "wipe n1", "kill -9, and delete the data folder; the node joins again as a new one when it is healed"},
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
