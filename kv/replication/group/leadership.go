package group

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/probe"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// This file decides when a Raft leader may serve clients.
//
// Invariants:
//
//   - Group.serving holds a term only after a barrier, an empty entry of that term, is applied here. All entries that
//     earlier leaders have committed precede the barrier, so they are applied too.
//   - serving is cleared before a leadership transfer begins, and when Raft reports a change of leadership. That report can
//     be late, so serving alone proves nothing: a write needs its commit, and a read needs a quorum (readindex.go).
//
// A node that shuts down prefers a successor that is not sick. A follower that replays its log, or whose node still answers LOADING, says
// so in each response to an append. It is handed a group only if the leader must go and no other voter can take it. It still votes as
// usual, and may win an election.
//
// During a handover or an election (Group.Settling), commands wait for the next leader, as they wait for a moving slot
// (kv/frontend/routing/router.go). Without a quorum the wait ends after a second with CLUSTERDOWN. No wait is longer than 3 s.

const barrierKind = fsm.Barrier

// barrierRetry is how long a leader waits before it proposes its barrier again.
const barrierRetry = 20 * time.Millisecond

// refusals is how many barriers in a row raft may refuse because it hands leadership over. That
// takes it two elections' time and a message at most, and meanwhile none is proposed
// (proposer.hold).
func (t Timing) refusals() int { return int(10 * t.Election / barrierRetry) }

// watchLeadership turns raft's word that this replica leads into the right to
// serve: a new leader's commit index says nothing until an entry of its own
// term is committed (Raft dissertation, section 6.4; hashicorp/raft issues 603
// and 621), so it proposes a barrier first. The channel is always drained:
// raft blocks on it.
func (g *Group) watchLeadership(ctx context.Context) {
	var leading bool
	barrier := make(chan *Proposal, 1)
	pending, late, refused := false, false, 0
	start := func() {
		pending, late = true, !g.replay.over()
		g.background.Go(func() { barrier <- g.proposeBarrier() })
	}
	for {
		select {
		case leading = <-g.notify:
			g.updateTimeouts() // a won election ends the backoff
			if !leading {
				probe.Stall(probe.SteppingDown)
			}
			g.stopServing(ctx, leading) // a new leader, too: it waits for its barrier
			if leading && !pending {
				start()
			}
		case p := <-barrier:
			pending = false
			term := p.term
			if refused++; p.failure != kv.ErrNotReady {
				refused = 0
			}
			switch {
			case !leading || ctx.Err() != nil:
			case term != 0 && term == g.raft.CurrentTerm() && term != g.fitness.resigned.Load():
				g.serve(term)
				if late {
					g.Publish() // followers wait for it (newWay)
				}
			case refused > g.config.Timing.refusals():
				g.fatal(errStuck)
			default:
				select {
				case <-time.After(barrierRetry):
				case <-ctx.Done():
					continue
				}
				start()
			}
		case <-g.resume:
			if leading && !pending {
				start()
			}
		case <-ctx.Done():
			g.serve(0)
			// Raft goes on telling until it is shut down.
			for {
				select {
				case <-g.notify:
				case <-g.raftDone:
					return
				}
			}
		}
	}
}

// errStuck ends a node whose raft leads, takes no entries and does not hand over: nobody else is
// elected while it sends heartbeats, and another election does not help it.
var errStuck = errors.New("its leader takes no writes and cannot hand over: stopping, so that another node leads; start this one again")

// barrier proposes an empty entry and returns the term in which it was applied,
// or 0.
func (g *Group) barrier() uint64 { return g.proposeBarrier().term }

func (g *Group) proposeBarrier() *Proposal {
	p := NewProposal()
	p.kind = fsm.Barrier
	g.proposer.propose(p)
	p.Wait()
	return p
}

// serve publishes the term in which this replica serves as leader, 0 for none.
func (g *Group) serve(term uint64) {
	if term != 0 {
		g.turns.begin(time.Now(), term)
		g.space.ledSince.Store(new(time.Now()))
	}
	old := g.serving.Swap(term)
	if old == term {
		return
	}
	g.acks.wake() // who waits for a quorum of the old term need not time out
	g.reigns.record(g.config.ID, term, term != 0, g.raft.LastContact(), time.Now())
	if term != 0 {
		g.heat.Reset(time.Now())
		g.config.Logger.Info(logline.Serves, "topic", "leadership", "group", g.config.ID, "term", term)
	} else {
		g.config.Logger.Info("no longer serving as leader", "topic", "leadership", "group", g.config.ID, "term", old)
		// Deferred writes get their definite error now. Their followers would soon give them up as UNCERTAIN.
		g.releaseLease(g.lease.holder())
		g.proposer.requeueDeferred()
	}
	if g.config.Observe.Leadership != nil {
		g.config.Observe.Leadership(max(term, old), term != 0)
	}
	if g.config.LeaderChanged != nil {
		g.config.LeaderChanged(term != 0)
	}
}

