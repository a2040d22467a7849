// Package txn implements optimistic concurrency control (OCC) for Lua scripts, MULTI/EXEC transactions and long
// commands. They run on one node, on private copies of their keys, and only their effects are replicated. Replicas
// never run scripts.
//
//  1. Read. After a read index, a job runs in a Workspace (workspace.go). The workspace copies each key on first use,
//     records its mod revision in the read set, and buffers all writes.
//  2. Validate. The read set and the writes are proposed as one command. When its entry is applied, every replica
//     compares the mod revisions with its state. That check is not in this package: see
//     kv/replication/fsm/optimistic_validation.go. It also validates WATCH for a plain EXEC.
//  3. Write or retry. If nothing has changed, the writes are applied atomically. Otherwise the command has no effect,
//     and the Runner runs the job again (optimistic.go).
//
// For example, a script reads k at mod revision 7 and increments it to 5. The command means "SET k 5 if k is still at
// revision 7". If another client's write of k commits first, the command is rejected and the script runs again.
//
// A cheap EXEC without scripts skips the read phase, and its commands go into the log as they are: see mode.go.
//
// Correctness rests on validation alone. The lock queues (lockqueues.go) and key leases only make conflicts rare.
package txn

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// Workspace is a private store with copies of the keys that its jobs use. The keys are all in one slot, or in any slot
// of an undivided cluster. It is not safe for concurrent use.
//
// Invariants:
//
//   - All copies belong to one state of the group. Each fetch first revalidates the read set and fails with errConflict
//     if a key has changed, so a script sees a consistent state of the keys that it names. KEYS, SCAN and DBSIZE may
//     see phantoms (keyspace.go). Beyond smallReadSet that would take quadratic time in a busy group. A fetch then
//     validates only the B-trees, and all keys each time their number has doubled. validate checks the rest before any
//     reply is used.
//   - Every key that a job has read or written is in the read set, and becomes a precondition of the log entry.
//   - The group's state does not change before that entry is applied.
type Workspace struct {
	group routing.Group
	slot  uint16
	ctx   execute.Ctx
	// now is the group's time when the workspace was created. A writing workspace uses it as its clock. A read-only one
	// uses the state's clock: a key that expired by any other clock could reappear in a later read.
	now      time.Time
	readOnly bool

	job  int      // number of the running job
	used [][]byte // keys that the running job has used

	// Replicas apply all writes as one transaction, so the writes share the limits of one.
	limit, usage execute.Usage
	fetchedBytes int64 // size of the B-tree nodes copied so far

	essentialJobs int // jobs that have called MarkEssential
	workerJobs    int // and MarkWorker

	index   uint64 // applied index at the last validation of the read set
	readAt  int64  // the state's clock at that index
	readSet []*readEntry
	byKey   map[string]*readEntry

	trees     []*readEntry // the large collections of readSet
	validated int          // length of readSet at its last full validation
	partial   bool         // keys were read at a later index than that
	keyBytes  int          // size of readSet
	maxSize   int          // of keyBytes and the writes together
	copied    int64        // bytes of the store that are copies: see Growth

	// Strings are logged as their final values. Once a collection is involved, the executed commands are logged
	// instead, because its value may be large.
	collections bool
	commands    [][][]byte
	size        int            // of commands, in bytes
	fetchErr    error          // why a fetch failed in the middle of a command
	deferred    map[int64]bool // deadlines that were left out of commands: see deadlines.go

	// See snapshot.go.
	snapshot      *store.View
	inSnapshot    map[store.CollectionID]bool // hashes whose B-tree nodes are read from the snapshot
	wantsSnapshot bool                        // a large hash with expiring fields is among the keys
}

// readEntry is a key of the read set, as it was when it was read.
type readEntry struct {
	key         []byte
	modRevision uint64
	original    store.Item // zero if the key did not exist
	exists      bool
	watched     bool // the client has WATCHed it
	pinned      bool // the copy stays valid when the state removes expired fields
	job         int  // the last job that used it
}

// smallReadSet is the number of keys up to which every fetch validates the whole read set.
const smallReadSet = 1024

// fetchAborted is the panic value that unwinds a command when a B-tree node cannot be fetched. run recovers it.
type fetchAborted struct{}

// errConflict means that validation failed: a key of the read set has changed.
var errConflict = errors.New("a key has changed")

// tooLargeError means that the effects of the jobs do not fit into one log entry.
type tooLargeError struct{ text kv.ReplyError }

func (e tooLargeError) Error() string { return string(e.text) }

