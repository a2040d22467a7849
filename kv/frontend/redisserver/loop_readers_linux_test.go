package redisserver

import (
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/command"
	"raftkv/kv/replication/group"
)

// waitingReaders returns readers of whom one waits, and three shall before they read.
func waitingReaders() *readers {
	l := &loop{reads: make(map[readTarget]*readers), company: make(map[uint32]*timing.Gather)}
	r := &readers{loop: l, company: timing.NewGather(group.ReadDelay)}
	l.reads[readTarget{}] = r
	l.read(readingConn(1), time.Now())
	r.company.Finished(4, 0, 8*time.Millisecond)
	return r
}

func readingConn(reads int) []*conn {
	c := new(conn)
	c.turn.runs = []*run{{reads: make([]command.Parsed, reads)}}
	return []*conn{c}
}

func TestReadersWaitForCompany(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, start := waitingReaders(), time.Now()
		go func() {
			for range 2 {
				time.Sleep(time.Millisecond / 2)
				r.loop.read(readingConn(1), time.Now())
			}
		}()
		r.await()
		if n, took := r.count(), time.Since(start); n != 3 || took != time.Millisecond {
			t.Errorf("%d reads wait after %v, want 3 after 1ms", n, took)
		}
	})
}

func TestPipelinesWaitForNobody(t *testing.T) {
	r := waitingReaders()
	r.company.Finished(64*16, 0, 8*time.Millisecond)
	r.loop.read(readingConn(group.ReadDelay.Most), time.Now())
	if want, _ := r.company.Next(r.count()); want != 0 {
		t.Errorf("%d reads wait for %d", r.count(), want)
	}
}
