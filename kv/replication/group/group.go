package group

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/shard/heat"
)

// Timeouts that do not depend on the network.
const (
	// proposeTimeout is when clients of an entry in flight are told UNCERTAIN.
	proposeTimeout = 5 * time.Second
	// readTimeout bounds one confirmation of leadership.
	readTimeout = 2 * time.Second
	// tickInterval is how often a leader looks for keys that are due although
	// nobody reads them.
	tickInterval = 100 * time.Millisecond
	// followerTick is how often any other replica looks whether it leads now.
	followerTick = 500 * time.Millisecond
	// heatHalfLife is after what time what a slot served counts half.
	heatHalfLife = 5 * time.Second
)

// maxAppendEntries bounds how many entries raft reads at once for a follower that lags. They
// have 64 MiB at most, but for larger proposals; the transport sends them in parts.
const maxAppendEntries = 32

// Group is one replica of one raft group on this node. Its methods may be
// called from any goroutine.
type Group struct {
	config    Config
	fsm       *fsm.FSM
	log       *raftlog.Log
	snapshots SnapshotStore
	history   *archive.History // nil: log and snapshots do not lie in files that can be kept
	raft      *raft.Raft
	running   atomic.Pointer[raft.Raft] // raft, for those whom it calls before NewRaft has returned
	notify    chan bool
	silent    chan struct{} // see shortCut
	raftDone  chan struct{} // closed when raft is shut down
	resume    chan struct{}
	acks      *acks
	clock     *clock
	turns     *snapshotTurns
	proposer  *proposer
	anywhere  *Anywhere
	heat      *heat.Counter

	leaderReads   *reader
	followerReads *reader

	serving  atomic.Uint64 // the term in which this replica serves as leader, or 0
	led      atomic.Int64  // when a leader was known last, Unix time in ns; see Settling
	reigns   reigns
	hearing  hearing
	barred   atomic.Uint64 // the last term in which a barrier was applied
	opened   atomic.Bool
	failed   atomic.Pointer[error] // the first reason to stop
	astray   atomic.Pointer[error]
	publish  chan struct{} // has room for one, see Publish
	guests   guests
	reserved reserve
	asked    atomic.Int64              // when another replica last asked for a read index, Unix time in ns
	time     atomic.Pointer[groupTime] // while another replica leads; nil: it has told none
	timeless atomic.Uint64             // the last term whose leader tells none
	replay   *replay
	snapping atomic.Bool

	reloading sync.Mutex // guards raft's reloadable settings between reading and writing them

	cancel     context.CancelFunc
	background sync.WaitGroup
	pulse      *timing.Pulse
	closeOnce  sync.Once
}

// Open starts the replica in config.Dir. A damaged log or snapshot is reported
// as raftlog.ErrDamaged, raftlog.ErrHole or snapshot.ErrDamaged with the file's
// name; nothing is served from it.
func Open(config Config) (_ *Group, err error) {
	if err := os.MkdirAll(config.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("group %d: %w", config.ID, err)
	}
	g := &Group{
		config:   config,
		notify:   make(chan bool, 8),
		silent:   make(chan struct{}),
		raftDone: make(chan struct{}),
		resume:   make(chan struct{}, 1),
		publish:  make(chan struct{}, 1),
		acks:     newAcks(config.Replica),
		clock:    newClock(config.Replica, config.Now),
		turns:    newSnapshotTurns(config.Replica),
		heat:     heat.New(heatHalfLife),
		pulse:    config.Transport.Pulse(),
		replay:   newReplay(),
		reserved: reserve{turn: make(chan struct{}, 1), lasts: config.Timing.Heartbeat},
	}
	defer func() {
		if err != nil {
			config.Transport.Close()
			g.closeStores()
			err = fmt.Errorf("group %d: %w", config.ID, err)
		}
	}()
	config.Transport.OnAppend(g.receive)
	config.Transport.OnInstall(g.install)
	if err := g.openStores(); err != nil {
		return nil, err
	}
	g.fsm = fsm.New(fsm.Options{
		Group:        config.ID,
		Cluster:      config.Cluster,
		SnapshotPace: newPace,
		Applied:      config.Observe.Applied,
		Fatal:        g.fatal,
		MapChanged:   config.MapChanged,
		GateChanged:  config.GateChanged,
		Watched:      config.Watched,
		Live:         config.Live,
		NotesUse:     config.NotesUse,
		Broken:       config.BrokenState,
		LocalClock:   config.LocalClock,
		Log:          config.Logger,
	})
	if err := g.startRaft(); err != nil {
		return nil, err
	}
	// While raft elects somebody.
	if err := g.restore(); err != nil {
		g.replay.finish(err)
		down := g.raft.Shutdown()
		config.Transport.Close()
		close(g.silent)
		down.Error()
		return nil, err
	}
	g.start()
	g.opened.Store(true)
	if failed := g.failed.Load(); failed != nil {
		// It is off the network, and would be for ever: as when the disk hung for a
		// while and then went on.
		g.Close()
		return nil, *failed
	}
	return g, nil
}

