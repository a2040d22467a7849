//go:build long

package groups

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"raftkv/kv"
	"raftkv/tests/cluster"
)

// Only real processes have the event loop. The keys a, b and c are in three groups, and each round raises them in that
// order. So pipelined reads in the opposite order must never find a smaller number, whichever replica lags.
func TestPipelinedReadsKeepTheirOrderOnTheEventLoop(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 3, Groups: 3, Standalone: true, Flags: []string{cluster.Steady}})
	writer := cluster.MustDial(t, c.At("n1").Standalone)
	var acknowledged atomic.Int64
	var over atomic.Bool
	var readers sync.WaitGroup
	defer readers.Wait()
	defer over.Store(true)
	for i, id := range slices.Repeat(c.IDs(), 3) {
		conn, own := cluster.MustDial(t, c.At(id).Standalone), fmt.Sprint("own", i)
		pipeline := [][]string{{"GET", "c"}, {"GET", "b"}, {"GET", "a"}, {"PING"}}
		if i < 3 { // these turns leave the event loop, with reads of several groups pending
			pipeline[3] = []string{"SET", own, "1"}
		}
		readers.Go(func() {
			for answered := false; !answered || !over.Load(); {
				seen := []int64{acknowledged.Load()}
				if err := conn.SendAll(pipeline); err != nil {
					t.Error(err)
					return
				}
				for n := range pipeline {
					r, err := conn.Receive()
					if err != nil {
						t.Error(err)
						return
					}
					if n < 3 && r.Kind != kv.Error { // a busy machine may cause an election
						value, _ := strconv.ParseInt(string(r.Str), 10, 64)
						seen, answered = append(seen, value), true
					}
				}
				if !slices.IsSorted(seen) {
					t.Errorf("at %s the acknowledged round, c, b and a are %v", id, seen)
					return
				}
			}
		})
	}
	for round := range int64(300) {
		for _, key := range []string{"a", "b", "c"} {
			c.Eventually("a write", func() error {
				r, err := writer.Do("SET", key, strconv.FormatInt(round+1, 10))
				if err == nil {
					err = r.Err()
				}
				return err
			})
		}
		acknowledged.Store(round + 1)
	}
}