// Serving tells whether this replica serves as leader now: linearizable reads
// and writes are worth trying here. It is cheap.
func (g *Group) Serving() bool { return g.serving.Load() != 0 }

// Term returns the term in which this replica serves as leader, or 0.
func (g *Group) Term() uint64 { return g.serving.Load() }

// CurrentTerm returns the newest term that this replica knows, whichever replica leads.
func (g *Group) CurrentTerm() uint64 { return g.raft.CurrentTerm() }

// settling is for how long somebody is expected to lead after the last leader was heard
// of. An election takes a part of that, and handing over some round trips.
func (t Timing) settling() time.Duration { return 4 * t.Heartbeat }

// Settling tells whether somebody is about to serve as leader, and this replica will soon
// know who: it leads itself and is handing over, or has just been elected, or it knew a leader
// a moment ago, or was opened then. Those who ask meanwhile should wait instead of being told that
// nobody leads. It is cheap.
func (g *Group) Settling() bool {
	if g.serving.Load() != 0 {
		return false
	}
	if g.raft.State() == raft.Leader {
		return true
	}
	leader := g.Leader() // itself: raft has not noted yet that it leads no more
	if leader != "" && leader != g.config.Replica {
		return false
	}
	now, t := time.Now(), g.config.Timing
	// A new term shows that a quorum has answered a pre-vote. If its votes split, the next election has longer timeouts.
	electing := now.UnixNano()-g.termBegan.Load() < int64(2*t.settling()) && g.termBegan.Load() > g.led.Load()
	return electing || now.UnixNano()-g.led.Load() < int64(t.settling()+4*g.jitter.delay(t, now))
}

// Isolated reports whether the replica has no leader and its node receives nothing. Settling lasts up to four times as
// long after late heartbeats, but a merely slow cluster exchanges votes meanwhile.
func (g *Group) Isolated() bool {
	t := g.config.Timing
	return time.Now().UnixNano()-g.led.Load() > int64(t.Heartbeat) && g.config.Transport.Node().Silence() > t.settling()
}

// whyNotServing is the definite error for a request to a replica that does not
// serve as leader.
func (g *Group) whyNotServing() kv.ReplyError {
	if g.raft.State() == raft.Leader {
		return kv.ErrNotReady
	}
	return kv.ErrNoLeader
}

// Leader returns the leader's raft id as far as this replica knows, or "".
func (g *Group) Leader() raft.ServerID {
	_, id := g.raft.LeaderWithID()
	return id
}

// LeaderPeer returns the leader's peer address, or "".
func (g *Group) LeaderPeer() raft.ServerAddress {
	addr, _ := g.raft.LeaderWithID()
	return addr
}

// TransferLeadership hands leadership to another voter: to the given one, or to
// one that answers and lacks little if to is empty. Reads are refused from the
// moment that raft begins: it still answers VerifyLeader then, though the target may
// already have won.
//
// Only who has the whole log gets the lead, and nothing is written meanwhile. Raft would
// send what is missing while it takes no entries, and if the target is slow to store that, it
// may never take one again, not even after another election (hashicorp/raft issue 696). A
// target that does not answer is refused, too: raft cannot take its message back, and the
// group would stand still for as long as that is on its way.
func (g *Group) TransferLeadership(to raft.ServerID) error {
	if to == "" {
		if to = g.successor(g.voters()); to == "" {
			return fmt.Errorf("transfer leadership of group %d: no other voter answers and has caught up", g.config.ID)
		}
	}
	server, ok := g.server(to)
	if !ok {
		return fmt.Errorf("group %d has no replica %s", g.config.ID, to)
	}
	err := g.mayLead(to)
	if err == nil {
		err = g.awaitWhole(to) // one that stores slowly costs writers nothing
	}
	if err != nil {
		return fmt.Errorf("transfer leadership of group %d: %w", g.config.ID, err)
	}
	// Raft would also call an entry that is on its way lost although the target has it.
	defer g.proposer.hold(g.config.Timing.settling())()
	if err := g.awaitWhole(to); err != nil {
		return fmt.Errorf("transfer leadership of group %d: %w", g.config.ID, err)
	}
	g.config.Logger.Info(logline.HandsOver, "topic", "leadership", "group", g.config.ID, "term", g.serving.Load(), "to", string(to))
	g.serve(0)
	g.leaderLog.handingOver.Store(true)
	defer g.leaderLog.handingOver.Store(false)
	if err := ending(g, g.raft.LeadershipTransferToServer(server.ID, server.Address)).Error(); err != nil {
		g.askResume()
		return fmt.Errorf("transfer leadership of group %d: %w", g.config.ID, err)
	}
	return nil
}

