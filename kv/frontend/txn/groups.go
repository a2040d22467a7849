package txn

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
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
//
// Most reads also take a read index before they copy, because the check covers neither the time nor searches of the keyspace. MGET and
// EXISTS need neither: if the node has replicas of all their groups, they copy these as they are, and get a third try, because the first
// may only bring the replicas up to date.

// Cluster gives access to all groups. Its methods may be called from any goroutine.
type Cluster interface {
	// FeatureLevel returns the level of group 0 on this node. It is not known yet while that replica catches up.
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
	ctx      context.Context
	cluster  Cluster
	throttle *timing.Throttle        // nil on the coordinator
	synced   map[uint32]error        // groups of which a read index was requested, with its failure
	local    map[uint32]*group.Group // the replica that has answered last; nil if that was another node
	trees    map[store.CollectionID]*readEntry
	stale    bool // keys are copied without a read index: see ReadValuesAcross

	// shardMap places all keys of the workspace, even if a newer map arrives. used are the slots that it was asked for.
	shardMap *shard.Map
	used     [shard.Slots / 64]uint64

	clocks      map[uint32]groupClock // see groupclocks.go
	commandKeys []*readEntry          // of the running command

	// On the coordinator:
	tx       *transaction
	locked   bool            // the transaction holds locks
	deadline time.Time       // of a run under locks, or zero
	brief    context.Context // of the jobs that may leave, or nil: see onegroup.go
	endBrief context.CancelFunc
}

// newGroupsWorkspace returns a workspace over all groups, after a read index of those that it is known to need. It is
// read-only if t is nil. For stale see groupSet. The caller must close it.
func (r *Runner) newGroupsWorkspace(controller *group.Group, keys [][]byte, t *transaction, stale bool) *Workspace {
	p := newWorkspace(controller, shard.Several, r.MaxValue)
	p.maxSize, p.limit, p.ctx.MaxValue = r.CommandLimit(), r.Limits(), r.MaxValue
	p.readOnly, p.ctx.Tentative = t == nil, t != nil
	s := &groupSet{
		ctx: r.ctx, cluster: r.Cluster, shardMap: controller.State().Map(), tx: t, stale: stale,
		synced: make(map[uint32]error), local: make(map[uint32]*group.Group), clocks: make(map[uint32]groupClock),
	}
	p.groups = s
	requests := make(map[uint32]*readRequest)
	if t == nil {
		p.copiedByReads, s.throttle = &r.copiedByReads, r.Throttle
	} else {
		for id := range t.locks {
			requests[id] = new(readRequest)
		}
		if s.locked = len(t.participants) > 0; !s.locked { // after a conflict, copies show which jobs have met a moving slot
			p.blind.keys = make(map[string]bool)
		}
	}
	for _, key := range keys {
		if id := s.groupOf(key); requests[id] == nil {
			requests[id] = new(readRequest)
		}
	}
	responses, _ := p.readGroups(requests) // a job fails when it uses an unavailable group
	var latest int64
	for _, response := range responses {
		latest = max(latest, 1000*response.Now, response.NowMicro)
	}
	if latest > 0 {
		p.now = time.UnixMicro(latest)
	}
	p.openStore(0, true)
	return p
}

// ownAfter returns the ID after which locks are those of the running jobs, or nil if this is not the coordinator.
func (s *groupSet) ownAfter() *fsm.TxID {
	if s.tx == nil {
		return nil
	}
	return &s.tx.began
}

