package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/platform/logline"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// Shutdown order:
//
//   - Transfer the leaderships and redirect clients, then announce the shutdown to the controller. A node that has
//     failed disconnects its replicas instead: their heartbeats would prevent elections during the next steps.
//   - Stop the background loops and migrations.
//   - Close the client listeners, then the replicas, then the transport, so that commands in flight can still commit.
//   - Close the logs, and release the folder's lock last.

// Bounds on the shutdown. After a failure it is shorter: no leadership is transferred, and only a hung disk can delay
// it.
const (
	closeTimeout       = 10 * time.Second
	closeFailedTimeout = 2 * time.Second
)

// After its leadership transfers, a node keeps redirecting clients until they know the new leaders. A client whose
// connection closed during a write could not know whether the write took effect.
const (
	// redirectGrace is how long clients take to refresh their slot table after a redirect or a lost connection. Some
	// first wait for a random time of up to a second.
	redirectGrace = 1200 * time.Millisecond
	drainTimeout  = 5 * time.Second
	// maxTransferRounds bounds the rounds of transfers: the balancer may move a leadership back meanwhile.
	maxTransferRounds = 3
)

// httpGrace is how long HTTP requests in flight may take to finish. An administrative command that is executed but not
// answered leaves the operator to find out what happened.
const httpGrace = time.Second

// Close shuts the node down gracefully: it transfers leaderships, sends the outstanding replies and closes the files.
// It gives up after 10 s, for example if a disk hangs.
func (n *Node) Close() error {
	n.closing.Do(func() {
		done := make(chan error, 1)
		go func() { done <- n.close() }()
		limit := closeTimeout
		if n.Failure() != nil {
			limit = closeFailedTimeout
		}
		select {
		case n.closeErr = <-done:
		case <-time.After(limit):
			n.closeErr = fmt.Errorf("shutdown timed out: node %s could not be closed within %v", n.config.ID, limit)
		}
	})
	return n.closeErr
}

// commandGrace is how long the loops and the commands in flight may take to finish. Without a quorum they would wait for longer than
// drainTimeout leaves of closeTimeout. They share it, because announceTimeout and httpGrace need a part of that time too.
const commandGrace = 2 * time.Second

// stopWork ends the background loops, the migrations and the clients' connections, and then closes the replicas. Whatever waits for a
// commit ends only with its replica, so after commandGrace the replicas are closed early.
func (n *Node) stopWork() error {
	n.cancel()
	var earlyErr, httpErr error
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		n.loops.Wait()
		n.moves.Wait()
		if n.redis != nil {
			n.redis.Close()
		}
		if n.http != nil {
			httpErr = n.closeHTTP()
		}
	}()
	select {
	case <-stopped:
	case <-time.After(commandGrace):
		earlyErr = n.closeGroups()
		<-stopped
	}
	return errors.Join(httpErr, earlyErr, n.closeGroups())
}

// closeGroups closes the replicas concurrently, so that one with a hung disk does not keep the others open as leaders.
func (n *Node) closeGroups() error {
	return errors.Join(calls.FanOut(n.cluster.Groups(), (*group.Group).Close)...)
}

func (n *Node) close() error {
	if n.events == nil { // start opens the log first, so nothing else is open
		n.cancel()
		n.pulse.Close()
		return n.lock.Close()
	}
	if n.Failure() != nil {
		for _, g := range n.cluster.Groups() {
			g.Disconnect()
		}
	} else if n.redis != nil {
		n.drain()
		n.announceShutdown()
	}
	errs := []error{n.stopWork()}
	if n.cluster.Transport != nil {
		errs = append(errs, n.cluster.Transport.Close())
	}
	n.tasks.Wait()
	n.subscriptions.Close()
	n.pulse.Close()
	errs = append(errs, n.trace.Close())
	if n.faults != nil {
		n.faults.Close()
	}
	log := n.log.Info
	if n.Failure() != nil {
		log = n.log.Error
	}
	log(logline.Stopped, "topic", "node", "error", n.Failure())
	errs = append(errs, n.events.Close(), n.lock.Close())
	return errors.Join(errs...)
}

// drain transfers this node's leaderships and redirects its clients.
func (n *Node) drain() {
	n.leaving.Store(true)
	n.reportNow()
	until := time.Now().Add(drainTimeout)
	for range maxTransferRounds {
		if !n.transferLeaderships() {
			return
		}
		n.redis.Drain(redirectGrace, until)
	}
}

// announceTimeout bounds announceShutdown. It allows for an election in group 0, which this node may just have led.
const announceTimeout = 500 * time.Millisecond

// announceShutdown reports to the controller that this shutdown is not a crash.
func (n *Node) announceShutdown() {
	ctx, cancel := context.WithTimeout(context.Background(), announceTimeout)
	defer cancel()
	last := reports.Report{Node: n.config.ID, Told: n.feed.Position().Seq, Leaving: true, Tells: true}
	for {
		leaving := 0
		for _, leaves := range n.cluster.Bulletin().Leaving {
			if leaves {
				leaving++
			}
		}
		if 2*leaving > len(n.cluster.Map().Nodes) {
			return // a majority is shutting down, so there will be no controller
		}
		if _, err := n.sendReport(ctx, last); err == nil {
			return
		}
		if timing.Pause(ctx, announceTimeout/20); ctx.Err() != nil {
			return
		}
	}
}

// transferLeaderships transfers every leadership of this node, and reports whether any transfer succeeded.
func (n *Node) transferLeaderships() (went bool) {
	for _, g := range n.cluster.Groups() {
		if !g.Serving() || len(g.Servers()) < 2 {
			continue
		}
		if err := handOver(g, n.cluster.Bulletin().SickNodes()); err != nil {
			n.log.Info("leadership stays where it is", "topic", "leadership", "group", g.ID(), "error", err)
			continue
		}
		went = true
	}
	return went
}

// handOver transfers a leadership to a healthy node, or else to a sick or a loading one, which is better than an election.
func handOver(g *group.Group, sick []string) error {
	healthy := g.SuccessorExcept(sick)
	if g.Loading(healthy) {
		healthy = ""
	}
	err := g.TransferLeadership(healthy) // "" stands for any voter
	if err == nil || healthy == "" || !g.Serving() {
		return err
	}
	if best := g.SuccessorExcept(nil); slices.Contains(sick, shard.NodeOf(best)) {
		return g.TransferLeadership(best)
	}
	return err
}

// closeHTTP stops accepting requests and waits up to httpGrace for those in flight.
func (n *Node) closeHTTP() error {
	ctx, cancel := context.WithTimeout(context.Background(), httpGrace)
	defer cancel()
	if err := n.http.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return n.http.Close()
}