func (g *Group) openStores() error {
	var err error
	if g.snapshots, err = g.openSnapshots(); err != nil {
		return err
	}
	options := g.config.Log
	options.Dir = g.config.Dir
	options.Pulse = g.pulse
	options.OnFailure = func(err error) { g.fatal(fmt.Errorf("the log store failed: %w", err)) }
	options.OnHang = g.hung
	options.Early = g.leading
	options.Wrote = g.traceStored
	options.Cut = g.cut
	if g.history != nil {
		options.Keeper = g.history
	}
	if g.log, err = raftlog.Open(options); err != nil {
		return err
	}
	if g.history != nil {
		g.history.Of(ownFiles{g})
	}
	newest := g.snapshots.Newest()
	if err := g.log.Check(newest.Index); err != nil {
		return err
	}
	return g.log.Follow(newest.Index, newest.Term)
}

func (g *Group) startRaft() error {
	c := raft.DefaultConfig()
	c.LocalID = g.config.Replica
	c.HeartbeatTimeout = g.config.Timing.Heartbeat
	c.ElectionTimeout = g.config.Timing.Election
	c.LeaderLeaseTimeout = g.config.Timing.Lease
	c.CommitTimeout = g.config.Timing.Commit
	c.MaxAppendEntries = maxAppendEntries
	c.ShutdownOnRemove = false
	c.NotifyCh = g.notify
	c.Logger = g.config.RaftLog
	c.NoLegacyTelemetry = true
	// Snapshots are taken by replay budget (snapshots.go), not by raft's count.
	c.SnapshotThreshold = math.MaxUint64
	c.SnapshotInterval = 24 * time.Hour
	c.TrailingLogs = minTrailing
	c.NoSnapshotRestoreOnStart = true // see replay.go

	if err := g.found(c); err != nil {
		return err
	}
	g.config.Transport.OnAck(g.acks.record)
	g.config.Transport.OnClock(g.clock)
	g.config.Transport.OnDisk(told{g.log, g.replay})
	snapshots, err := g.begin()
	if err != nil {
		return err
	}
	short := &shortCut{StableStore: g.log, running: &g.running, broken: g.config.Broken.any(OwnTerm), silent: g.silent}
	g.config.Transport.OnHeartbeat(func(term uint64, answer func()) bool {
		g.hearing.heard(term, time.Now())
		return short.take(term, answer)
	})
	g.log.Starting(g.replay.to)
	g.raft, err = raft.NewRaft(c, &durableFSM{FSM: g.fsm, log: g.log, replay: g.replay, traced: g.traceApplied, broken: g.config.Broken}, g.log, short, snapshots, g.config.Transport)
	g.log.Started()
	if err != nil {
		return err
	}
	g.running.Store(g.raft)
	return nil
}

