package group

import (
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/probe"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
)

// A leader writes entries to its disk while it sends them to the followers
// (raftlog.Options.Early; Raft dissertation, section 10.2.1), and hashicorp/raft
// counts its copy at once. So what raft calls committed may be on one disk less
// than a quorum for a moment, and nothing must come of it before it is:
//
//   - it is not applied, so nobody is answered and nothing can be read (here);
//   - nothing else acts on the commit, and no follower learns of it (commitIndex);
//   - a leader that becomes a follower vouches for no entry before it is on disk
//     (there as well);
//   - changes of membership, and the first entry of a term, are on disk before raft counts them (raftlog).
//
// If the leader crashes meanwhile it has promised nothing: the entry is one that
// some followers have and that may or may not survive, as any other in flight.

// commitIndex returns up to which index the log is on a quorum of disks. Everything that acts on a commit calls it
// (TestOneCommitIndex).
func (g *Group) commitIndex() uint64 {
	r := g.running.Load()
	if r == nil {
		return 0
	}
	return min(r.CommitIndex(), g.log.Durable())
}

// disk is the replica's transport.Disk.
type disk struct {
	*raftlog.Log
	group *Group
}

// Committed is 0 until the replay has ended, so that followers leave shared processors to their leader (newWay).
func (d disk) Committed() uint64 {
	if !d.group.replay.over() {
		return 0
	}
	return d.group.commitIndex()
}

// leading tells whether raft appends as a leader. Raft changes its state on the
// goroutine that appends, so the answer holds while it does.
func (g *Group) leading() bool {
	r := g.running.Load()
	return r != nil && r.State() == raft.Leader
}

// leadsIn reports whether the replica still leads in a term in which it has led, and has not resigned.
func (g *Group) leadsIn(term uint64) bool {
	return g.leading() && g.raft.CurrentTerm() == term && g.fitness.resigned.Load() != term
}

// durableFSM applies entries only once they are on this replica's disk, and what came
// before them is applied. It skips the entries of the replay.
type durableFSM struct {
	*fsm.FSM
	group  uint32
	log    *raftlog.Log
	replay *replay
	// traced, if set, is told of each batch: how long it waited for the disk, and how
	// long it took.
	traced func(logs []*raft.Log, waited, took time.Duration)
	// refused is why an entry was not applied, once one was not. Raft, whose one goroutine
	// calls all methods, takes it for applied all the same: a snapshot would be noted as one
	// that has the entry, and the log be compacted past it.
	refused error
	reach   func(step string) // see transport.Group.Reach; may be nil
	// received, if set, gets the Unix time in ms of each Restore. Raft calls that only for a leader's snapshot.
	received *atomic.Int64
	// handled is the last index that raft has handed over and that is applied or skipped. advanced, if set, is told when it
	// has grown.
	handled  atomic.Uint64
	advanced func()
	image    func(raft.FSMSnapshot) raft.FSMSnapshot // wraps each snapshot; may be nil
}

var _ raft.BatchingFSM = (*durableFSM)(nil)

// Apply applies one entry.
func (d *durableFSM) Apply(log *raft.Log) any { return d.ApplyBatch([]*raft.Log{log})[0] }

// ApplyBatch applies entries in order, and none behind one that it has refused.
func (d *durableFSM) ApplyBatch(logs []*raft.Log) []any {
	out, replayed := make([]any, len(logs)), 0
	for replayed < len(logs) && d.replay.covers(logs[replayed].Index) {
		replayed++ // without waiting for the replay: raft's main loop would block behind these entries
	}
	if replayed < len(logs) {
		d.applyAll(logs[replayed:], out[replayed:])
	}
	d.advance(logs[len(logs)-1].Index)
	return out
}

// applyAll applies each entry as soon as the disk has it: a read waits for such an entry, and must not wait for the fsync of a later
// one. The results in out reach the proposer through Raft's futures.
func (d *durableFSM) applyAll(logs []*raft.Log, out []any) {
	start, waited := time.Now(), time.Duration(0)
	for i, log := range logs {
		if d.refused == nil {
			began := time.Now()
			d.refused = d.ready(log.Index)
			waited += time.Since(began)
		}
		if d.refused != nil {
			probe.Reached(probe.EntryRefused)
			out[i] = d.refused
			continue
		}
		d.stall()
		previous := d.Applied()
		out[i] = d.FSM.Apply(log)
		d.probeApplied(log, previous)
	}
	if d.traced != nil && d.refused == nil {
		d.traced(logs, waited, time.Since(start)-waited)
	}
}

// ready waits until entries up to index may be applied. It fails if they never may: the node
// stops for it, and what comes of them is not known, since followers may have them.
func (d *durableFSM) ready(index uint64) error {
	err := d.replay.wait()
	if err == nil {
		err = d.log.WaitDurable(index)
	}
	if err != nil {
		return fmt.Errorf("this replica cannot apply committed entries: %w", err)
	}
	return nil
}

func (d *durableFSM) advance(index uint64) {
	d.handled.Store(index)
	if d.advanced != nil {
		d.advanced()
	}
}

// aheadOfRaft reports whether the replay applies entries that raft has not handed over yet.
func (d *durableFSM) aheadOfRaft() bool { return d.replay.covers(d.handled.Load() + 1) }

// longestStall bounds how long one entry waits for a snapshot, so that commands slow down and do not time out.
const longestStall = 50 * time.Millisecond

// stall delays an entry while a snapshot retains too much memory: each write adds to that. It is done
// here because followers cannot refuse writes.
func (d *durableFSM) stall() {
	for waited := time.Duration(0); waited < longestStall && d.SnapshotRetainsTooMuch(); waited += time.Millisecond {
		time.Sleep(time.Millisecond)
	}
}

// Snapshot takes an image of the state, unless that differs from the state at raft's index.
func (d *durableFSM) Snapshot() (raft.FSMSnapshot, error) {
	if d.aheadOfRaft() {
		return nil, raft.ErrNothingNewToSnapshot
	}
	if err := d.replay.wait(); err != nil {
		return nil, err
	}
	if err := d.missingEntry(); err != nil {
		return nil, err
	}
	d.probeState()
	image, err := d.FSM.Snapshot()
	if err == nil && d.image != nil {
		image = d.image(image)
	}
	return image, err
}

// Restore replaces the state by a snapshot's.
func (d *durableFSM) Restore(source io.ReadCloser) error {
	if err := d.replay.wait(); err != nil {
		source.Close()
		return err
	}
	if d.reach != nil {
		d.reach(faultinject.StepSnapshotReceived)
	}
	defer d.probeRestored(d.Applied())
	if err := d.FSM.Restore(source); err != nil {
		return err
	}
	if d.received != nil {
		d.received.Store(time.Now().UnixMilli())
	}
	d.advance(d.Applied())
	return nil
}
