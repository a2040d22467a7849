package txn

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/probe"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// This file is the read phase of a workspace whose keys are in several groups. Each key is copied from the group that
// the shard map names, through the local replica or else from the leader (groupread.go).
//
// The copies ignore locks and do not belong to one moment, so a running script may see a state that never existed. No
// reply or effect leaves before all copies are validated: by the prepare step, or without effects by confirm.

// Cluster gives access to all groups. Its methods may be called from any goroutine.
type Cluster interface {
	// FeatureLevel returns the level of group 0 on this node. It is not known yet while that replica replays its log.
	FeatureLevel() (level int, known bool)
	// Owner returns the group that the shard map gives a slot, or shard.Controller if there is none.
	Owner(slot uint16) uint32
	// LocalReplica returns this node's replica of a group, or nil.
	LocalReplica(id uint32) *group.Group
	// Remote returns the client that proxies requests to the leader of a group.
	Remote(id uint32) routing.RemoteGroup
	// CallLeader makes one RPC to the leader of a group on another node. It returns in bounded time.
	CallLeader(ctx context.Context, id uint32, method uint8, payload []byte) ([]byte, error)
}

// abortError ends a job, even from within a script in a transaction, and becomes its reply.
type abortError struct{ reply kv.ReplyError }

func (e abortError) Error() string { return string(e.reply) }

var (
	// errOtherGroup ends a job that uses a key of another group than its workspace's.
	errOtherGroup = abortError{kv.ErrCrossSlot}
	// errUnavailable ends a job whose key is moving, or whose group has no leader. The caller tries again.
	errUnavailable = abortError{routing.ErrUndelivered}
)

// errorOf is routing.ErrorOf for the errors of jobs.
func errorOf(err error) kv.ReplyError {
	if abort, ok := errors.AsType[abortError](err); ok {
		return abort.reply
	}
	if large, ok := errors.AsType[tooLargeError](err); ok {
		return large.text
	}
	return routing.ErrorOf(err)
}

// groupSet is the state of a workspace over several groups.
type groupSet struct {
	ctx     context.Context
	cluster Cluster
	synced  map[uint32]error        // groups of which a read index was requested, with its failure
	local   map[uint32]*group.Group // the replica that has answered last; nil if that was another node
	trees   map[store.CollectionID]*readEntry

	// shardMap places all keys of the workspace, even if a newer map arrives. used are the slots that it was asked for.
	shardMap *shard.Map
	used     [shard.Slots / 64]uint64
	// ownAfter is set on the coordinator: locks with a later ID are those of the running jobs.
	ownAfter *fsm.TxID
}

// newGroupsWorkspace returns a workspace over all groups, after a read index of those that it is known to need. Its
// clock is the latest of theirs. Without ownAfter it is read-only. The caller must close it.
func (r *Runner) newGroupsWorkspace(controller *group.Group, keys [][]byte, also []uint32, ownAfter *fsm.TxID) *Workspace {
	p := newWorkspace(controller, shard.Several, r.MaxValue)
	p.maxSize, p.limit, p.ctx.MaxValue = r.CommandLimit(), r.Limits(), r.MaxValue
	p.readOnly, p.ctx.Tentative = ownAfter == nil, ownAfter != nil
	s := &groupSet{ctx: r.ctx, cluster: r.Cluster, synced: make(map[uint32]error), local: make(map[uint32]*group.Group)}
	s.ownAfter, s.shardMap, p.groups = ownAfter, controller.State().Map(), s
	if ownAfter != nil && len(also) == 0 { // after a conflict, copies show which jobs have met a moving slot
		p.blind.keys = make(map[string]bool)
	}
	requests := make(map[uint32]*readRequest)
	for _, id := range also {
		requests[id] = new(readRequest)
	}
	for _, key := range keys {
		if id := s.groupOf(key); requests[id] == nil {
			requests[id] = new(readRequest)
		}
	}
	responses, _ := p.readGroups(requests) // a job fails when it uses an unavailable group
	if len(responses) > 0 {
		p.ctx.Now = 0
	}
	for _, response := range responses {
		p.ctx.Now = max(p.ctx.Now, response.Now)
	}
	p.now = time.UnixMilli(p.ctx.Now)
	p.openStore(p.ctx.Now, true)
	return p
}

func (s *groupSet) groupOf(key []byte) uint32 {
	slot := shard.Slot(key)
	s.used[slot/64] |= 1 << (slot % 64)
	return s.shardMap.Owner[slot]
}

