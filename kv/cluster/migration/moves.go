// Package migration carries out migrations of slots on the node that leads the group which they leave:
// it runs a driver for each (package shard/migrate), brings its commands to the leader of the other
// group, and paces it by what clients feel. kv/node makes one Mover and calls Drive when the map may have
// changed; which slots move is decided elsewhere.
package migration

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/probe"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/shard/controller"
	"raftkv/shard/migrate"
)

const (
	// migrationRetry is how long a migration that failed rests before its driver
	// tries again, and twice as long each time up to mostDoublings: what fails may freeze
	// the slots each time.
	migrationRetry = 500 * time.Millisecond
	mostDoublings  = 3
	// moveTimeout bounds one command of a migration on the target's leader. It doubles with each timeout until a command succeeds,
	// but only as far as the command's size explains: a target that hangs must be noticed soon.
	moveTimeout = 5 * time.Second
)

// Options are what a mover needs of its node.
type Options struct {
	Cluster  *view.View
	RetryLog *eventlog.RetryLog
	Log      *slog.Logger
	// FreezeLimit is how long a migration may keep clients waiting, see migrate.Options.
	FreezeLimit time.Duration
	// Changed is called when a migration has ended here.
	Changed func()
	// LatencyRose tells whether the clients of this node are worse off than before something began, so long ago.
	LatencyRose func(ago time.Duration) bool
	// Failpoint are steps (a,b) before which a migration stops until a file in Dir allows it to go
	// on: see failpoint.go. For tests.
	Failpoint, Dir string
	// Reach, if set, is called before each step, with the source group. Injected faults act there.
	Reach func(step migrate.Step, group uint32)
}

// Mover carries out the migrations of slots that leave groups which this node leads. All state is
// in the groups' logs, so a driver may end at any moment, and whoever leads the group next goes on.
// Its methods may be called from any goroutine, Drive by one.
type Mover struct {
	Options
	mu       sync.Mutex
	running  map[uint64]*driver  // by the migration's epoch
	ended    map[uint64]bool     // here; the map that this node has may not know yet
	failures map[uint64]failures // by the migration's epoch
	wait     sync.WaitGroup

	sourceless map[uint64]time.Time // Drive's, by the migration's epoch: see finishForSources
}

// New returns a mover that has nothing to do yet.
func New(o Options) *Mover {
	return &Mover{Options: o, running: make(map[uint64]*driver), ended: make(map[uint64]bool), failures: make(map[uint64]failures)}
}

// Wait returns when all drivers have ended. The context of Drive must have.
func (mo *Mover) Wait() { mo.wait.Wait() }

// Running returns how many migrations are carried out here now.
func (mo *Mover) Running() int {
	mo.mu.Lock()
	defer mo.mu.Unlock()
	return len(mo.running)
}

// driver carries out one migration.
type driver struct {
	term     uint64 // of the source's leader
	group    uint32 // the source
	keys     int64  // in it, to be moved
	began    time.Time
	cancel   context.CancelFunc
	mu       sync.Mutex
	progress migrate.Progress
	records  atomic.Int64 // see countRecords
}

// Drive makes a driver run for each migration that begins in a group
// which this node leads, and for no other.
func (mo *Mover) Drive(ctx context.Context) {
	m := mo.Cluster.Map()
	mo.abortOrphans(ctx, m)
	mo.finishForSources(ctx, m)
	mo.endWithoutSources(ctx, m)
	mo.mu.Lock()
	defer mo.mu.Unlock()
	for epoch := range mo.ended {
		if m.Epoch > epoch && !slices.ContainsFunc(m.Migrations, func(x shard.Migration) bool { return x.Epoch == epoch }) {
			delete(mo.ended, epoch)
		}
	}
	terms := make(map[uint64]uint64) // epoch -> term
	for _, x := range append(mo.unrecorded(m), m.Migrations...) {
		g := mo.Cluster.Group(x.From)
		if g == nil || g.Term() == 0 || mo.ended[x.Epoch] {
			continue
		}
		terms[x.Epoch] = g.Term()
		if mo.running[x.Epoch] == nil {
			mo.drive(ctx, x, g)
		}
	}
	for epoch, run := range mo.running {
		// One that has just finished ends by itself: it may have keys to delete.
		if term, still := terms[epoch]; still && term != run.term {
			run.cancel()
		}
	}
}

// unrecorded lists migrations that groups led here have not ended although the
// map has: their drivers died in between. If the target has the slots, their keys
// are to be deleted here; else they are undone.
func (mo *Mover) unrecorded(m *shard.Map) (out []shard.Migration) {
	for _, g := range mo.Cluster.Groups() {
		if g.ID() == shard.Controller || !g.Serving() {
			continue
		}
		for _, st := range g.State().Migrations() {
			recorded := slices.ContainsFunc(m.Migrations, func(x shard.Migration) bool { return x.Epoch == st.Migration })
			leaves := st.Phase != migrate.Installing && st.Phase != migrate.Aborting
			if !recorded && leaves && st.Migration <= m.Epoch {
				out = append(out, shard.Migration{Epoch: st.Migration, Slots: st.Slots, From: g.ID(), To: st.Peer, Canceled: true, Reason: "it was not finished here"})
			}
		}
	}
	return out
}

