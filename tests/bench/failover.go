package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"raftkv/kv/verify/loadgen"
)

// leaderFault ends a leader's service, and undo lets its node run again.
type leaderFault struct {
	name   string
	inject func(ctx context.Context, s system, node int) error
	undo   func(ctx context.Context, s system, node int) error
}

var leaderFaults = []leaderFault{
	{
		name:   "kill -9",
		inject: func(_ context.Context, s system, node int) error { return s.kill(node) },
		undo:   func(ctx context.Context, s system, node int) error { return s.startNode(ctx, node) },
	},
	{
		name:   "freeze",
		inject: func(ctx context.Context, s system, node int) error { return freeze(ctx, s.pids()[node]) },
		undo:   func(_ context.Context, s system, _ int) error { return resume(s) },
	},
}

// freeze returns when a process has stopped.
func freeze(ctx context.Context, pid int) error {
	err := syscall.Kill(pid, syscall.SIGSTOP)
	for err == nil {
		var stat []byte
		stat, err = os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		if bytes.Contains(stat, []byte(") T ")) {
			break
		}
		err = errors.Join(err, sleep(ctx, time.Millisecond))
	}
	return err
}

// failover prints how long a write, and a read at a follower, wait after the leader is killed or frozen.
func failover(ctx context.Context, args []string, out io.Writer) error {
	l := load{Value: 100}
	times := 20
	systems := list{raftkvWAL, raftkvBolt, etcdName}
	lab, err := labFor(ctx, "failover", args, func(f *flag.FlagSet) {
		f.IntVar(&times, "times", times, "how often a leader is killed, and how often one is frozen")
		f.Int64Var(&l.Keys, "keys", 100_000, "number of keys that are there")
		f.Var(&systems, "systems", "which systems")
	})
	if err != nil {
		return err
	}
	defer lab.close()
	fmt.Fprintf(out, "### From a fault of the leader to the next success, %d times: median ms (lowest..highest)\n\n", times)
	fmt.Fprintln(out, "| system | fault | write | read at a follower |\n|---|---|---|---|")
	for _, name := range systems {
		s, err := lab.system(ctx, name)
		if err != nil {
			return err
		}
		read, err := lab.followerRead(ctx, s)
		if err == nil {
			err = fill(ctx, s, l)
		}
		if err != nil {
			return err
		}
		for _, fault := range leaderFaults {
			var writes, reads []float64
			for range times {
				w, r, err := failOver(ctx, s, fault, read)
				if err != nil {
					return fmt.Errorf("%s, %s: %w", name, fault.name, err)
				}
				note("%s, %s: write %s ms, read %s ms", name, fault.name, ms(w), ms(r))
				writes, reads = append(writes, float64(w)/1e6), append(reads, float64(r)/1e6)
			}
			whole := func(f float64) string { return fmt.Sprintf("%.0f", f) }
			fmt.Fprintf(out, "| %s | %s | %s | %s |\n", name, fault.name, spreadOf(writes).text(whole), spreadOf(reads).text(whole))
		}
		lab.drop(s)
	}
	return nil
}

// awaitRead returns when a linearizable read has succeeded at a node other than those given.
type awaitRead func(ctx context.Context, but ...int) (node int, err error)

// followerRead returns how to read at a follower. A follower of raftkv does that at its standalone port, so the nodes restart with one.
func (l *lab) followerRead(ctx context.Context, s system) (awaitRead, error) {
	r, ok := s.(*raftkvCluster)
	if !ok {
		return func(ctx context.Context, but ...int) (int, error) { return s.await(ctx, loadgen.Read, but...) }, nil
	}
	port, err := l.ports.take(nodes)
	if err != nil {
		return nil, err
	}
	var addrs []string
	for node := range nodes {
		addrs = append(addrs, localAddr(port+node))
	}
	if err := errors.Join(r.kill(), r.cluster.Standalone(port), r.start(ctx)); err != nil {
		return nil, err
	}
	return func(ctx context.Context, but ...int) (int, error) {
		return awaitRedis(ctx, addrs, loadgen.Read, but...)
	}, serving(ctx, s)
}

// reportedLeader finds the leader without a read. A read would send a heartbeat just before the fault, and so delay the election.
func reportedLeader(ctx context.Context, s system) (int, error) {
	r, ok := s.(*raftkvCluster)
	if !ok {
		return s.leader(ctx)
	}
	for {
		status, err := r.status(ctx)
		if err != nil {
			return 0, err
		}
		for _, g := range status.Groups {
			if node := slices.Index(r.ids, g.Leader); g.ID == 1 && node >= 0 {
				return node, nil
			}
		}
		if err := sleep(ctx, 10*time.Millisecond); err != nil {
			return 0, fmt.Errorf("%s has no leader: %w", s.name(), err)
		}
	}
}

// failOver breaks the leader once, and has all nodes run again at its end.
func failOver(ctx context.Context, s system, fault leaderFault, read awaitRead) (writeTook, readTook time.Duration, _ error) {
	ctx, cancel := context.WithTimeout(ctx, servingTimeout)
	defer cancel()
	if err := serving(ctx, s); err != nil {
		return 0, 0, err
	}
	// The node of the last fault catches up, and the fault comes at a random moment between two heartbeats.
	if err := sleep(ctx, time.Second+rand.N(100*time.Millisecond)); err != nil {
		return 0, 0, err
	}
	leader, err := reportedLeader(ctx, s) // only now, because the returning node may have taken over
	if err != nil {
		return 0, 0, err
	}
	start := time.Now()
	if err := fault.inject(ctx, s, leader); err != nil {
		return 0, 0, err
	}
	var reading sync.WaitGroup
	var readErr error
	reading.Go(func() {
		_, readErr = read(ctx, leader, (leader+1)%nodes) // at the third node only
		readTook = time.Since(start)
	})
	_, err = s.await(ctx, loadgen.Write, leader)
	writeTook = time.Since(start)
	reading.Wait()
	if err := errors.Join(err, readErr); err != nil {
		return 0, 0, fmt.Errorf("no other node serves: %w", err)
	}
	return writeTook, readTook, fault.undo(ctx, s, leader)
}