// OfferLeadership is TransferLeadership for a leader that need not go. In an idle group even a replica that is too slow to win an
// election has the whole log, so one that was slow gets a new entry first.
func (g *Group) OfferLeadership(to raft.ServerID) error {
	if g.Loading(to) && g.mayLead(to) == nil {
		return fmt.Errorf("transfer leadership of group %d: %s is still loading its data; try again later", g.config.ID, shard.NodeOf(to))
	}
	if g.acks.of(to).took > g.config.Timing.Heartbeat {
		g.barrier()
	}
	return g.TransferLeadership(to)
}

// awaitWhole waits until a replica has all that is in the log at this moment, for no longer
// than a follower waits for its leader.
func (g *Group) awaitWhole(id raft.ServerID) error {
	if !g.acks.await(id, g.raft.CurrentTerm(), g.raft.LastIndex(), g.config.Timing.Heartbeat) {
		return fmt.Errorf("%s has not stored the newest entries within %v: writes would wait for it; try again", id, g.config.Timing.Heartbeat)
	}
	return nil
}

// loading reports whether clients could not use this replica as their leader yet.
func (g *Group) loading() bool {
	return !g.Replayed() || g.config.NodeLoading != nil && g.config.NodeLoading()
}

// Loading reports whether a follower has told this leader that it, or its node, is still loading. It votes and stores entries meanwhile.
func (g *Group) Loading(id raft.ServerID) bool { return g.config.Transport.PeerLoading(id) }

// SuccessorExcept returns the best target for TransferLeadership that is on none of some nodes, or "".
func (g *Group) SuccessorExcept(nodes []string) raft.ServerID {
	return g.successor(slices.DeleteFunc(g.voters(), func(id raft.ServerID) bool { return slices.Contains(nodes, shard.NodeOf(id)) }))
}

// successor returns the candidate that has most of the log, of those that could lead now, or "".
// Of several it is the one that was heard of last. One that is loading is the last choice.
func (g *Group) successor(candidates []raft.ServerID) raft.ServerID {
	return cmp.Or(g.mostAdvanced(slices.DeleteFunc(slices.Clone(candidates), g.Loading)), g.mostAdvanced(candidates))
}

func (g *Group) mostAdvanced(candidates []raft.ServerID) (best raft.ServerID) {
	var most uint64
	var last time.Time
	for _, id := range candidates {
		if id == g.config.Replica || g.mayLead(id) != nil {
			continue
		}
		if match, heard := g.acks.match(id, g.serving.Load()); match > most || match == most && heard.After(last) {
			best, most, last = id, match, heard
		}
	}
	return best
}

// mayLead returns why a replica cannot be handed the lead now, or nil. A follower
// that has been silent for as long as it would wait for its leader is taken to be
// dead or cut off; all others have answered several heartbeats meanwhile.
func (g *Group) mayLead(id raft.ServerID) error {
	heard := g.Heard(string(id))
	switch silent := time.Since(heard); {
	case heard.IsZero():
		return fmt.Errorf("%s has not answered this leader yet; try again", id)
	case silent > g.config.Timing.Heartbeat:
		return fmt.Errorf("%s has not answered for %v; try again, or choose another", id, silent.Round(time.Millisecond))
	case !g.CaughtUp(id):
		return fmt.Errorf("%s lags behind: writes would wait for it; try again", id)
	}
	return nil
}

// askResume lets a leader whose transfer failed serve again, after a barrier.
func (g *Group) askResume() {
	select {
	case g.resume <- struct{}{}:
	default:
	}
}