// drive begins a driver. It must be called with mu held.
func (mo *Mover) drive(ctx context.Context, x shard.Migration, g *group.Group) {
	ctx, cancel := context.WithCancel(ctx)
	run := &driver{term: g.Term(), group: x.From, keys: keysIn(g.State(), x.Slots), began: time.Now(), cancel: cancel}
	mo.running[x.Epoch] = run
	mo.wait.Go(func() {
		defer cancel()
		mo.Log.Info(logline.MoveBegins, "topic", eventlog.TopicMigration, "group", x.From, "to", x.To, "epoch", x.Epoch, "slots", shard.FormatRanges(x.Slots), "reason", x.Reason)
		err := mo.migrate(ctx, x, g, run)
		p := run.state()
		switch {
		case err == nil:
			mo.Log.Info("migration ends", "topic", eventlog.TopicMigration, "group", x.From, "to", x.To, "epoch", x.Epoch, "took", time.Since(run.began).Round(time.Millisecond).String(),
				"records", p.Records, "bytes", p.Bytes, "frozen", p.Frozen.Round(time.Microsecond).String())
		case ctx.Err() == nil:
			mo.RetryLog.Record("a migration is not making progress", x.From, err)
			timing.Pause(ctx, mo.rest(x.Epoch, err))
		}
		mo.mu.Lock()
		delete(mo.running, x.Epoch)
		if err == nil {
			mo.ended[x.Epoch] = true
			delete(mo.failures, x.Epoch)
		}
		mo.mu.Unlock()
		mo.Changed()
	})
}

// failures are those of a migration's drivers on this node.
type failures struct {
	count int
	last  string
}

// rest returns how long a migration rests that has failed once more.
func (mo *Mover) rest(epoch uint64, err error) time.Duration {
	mo.mu.Lock()
	defer mo.mu.Unlock()
	before := mo.failures[epoch].count
	mo.failures[epoch] = failures{before + 1, cmp.Or(errors.Unwrap(err), err).Error()} // without the migration's name
	return migrationRetry << min(before, mostDoublings)
}

func (mo *Mover) migrate(ctx context.Context, x shard.Migration, g *group.Group, run *driver) error {
	pacer := &pacer{latencyRose: func(ctx context.Context) bool { return mo.anyLatencyRose(ctx, x, run.began) }}
	var last migrate.Step
	if why := strands(mo.Cluster.Map(), x, g.State()); why != "" {
		if _, err := mo.Cluster.ChangeMap(ctx, controller.Because(why, controller.CancelMigration(x.Epoch))); err != nil {
			return err
		}
		x.Canceled = true
	}
	if probe.Enabled && len(g.State().Migrations()) > 0 {
		probe.Reached(probe.MigrationTakenOver)
	}
	err := migrate.Run(ctx, x, fsm.Source{Group: group.Leader{Group: g}}, mo.target(x.To), moveRecord{mo, run, x}, migrate.Options{
		Progress: func(p migrate.Progress) {
			run.countRecords(p, g.State(), x)
			run.set(p)
		},
		FreezeLimit: probe.Vary(probe.FreezeTime, mo.FreezeLimit),
		Mixed:       g.State().Level() == 0,
		Before: func(step migrate.Step) {
			if step == migrate.StepAbort {
				probe.Reached(probe.MigrationCanceled)
			}
			if step != last {
				last = step
				mo.Log.Info("migration step", "topic", eventlog.TopicMigration, "group", x.From, "to", x.To, "epoch", x.Epoch, "step", string(step))
			}
			mo.failpoint(ctx, string(step))
			if mo.Reach != nil {
				mo.Reach(step, x.From)
			}
		},
		Pace: func(bytes int) { pacer.pace(ctx, bytes) },
	})
	if err != nil && ctx.Err() == nil {
		err = mo.endWithoutTarget(ctx, x, g, err)
	}
	if err == nil {
		mo.RetryLog.Record("a migration is not making progress", x.From, nil)
	}
	return err
}

// strands returns why a migration must not begin, or "": it would take the first slots from a group that has all, and
// keys of databases that only such a cluster has below feature level 8. A client may have written them while the second
// group was added.
func strands(m *shard.Map, x shard.Migration, source *fsm.FSM) string {
	begun := slices.ContainsFunc(source.Migrations(), func(st migrate.Status) bool { return st.Migration == x.Epoch })
	if begun || x.Canceled || source.Level() >= agreed.TransactionsLevel || !shard.Whole(m.SlotsOf(x.From)) {
		return ""
	}
	for db, keys := range source.Databases() {
		return fmt.Sprintf("database %d has %d keys, which only an undivided cluster can read: remove group %d, then these keys", db, keys, x.To)
	}
	return ""
}

func (d *driver) set(p migrate.Progress) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.progress = p
}

