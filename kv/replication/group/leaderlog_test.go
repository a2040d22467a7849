package group

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/logline"
)

type endLine struct {
	Time                time.Time
	Msg, Reason, Leader string
	Replica             raft.ServerID
	Term                uint64
	ContactAgo          string `json:"contact_ago"`
	HeardAgo            string `json:"heard_ago"`
}

// last returns the time of the last contact.
func (l endLine) last() time.Time {
	ago, _ := time.ParseDuration(l.ContactAgo + l.HeardAgo)
	return l.Time.Add(-ago)
}

// endLines collects the logs of all replicas.
type endLines struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *endLines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *endLines) find(t *testing.T, message string, term uint64) (found []endLine) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for text := range bytes.Lines(l.text.Bytes()) {
		var line endLine
		if err := json.Unmarshal(text, &line); err != nil {
			t.Fatal(err)
		}
		if line.Msg == message && line.Term == term {
			found = append(found, line)
		}
	}
	return found
}

func TestEachEndOfALeadershipIsLoggedOnce(t *testing.T) {
	for reason, end := range map[string]func(s *replicaSet, leader *Group, followers []raft.ServerID){
		logline.EndShutdown:   func(s *replicaSet, leader *Group, _ []raft.ServerID) { s.stop(leader.Replica()) },
		logline.EndLostQuorum: func(s *replicaSet, _ *Group, followers []raft.ServerID) { s.stop(followers...) },
		logline.EndHandover:   func(s *replicaSet, leader *Group, _ []raft.ServerID) { s.must(leader.TransferLeadership("")) },
		logline.EndDeposed: func(s *replicaSet, _ *Group, followers []raft.ServerID) {
			s.running[followers[0]].config.Transport.Campaign()
		},
		logline.EndRemoved: func(s *replicaSet, leader *Group, _ []raft.ServerID) {
			s.must(leader.RemoveReplica(s.t.Context(), leader.Replica()))
		},
	} {
		t.Run(reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testEndIsLogged(t, reason, end) })
		})
	}
}

func testEndIsLogged(t *testing.T, reason string, end func(*replicaSet, *Group, []raft.ServerID)) {
	lines := new(endLines)
	s := startReplicaSet(t, 3, func(c *Config) { c.Logger = slog.New(slog.NewJSONHandler(lines, nil)).With("replica", c.Replica) })
	leader, followers := s.elect()
	term := leader.Term()
	time.Sleep(5 * time.Second)
	if found := append(lines.find(t, logline.LeadershipEnds, term), lines.find(t, logline.FollowingEnds, term)...); found != nil {
		t.Fatalf("an idle group has logged %+v", found)
	}
	ended := time.Now()
	end(s, leader, followers)
	time.Sleep(3 * time.Second)
	own, others := lines.find(t, logline.LeadershipEnds, term), lines.find(t, logline.FollowingEnds, term)
	if len(own) != 1 || own[0].Reason != reason || own[0].Replica != leader.Replica() {
		t.Fatalf("the leader has logged %+v", own)
	}
	for _, id := range followers { // a candidate follows again if a heartbeat overtakes its new term, so it may log two lines
		if !slices.ContainsFunc(others, func(l endLine) bool { return l.Replica == id && l.Leader == string(leader.Replica()) }) {
			t.Fatalf("%s has not logged its leader: %+v", id, others)
		}
	}
	const heartbeatInterval, rounding = 100 * time.Millisecond, time.Microsecond
	for _, line := range append(own, others...) {
		if line.last().Sub(ended).Abs() > heartbeatInterval+rounding {
			t.Errorf("contact ended at %v, but %+v dates it %v", ended, line, line.last())
		}
	}
}
