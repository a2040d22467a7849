//go:build long

package clients

import (
	"errors"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// program works with a cluster through one client library, by one client all the time.
type program interface {
	// round writes, reads, locks and so on. It tries again after errors, as applications do,
	// and fails if one thing does not succeed for 30 s.
	round() error
	// end reads all that was acknowledged.
	end() error
}

// worker has a program do one round after the other.
type worker struct {
	name string
	program

	mu      sync.Mutex
	rounds  int
	begun   time.Time     // the last round that is over
	longest time.Duration // of a round but the first: how long the library needed to recover
	err     error
}

func (w *worker) work(stop <-chan struct{}) {
	for {
		begun := time.Now()
		err := w.round()
		w.mu.Lock()
		if w.rounds > 0 {
			w.longest = max(w.longest, time.Since(begun))
		}
		w.rounds, w.begun, w.err = w.rounds+1, begun, err
		w.mu.Unlock()
		if err != nil {
			return
		}
		select {
		case <-stop:
			return
		default:
		}
	}
}

// since returns an error until the program has failed or done a whole round after a time.
func (w *worker) since(t time.Time) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil && w.begun.Before(t) {
		return errors.New(w.name + " hangs")
	}
	return nil
}

// The libraries that people use work while leaders die and slots move: each recovers by itself, and what it was
// told is written stays written.
func TestLibrariesOverFailover(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/libraries")); err != nil {
		t.Fatal(err)
	}
	libraries := prepare(t, dir)
	// phpredis crashes if it is redirected to a master that it does not know by one that has no
	// replicas, so it needs to be shown some.
	php := map[string]start{"phpredis": libraries["phpredis"]}
	delete(libraries, "phpredis")
	t.Run("default", func(t *testing.T) {
		t.Parallel()
		workOverFailover(t, cluster.Options{Groups: 3}, libraries)
	})
	if php["phpredis"] != nil {
		t.Run("with replicas", func(t *testing.T) {
			t.Parallel()
			workOverFailover(t, cluster.Options{Groups: 3, Flags: []string{"--advertise-replicas"}}, php)
		})
	}
}

func workOverFailover(t *testing.T, opts cluster.Options, libraries map[string]start) {
	c := cluster.Start(t, opts)
	var workers []*worker
	for name, start := range libraries {
		p, err := start(t, c.RedisAddrs())
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		workers = append(workers, &worker{name: name, program: p})
	}
	stop := make(chan struct{})
	var all sync.WaitGroup
	for _, w := range workers {
		all.Go(func() { w.work(stop) })
	}
	rounds := func(when string) {
		t.Helper()
		now := time.Now()
		c.Eventually("a round of each library "+when, func() error {
			var errs []error
			for _, w := range workers {
				errs = append(errs, w.since(now))
			}
			return errors.Join(errs...)
		})
	}
	rounds("at first")
	for round, id := range c.IDs() {
		c.Eventually(id+" to lead a group", func() error {
			s, err := c.Status()
			if err == nil && !slices.ContainsFunc(s.Groups, func(g wire.GroupStatus) bool { return g.Leader == id }) {
				err = errors.New("others do")
			}
			return err
		})
		c.BeginMove(round)
		if err := c.Kill(id); err != nil {
			t.Fatal(err)
		}
		rounds("without " + id)
		c.StartAll()
		rounds("when " + id + " is back")
	}
	close(stop)
	all.Wait()
	for _, w := range workers {
		all.Go(func() {
			if w.err == nil {
				w.err = w.end()
			}
		})
	}
	all.Wait()
	for _, w := range workers {
		if w.err != nil {
			t.Errorf("%s, after %d rounds: %v", w.name, w.rounds, w.err)
		}
		t.Logf("%s: %d rounds, the longest took %v", w.name, w.rounds, w.longest.Round(time.Millisecond))
	}
}
