package group

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// steadyRaft commits each entry after a fixed time.
type steadyRaft struct {
	*raftStub
	took time.Duration
}

func (s steadyRaft) send(term uint64, batch []*Proposal) inflightBatch {
	time.AfterFunc(s.took, func() { s.release <- nil })
	return s.raftStub.send(term, batch)
}

// A node answers its clients one after the other, so the last of many busy ones is back only after milliseconds.
func TestBatchingDelayGrowsWithBusyClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients, writes = 64, 50
		s := newStub()
		q := startProposer(t, s, time.Second)
		q.to = steadyRaft{s, 4 * time.Millisecond}
		processor := make(chan struct{}, 1)
		var running sync.WaitGroup
		for range clients {
			running.Go(func() {
				var answered time.Time
				for range writes {
					processor <- struct{}{}
					time.Sleep(60 * time.Microsecond)
					<-processor
					p := proposal(slices.Repeat([]string{"x"}, 16)...)
					p.Answered = answered
					q.propose(p)
					p.Wait()
					answered = p.Answered
				}
			})
		}
		running.Wait()
		if each := clients * writes / len(s.arrived); each < clients*2/3 {
			t.Errorf("an entry has the writes of %d of %d clients", each, clients)
		}
	})
}

// The node needs about 5 ms for the replies and requests of 64 pipelines of 16 commands.
func TestBatchDelayGrowsOnlyWithManyBusyClients(t *testing.T) {
	const slowDisk = 5 * time.Millisecond
	single := MaxBatchDelay(slowDisk, 1, 1)
	if pool := MaxBatchDelay(slowDisk, 30, 30); pool != single || single > slowDisk/2 {
		t.Errorf("one client delays a batch by %v, and a pool by %v", single, pool)
	}
	if deep := MaxBatchDelay(slowDisk, 2, 1025); deep != single {
		t.Errorf("one deep pipeline delays another client by %v", deep)
	}
	if busy := MaxBatchDelay(time.Millisecond, 64, 64*16); busy < 8*time.Millisecond {
		t.Errorf("64 pipelines get only %v, so they form two halves", busy)
	}
}