// isRemote reports whether a group is read at its leader, because the local replica has had no read index.
func (s *groupSet) isRemote(id uint32) bool {
	g, asked := s.local[id]
	return asked && g == nil
}

// inParallel calls fn for each group, and returns the results.
func inParallel[In, Out any](all map[uint32]In, fn func(id uint32, in In) Out) map[uint32]Out {
	ids, results := slices.Sorted(maps.Keys(all)), make([]Out, len(all))
	var others sync.WaitGroup
	for i, id := range ids {
		if i < len(ids)-1 {
			others.Go(func() { results[i] = fn(id, all[id]) })
		} else {
			results[i] = fn(id, all[id])
		}
	}
	others.Wait()
	out := make(map[uint32]Out, len(ids))
	for i, id := range ids {
		out[id] = results[i]
	}
	return out
}

// readGroups sends requests to groups, the first one to each with a read index. It returns the successful responses.
func (p *Workspace) readGroups(requests map[uint32]*readRequest) (responses map[uint32]*readResponse, err error) {
	s := p.groups
	for id, request := range requests {
		failure, asked := s.synced[id]
		if failure != nil {
			return nil, failure
		}
		request.ReadIndex = request.ReadIndex || !asked
	}
	responses = s.readAll(requests)
	for _, id := range slices.Sorted(maps.Keys(responses)) {
		response := responses[id]
		s.synced[id], s.local[id] = nil, response.local
		switch response.Status {
		case readOK:
			p.readAt, p.ctx.MaxValue = max(p.readAt, response.Clock), min(p.ctx.MaxValue, response.MaxValue)
			continue
		case readChanged:
			err = errConflict
		case readUnavailable:
			s.synced[id], s.local[id], err = errUnavailable, nil, errUnavailable
		default:
			err = errUnavailable
		}
		delete(responses, id)
	}
	return responses, err
}

// readAll serves the requests in parallel, unless all are copies from local replicas, which take less than a goroutine.
func (s *groupSet) readAll(requests map[uint32]*readRequest) map[uint32]*readResponse {
	for id, request := range requests {
		if request.ReadIndex || request.Query != nil || s.isRemote(id) {
			return inParallel(requests, s.read)
		}
	}
	responses := make(map[uint32]*readResponse, len(requests))
	for id, request := range requests {
		responses[id] = s.read(id, request)
	}
	return responses
}

// readFromGroups copies keys from their groups.
func (p *Workspace) readFromGroups(wanted []*readEntry) error {
	s, left := p.groups, make(map[uint32][]*readEntry)
	for _, c := range wanted {
		if id := s.groupOf(c.key); !p.copyLocally(s.local[id], c) {
			left[id] = append(left[id], c)
		}
	}
	for len(left) > 0 {
		requests := make(map[uint32]*readRequest, len(left))
		for id, entries := range left {
			requests[id] = new(readRequest)
			for _, c := range entries {
				requests[id].Keys = append(requests[id].Keys, c.key)
			}
		}
		responses, err := p.readGroups(requests)
		if err != nil {
			return err
		}
		for id, response := range responses {
			if n := len(response.Keys); n == 0 || n > len(left[id]) {
				return errUnavailable
			}
			for i, k := range response.Keys {
				left[id][i].set(k)
			}
			if left[id] = left[id][len(response.Keys):]; len(left[id]) == 0 {
				delete(left, id)
			}
		}
	}
	clock := p.ctx.Store.Clock()
	for _, c := range wanted {
		// What expires only by this workspace's clock could reappear in a later read. A writing workspace deletes it.
		if first := c.original.FirstFieldExpiry(); p.readOnly && (c.original.ExpiredAt(clock) || first != 0 && first <= clock) {
			return errConflict
		}
		if id, large := store.CollectionOf(c.key, c.original); c.exists && large {
			if s.trees == nil {
				s.trees = make(map[store.CollectionID]*readEntry)
			}
			s.trees[id] = c
		}
	}
	return nil
}

