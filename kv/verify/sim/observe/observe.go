// Package observe records the state of a simulated node's replicas for the playground's Raft view. A simulated process
// computes in steps that take no time, so a look after each step misses no state that another process could have seen.
package observe

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"raftkv/kv/replication/dump"
	"raftkv/kv/replication/group"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// The newest entries of a log that are reported.
const (
	windowEntries = 16
	windowBytes   = 1 << 20
)

// Change is the state of a replica after a step that has changed it, or in which it has answered a notable request.
type Change struct {
	Group    uint32           `json:"-"`
	State    *wire.RaftState  `json:"state"` // nil: the replica is closed
	Terms    []wire.TermStart `json:"terms,omitempty"`
	Entries  []wire.Entry     `json:"entries,omitempty"` // those of the newest that were not reported yet
	Messages []Message        `json:"messages,omitempty"`
}

// Observer follows the replicas of one node. The zero value is ready.
type Observer struct {
	reported map[uint32]*replica // only Changes uses it

	mu       sync.Mutex // guards the rest
	groups   []*group.Group
	messages map[uint32][]Message // since the last call of Changes
}

// replica is the last report about a replica.
type replica struct {
	state    wire.RaftState
	terms    map[uint64]uint64 // of the reported entries, by index
	messages map[string]string // the last one, by sender, name and answer
}

// Record implements transport.Watch.
func (o *Observer) Record(id uint32, from string, request, response any) {
	o.mu.Lock()
	groups := o.groups
	o.mu.Unlock()
	at := slices.IndexFunc(groups, func(g *group.Group) bool { return g.ID() == id })
	if at < 0 || id == shard.Controller {
		return
	}
	var state wire.RaftState
	if answerOf(response) == No {
		state = groups[at].RaftState()
		state.Vote = groups[at].Vote(state.Term)
	}
	m := describe(from, request, response, state)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.messages == nil {
		o.messages = make(map[uint32][]Message)
	}
	o.messages[id] = append(o.messages[id], m)
}

// Changes returns the changes of a node's open replicas since the last call, without those of the controller.
func (o *Observer) Changes(groups []*group.Group) (changes []Change) {
	o.mu.Lock()
	messages := o.messages
	o.groups, o.messages = groups, nil
	o.mu.Unlock()
	if o.reported == nil {
		o.reported = make(map[uint32]*replica)
	}
	open := 0
	for _, g := range groups {
		id := g.ID()
		if id == shard.Controller {
			continue
		}
		if open++; o.reported[id] == nil {
			o.reported[id] = &replica{messages: make(map[string]string)}
		}
		if c, changed := o.reported[id].update(g, messages[id]); changed {
			changes = append(changes, c)
		}
	}
	if open == len(o.reported) {
		return changes
	}
	for _, id := range slices.Sorted(maps.Keys(o.reported)) {
		if !slices.ContainsFunc(groups, func(g *group.Group) bool { return g.ID() == id }) {
			delete(o.reported, id)
			changes = append(changes, Change{Group: id})
		}
	}
	return changes
}

func (r *replica) update(g *group.Group, messages []Message) (c Change, changed bool) {
	old, now := r.state, g.RaftState()
	// The vote is on the disk. It changes only with the term, the role, or a request.
	asked := slices.ContainsFunc(messages, func(m Message) bool { return m.Name == "RequestVote" })
	if now.Vote = old.Vote; asked || now.Term != old.Term || now.Vote == "" && now.Role == wire.RoleCandidate || now.Role != old.Role {
		now.Vote = g.Vote(now.Term)
	}
	if now == old {
		messages = slices.DeleteFunc(messages, r.isRoutine)
		if len(messages) == 0 {
			return c, false
		}
	}
	r.state = now
	c = Change{Group: g.ID(), State: &now, Terms: g.Terms(), Messages: messages}
	if now.Last != old.Last || now.LastTerm != old.LastTerm {
		c.Entries = r.newEntries(g)
	}
	return c, true
}

// isRoutine reports whether a message that has changed nothing is a heartbeat, or a retry.
func (r *replica) isRoutine(m Message) bool {
	key, text := m.From+m.Name+string(m.Answer), fmt.Sprint(m)
	repeated := r.messages[key] == text
	r.messages[key] = text
	return repeated || m.Empty && m.Answer != No
}

func (r *replica) newEntries(g *group.Group) (entries []wire.Entry) {
	logs, _ := g.Entries(0, windowEntries, windowBytes) // the page then shows terms without commands
	terms := make(map[uint64]uint64, len(logs))
	for i := range logs {
		log := &logs[i]
		if terms[log.Index] = log.Term; r.terms[log.Index] != log.Term {
			entries = append(entries, dump.Brief(log))
		}
	}
	r.terms = terms
	return entries
}
