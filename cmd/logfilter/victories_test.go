package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	leaderRow        = regexp.MustCompile(`▶ (\S+) leads`)
	suggestedCommand = regexp.MustCompile(`(?m)^  logfilter (.*)$`)
)

// leadersOf returns the leaders in the timeline of a log, after following a suggested command, and all output.
func leadersOf(t *testing.T, log string) (leaders, out string) {
	t.Helper()
	last := executeOn(t, log, "--timeline")
	if command := suggestedCommand.FindStringSubmatch(last); command != nil {
		out, last = last, execute(t, command[1])
	}
	var names []string
	for _, found := range leaderRow.FindAllStringSubmatch(last, -1) {
		names = append(names, found[1])
	}
	return strings.Join(names, " "), out + last
}

// labLog gives each message a time, in a test that passes.
func labLog(messages ...string) string {
	log := "Test (3A): elections ...\n"
	for i, msg := range messages {
		log += "2025/03/01 10:00:0" + string(rune('0'+i)) + " " + msg + "\n"
	}
	return log + "PASS\n"
}

func TestLinesThatAreNoVictory(t *testing.T) {
	for _, msg := range []string{
		"steps down as leader", "stepping down as Leader before shutdown", "was demoted as leader", "resigns as leader",
		"is no longer leader", "falls back to leader lookup", "goes back to the leader", "reverts to leader's log",
		"entering leader election", "enters leader discovery", "switching to the new leader", "changed leader", "changes the leader",
		"turns to the leader for a snapshot", "switches to leader S1", "elected a new leader", "electing leader",
		"elected leader [1]", "elected leader: S1", "is waiting until it becomes leader",
		"will append a no-op once it becomes leader", "when I become leader, I reset nextIndex", "would have become leader",
		"almost became leader", "has not yet become leader", "never again becomes leader", "gives up on becoming leader",
		"is prevented from becoming leader", "needs 2 votes for becoming leader", "sees that another server became leader",
		"someone else won the election", "nobody won the election", "no one was elected leader", "voted for S1, which became leader",
		"learns that 1 became leader", "hears alpha became leader", "1 became leader", "peer 1 has the votes, becomes leader",
		"election won by S1", "pre-election won", "won the election? false", "won the election, but its term is over",
		"pre-vote: won the election", "become leader: false", "becoming leader was aborted", "became leader-elect",
		"becomes leader candidate", "became the leader's follower", "checks whether I am the leader", "thinks I am the leader",
		"I am leader, got a higher term", "asks who is the leader now", "client switches to leader", "transition to leader rejected",
		"[becomeLeader] not a candidate", "accepts 1 as leader", "found a new leader", "无法成为 Leader", "想成为Leader",
	} {
		if got, out := leadersOf(t, labLog("S1 became leader at T2", "S0 "+msg+" at T2", "S0 "+msg)); got != "S1" {
			t.Errorf("%q beside a victory: the leaders are %q\n%s", msg, got, out)
		}
		if got, out := leadersOf(t, labLog("S1 votes at T2", "S0 "+msg)); strings.Contains(got, "S0") {
			t.Errorf("%q alone: the leaders are %q\n%s", msg, got, out)
		}
	}
}

func TestLeadersAfterSuggestionsAndReelections(t *testing.T) {
	for _, c := range []struct{ name, lines, want string }{
		{"loose", "S0 has enough votes become leader T1|S1 has enough votes become leader T2", "S0 S1"},
		{"unknown label", "876 box 2 becomes leader, term 1|931 box 1 becomes leader, term 2", "S2 S1"},
		{"function", "S0 becomeLeader term 1|S1 becomeLeader term 2", "S0 S1"},
		{"longer expression", "S0 won with 3 ballots|S1 won with 2 ballots, but too late|S2 won with 2 ballots", "S0 S2"},
		{"reports of followers", "S0 new leader is 2, term 1|S1 new leader is 2, term 1|S2 new leader is 0, term 2", "S2 S0"},
		{"short expression", "leader 2 takes office|server 0 got a heartbeat of leader 2, term 1|server 1 votes", ""},
		{"all servers log it", "S0 result: won, term 1|S1 result: won, term 1", ""},
		{"deposed leader's status", "S0 state=leader|S1 state=leader|S0 state=leader|S1 state=leader", ""},
		{"two numbers", "[1][2] becomes leader|[2][3] becomes leader", "? ?"},
		{"re-election", "S0 became leader|S0 Leader term 1 -> Follower term 2|S1 votes|S0 became leader", "S0 S0"},
		{"re-election without terms", "S0 became leader|S0 retires|S1 votes|S0 became leader", "S0 S0"},
		{"higher term", "S0 starts election T1|S0 became leader|S0 retires T2|S1 votes|S0 became leader", "S0 S0"},
		{"re-election by a suggestion", "** id=1 becomes leader|** id=1 becomes leader|** id=2 becomes leader", "S1 S1 S2"},
		{"remark of the tester", "slot:0, became leader|the new leader is 0|slot:1, became leader", "? ?"},
		{"late vote", "S0 starts election T1|S0 became leader|S1 votes|S0 got a vote T1|S0 became leader", "S0"},
		{"two wordings", "S1 votes|S0 won the election|S0 became leader", "S0"},
	} {
		if got, out := leadersOf(t, labLog(strings.Split(c.lines, "|")...)); got != c.want {
			t.Errorf("%s: the leaders are %q, want %q\n%s", c.name, got, c.want, out)
		}
	}
}

func TestSameLeaderAndTermInAnotherRun(t *testing.T) {
	const log = "S0 became leader T2\nS1 became leader T3\nS0 votes T3\nS0 became leader T2\n"
	if got, out := leadersOf(t, log); got != "S0 S1 S0" || strings.Contains(out, "twice") {
		t.Errorf("the leaders are %q\n%s", got, out)
	}
}

func TestNewestLineFirst(t *testing.T) {
	for _, messages := range [][]string{
		{"node 1 became candidate in term 2", "node 1 became leader in term 2", "node 1 became follower in term 3", "node 1 votes"},
		{"raft: entering candidate state: term=2", "raft: entering leader state", "raft: entering follower state", "raft: stopped"},
	} {
		for i, second := range []string{"01", "01", "05", "09"} {
			messages[i] = "2025-03-01T10:00:" + second + "Z [INFO] " + messages[i] + "\n"
		}
		want := executeOn(t, strings.Join(messages, ""), "--timeline")
		slices.Reverse(messages)
		if got := executeOn(t, strings.Join(messages, ""), "--timeline"); got != want || !strings.Contains(got, "term 2 for at most 4s") {
			t.Errorf("it prints\n%swant\n%s", got, want)
		}
	}
}