func (g *Group) start() {
	ctx, cancel := context.WithCancel(context.Background())
	g.cancel = cancel
	g.proposer = newProposer(&proposer{timeout: proposeTimeout, term: g.Term, to: &entryMaker{
		apply: func(entry []byte, traced bool, timeout time.Duration) raft.ApplyFuture {
			claim := raftlog.Claim
			if traced {
				claim = raftlog.Traced
			}
			return ending(g, g.raft.ApplyLog(raft.Log{Data: entry, Extensions: claim(g.fsm.Applied())}, timeout))
		},
		want:    g.fsm.Want,
		authors: g.fsm.WrittenBy,
		now:     func() int64 { return g.now().UnixMilli() },
		observe: g.config.Observe.Proposed,
		trace:   entryTrace{trace: g.config.Trace, group: g.config.ID},
		committed: func() {
			if time.Now().UnixNano()-g.asked.Load() < int64(askedLately) {
				g.TellCommit()
			}
		},
	}})
	g.anywhere = newAnywhere(g)
	g.led.Store(time.Now().UnixNano()) // it will soon hear who leads: see Settling
	g.leaderReads = newReader(readTimeout, g.confirmLeader)
	g.leaderReads.observe = g.config.Observe.ReadRound
	g.followerReads = newReader(readTimeout, g.confirmFollower)
	g.background.Go(func() { g.watchLeadership(ctx) })
	g.background.Go(func() { g.replayLog(ctx) })
	g.background.Go(func() { g.watchReplay(ctx) })
	g.background.Go(func() { g.beatLoop(ctx) })
	g.background.Go(func() { g.watchLeader(ctx) })
	g.background.Go(func() { g.expireLoop(ctx) })
	g.background.Go(func() { g.publishLoop(ctx) })
	g.background.Go(func() { g.snapshotLoop(ctx) })
	go g.proposer.run()
	go g.anywhere.proposer.run()
}

// watchReplay measures how long it takes until all of the log that was found at
// the start is applied again.
func (g *Group) watchReplay(ctx context.Context) {
	observe := &g.config.Observe
	if took := g.fsm.RestoreTook(); took > 0 && observe.Restored != nil {
		observe.Restored(took)
	}
	start := time.Now()
	_, last := g.log.Bounds()
	if g.fsm.WaitApplied(ctx, last) == nil && observe.Replayed != nil && last > 0 {
		observe.Replayed(time.Since(start))
	}
}

// ID returns the group's number.
func (g *Group) ID() uint32 { return g.config.ID }

// Propose queues proposals, which travel together if there is room. It never blocks;
// each comes back in bounded time, and failures stand in the replies: definite ones, or
// UNCERTAIN.
func (g *Group) Propose(proposals ...*Proposal) {
	full := g.log.Writable()
	if full != nil || g.config.Broken.any(Commit) {
		proposals = slices.DeleteFunc(slices.Clone(proposals), func(p *Proposal) bool {
			if full != nil && len(p.Ends) > 0 && !(p.mayGoOn() && g.log.Deletable()) {
				p.fail(writeRefused(full))
				return true
			}
			return g.acknowledgeEarly(p)
		})
	}
	if g.reserved.taken.Load() {
		proposals = g.reserved.pass(proposals)
	}
	g.proposer.propose(proposals...)
}

// Admin proposes one of package fsm's admin commands and waits for its reply. An
// error in the reply is returned as such.
func (g *Group) Admin(command []byte) (kv.Reply, error) { return g.order(fsm.Admin, command) }

// Raise raises the group's feature level, once all nodes know it. Like Admin it may be
// repeated.
func (g *Group) Raise(level int) error {
	_, err := g.order(fsm.Raise, fsm.RaiseLevel(level))
	return err
}

func (g *Group) order(kind fsm.EntryKind, command []byte) (kv.Reply, error) {
	p := NewProposal()
	p.kind = kind
	p.Add(command)
	g.Propose(p)
	p.Wait()
	return p.Replies[0], p.Replies[0].Err()
}

// Level returns the feature level that the group has reached here.
func (g *Group) Level() int { return g.fsm.Level() }

// View calls fn under the state's read lock. fn must neither keep the store nor
// block.
func (g *Group) View(fn func(*store.Store)) { g.fsm.View(fn) }

// Serves tells whether the group serves slot, by what this replica has applied.
// It takes no lock: it is on the way of every command.
func (g *Group) Serves(slot uint16) bool { return g.fsm.Serves(slot) }

// Heat counts what this replica serves as leader.
func (g *Group) Heat() *heat.Counter { return g.heat }

// Replica returns this replica's raft id.
func (g *Group) Replica() raft.ServerID { return g.config.Replica }

// State returns the group's state machine.
func (g *Group) State() *fsm.FSM { return g.fsm }

// Quorum returns how many voters make a quorum.
func (g *Group) Quorum() int { return len(g.voters())/2 + 1 }

