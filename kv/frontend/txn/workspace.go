package txn

import (
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/database"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// Workspace is a private store with copies of the keys that its jobs use. The keys are in any slots of one group, or in
// several groups (groups.go). It is not safe for concurrent use.
//
// Invariants, for one group:
//
//   - All copies belong to one state of the group. Each fetch first revalidates the read set and fails with errConflict
//     if a key has changed, so a script sees a consistent state of the keys that it names. KEYS, SCAN and DBSIZE may
//     see phantoms (keyspace.go). Beyond smallReadSet that would take quadratic time in a busy group. A fetch then
//     validates only the B-trees, and all keys each time their number has doubled. validate checks the rest before any
//     reply is used.
//   - Every key that a job has read or written is in the read set, and becomes a precondition of the log entry.
//   - No key of the read set is locked in that state.
//   - The jobs' writes reach the group's state only through that entry.
type Workspace struct {
	group  routing.Group // group 0 if groups is set
	groups *groupSet
	slot   uint16
	ctx    execute.Ctx
	// now is the group's time when the workspace was created. A writing workspace uses it as its clock. A read-only one
	// uses the state's clock: a key that expired by any other clock could reappear in a later read.
	now      time.Time
	lastTime int64 // result of NextTime
	readOnly bool
	// readIndex is nil if the workspace always begins behind one.
	readIndex *readIndex

	job  int      // number of the running job
	used [][]byte // keys that the running job has used

	// Replicas apply all writes as one transaction, so the writes share the limits of one.
	limit, usage execute.Usage
	fetchedBytes int64 // size of the B-tree nodes copied so far

	// See batch.go.
	marks     marks // of the running job
	common    marks // of all completed jobs
	completed int   // jobs
	replied   int   // bytes of the replies of the running pipeline
	yielder   timing.Yielder
	answered  time.Time // see Follows

	index       uint64     // applied index at the last validation of the read set
	readAt      int64      // the state's clock at that index
	passedLocks *fsm.Locks // the last locks, which are known not to cover the read set
	readSet     []*readEntry
	byKey       map[string]*readEntry

	trees     []*readEntry // the large collections of readSet
	validated int          // length of readSet at its last full validation
	partial   bool         // keys were read at a later index than that
	keyBytes  int          // size of readSet
	maxSize   int          // of keyBytes and the writes together
	copied    int64        // bytes of the store that are copies: see Growth

	// Strings are logged as their final values. Once a collection is involved, the executed commands are logged
	// instead, because its value may be large. So are those whose intermediate values watchers must see (LogCommands).
	logsCommands bool
	commands     [][][]byte
	size         int            // of commands, in bytes
	fetchErr     error          // why a fetch failed in the middle of a command
	deferred     map[int64]bool // deadlines that were left out of commands: see deadlines.go

	flushed   [database.Count]bool // see flush.go
	blind     blindWrites
	rewritten []*readEntry // see underlocks.go

	// See values.go.
	copiedBytes     int64
	copiedByReads   *atomic.Int64 // nil unless the workspace shares its limit
	overSharedLimit bool
	hasOmitted      bool
	freed           []*readEntry
	freedBytes      int64

	// See snapshot.go.
	snapshot      *store.View
	inSnapshot    map[store.CollectionID]bool // hashes whose B-tree nodes are read from the snapshot
	wantsSnapshot bool                        // a large hash with expiring fields is among the keys
}

// storePool recycles the stores of closed workspaces. Creating a store takes much longer than most scripts.
var storePool = sync.Pool{New: func() any { return store.New() }}

// newWorkspace returns a workspace for jobs that may write. The caller must close it.
func newWorkspace(g routing.Group, slot uint16, maxValue int) *Workspace {
	now := g.Now()
	if r, ok := routing.WithoutFence(g).(replica); ok { // replicas execute the writes under the limit in their log
		maxValue = min(maxValue, r.State().MaxValue())
	}
	p := &Workspace{group: g, slot: slot, now: now, limit: g.Limits(), ctx: execute.Ctx{MaxValue: maxValue, Now: now.UnixMilli(), Tentative: true, Level: g.Level()}, byKey: make(map[string]*readEntry)}
	p.maxSize = limits.DefaultMaxCommand
	p.ctx.Fetch = func(key []byte) {
		if p.fetchErr == nil {
			p.fetchErr = p.fetchValues([][]byte{key})
		}
		if p.fetchErr == nil && p.groups != nil {
			p.joinCommand(key)
		}
	}
	return p
}

// newReadWorkspace returns a workspace for read-only jobs. The caller must close it.
func newReadWorkspace(g routing.Group, slot uint16, maxValue int) *Workspace {
	p := newWorkspace(g, slot, maxValue)
	p.readOnly = true
	p.ctx.Tentative = false // nothing is written, so versions are those of the state
	return p
}

// CoversSlot reports whether the workspace may hold keys of a slot, as returned by command.HomeOf.
func (p *Workspace) CoversSlot(slot uint16) bool { return slot == p.slot || p.slot >= shard.Slots }

// LogCommands has each write logged, and so shown to watchers, instead of the final values of strings.
func (p *Workspace) LogCommands() { p.logsCommands = true }

// Group returns the group whose state is copied.
func (p *Workspace) Group() routing.Group { return p.group }

// Limits returns the memory that the jobs may use.
func (p *Workspace) Limits() execute.Usage { return p.limit }

// NextTime returns a Unix time in µs that is later than its earlier results, and not before the workspace's clock. choose gets the
// earliest such time and the group's current time, and may return a later one than the former.
func (p *Workspace) NextTime(choose func(earliest, now int64) int64) int64 {
	p.lastTime = choose(max(p.now.UnixMicro(), p.lastTime+1), p.group.Now().UnixMicro())
	return p.lastTime
}

// Peek returns the value of a string that has been fetched.
func (p *Workspace) Peek(key []byte) (value []byte, found bool) {
	if c := p.byKey[string(key)]; p.ctx.Store == nil || c != nil && c.omitted > 0 && p.fetchValues([][]byte{key}) != nil {
		return nil, false
	}
	it, found := p.ctx.Store.Get(key)
	return it.Value, found && it.Kind == store.String
}

// Close returns the store to the pool. It is idempotent.
func (p *Workspace) Close() {
	if p.ctx.Store == nil {
		return
	}
	if p.groups != nil && p.groups.brief != nil {
		p.groups.endBrief()
	}
	if p.copiedByReads != nil {
		p.copiedByReads.Add(-p.copiedBytes)
	}
	if len(p.readSet) <= smallReadSet {
		p.ctx.Store.Reset()
		storePool.Put(p.ctx.Store)
	}
	p.ctx.Store = nil
}

// Growth estimates the bytes by which the writes so far enlarge the group's state. It may be negative.
func (p *Workspace) Growth() int64 {
	if p.ctx.Store == nil {
		return 0
	}
	return p.ctx.Store.Bytes() - p.copied - p.fetchedBytes + p.blind.bytes - p.freedBytes
}

func (p *Workspace) clock(st *store.Store) int64 {
	if p.readOnly {
		return st.Clock()
	}
	return max(st.Clock(), p.now.UnixMilli())
}

// openStore creates the private store.
func (p *Workspace) openStore(clock int64, versions bool) {
	p.ctx.Store = storeAt(clock)
	if versions {
		p.ctx.Store.EnableVersions()
	}
	p.ctx.Store.Savepoint()
	p.ctx.Store.OnMissingNode(p.fetchNode)
}

// storeAt returns an empty store with the given clock.
func storeAt(clock int64) *store.Store {
	st := storePool.Get().(*store.Store)
	st.SetClock(0)
	st.Advance(clock, 1<<62) // without EnableVersions the index is the version of writes: no copied key may have it
	return st
}
