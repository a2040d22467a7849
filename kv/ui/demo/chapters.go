package demo

import (
	"context"

	"raftkv/kv/ui/tour"
)

var chapters = []chapter{
	{
		title:       tour.Failover.Title,
		intro:       "Test clients write and read. We kill the leader of group 1.",
		question:    tour.Failover.Question,
		choices:     tour.Failover.Choices,
		correct:     tour.Failover.Correct,
		explanation: tour.Failover.Lesson,
		run:         leaderDies,
	},
	{
		title:       "A leader is replaced without knowing it",
		intro:       "We cut a leader off from the others. It is still running, and clients can still reach it.",
		question:    "A client asks it for a key that has since changed. What does the client get?",
		choices:     []string{"the old value", "the new value", "an error"},
		correct:     2,
		explanation: "Before replying, even to a read, a leader confirms its leadership with a majority.",
		run:         leaderCutOff,
	},
	{
		title:       "No majority",
		intro:       "We kill two of three nodes. One is left, with a copy of everything.",
		question:    "What can clients still do with it?",
		choices:     []string{"read and write", "read", "nothing, until another one is back"},
		correct:     2,
		explanation: "A lone node cannot tell whether the others have moved on without it. It waits instead of guessing.",
		run:         noMajority,
	},
	{
		title:       "A node comes back",
		intro:       "A node was down while clients kept writing. Now we start it again.",
		question:    "What does it need to catch up?",
		choices:     []string{"an operator to copy the data", "a few moments", "an hour"},
		correct:     1,
		explanation: "The leader knows where the follower's log ends, and sends the missing entries.",
		run:         nodeReturns,
	},
	{
		title:       "Restart, with and without snapshots",
		intro:       "Clients overwrite the same keys many times. We kill and restart a node twice: without a snapshot, then with one.",
		question:    "Which restart rebuilds the keys faster?",
		choices:     []string{"the one with the snapshot", "the one without: it has no snapshot to load", "neither"},
		correct:     0,
		explanation: "A log grows with every write; a snapshot is only as large as the data.",
		run:         restarts,
	},
	chapterOf(tour.HotSpot, hotSpot),
	{
		title:       "A broken rule",
		intro:       "We disable the rule from chapter 2: leaders now serve reads without confirming their leadership.",
		question:    "Every reply is checked as it arrives. Will the checker notice?",
		choices:     []string{"no: nobody can tell", "yes, within seconds"},
		correct:     1,
		explanation: "No order of the operations explains that reply. That is a violation of linearizability.",
		run:         brokenRule,
	},
	{
		title:       "What happened? Ask the logs",
		intro:       "Besides the Raft log, all nodes write log files. logfilter merges them and says who led when, and why that changed.",
		question:    "How many lines does it take to see the cause?",
		choices:     []string{"a few", "all of them"},
		correct:     0,
		explanation: "One command names the cause, the time without a leader, and the proof. Try it on your own logs: logfilter --why",
		run:         askLogs,
	},
}

func chapterOf(s tour.Stop, run func(context.Context, *runner) (string, error)) chapter {
	return chapter{
		title: s.Title, intro: s.Intro, question: s.Question, choices: s.Choices, correct: s.Correct, explanation: s.Lesson, run: run,
	}
}