// copyOptions returns how the keys of a group are to be copied.
func (s *groupSet) copyOptions(id uint32, longest int) copyOptions {
	o := copyOptions{Longest: longest}
	if clock, fixed := s.clocks[id]; fixed && s.locked {
		o.OwnAfter, o.AsOf = s.ownAfter(), clock.keys
	}
	return o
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
		request.ReadIndex, request.remote = request.ReadIndex || !asked && !s.stale, s.isRemote(id)
	}
	responses = s.readAll(requests)
	for _, id := range slices.Sorted(maps.Keys(requests)) {
		response := responses[id]
		if response == nil { // the group is stalled
			response = new(readResponse)
		}
		s.synced[id], s.local[id] = nil, response.local
		switch response.Status {
		case readOK:
			p.ctx.MaxValue = min(p.ctx.MaxValue, response.MaxValue)
			s.noteClock(id, response)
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
// The coordinator gets no responses of stalled groups.
func (s *groupSet) readAll(requests map[uint32]*readRequest) map[uint32]*readResponse {
	mayWait, searches, keys := false, false, 0
	for _, r := range requests {
		mayWait, searches, keys = mayWait || r.ReadIndex || r.remote, searches || r.Query != nil, keys+len(r.Keys)+len(r.Checks)
	}
	switch {
	case searches || mayWait && s.tx == nil: // the time of a search depends on the size of the group
		defer s.throttle.Wait()
		return inParallel(requests, s.read)
	case mayWait:
		return callGroups(s.tx, requests, keys*limits.KeyOverhead, func(id uint32, r *readRequest) (*readResponse, bool) {
			response := s.read(id, r)
			return response, response.Status != readUnavailable
		})
	}
	responses := make(map[uint32]*readResponse, len(requests))
	for id, request := range requests {
		responses[id] = s.read(id, request)
	}
	return responses
}

// readFromGroups copies keys from their groups. For longest see values.go.
func (p *Workspace) readFromGroups(wanted []*readEntry, longest int) error {
	s, left := p.groups, make(map[uint32][]*readEntry)
	for _, c := range wanted {
		c.group = s.groupOf(c.key)
		if k, served := s.copyLocally(c, longest); !served {
			left[c.group] = append(left[c.group], c)
		} else if err := p.accept(c, k); err != nil {
			return err
		}
	}
	for len(left) > 0 {
		if err := p.requestCopies(left, longest); err != nil {
			return err
		}
	}
	for _, c := range wanted {
		if id, large := store.CollectionOf(c.key, c.original); c.exists && large {
			if s.trees == nil {
				s.trees = make(map[store.CollectionID]*readEntry)
			}
			s.trees[id] = c
		}
	}
	return nil
}

// requestCopies sends one request to each group, and removes the keys that it has copied from left.
func (p *Workspace) requestCopies(left map[uint32][]*readEntry, longest int) error {
	requests := make(map[uint32]*readRequest, len(left))
	for id, entries := range left {
		requests[id] = &readRequest{copyOptions: p.groups.copyOptions(id, longest)}
		for _, c := range entries {
			requests[id].Keys = append(requests[id].Keys, c.key)
		}
	}
	responses, err := p.readGroups(requests)
	if err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(responses)) {
		copies := responses[id].Keys
		if len(copies) == 0 || len(copies) > len(left[id]) {
			return errUnavailable
		}
		for i, k := range copies {
			if err := p.accept(left[id][i], k); err != nil {
				return err
			}
		}
		if left[id] = left[id][len(copies):]; len(left[id]) == 0 {
			delete(left, id)
		}
	}
	return nil
}

// copyLocally copies a key without a request, which would cost more than the copy. It reports whether a local replica
// that has answered before serves the key.
func (s *groupSet) copyLocally(c *readEntry, longest int) (k keyCopy, served bool) {
	g, slot := s.local[c.group], shard.Slot(c.key)
	if _, hasClock := s.clocks[c.group]; g == nil || !hasClock {
		return k, false
	}
	g.ViewIgnoringLocks(func(st *store.Store) {
		if served = g.Serves(slot); served {
			k = s.copyOptions(c.group, longest).copyOf(g, st, c.key, true)
		}
	})
	// The coordinator copies keys wherever their slots are, so the balancer cannot move that load.
	if served && s.tx == nil {
		g.Heat().Read(slot, len(k.Value))
	}
	return k, served
}

// readNodeFromGroups returns a B-tree node of a copied collection, which must be unchanged.
func (p *Workspace) readNodeFromGroups(key []byte) ([]byte, error) {
	c := p.groups.trees[store.CollectionOfTreeNode(key)]
	if c == nil { // the collection was created in the workspace
		return nil, nil
	}
	id := p.groups.groupOf(c.key)
	if p.groups.isRemote(id) {
		if err := p.chargeRemoteNode(); err != nil {
			return nil, err
		}
	}
	node := &nodeRequest{Key: key, Root: c.key, Version: c.original.Version, Changed: c.original.Changed}
	responses, err := p.readGroups(map[uint32]*readRequest{id: {Node: node, copyOptions: p.groups.copyOptions(id, allValues)}})
	if err != nil {
		return nil, err
	}
	return responses[id].Node, p.chargeCopy(len(responses[id].Node))
}

// queryGroups executes a keyspace query on each group, for its slots. Their results are not validated.
func (p *Workspace) queryGroups(query keyspaceQuery) (results []kv.Reply, err error) {
	requests, first := make(map[uint32]*readRequest), make(map[uint32]*readRequest)
	for _, g := range p.groups.shardMap.DataGroups() {
		part := query
		if part.Slots, part.OwnAfter = p.groups.shardMap.SlotsOf(g.ID), p.groups.ownAfter(); len(part.Slots) > 0 {
			requests[g.ID] = &readRequest{Query: &part}
			if _, asked := p.groups.synced[g.ID]; !asked && p.groups.tx != nil {
				first[g.ID] = new(readRequest)
			}
		}
	}
	if _, err := p.readGroups(first); err != nil { // unlike a search, a read index does not wait for a stalled group
		return nil, err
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
			requests[id] = &readRequest{ReadIndex: true, Wait: p.groups.tx == nil} // the coordinator would wait for itself
		}
		requests[id].Checks = append(requests[id].Checks, keyCheck{c.precondition(), !c.exists, c.deleteMark})
	}
	responses, err := p.readGroups(requests)
	sawExpiredField := func(c *readEntry) bool { return c.validUntil != 0 && c.validUntil <= responses[c.group].Clock }
	if err == nil && slices.ContainsFunc(p.readSet, sawExpiredField) {
		return errConflict
	}
	return err
}

