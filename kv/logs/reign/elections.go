package reign

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"raftkv/kv/logs/event"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/logline"
	"raftkv/shard"
)

// election is the candidacy of a raftkv replica in one term.
type election struct {
	group, term uint64
	process     *Process
	votes       map[string]Evidence // by voter
	won         Evidence
	tally       int      // of votes, by the line of the victory
	peers       []string // the nodes to which the winner replicates
}

func (r *Reader) noteElection(e *event.Event) {
	key := replicaKey{e.Node, e.Group.Value}
	x := r.elections[key]
	if e.Msg == logline.RaftAddedPeer && x != nil && x.process == r.current(e.Node) {
		x.peers = append(x.peers, shard.NodeOf(e.Text("peer")))
	}
	if e.Msg != logline.RaftVote && e.Msg != logline.RaftWon || !e.Term.Set {
		return
	}
	if p := r.current(e.Node); x == nil || x.term != e.Term.Value || x.process != p {
		x = &election{group: key.group, term: e.Term.Value, process: p, votes: make(map[string]Evidence)}
		r.elections[key] = x
	}
	if voter := shard.NodeOf(e.Text("from")); e.Msg == logline.RaftVote {
		x.votes[voter] = EvidenceOf(e, fmt.Sprintf("vote granted by %s to %s in term %d", voter, e.Node, x.term))
		return
	}
	x.won = EvidenceOf(e, fmt.Sprintf("election won by %s in term %d", e.Node, x.term))
	x.tally, _ = strconv.Atoi(e.Text("tally"))
	r.victories[x.group] = append(r.victories[x.group], x)
}

// votesFor returns the votes with which a replica has won a term, or nil if its log lacks that election.
func (r *Reader) votesFor(key replicaKey, term uint64) map[string]Evidence {
	if x := r.elections[key]; x != nil && x.term == term && x.won.Raw != nil && len(x.votes) >= x.tally {
		return x.votes
	}
	return nil
}

// conflictsWith reports whether two winners ran in one cluster at the same time. Otherwise a term may repeat without a bug: in another
// run, after a recovery, or with old copies of the data folders.
func (x *election) conflictsWith(y *election) bool {
	p, q := x.process, y.process
	if x.won.Node == y.won.Node || p.mixed || q.mixed || p.From > q.Last.Time || q.From > p.Last.Time {
		return false
	}
	if p.cluster != "" && q.cluster != "" {
		return p.cluster == q.cluster
	}
	return slices.Contains(x.peers, y.won.Node) && slices.Contains(y.peers, x.won.Node)
}

// mayConflictWith reports whether an excerpt, such as the lines of one topic, does not tell if two winners ran in one cluster.
func (x *election) mayConflictWith(y *election) bool {
	p, q := x.process, y.process
	return x.won.Node != y.won.Node && !p.mixed && !q.mixed && !p.Begins && !q.Begins
}

// TwoLeaders shows that two nodes have won the same term, which Raft rules out. For an excerpt, Text ends with a condition.
type TwoLeaders struct {
	Text  string
	Nodes []string
	Proof []Evidence // both victories and the double votes, in the order of time
}

// TwoLeaders lists those of all groups. It needs only the lines about elections, which show no reign.
func (r *Reader) TwoLeaders() (all []TwoLeaders) {
	for _, group := range slices.Sorted(maps.Keys(r.victories)) {
		all = append(all, r.twoLeaders(group)...)
	}
	return all
}

func (r *Reader) twoLeaders(group uint64) (all []TwoLeaders) {
	winners := make(map[uint64]*election)
	for i, y := range r.victories[group] {
		x := winners[y.term]
		winners[y.term] = y
		if x == nil {
			continue
		}
		proven := x.conflictsWith(y)
		if !proven && (r.victories[group][i-1] != x || !x.mayConflictWith(y)) { // other terms in between suggest another run
			continue
		}
		t := TwoLeaders{Nodes: []string{x.won.Node, y.won.Node}}
		t.Text = fmt.Sprintf("two leaders in term %d of group %d: %s both won", y.term, group, humanize.List(t.Nodes))
		for _, voter := range slices.Sorted(maps.Keys(x.votes)) {
			if y.votes[voter].Raw != nil {
				t.Text, t.Proof = t.Text+"; "+voter+" voted twice", append(t.Proof, x.votes[voter], y.votes[voter])
			}
		}
		if !proven {
			t.Text += ", if these lines are of one cluster and one run"
		}
		t.Proof = append(t.Proof, x.won, y.won)
		slices.SortStableFunc(t.Proof, func(a, b Evidence) int { return cmp.Compare(a.Time, b.Time) })
		all = append(all, t)
	}
	return all
}
