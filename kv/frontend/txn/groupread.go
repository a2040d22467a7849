package txn

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/frontend/keyspace"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/probe"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// This file reads from one group for a workspace over several. The same request is served by the local replica, or in
// JSON by the leader (calls.ReadKeys).

// readRequest is answered from one state of a group.
type readRequest struct {
	Group     uint32
	ReadIndex bool
	Keys      [][]byte     // to copy, even from locked slots
	Node      *nodeRequest // to copy
	Checks    []keyCheck   // keys that must be unchanged and unlocked
	Wait      bool         // wait for their locks
	Query     *keyspaceQuery
	copyOptions
	FrequencyOf []byte `json:",omitempty"` // a key

	remote bool // see groupSet.isRemote
}

// copyOptions say how keys are copied.
type copyOptions struct {
	// Longest, unless 0, is the length of values beyond which they may be omitted: see values.go.
	Longest int `json:",omitempty"`
	// Keys under locks with an ID after OwnAfter are read at the time AsOf: see underlocks.go.
	OwnAfter *fsm.TxID `json:",omitempty"`
	AsOf     int64     `json:",omitempty"`
}

// stateFor returns the state from which a key is read, and whether the reader holds its lock.
func (o copyOptions) stateFor(g routing.Group, st *store.Store, key []byte) (_ *store.Store, locked bool) {
	if o.OwnAfter == nil {
		return st, false
	}
	if locks := g.Locks(); !locks.Has(shard.Slot(key)) || !locks.ID.After(*o.OwnAfter) {
		return st, false
	}
	return st.AsOf(o.AsOf), true
}

// keyspaceQuery is KEYS or SCAN on some slots, or without Search the size of a database in a group with these slots.
type keyspaceQuery struct {
	Slots    []shard.Range
	Search   [][]byte
	Database int
	OwnAfter *fsm.TxID // see groupSet.ownAfter
}

// nodeRequest names a B-tree node, and the record of its collection. Field expiry changes the nodes but not the version.
type nodeRequest struct {
	Key, Root        []byte
	Version, Changed uint64
}

func (n *nodeRequest) valid() bool {
	if len(n.Key) < 2 {
		return false
	}
	slot := binary.BigEndian.Uint16(n.Key)
	return slot < 2*store.TreeNodeSlots && store.IsTreeNodeKey(slot, n.Key)
}

// keyCheck is a precondition. A missing key must also not have existed in between: of two keys that exist in turns,
// each could be missing at both of its reads.
type keyCheck struct {
	command.Watch
	Missing    bool
	DeleteMark uint64
}

type readStatus uint8

const (
	readUnavailable readStatus = iota // the group has no leader, or its feature level is too low
	readOK
	readChanged // a check has failed
	readMoving  // a slot is not served, or has stayed locked
)

type readResponse struct {
	Status     readStatus
	Clock, Now int64 // of the state, and of the group's next entry, in ms
	NowMicro   int64 // for TIME
	Latest     int64 `json:",omitempty"` // see execute.Ctx.Latest
	Quiet      int64 // the latest time up to Now at which no further key has expired
	Frequency  int64 `json:",omitempty"`
	MaxValue   int
	Keys       []keyCopy // a prefix of the requested keys
	Node       []byte
	Result     []byte // of the query, as by forward.AppendReply

	local *group.Group // the replica that has answered; nil if that was another node
}

type keyCopy struct {
	store.Item
	Exists                  bool
	ModRevision, DeleteMark uint64
	Locked                  bool `json:",omitempty"` // by the reader
	Omitted                 int  `json:",omitempty"` // length of the value, which the Item lacks

	shared *store.SharedRecord
}

// copyOf reads a key. local says that the reader is on this node.
func (o copyOptions) copyOf(g routing.Group, st *store.Store, key []byte, local bool) (c keyCopy) {
	st, c.Locked = o.stateFor(g, st, key)
	c.ModRevision = st.ModRevision(key)
	if c.Item, c.Exists = st.Get(key); !c.Exists {
		c.DeleteMark = st.DeleteMark(key)
	} else if local {
		c.shared = st.Share(key, c.Item)
	}
	// The store needs the value of a collection that has B-tree nodes, or that expires with its fields.
	if c.shared == nil && o.Longest > 0 && len(c.Value) > o.Longest && !isTree(key, c.Item) && c.FirstFieldExpiry() == 0 {
		c.Omitted, c.Value = len(c.Value), nil
	}
	return c
}

// maxRemoteRead is the size of values at which a response to another node ends, in bytes.
const maxRemoteRead = 4 << 20

func (s *groupSet) read(id uint32, request *readRequest) *readResponse {
	response := new(readResponse)
	if id == shard.Controller { // the slot has no owner yet
		return response
	}
	if g := s.cluster.LocalReplica(id); g != nil && s.readsLocally(g, request) {
		response = request.serve(s.ctx, g, true)
		response.local = g
		return response
	}
	request.Group = id
	payload, _ := json.Marshal(request) // cannot fail for this type
	answer, err := s.cluster.CallLeader(s.ctx, id, calls.ReadKeys, payload)
	if err != nil || json.Unmarshal(answer, response) != nil {
		return new(readResponse)
	}
	return response
}

// isReadable reports whether a replica can expect to reach a read index soon.
func isReadable(g *group.Group) bool { return g.Leader() != "" && g.Replayed() }

// readsLocally reports whether the local replica is to serve a request. The coordinator does not wait for one that lags,
// because all transactions would wait with it. It takes the read index here, and otherwise turns to the leader.
func (s *groupSet) readsLocally(g *group.Group, request *readRequest) bool {
	if request.remote || !isReadable(g) {
		return false
	}
	if s.tx != nil && request.ReadIndex {
		request.ReadIndex = g.ReadIndex(s.ctx, group.Prompt) != nil
		return !request.ReadIndex
	}
	return true
}

