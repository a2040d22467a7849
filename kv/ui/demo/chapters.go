package demo

import (
	"context"

	"raftkv/kv/ui/tour"
)

var chapters = []chapter{
	{
		title:       tour.Failover.Title,
		intro:       "Ten clients write and read. We pull the plug of the node that leads group 1.",
		question:    tour.Failover.Question,
		choices:     tour.Failover.Choices,
		correct:     tour.Failover.Correct,
		explanation: tour.Failover.Lesson,
		run:         leaderDies,
	},
	{
		title:       "A leader that does not know it",
		intro:       "We cut a leader off from the others. It still runs, and clients still reach it.",
		question:    "A client asks it for a key that was changed meanwhile. What does it say?",
		choices:     []string{"the old value", "the new value", "that it cannot answer"},
		correct:     2,
		explanation: "A leader asks a majority whether it still leads before it answers, even for a read.",
		run:         leaderCutOff,
	},
	{
		title:       "No majority",
		intro:       "We kill two of three nodes. One is left, with a copy of everything.",
		question:    "What can clients still do with it?",
		choices:     []string{"read and write", "read", "nothing, until another one is back"},
		correct:     2,
		explanation: "One of three cannot know whether the others go on without it. It waits instead of guessing.",
		run:         noMajority,
	},
	{
		title:       "A node comes back",
		intro:       "A node was away while clients wrote. Now we start it again.",
		question:    "What does it need before it has everything?",
		choices:     []string{"a person who copies the data", "a few moments", "an hour"},
		correct:     1,
		explanation: "The leader knows where its log ends, and sends what is missing.",
		run:         nodeReturns,
	},
	{
		title:       "Restart, with and without snapshots",
		intro:       "Clients overwrite the same keys many times. We kill and restart a node twice: without a snapshot, then with one.",
		question:    "Which restart rebuilds the keys faster?",
		choices:     []string{"the one with the snapshot", "the one without: it has no snapshot to load", "neither"},
		correct:     0,
		explanation: "A log grows with every write; a snapshot is only as large as the keys.",
		run:         restarts,
	},
	chapterOf(tour.HotSpot, hotSpot),
	{
		title:       "A broken rule",
		intro:       "We switch off the rule of chapter 2: a leader answers without asking whether it still leads.",
		question:    "Every answer is checked while it comes. Will the checker notice?",
		choices:     []string{"no: nobody can tell", "yes, within seconds"},
		correct:     1,
		explanation: "No order of the operations explains that answer. This is what linearizable means.",
		run:         brokenRule,
	},
	chapterOf(tour.Logs, askLogs),
}

func chapterOf(s tour.Stop, run func(context.Context, *runner) (string, error)) chapter {
	return chapter{
		title: s.Title, intro: s.Intro, question: s.Question, choices: s.Choices, correct: s.Correct, explanation: s.Lesson, run: run,
	}
}