// writeRefused is the definite error for a log that takes no entries now.
func writeRefused(err error) kv.ReplyError {
	if errors.Is(err, raftlog.ErrFull) {
		return kv.ErrDiskFull
	}
	return kv.ErrClosing
}

// Writable returns nil, or why writes are refused on this replica now.
func (g *Group) Writable() error { return g.log.Writable() }

// Writing returns for how long the write to the log has gone on that is under way; 0: there is none.
func (g *Group) Writing() time.Duration { return g.log.Writing() }

// Heard returns when a replica last answered this leader; the zero time if this
// replica does not lead.
func (g *Group) Heard(replica string) time.Time {
	_, heard := g.acks.match(raft.ServerID(replica), g.serving.Load())
	return heard
}

// Snapshotting tells whether a snapshot is being taken.
func (g *Group) Snapshotting() bool { return g.snapping.Load() }

// Waiting returns how much waits for the proposer.
func (g *Group) Waiting() (proposals, bytes int) { return g.proposer.waiting() }

// expireLoop lets keys expire that nobody asks for.
func (g *Group) expireLoop(ctx context.Context) {
	interval := func() time.Duration {
		if !g.Serving() {
			return followerTick
		}
		if due, any := g.fsm.NextDeadline(); any && due <= g.fsm.Clock() { // an entry removes only so much
			return tickInterval / 10
		}
		return tickInterval
	}
	every(ctx, g.pulse, interval, func() {
		if g.Serving() {
			_ = g.expireDue(ctx) // the next turn tries again
		}
	})
}

// hung is called when the disk does not answer. Raft's heartbeats would go on
// and nobody would elect another leader (hashicorp/raft issue 503), so the
// replica leaves the network at once and its node stops.
func (g *Group) hung(operation string, waited time.Duration) {
	g.serve(0)
	g.config.Transport.Close()
	err := fmt.Errorf("the disk has not answered for %v (%s): stopping, so that another node can lead", waited.Round(time.Millisecond), operation)
	g.failed.CompareAndSwap(nil, &err)
	g.stop(err) // while it opens, too: Open waits for that very disk
}

// fatal notes that the replica must stop, and tells so.
func (g *Group) fatal(err error) {
	if g.failed.CompareAndSwap(nil, &err); !g.opened.Load() {
		return // Open returns it
	}
	g.stop(err)
}

func (g *Group) stop(err error) {
	g.config.Logger.Error(logline.Fails, "topic", "store", "group", g.config.ID, "error", err)
	if g.config.Fatal != nil {
		g.config.Fatal(fmt.Errorf("group %d: %w", g.config.ID, err))
	}
}

// Now returns the group's time. A replica that does not lead knows it from its last linearizable read; before
// the first, it has only its own clock's.
func (g *Group) Now() time.Time {
	if g.Serving() {
		return g.now()
	}
	if t := g.time.Load(); t != nil {
		return t.told.Add(time.Since(t.at))
	}
	return g.config.Now()
}

// now returns the time for the next entry.
func (g *Group) now() time.Time { return g.clock.next(g.voters(), time.UnixMilli(g.fsm.Clock())) }

// Ahead returns by how much the group's time is ahead of its nodes' clocks, if this replica serves as
// leader: they have been wrong, and all that is to expire at a stated time does so that much too early.
func (g *Group) Ahead() time.Duration {
	if !g.Serving() {
		return 0
	}
	return max(g.clock.ahead(g.voters(), g.now()), 0)
}

// Close stops the replica: waiting commands are refused, the one in flight is
// answered, and all goroutines have ended when it returns. To spare clients an
// election, transfer leadership before.
func (g *Group) Close() error {
	var err error
	g.closeOnce.Do(func() {
		g.serve(0)
		g.proposer.close()
		g.unreserve(g.reserved.holder())
		g.anywhere.close()
		g.leaderReads.close()
		g.followerReads.close()
		g.cancel()
		down := g.raft.Shutdown()
		// A leader whose followers are gone waits for them, and raft for that.
		g.config.Transport.Close()
		close(g.silent)
		err = down.Error()
		close(g.raftDone) // see ending
		<-g.proposer.done
		<-g.anywhere.proposer.done
		g.background.Wait()
		err = errors.Join(err, g.closeStores())
	})
	return err
}

func (g *Group) closeStores() error {
	if g.log == nil {
		return nil
	}
	return g.log.Close()
}