// ServeReadKeys answers calls.ReadKeys.
func ServeReadKeys(ctx context.Context, cluster Cluster, payload []byte) ([]byte, error) {
	var request readRequest
	if err := json.Unmarshal(payload, &request); err != nil {
		return nil, fmt.Errorf("invalid request to read keys: %w", err)
	}
	if err := request.check(); err != nil {
		return nil, fmt.Errorf("invalid request to read keys: %w", err)
	}
	g := cluster.LocalReplica(request.Group)
	if g == nil {
		return nil, routing.ErrUndelivered
	}
	return json.Marshal(request.serve(ctx, g, false))
}

// check validates a request of another node.
func (r *readRequest) check() error {
	if r.Node != nil && !r.Node.valid() {
		return fmt.Errorf("malformed read request: invalid internal key %.40q", r.Node.Key)
	}
	q := r.Query
	switch {
	case q == nil:
	case slices.ContainsFunc(q.Slots, func(r shard.Range) bool { return r.From() > r.To() || r.To() >= shard.Slots }):
		return errors.New("the read request contains an invalid slot range")
	case q.Database < 0 || q.Database >= database.Count:
		return fmt.Errorf("database %d is out of range", q.Database)
	case q.Search != nil && (len(q.Search) < 2 || !command.Is(q.Search[0], "keys") && !command.Is(q.Search[0], "scan")):
		return fmt.Errorf("malformed read request: got command %.40q, want KEYS or SCAN with arguments", q.Search)
	}
	return nil
}

func (r *readRequest) serve(ctx context.Context, g *group.Group, local bool) *readResponse {
	out := new(readResponse)
	if r.ReadIndex && g.ReadIndex(ctx, group.Linearizable) != nil || g.Level() < agreed.TransactionsLevel {
		return out
	}
	out.Latest = max(g.Latest().UnixMilli(), 0)
	out.NowMicro = g.Now().UnixMicro()
	now := out.NowMicro / 1000
	out.MaxValue = g.State().MaxValue()
	readClocks := func(st *store.Store) {
		out.Clock, out.Now, out.Quiet = st.Clock(), max(now, st.Clock()), st.LastTimeBeforeExpiry(now)
	}
	if r.Query != nil {
		g.ViewIgnoringLocks(readClocks)
		out.Result, out.Status = r.Query.serve(ctx, g)
		return out
	}
	locked := func(l *fsm.Locks) bool {
		return slices.ContainsFunc(r.Checks, func(c keyCheck) bool { return l.Has(shard.Slot(c.Key)) })
	}
	if routing.ViewUnlocked(ctx, g, func(l *fsm.Locks) bool { return r.Wait && locked(l) }, func(st *store.Store) {
		readClocks(st)
		if out.Status = readChanged; !locked(g.Locks()) && r.unchanged(g, st) {
			out.Status = r.copy(g, st, local, out)
		}
	}) != "" {
		out.Status = readMoving
	}
	return out
}

// serve waits for a prepared transaction of others, which may have committed. The coordinator must resolve it instead.
func (q *keyspaceQuery) serve(ctx context.Context, g *group.Group) ([]byte, readStatus) {
	switch locks := g.Locks(); {
	case locks == nil || q.OwnAfter != nil && locks.ID.After(*q.OwnAfter):
	case q.OwnAfter != nil || locks.Wait(ctx, time.Now().Add(fsm.LockTimeout)) != "":
		return nil, readMoving
	}
	var result kv.Reply
	if q.Search != nil {
		result = keyspace.SearchPart(g, q.Slots, q.Search)
	} else {
		result = kv.ErrUnserved.Reply()
		g.ViewIgnoringLocks(func(st *store.Store) {
			if keys, _ := st.Database(q.Database); g.ServesExactly(shard.Normalize(q.Slots)) {
				result = kv.IntReply(int64(keys))
			}
		})
	}
	if routing.Retryable(&result) {
		return nil, readMoving
	}
	return forward.AppendReply(nil, &result), readOK
}

// unchanged validates the checks, and the collection of the requested node.
func (r *readRequest) unchanged(g routing.Group, st *store.Store) bool {
	for _, c := range r.Checks {
		same := st.ModRevision(c.Key) == c.Mark
		if c.Of == command.OfVersion {
			it, _ := st.Get(c.Key)
			same = it.Version == c.Mark
		}
		if c.Missing && !probe.Planted(probe.MissingIsUnchanged) {
			same = same && !st.CreatedSince(c.Key, c.DeleteMark)
		}
		if !same || !g.Serves(shard.Slot(c.Key)) {
			return false
		}
	}
	if n := r.Node; n != nil {
		st, _ = r.stateFor(g, st, n.Root)
		it, exists := st.Get(n.Root)
		return exists && it.Version == n.Version && it.Changed == n.Changed && g.Serves(shard.Slot(n.Root))
	}
	return true
}

func (r *readRequest) copy(g *group.Group, st *store.Store, local bool, out *readResponse) readStatus {
	if r.Node != nil {
		out.Node = st.TreeNodeAt(r.Node.Key)
	}
	if r.FrequencyOf != nil {
		out.Frequency = int64(st.AccessAt(store.Cursor(r.FrequencyOf)).Frequency(st.Clock()))
	}
	room := maxRemoteRead
	for _, key := range r.Keys {
		slot := shard.Slot(key)
		if !g.Serves(slot) {
			return readMoving
		}
		c := r.copyOf(g, st, key, local)
		g.Heat().Read(slot, len(c.Value))
		out.Keys = append(out.Keys, c)
		if room -= len(c.Value); room <= 0 && !local {
			break
		}
	}
	return readOK
}