// errSize is the refusal of keys and writes of so many bytes.
func (p *Workspace) errSize(bytes int) kv.ReplyError {
	return kv.ReplyError(fmt.Sprintf("ERR the keys and writes of the script or transaction have at least %d bytes, "+
		"the limit is %d (flag --max-command); nothing of it was done", bytes, p.maxSize))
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
		if err := p.Fetch([][]byte{key}); err != nil {
			p.fetchErr = err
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

// Group returns the group whose state is copied.
func (p *Workspace) Group() routing.Group { return p.group }

// Now returns the group's time when the workspace was created.
func (p *Workspace) Now() time.Time { return p.now }

// MarkEssential marks the running job as one that is admitted even if memory or disk is nearly full. The batch is
// admitted only if all of its jobs are marked.
func (p *Workspace) MarkEssential() { p.essentialJobs++ }

// MarkWorker marks the running job as one that the leader admits at full memory, if all jobs of the batch are marked.
func (p *Workspace) MarkWorker() { p.workerJobs++ }

// Peek returns the value of a string that has been fetched.
func (p *Workspace) Peek(key []byte) (value []byte, found bool) {
	if p.ctx.Store == nil {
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
	if len(p.readSet) <= smallReadSet {
		p.ctx.Store.Reset()
		storePool.Put(p.ctx.Store)
	}
	p.ctx.Store = nil
}

// Fetch copies the keys that are not yet in the workspace and adds them to the read set.
func (p *Workspace) Fetch(keys [][]byte) error {
	var wanted []*readEntry
	keyBytes := p.keyBytes
	for _, key := range keys {
		c := p.byKey[string(key)]
		if c == nil {
			c = &readEntry{key: bytes.Clone(key), job: -1}
			p.byKey[string(key)] = c
			wanted = append(wanted, c)
			keyBytes += len(key) + limits.KeyOverhead
		}
		if c.job != p.job {
			c.job = p.job
			p.used = append(p.used, c.key)
		}
	}
	if len(wanted) == 0 {
		return nil
	}
	var err error
	if keyBytes > p.maxSize {
		err = p.errSize(keyBytes)
	} else {
		p.group.View(func(st *store.Store) { err = p.validateAndRead(st, wanted) })
	}
	if err != nil {
		for _, c := range wanted { // later jobs must not mistake them for fetched keys
			delete(p.byKey, string(c.key))
		}
		return err
	}
	before := p.ctx.Store.Bytes()
	for _, c := range wanted {
		if c.exists {
			if _, large := store.CollectionOf(c.key, c.original); large {
				p.trees = append(p.trees, c)
			}
			p.collections = p.collections || c.original.Kind != store.String
			p.ctx.Store.RaiseVersion(shard.Slot(c.key), c.original.Version) // see written
			p.ctx.Store.WithoutUndo(func() {
				p.ctx.Store.Install(c.key, c.original.Value, c.original.Kind, c.original.ExpireAt, c.original.Version)
			})
		}
	}
	p.readSet, p.keyBytes = append(p.readSet, wanted...), keyBytes
	p.copied += p.ctx.Store.Bytes() - before
	return nil
}

// Growth estimates the bytes by which the writes so far enlarge the group's state. It may be negative.
func (p *Workspace) Growth() int64 {
	if p.ctx.Store == nil {
		return 0
	}
	return p.ctx.Store.Bytes() - p.copied - p.fetchedBytes
}

// validate completes the validation of a large read set. It must succeed before the reply of a job is used.
func (p *Workspace) validate() (err error) {
	if p.partial {
		p.validated, p.index = 0, 0
		p.group.View(func(st *store.Store) { err = p.validateAndRead(st, nil) })
	}
	return err
}

// validateAndRead checks that the read set is still current, then reads the wanted keys from the same state. It is
// called under the state's read lock.
func (p *Workspace) validateAndRead(st *store.Store, wanted []*readEntry) error {
	if !p.group.Serves(p.slot) {
		return kv.ErrUnserved
	}
	if index := st.Index(); index != p.index { // at the same index nothing can have changed
		check, partial := p.trees, len(p.readSet) > smallReadSet && len(p.readSet) < 2*p.validated
		if !partial {
			check = p.readSet
		}
		for _, c := range check {
			if !c.stillValid(st) {
				return errConflict
			}
		}
		if p.partial = partial; !partial {
			p.validated = len(p.readSet)
		}
		p.index, p.readAt = index, st.Clock()
	}
	if p.sawExpiredField() {
		return errConflict
	}
	for _, c := range wanted {
		c.original, c.exists = st.Get(c.key)
		c.modRevision = st.ModRevision(c.key)
		if c.original.FirstFieldExpiry() != 0 {
			p.pin(c)
		}
	}
	if p.ctx.Store == nil {
		p.ctx.Store = storeAt(p.clock(st))
		if st.VersionsEnabled() {
			p.ctx.Store.EnableVersions()
		}
		p.ctx.Store.Savepoint()
		p.ctx.Store.OnMissingNode(p.fetchNode)
	}
	return nil
}

// fetchNode copies a B-tree node of a collection in the read set. On a conflict, or over the memory limit, it aborts
// the running command by a panic, because the command must not see nodes of a newer version.
func (p *Workspace) fetchNode(key []byte) (out []byte) {
	if p.inSnapshot[store.CollectionOfTreeNode(key)] {
		out = p.snapshot.TreeNodeAt(key)
	} else {
		p.group.View(func(st *store.Store) {
			if p.fetchErr = p.validateAndRead(st, nil); p.fetchErr == nil {
				out = st.TreeNodeAt(key)
			}
		})
	}
	p.fetchedBytes += int64(len(out))
	if most := max(p.limit.Data, p.limit.Reply); p.fetchErr == nil && p.fetchedBytes+p.usage.Data+p.ctx.Used.Data > most {
		p.fetchErr = kv.ReplyError(fmt.Sprintf("OOM the script or transaction needs more than %d bytes for copies of the collections that it uses"+
			" (flag --max-memory); nothing was done", most))
	}
	if p.fetchErr != nil {
		panic(fetchAborted{})
	}
	return out
}

// run executes a command whose keys have been fetched.
func (p *Workspace) run(spec *command.Spec, args [][]byte) (reply kv.Reply) {
	defer func() {
		if r := recover(); r != nil && r != any(fetchAborted{}) {
			panic(r)
		}
	}()
	return execute.Run(&p.ctx, spec, args)
}

func (p *Workspace) clock(st *store.Store) int64 {
	if p.readOnly {
		return st.Clock()
	}
	return max(st.Clock(), p.now.UnixMilli())
}

// storeAt returns an empty store with the given clock. A store's clock cannot go back, so a pooled one may not do.
func storeAt(clock int64) *store.Store {
	st := storePool.Get().(*store.Store)
	if st.Clock() > clock {
		st = store.New()
	}
	st.Advance(clock, 1<<62) // without EnableVersions the index is the version of writes: no copied key may have it
	return st
}

// Execute runs a data command in the workspace, and records it for the log if it writes.
func (p *Workspace) Execute(cmd command.Parsed) (kv.Reply, error) {
	spec, args, keys := cmd.Spec, cmd.Args, cmd.Keys
	if len(keys) == 0 && spec.FirstKey > 0 { // p may be nil here
		return execute.WithoutKeys(spec, args), nil
	}
	if err := p.Fetch(keys); err != nil {
		return kv.Reply{}, err
	}
	var was store.Item
	if loggedByOutcome[spec.Name] {
		was, _ = p.ctx.Store.Get(args[1])
	}
	if p.collections && spec.Write() {
		p.guardHashExpiry(spec, keys)
	}
	p.ctx.Rewritten, p.ctx.Limit, p.ctx.OnExpiredField = nil, p.limit, nil
	if spec.Write() {
		p.ctx.Limit, p.ctx.OnExpiredField = p.limit.Without(p.usage), p.noteExpired
	}
	reply := p.run(spec, args)
	if p.fetchErr != nil {
		return kv.Reply{}, p.fetchErr
	}
	if p.sawExpiredField() {
		return kv.Reply{}, errConflict
	}
	if p.ctx.Refusal != "" { // the commands that follow may depend on this one
		return kv.Reply{}, p.ctx.Refusal
	}
	if spec.Write() {
		p.usage = p.usage.Add(p.ctx.Used)
	}
	p.collections = p.collections || p.ctx.Store.Collections() > 0 || spec.Level >= fsm.CollectionsLevel
	if spec.Write() && reply.Kind != kv.Error {
		if args = p.commandToLog(spec, args, &reply, was); args == nil {
			return reply, nil
		}
		if p.size += limits.Size(args, 0); p.keyBytes+p.size <= p.maxSize {
			p.commands = append(p.commands, args)
		} else if p.collections {
			return kv.Reply{}, tooLargeError{p.errSize(p.keyBytes + p.size)}
		}
	}
	return reply, nil
}

// commandToLog returns a deterministic command with the same effect as the one just executed, or nil if it had none.
func (p *Workspace) commandToLog(spec *command.Spec, args [][]byte, reply *kv.Reply, was store.Item) [][]byte {
	switch {
	case spec.Name == "msetex":
		args = p.msetExOutcome(args, reply)
	case p.ctx.Rewritten != nil:
		args = p.ctx.Rewritten
	case loggedByOutcome[spec.Name]:
		args = p.outcome(spec, args, was)
	case spec.Name == "spop": // log the members that were chosen at random
		args = [][]byte{[]byte("SREM"), args[1]}
		if p.ctx.Level >= fsm.StreamsLevel {
			args[0] = []byte("RAFTKV.SPOP") // so that the keyspace notification is named spop
		}
		if reply.Kind == kv.Bulk {
			args = append(args, reply.Str)
		}
		for _, e := range reply.Elems {
			args = append(args, e.Str)
		}
		if len(args) == 2 {
			return nil // nothing was popped
		}
	}
	out := slices.Clone(args)
	for i, a := range args {
		out[i] = bytes.Clone(a)
	}
	return out
}

// Attempt runs a job, or a part of one, under a savepoint. If it fails with a job error (see AsJobError), its writes
// are rolled back and the error becomes the reply. p is nil for a job without keys.
func (p *Workspace) Attempt(run Job) (reply kv.Reply, failed bool, err error) {
	changes, commands, size := 0, 0, 0
	var usage execute.Usage
	if p != nil {
		usage = p.usage
		if commands, size = len(p.commands), p.size; p.ctx.Store != nil {
			changes = p.ctx.Store.Savepoint()
		}
	}
	reply, err = run(p)
	own, is := AsJobError(err)
	if !is {
		return reply, false, err
	}
	if p != nil && p.ctx.Store != nil {
		p.ctx.Store.RollbackTo(changes)
		p.commands, p.size, p.usage = p.commands[:commands], size, usage
		if errors.Is(p.fetchErr, own) {
			p.fetchErr = nil
		}
	}
	return own.Reply(), true, nil
}

// Unchanged reports whether a WATCHed key still has the mod revision that the client saw, and no earlier job of the
// batch has written it.
func (p *Workspace) Unchanged(w command.Watch) (bool, error) {
	if err := p.Fetch([][]byte{w.Key}); err != nil {
		return false, err
	}
	c := p.byKey[string(w.Key)]
	c.watched = true
	return c.modRevision == w.Mark && !p.written(c), nil
}

// written reports whether a job has written the key, or the key has expired by the workspace's clock. Comparing values
// would not do: a large collection can change while its key's record stays the same, and writing the same value counts
// for WATCH. Each write gets a version above those of all copied keys of its slot, and a rollback restores the old one.
func (p *Workspace) written(c *readEntry) bool {
	is, _ := p.ctx.Store.Get(c.key)
	return is.Version != c.original.Version
}

// encodeTransaction returns the command to propose: the read set as preconditions, then the writes. It returns nil if
// nothing was written.
func (p *Workspace) encodeTransaction(limit int) ([]byte, error) {
	var watches []command.Watch
	var commands [][][]byte
	for _, c := range p.readSet {
		watches = append(watches, c.precondition())
		if !p.collections && p.written(c) {
			commands = append(commands, p.effect(c))
		}
	}
	if p.collections {
		if commands = p.timeIndependentCommands(); p.keyBytes+p.size > limit {
			return nil, tooLargeError{p.errSize(p.keyBytes + p.size)}
		}
	}
	if len(commands) == 0 {
		return nil, nil
	}
	if p.ctx.ValidUntil != 0 {
		watches = append(watches, command.Watch{Key: p.readSet[0].key, Mark: uint64(p.ctx.ValidUntil), Of: command.OfClock}) //nolint:gosec // a time to come
	}
	if p.collections && p.ctx.Level >= agreed.BoundsLevel {
		watches = command.AppendNeeds(watches, p.readSet[0].key, p.usage.Data, p.usage.Reply)
	}
	if err := limits.CheckLoggedArgs(p.ctx.Level, watches, commands); err != "" {
		return nil, tooLargeError{err}
	}
	raw := command.AppendExec(nil, watches, commands)
	if len(raw) > limit {
		return nil, tooLargeError{p.errSize(len(raw))}
	}
	return raw, nil
}

// precondition returns the check that validates the key. A hash with expiring fields is checked by version unless the
// client WATCHed it, so the expiry of fields that no job read causes no conflict.
func (c *readEntry) precondition() command.Watch {
	if c.original.FirstFieldExpiry() != 0 && !c.watched {
		return command.Watch{Key: c.key, Mark: c.original.Version, Of: command.OfVersion}
	}
	return command.Watch{Key: c.key, Mark: c.modRevision}
}

// effect returns the command that gives a string key its final state. It uses only commands that every release knows.
func (p *Workspace) effect(c *readEntry) [][]byte {
	is, exists := p.ctx.Store.Get(c.key)
	switch {
	case !exists:
		return [][]byte{[]byte("DEL"), c.key}
	case !c.exists || !bytes.Equal(is.Value, c.original.Value) || is.ExpireAt == c.original.ExpireAt:
		set := [][]byte{[]byte("SET"), c.key, is.Value}
		if is.ExpireAt != 0 {
			set = append(set, []byte("PXAT"), strconv.AppendInt(nil, is.ExpireAt, 10))
		}
		return set
	case is.ExpireAt == 0:
		return [][]byte{[]byte("PERSIST"), c.key}
	}
	return expireAt(c.key, is.ExpireAt)
}