// copyLocally copies a key without a request, which would cost more than the copy. g is a replica that has had its read
// index, or nil. It reports whether g serves the key.
func (p *Workspace) copyLocally(g *group.Group, c *readEntry) (served bool) {
	if g == nil {
		return false
	}
	slot := shard.Slot(c.key)
	g.View(func(st *store.Store) {
		if served = g.Serves(slot); served {
			c.set(copyOf(st, c.key))
			p.readAt = max(p.readAt, st.Clock())
		}
	})
	// The coordinator copies keys wherever their slots are, so the balancer cannot move that load.
	if served && p.groups.ownAfter == nil {
		g.Heat().Read(slot, len(c.original.Value))
	}
	return served
}

func (c *readEntry) set(k keyCopy) {
	c.original, c.exists, c.modRevision, c.deleteMark = k.Item, k.Exists, k.ModRevision, k.DeleteMark
}

// readNodeFromGroups returns a B-tree node of a copied collection, which must be unchanged.
func (p *Workspace) readNodeFromGroups(key []byte) ([]byte, error) {
	c := p.groups.trees[store.CollectionOfTreeNode(key)]
	if c == nil { // the collection was created in the workspace
		return nil, nil
	}
	id := p.groups.groupOf(c.key)
	node := &nodeRequest{Key: key, Root: c.key, Version: c.original.Version, Changed: c.original.Changed}
	responses, err := p.readGroups(map[uint32]*readRequest{id: {Node: node}})
	if err != nil {
		return nil, err
	}
	return responses[id].Node, nil
}

// queryGroups executes a keyspace query on each group, for its slots. Their results are not validated.
func (p *Workspace) queryGroups(query keyspaceQuery) (results []kv.Reply, err error) {
	requests := make(map[uint32]*readRequest)
	for _, g := range p.groups.shardMap.DataGroups() {
		part := query
		if part.Slots, part.OwnAfter = p.groups.shardMap.SlotsOf(g.ID), p.groups.ownAfter; len(part.Slots) > 0 {
			requests[g.ID] = &readRequest{Query: &part}
		}
	}
	responses, err := p.readGroups(requests)
	if err != nil {
		return nil, err
	}
	room := execute.MaxResultBytes
	for _, id := range slices.Sorted(maps.Keys(responses)) {
		var result kv.Reply
		if _, ok := forward.ReadReply(responses[id].Result, &result); !ok {
			return nil, errUnavailable
		}
		if room -= execute.ResultSize(&result); room < 0 {
			result = execute.ErrTooManyResults.Reply()
		}
		if result.Kind == kv.Error {
			return nil, kv.ReplyError(result.Str)
		}
		results = append(results, result)
	}
	return results, nil
}

// confirm validates a workspace without effects, and needs no log entry: after a new read index of each group, all keys
// must be unchanged and unlocked. Then they all had these values between the last copy and those read indexes.
func (p *Workspace) confirm() error {
	if probe.Planted(probe.OneLook) {
		return nil
	}
	requests := make(map[uint32]*readRequest)
	for _, c := range p.readSet {
		id := p.groups.groupOf(c.key)
		if requests[id] == nil {
			requests[id] = &readRequest{ReadIndex: true, Wait: p.groups.ownAfter == nil} // the coordinator would wait for itself
		}
		requests[id].Checks = append(requests[id].Checks, keyCheck{c.precondition(), !c.exists, c.deleteMark})
	}
	if _, err := p.readGroups(requests); err != nil {
		return err
	}
	if p.sawExpiredField() {
		return errConflict
	}
	return nil
}

// maxReadAcrossTries bounds the runs of a read-only job over several groups. The coordinator is the better third try.
const maxReadAcrossTries = 2

// ReadAcross runs a read-only job on keys of any groups. It takes no locks, writes no log entry and does not need the
// coordinator. keys are those that it is known to use. If they keep changing the reply is ErrTooManyConflicts, and
// routing.ErrUndelivered if a retry may help.
func (r *Runner) ReadAcross(keys [][]byte, run Job) kv.Reply {
	controller := r.Cluster.LocalReplica(shard.Controller)
	if controller == nil {
		return routing.ErrUndelivered.Reply()
	}
	for range maxReadAcrossTries {
		x := r.newGroupsWorkspace(controller, keys, nil, nil)
		j := &job{runs: []Job{run}}
		var err error
		timing.RunLong(r.Hurry, func() { _, err = x.runAll([]*job{j}) })
		if err == nil {
			err = x.confirm()
		}
		x.Close()
		switch {
		case err == nil:
			return j.replies[0]
		case !errors.Is(err, errConflict):
			return errorOf(err).Reply()
		}
	}
	return ErrTooManyConflicts.Reply()
}