func (d *driver) state() migrate.Progress {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.progress
}

// moveRecord is the controller's record of migrations.
type moveRecord struct {
	mover *Mover
	run   *driver
	x     shard.Migration
}

var _ migrate.Record = moveRecord{}

func (r moveRecord) Canceled(epoch uint64) bool {
	for _, x := range r.mover.Cluster.Map().Migrations {
		if x.Epoch == epoch {
			return x.Canceled
		}
	}
	return false
}

// Ended lets a sealed source delete its keys. If the map still gives it the slots, the record was aborted and the source's
// log is from an old folder: then the driver asks the target.
func (r moveRecord) Ended(epoch uint64) bool {
	m := r.mover.Cluster.Map()
	return over(m, epoch) && !ownsAny(m, r.x.From, r.x.Slots)
}

func (r moveRecord) Finish(ctx context.Context, epoch uint64) error {
	p := r.run.state()
	how := fmt.Sprintf("%d records, %d KB copied in %v; clients waited %v", p.Records, (p.Bytes+1023)>>10,
		time.Since(r.run.began).Round(time.Millisecond), p.Frozen.Round(time.Millisecond))
	if p.Records == 0 {
		how = "" // another driver has copied them
	}
	_, err := r.mover.Cluster.ChangeMap(ctx, controller.Because(how, controller.FinishMigration(epoch)))
	return err
}

func (r moveRecord) Abort(ctx context.Context, epoch uint64) error {
	_, err := r.mover.Cluster.ChangeMap(ctx, controller.AbortMigration(epoch))
	return err
}

// target executes a migration's commands on the leader of a group, wherever that
// is.
func (mo *Mover) target(id uint32) fsm.Target {
	next := moveTimeout // a driver sends one command at a time
	return func(ctx context.Context, number uint64, command []byte) (_ migrate.Status, err error) {
		timeout := min(next, moveTimeout+calls.TransferTime(command))
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		defer func() {
			switch {
			case len(command) == 0: // a request for the status, between the tries of a part
			case err == nil:
				next = moveTimeout
			case ctx.Err() != nil:
				next = 2 * timeout
			}
		}()
		if g := mo.Cluster.Group(id); g != nil && g.Serving() {
			return mo.executeOnTarget(ctx, g, number, command)
		}
		request := binary.BigEndian.AppendUint32(nil, id)
		request = append(binary.BigEndian.AppendUint64(request, number), command...)
		answer, err := mo.Cluster.CallLeader(ctx, id, calls.Move, request)
		if errors.Is(err, kv.ErrNoLeader) {
			return migrate.Status{}, fmt.Errorf("group %d currently has no leader", id)
		}
		if err != nil {
			return migrate.Status{}, fmt.Errorf("the request to the leader of group %d failed: %w", id, err)
		}
		var status migrate.Status
		if err := json.Unmarshal(answer, &status); err != nil {
			return status, fmt.Errorf("cannot decode the status that group %d reported for slot migration %d: %w", id, number, err)
		}
		return status, nil
	}
}

// executeOnTarget executes a migration's command in a group that this node leads.
func (mo *Mover) executeOnTarget(ctx context.Context, g *group.Group, number uint64, command []byte) (migrate.Status, error) {
	if err := mo.raiseTarget(ctx, g, number); err != nil {
		return migrate.Status{}, fmt.Errorf("cannot upgrade group %d to the cluster's version for slot migration: %w", g.ID(), err)
	}
	return fsm.Move(ctx, group.Leader{Group: g}, number, command)
}

// raiseTarget brings a target to the level of group 0. A new group starts at level 0, and its tender may be busy. A later
// raise would take the keys that have arrived for those of an old release, and rename them or reset their versions.
func (mo *Mover) raiseTarget(ctx context.Context, g *group.Group, number uint64) error {
	if g.Level() >= agreed.NewestLevel {
		return nil
	}
	// The first step needs the level of the moment when the migration began. Later ones must not depend on group 0.
	zero, first := mo.Cluster.Group(shard.Controller), g.State().Migration(number).Phase == migrate.Unknown
	if first && zero == nil {
		return kv.ErrNotReady
	}
	if first && zero.State().Map().Epoch < number {
		if err := zero.ReadIndex(ctx, group.Linearizable); err != nil {
			return err
		}
	}
	if zero != nil && zero.Level() > g.Level() {
		return g.Raise(zero.Level())
	}
	return nil
}

// Serve executes a migration's command for a driver on another node.
func (mo *Mover) Serve(ctx context.Context, payload []byte) ([]byte, error) {
	if len(payload) < 12 {
		return nil, errors.New("malformed migration request: want at least 12 bytes")
	}
	g := mo.Cluster.Group(binary.BigEndian.Uint32(payload))
	if g == nil || !g.Serving() {
		return nil, kv.ErrNoLeader
	}
	status, err := mo.executeOnTarget(ctx, g, binary.BigEndian.Uint64(payload[4:]), payload[12:])
	if err != nil {
		return nil, err
	}
	return json.Marshal(status)
}
