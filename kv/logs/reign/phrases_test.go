package reign

import (
	"testing"

	"raftkv/kv/logs/event"
)

// TestStateInOtherWords: programs and students say in many words that a node leads, and in the same words that it does not.
func TestStateInOtherWords(t *testing.T) {
	for msg, want := range map[string]string{
		"became leader at term 7": Leads, "S1 becomes leader at term 1": Leads, "1d became leader at term 7": Leads, "become leader id=1 term=3": Leads,
		"converting to leader": Leads, "turning Leader": Leads, "Promoting to Leader": Leads, "S1 is LEADER now": Leads, "set state to leader": Leads,
		"become new leader": Leads, "from Candidate to Leader": Leads, "Node at 192.0.2.3:8300 [Leader] entering Leader state": Leads,
		"Completed transition to Leader(localReplicaKey=ReplicaKey(id=0), epoch=3) from Candidate": Leads, "Become Leader in T2": Leads,
		"Completed transition to FollowerState(epoch=3)": StepsDown, "converted to follower": StepsDown, "became candidate for T1": Campaigns, "S1 is the leader now": Leads, "win for Leader": Leads, "S1 won the election": Leads,
		"did not win the election": "", "entering election": "",
		"Server 1 elected as Leader for term 4": Leads, "Node 1 became the leader for term 3.": Leads,
		"failed to become leader": "", "n2 cannot become leader: its log is too old": "", "S1 wants to become leader": "", "2 agree 0 to become leader": "",
		"S2 agrees that S0 may become leader": "", "S0 did not become leader": "", "S2 became leader": "", "heard that it is leader of nothing": "", "sent to leader": "",
		"Candidate -> Leader": Leads, "CANDIDATE => LEADER (term=4)": Leads, "changes state from StateCandidate to StateLeader": Leads, "from [Leader] to [Follower]": StepsDown,
		"Follower -> Candidate": Campaigns, "\x1b[32mbecame\u00a0leader\x1b[0m": Leads, "Node is now a leader, term 2": Leads, "成为 Leader": Leads, "Election won. Tally: 2": Leads, "was elected leader": Leads,
		"step back to follower": StepsDown, "stepping down": StepsDown, "no longer the leader": StepsDown, "timeout, starting a new election": Campaigns,
		"Server 2 elected as Leader for term 4": "", "raft.node: 2 elected leader 1 at term 2": "", "raft.node: 91d2 changed leader from 8e9e to 91d2": "",
		"Leader -> Follower 2: 3 entries": "", "Follower -> Leader: ok": "", "forwarded from client to leader": "", "sends entries from leader to follower": "",
		"Completed transition to Leader(epoch=3, votes={2=REJECTED})": Leads, "state Leader -> Leader": "", "steps down as leader": StepsDown,
		"become leader failed": "", "before becoming leader": "", "没有成为Leader": "", "became pre-candidate": "", "transfer leader to 3": "", "transferring to leader": "",
	} {
		if got := State(&event.Event{Msg: msg, Node: "S1"}); got != want {
			t.Errorf("%q is %q, want %q", msg, got, want)
		}
	}
}
