package txn

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"pgregory.net/rapid"

	"raftkv/shard"
)

// Jobs with common keys never run at the same time but in one batch, and then in the order in which they
// came; nobody waits for those with whom it shares no key, and all come to run, whatever keys they turn
// out to use.
func TestLockQueues(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := lockQueues{byKey: make(map[string]*lockQueue)}
		var running []*batch
		left, last := 0, make(map[string]uint64) // number of the last job that used a key
		draw := func() (keys [][]byte) {
			for range rapid.IntRange(0, 4).Draw(t, "keys") {
				keys = append(keys, fmt.Append(nil, "k", rapid.IntRange(0, 6).Draw(t, "key")))
			}
			return keys
		}
		begin := func(all ...*batch) {
			for _, b := range all {
				for _, other := range running {
					if slices.ContainsFunc(b.keys, func(key string) bool { return slices.Contains(other.keys, key) }) {
						t.Fatalf("two batches use the same keys: %q and %q", b.keys, other.keys)
					}
				}
				running = append(running, b)
			}
		}
		end := func() {
			at := rapid.IntRange(0, len(running)-1).Draw(t, "ends")
			b := running[at]
			running = slices.Delete(running, at, at+1)
			done := rapid.IntRange(0, len(b.jobs)).Draw(t, "done")
			ended := slices.Clone(b.jobs[:done])
			var again []*job
			for _, j := range b.jobs[done:] {
				if j.tries++; j.tries > 3 {
					ended = append(ended, j)
					continue
				}
				j.addKeys(draw())
				again = append(again, j)
			}
			for _, j := range ended {
				for _, key := range j.keys {
					if j.tries == 0 && last[key] > j.seq {
						t.Fatalf("job %d runs behind job %d, which came later", j.seq, last[key])
					}
					last[key] = max(last[key], j.seq)
				}
			}
			a.requeue(b, again)
			left -= len(ended)
			begin(a.release(b)...)
		}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			if len(running) > 0 && rapid.Bool().Draw(t, "end") {
				end()
				continue
			}
			j := &job{runs: make([]Job, 1), slot: shard.Several}
			j.addKeys(draw())
			free := !slices.ContainsFunc(j.keys, func(key string) bool { return a.byKey[key] != nil })
			left++
			b := a.add(j)
			if free && b == nil {
				t.Fatalf("a job waits though nobody uses %q", j.keys)
			}
			if b != nil {
				begin(b)
			} else if rapid.IntRange(0, 5).Draw(t, "gives up") == 0 {
				_, begun := a.withdraw(j)
				left--
				begin(begun...)
			}
		}
		for len(running) > 0 {
			end()
		}
		if left != 0 || len(a.byKey) != 0 || a.exclusiveBatches.Load() != 0 {
			t.Fatalf("%d jobs never run; %d queues and %d exclusive batches are left", left, len(a.byKey), a.exclusiveBatches.Load())
		}
	})
}

func TestJobWithUnlockedKeysJoinsNoRetry(t *testing.T) {
	a := lockQueues{byKey: make(map[string]*lockQueue)}
	keys, runs := []string{"k"}, []Job{nil}
	script, pipeline := &job{keys: keys, runs: runs, retries: true}, &job{keys: keys, runs: runs}
	running := a.add(script)
	a.add(pipeline)
	script.tries++
	a.requeue(running, running.jobs)
	for _, want := range []*job{script, pipeline} {
		running = a.release(running)[0]
		if !slices.Equal(running.jobs, []*job{want}) {
			t.Fatalf("the batch has %d jobs", len(running.jobs))
		}
	}
}

// After a conflict a script also waits for its undeclared keys, possibly behind an older pipeline.
func TestRetryJoinsNoJobWithUnlockedKeys(t *testing.T) {
	a := lockQueues{byKey: make(map[string]*lockQueue)}
	keys, runs := []string{"k"}, []Job{nil}
	script, pipeline := &job{runs: runs, retries: true}, &job{keys: keys, runs: runs}
	running := a.add(&job{keys: keys, runs: runs, retries: true})
	a.add(pipeline)
	conflicted := a.add(script)
	script.keys, script.tries = keys, 1
	a.requeue(conflicted, conflicted.jobs)
	a.release(conflicted)
	for _, want := range []*job{pipeline, script} {
		running = a.release(running)[0]
		if !slices.Equal(running.jobs, []*job{want}) {
			t.Fatalf("the batch has %d jobs", len(running.jobs))
		}
	}
}

func TestKeyStaysLockedBetweenRetries(t *testing.T) {
	a := lockQueues{byKey: make(map[string]*lockQueue)}
	b := a.add(&job{keys: []string{"k"}, runs: []Job{nil}, retries: true, tries: 1})
	var done atomic.Bool
	var retrying sync.WaitGroup
	defer retrying.Wait()
	retrying.Go(func() {
		defer done.Store(true)
		for range 20_000 {
			a.requeue(b, b.jobs)
			b = a.release(b)[0]
		}
	})
	for !done.Load() {
		if len(a.exclusiveLocks([][]byte{[]byte("k")})) == 0 {
			t.Fatal("a plain write has passed between two tries")
		}
	}
}
