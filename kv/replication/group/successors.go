package group

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// This file is the question of a leader in trouble to the other voters: would they do better?

const (
	// reachTimeout bounds the test of a link.
	reachTimeout = 750 * time.Millisecond
	// questionTimeout allows for a voter's tests of its disk and of its links.
	questionTimeout = 1500 * time.Millisecond
	// causeLifetime is how long after a question a new term is attributed to the leader's trouble.
	causeLifetime = 10 * time.Second
)

// fitnessQuestion is the request of CallFitness.
type fitnessQuestion struct {
	Term    uint64  `json:"term"`
	Trouble trouble `json:"trouble"`
}

// fitnessAnswer is the reply. The zero value stands for a voter that is silent.
type fitnessAnswer struct {
	Follows bool            `json:"follows"` // it stores a leader's entries promptly
	Leads   bool            `json:"leads"`   // it would also take clients' writes
	Reaches []raft.ServerID `json:"reaches"` // the other voters that get its appends
	// OnProbation makes it the last choice: see EntriesLost.
	OnProbation bool `json:"on_probation,omitempty"`

	unheard bool // it was not asked, because the leader does not hear it
}

// findSuccessors returns the voters that could commit in this leader's place. independent says that one of them does not
// need this replica for its quorum.
func (g *Group) findSuccessors(ctx context.Context, term uint64, t trouble) (found []raft.ServerID, independent bool) {
	voters := g.otherVoters()
	answers := askEach(voters, func(s raft.Server) fitnessAnswer { return g.askFitness(ctx, s, fitnessQuestion{term, t}) })
	// A successor would refuse writes too, unless its whole quorum has room. It is better all the same if this leader refuses deletes.
	needsRoom := t == diskFull && g.log.Deletable()
	var lastChoice []raft.ServerID
	for i, candidate := range answers {
		if !candidate.Leads {
			continue
		}
		storing := 1
		for j, follower := range answers {
			// Only the candidate can speak for a voter that is cut from this leader.
			fit := follower.Leads || follower.Follows && !needsRoom || follower.unheard
			if fit && slices.Contains(candidate.Reaches, voters[j].ID) {
				storing++
			}
		}
		independent = independent || storing >= g.Quorum()
		if t == diskFull && !needsRoom && g.log.Storable() == nil && slices.Contains(candidate.Reaches, g.config.Replica) {
			storing++
		}
		switch {
		case storing < g.Quorum():
		case candidate.OnProbation, g.Loading(voters[i].ID):
			lastChoice = append(lastChoice, voters[i].ID)
		default:
			found = append(found, voters[i].ID)
		}
	}
	if found == nil {
		found = lastChoice
	}
	return found, independent
}

// askEach calls ask for all servers at once.
func askEach[T any](servers []raft.Server, ask func(raft.Server) T) []T {
	answers := make([]T, len(servers))
	var asking sync.WaitGroup
	for i, s := range servers {
		asking.Go(func() { answers[i] = ask(s) })
	}
	asking.Wait()
	return answers
}

func (g *Group) askFitness(ctx context.Context, s raft.Server, q fitnessQuestion) (answer fitnessAnswer) {
	if _, heard := g.acks.match(s.ID, q.Term); time.Since(heard) > g.config.Timing.settling() {
		return fitnessAnswer{unheard: true}
	}
	question, err := json.Marshal(q)
	if err != nil {
		return answer
	}
	ctx, cancel := context.WithTimeout(ctx, questionTimeout)
	defer cancel()
	request := append(binary.BigEndian.AppendUint32(nil, g.config.ID), question...)
	reply, err := g.config.Transport.Node().Call(ctx, string(s.Address), CallFitness, request)
	if err != nil || json.Unmarshal(reply, &answer) != nil {
		return fitnessAnswer{}
	}
	return answer
}

// serveFitness answers CallFitness.
func (g *Group) serveFitness(ctx context.Context, request []byte) ([]byte, error) {
	var q fitnessQuestion
	if err := json.Unmarshal(request, &q); err != nil {
		return nil, fmt.Errorf("leadership transfer: cannot decode the readiness request: %w", err)
	}
	// A new leader would have to send a snapshot again from its start.
	installing := g.snapshotting.locked() && !g.Snapshotting()
	// Entries that this replica has refused itself are not the leader's fault.
	refused := q.Trouble == entriesLost && g.awaitsRetry()
	a := fitnessAnswer{Follows: g.log.Storable() == nil && !installing && !refused, OnProbation: g.EntriesLost()}
	if a.Follows && q.Trouble != diskFull { // a slow successor is better than a leader that refuses all writes
		// A fast last write proves nothing: a disk that the nodes share may have stalled since.
		a.Follows = !g.log.Suspect() && g.log.Probe()
	}
	if a.Leads = a.Follows && g.log.Writable() == nil; a.Leads {
		a.Reaches = g.reachedVoters(ctx)
		g.lastQuestion.Store(&askedQuestion{q, time.Now()})
	}
	return json.Marshal(a)
}

// reachedVoters returns the other voters that get this replica's appends.
func (g *Group) reachedVoters(ctx context.Context) (reached []raft.ServerID) {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	voters := g.otherVoters()
	for i, ok := range askEach(voters, func(s raft.Server) bool { return g.config.Transport.Reaches(ctx, s) }) {
		if ok {
			reached = append(reached, voters[i].ID)
		}
	}
	return reached
}

type askedQuestion struct {
	fitnessQuestion
	at time.Time
}

// PredecessorTrouble returns the term and the complaint of a leader whose place this replica has just offered to take,
// or 0 and "".
func (g *Group) PredecessorTrouble() (term uint64, reason string) {
	q := g.lastQuestion.Load()
	if q == nil || time.Since(q.at) > causeLifetime {
		return 0, ""
	}
	return q.Term, q.Trouble.String()
}
