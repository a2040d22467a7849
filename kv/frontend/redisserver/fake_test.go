package redisserver_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/clusterinfo"
	"raftkv/kv/frontend/keylist"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/command"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/changelog"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/shard/heat"
)

// fakeNode is a node that leads all of its groups: a slot belongs to the group of its
// number modulo theirs.
type fakeNode struct {
	groups []*fakeGroup
	full   atomic.Bool // no memory is left
	unled  atomic.Bool // it has ceased to lead

	undividedCalls atomic.Int64
	dividesAt      atomic.Int64 // the first call of Undivided that returns false; 0: none

	settings  sync.Map
	scripts   sync.Map // texts by SHA1
	scriptEra atomic.Uint64
}

func (n *fakeNode) Route(slot uint16) routing.Route {
	return routing.Route{Group: n.groups[int(slot)%len(n.groups)], Leader: !n.unled.Load(), LeaderAddr: func() string { return "" }}
}

func (n *fakeNode) Led() (all []routing.Group) {
	for _, g := range n.groups {
		all = append(all, g)
	}
	return all
}

func (n *fakeNode) Covered(time.Duration) (all []routing.Part) {
	for _, g := range n.groups {
		all = append(all, routing.Part{Slots: []shard.Range{shard.All}, Group: g})
	}
	return all
}

func (n *fakeNode) Undivided() bool {
	at := n.dividesAt.Load()
	return len(n.groups) == 1 && (at == 0 || n.undividedCalls.Add(1) < at)
}

func (n *fakeNode) Changed() <-chan struct{}       { return nil }
func (n *fakeNode) Topology() clusterinfo.Topology { return clusterinfo.Topology{} }
func (n *fakeNode) Info() clusterinfo.Info         { return clusterinfo.Info{} }
func (n *fakeNode) Broadcast([]byte)               {}
func (n *fakeNode) Watch(context.Context, changelog.Options) (changelog.Reader, error) {
	return nil, errors.New("nobody watches here")
}
func (n *fakeNode) Setting(name string) string {
	value, _ := n.settings.Load(name)
	text, _ := value.(string)
	return text
}

func (n *fakeNode) ChangeSetting(_ context.Context, name, value string) error {
	n.settings.Store(name, value)
	return nil
}

func (n *fakeNode) List(context.Context, keylist.Options) (kv.ListPage, error) {
	return kv.ListPage{}, errors.New("nothing is listed here")
}

func (n *fakeNode) OverMemory() bool { return n.full.Load() }

func (n *fakeNode) AwaitRoom(context.Context) bool { return false }

func (n *fakeNode) KeepScript(_ context.Context, text string) error {
	n.scripts.Store(command.ScriptSHA(text), text)
	return nil
}

func (n *fakeNode) Script(_ context.Context, sha string) (string, bool) {
	text, found := n.scripts.Load(sha)
	s, _ := text.(string)
	return s, found
}

func (n *fakeNode) ScriptEra() uint64 { return n.scriptEra.Load() }

func (n *fakeNode) ForgetScripts(context.Context) error {
	n.scripts.Clear()
	n.scriptEra.Add(1)
	return nil
}

// fakeGroup executes at once, unless it is held.
type fakeGroup struct {
	roundTime, ticks atomic.Int64 // ReadIndex advances the store to a roundTime above 0
	pipelines        atomic.Bool

	id   uint32
	heat *heat.Counter

	mu    sync.Mutex
	store *store.Store
	index uint64
	old   bool        // its cluster's upgrade has not ended
	away  atomic.Bool // another node leads it
	alone atomic.Bool // no quorum confirms that it leads
	hot   atomic.Bool // somebody writes all keys all the time that are not reserved
	ours  atomic.Bool // keys are reserved

	inSync atomic.Bool // while it is away
	// refuses is how many proposed commands it answers with refusal.
	refuses int
	refusal kv.ReplyError
	author  any             // of what it executes
	most    int             // commands of one proposal
	logged  map[string]bool // commands that it has executed, those in transactions, too

	look atomic.Pointer[chan struct{}] // closed when somebody looks at the state, if it is set

	beforeReply atomic.Pointer[func(*group.Proposal)] // if set, it is called with each applied proposal

	worker   atomic.Bool                   // of the last proposal
	proposed atomic.Int64                  // proposals that have come
	last     atomic.Pointer[chan struct{}] // closes when the newest are executed: a log keeps their order

	gate  sync.RWMutex // locked while it is held
	held  sync.WaitGroup
	asked chan struct{} // has a value once a proposal has come
}

func (g *fakeGroup) Level() int {
	if g.old {
		return 0
	}
	return agreed.NewestLevel
}

func newFakeGroup(id uint32) *fakeGroup {
	return &fakeGroup{id: id, heat: heat.New(1e9), store: store.New(), asked: make(chan struct{}, 1)}
}