// maxReadAcrossTries bounds the runs of a read-only job over several groups. The coordinator is the better third try.
const maxReadAcrossTries = 2

// ReadAcross runs a read-only job on keys of any groups. It takes no locks, writes no log entry and does not need the
// coordinator. keys are those that it is known to use. If they keep changing the reply is ErrTooManyConflicts, and
// routing.ErrUndelivered if a retry may help.
func (r *Runner) ReadAcross(keys [][]byte, run Job) kv.Reply { return r.readAcross(keys, run, false) }

// ReadValuesAcross is ReadAcross with one read index instead of two, for a job whose reply depends only on the values of its
// keys: not on the time, and on no keyspace query. confirm alone proves such a reply, however old the copies were.
func (r *Runner) ReadValuesAcross(keys [][]byte, run Job) kv.Reply {
	// With a remote group, the additional try would repeat its calls and their timeouts.
	remote := slices.ContainsFunc(keys, func(key []byte) bool {
		g := r.Cluster.LocalReplica(r.Cluster.Owner(shard.Slot(key)))
		return g == nil || !isReadable(g)
	})
	return r.readAcross(keys, run, !remote)
}

// hasError reports whether a job or one of its commands has failed.
func hasError(r kv.Reply) bool { return r.Kind == kv.Error || slices.ContainsFunc(r.Elems, hasError) }

func (r *Runner) readAcross(keys [][]byte, run Job, stale bool) kv.Reply {
	controller := r.Cluster.LocalReplica(shard.Controller)
	if controller == nil {
		return routing.ErrUndelivered.Reply()
	}
	if controller.State().Map().Epoch < shard.CreationEpoch(string(controller.Replica())) { // it is new, unlike the coordinator's
		return ErrTooManyConflicts.Reply()
	}
	tries := maxReadAcrossTries
	if stale {
		tries++ // the first may only bring the replicas up to date
	}
	for range tries {
		x := r.newGroupsWorkspace(controller, keys, nil, stale)
		j := &job{runs: []Job{run}}
		var err error
		timing.RunLong(r.Hurry, func() { _, err = x.runAll([]*job{j}) })
		if stale && (err != nil || hasError(j.replies[0])) { // the cause may be an old value that has not entered the read set
			stale, err = false, errConflict
		}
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