func (g *fakeGroup) ID() uint32    { return g.id }
func (g *fakeGroup) Serving() bool { return !g.away.Load() }
func (g *fakeGroup) InSync() bool  { return g.Serving() || g.inSync.Load() }
func (g *fakeGroup) LeaseKeys(context.Context, [][]byte) func() {
	g.ours.Store(true)
	return func() { g.ours.Store(false) }
}
func (g *fakeGroup) Serves(uint16) bool  { return true }
func (g *fakeGroup) Heat() *heat.Counter { return g.heat }
func (g *fakeGroup) Limits() execute.Usage {
	return execute.Usage{Data: agreed.DefaultBudget, Reply: agreed.MaxReplySize}
}

func (*fakeGroup) Locks() *fsm.Locks { return nil }
func (g *fakeGroup) Quorum() int     { return 1 }
func (g *fakeGroup) Now() time.Time  { return time.Now() }

func (g *fakeGroup) Latest() time.Time { return time.Time{} }
func (g *fakeGroup) hold()             { g.gate.Lock() }
func (g *fakeGroup) release()          { g.gate.Unlock() }
func (g *fakeGroup) ViewIgnoringLocks(f func(*store.Store)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f(g.store)
	if look := g.look.Swap(nil); look != nil {
		close(*look)
	}
}

func (g *fakeGroup) ReadIndexForKeys(context.Context) (int64, error) {
	g.gate.RLock()
	defer g.gate.RUnlock()
	if g.alone.Load() {
		return 0, kv.ErrNoQuorum
	}
	return g.roundTime.Load(), nil
}

func (g *fakeGroup) Propose(proposals ...*group.Proposal) {
	mine := append([]*group.Proposal(nil), proposals...)
	g.proposed.Add(int64(len(mine)))
	select {
	case g.asked <- struct{}{}:
	default:
	}
	done := make(chan struct{})
	before := g.last.Swap(&done)
	g.held.Go(func() {
		defer close(done)
		if before != nil {
			<-*before
		}
		g.gate.RLock()
		defer g.gate.RUnlock()
		for _, p := range mine {
			g.apply(p)
			if hook := g.beforeReply.Load(); hook != nil {
				(*hook)(p)
			}
			p.Finish()
		}
	})
}

func (g *fakeGroup) apply(p *group.Proposal) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.most = max(g.most, len(p.Ends))
	g.author = p.Author
	g.worker.Store(p.Worker)
	fsm.EachCommand(p.Commands, func(args [][]byte) {
		g.index++
		g.store.Advance(1, g.index)
		if g.refuses > 0 {
			g.refuses--
			p.Replies = append(p.Replies, g.refusal.Reply())
			return
		}
		p.Replies = append(p.Replies, g.execute(&execute.Ctx{Store: g.store, MaxValue: 1 << 20, Level: agreed.NewestLevel}, args))
	})
}

// execute runs a command, or a transaction.
func (g *fakeGroup) execute(x *execute.Ctx, args [][]byte) kv.Reply {
	if g.logged == nil {
		g.logged = make(map[string]bool)
	}
	g.logged[string(args[0])] = true
	if command.Is(args[0], command.Once) {
		args = args[4:]
	}
	if string(args[0]) != command.ExecName {
		return execute.Run(x, command.Lookup(args[0]), args)
	}
	watches, commands, _ := command.DecodeExec(args)
	for _, w := range watches {
		mark := x.Store.ModRevision(w.Key)
		switch w.Of {
		case command.OfClock: // the fake's clock stands still
			continue
		case command.OfVersion:
			it, _ := x.Store.Get(w.Key)
			mark = it.Version
		}
		if mark != w.Mark || g.hot.Load() && !g.ours.Load() {
			return kv.Reply{Kind: kv.NilArray}
		}
	}
	all := kv.Reply{Kind: kv.Array}
	for _, c := range commands {
		all.Elems = append(all.Elems, g.execute(x, c))
	}
	return all
}

// plainListener hides that its connections have sockets, so that the server gives each
// a goroutine.
type plainListener struct{ net.Listener }

func (l plainListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return plainConn{nc}, nil
}

type plainConn struct{ net.Conn }

func slotOf(key string) uint16 { return shard.Slot([]byte(key)) }

// of returns the group of a key's slot.
func (w *world) of(key string) *fakeGroup { return w.groups[int(slotOf(key))%len(w.groups)] }

// refuse lets a group have none of the slots for the next commands in its log.
func (g *fakeGroup) refuse(commands int) { g.refuseWith(kv.ErrUnserved, commands) }

func (g *fakeGroup) refuseWith(err kv.ReplyError, commands int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.refuses, g.refusal = commands, err
}

// nextLook returns a channel that closes when somebody looks at the state.
func (g *fakeGroup) nextLook() <-chan struct{} {
	look := make(chan struct{})
	g.look.Store(&look)
	return look
}

func (g *fakeGroup) ReadIndex(ctx context.Context, _ group.ReadMode) error {
	now, err := g.ReadIndexForKeys(ctx)
	if now != 0 {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.ticks.Add(1)
		g.index++
		g.store.Advance(now, g.index)
	}
	return err
}

func (g *fakeGroup) PipelinesReads() bool { return g.pipelines.Load() }

func (g *fakeGroup) ServesExactly([]shard.Range) bool { return true }
