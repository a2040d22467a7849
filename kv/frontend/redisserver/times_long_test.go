//go:build long && !race

package redisserver_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/script"
)

// Scripts and transactions that take too long end, and have changed nothing.
func TestLongWorkEnds(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		value := strings.Repeat("ab", 4000)
		p := w.dial(t)
		p.send("MSET", "{k}1", value, "{k}2", value[1:])
		p.want("OK")
		transaction := []string{"MULTI", "SET {k}changed 1"}
		for range limits.MaxKeys/2 - 1 {
			transaction = append(transaction, "LCS {k}1 {k}2 IDX")
		}
		var all sync.WaitGroup
		for _, commands := range [][]string{{"EVAL|redis.call('set', KEYS[1], 1) while true do end|1|other"}, append(transaction, "EXEC")} {
			c := w.dial(t)
			c.SetDeadline(time.Now().Add(script.MaxTime + 3*patience))
			all.Go(func() {
				last := ""
				for _, command := range commands {
					separator := " "
					if strings.Contains(command, "|") {
						separator = "|"
					}
					last = c.do(strings.Split(command, separator)...)
				}
				if !strings.Contains(last, "ran for longer than 5 seconds and was ended; nothing of it was done") {
					t.Errorf("%.200q", last)
				}
			})
		}
		all.Wait()
		q := w.dial(t)
		for _, key := range []string{"other", "{k}changed"} {
			if got := q.do("EXISTS", key); got != "0" {
				t.Errorf("%s is there", key)
			}
		}
	})
}

// A pipeline waits no longer than one command for a group that executes nothing.
func TestPipelineWaitsOnce(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		w.of("k").refuse(1 << 30)
		p, start := w.dial(t), time.Now()
		const commands = 10
		p.Write([]byte(strings.Repeat("INCR k\r\n", commands)))
		for range commands {
			if got := p.get(); !strings.HasPrefix(got, "CLUSTERDOWN") {
				t.Error(got)
			}
		}
		if took := time.Since(start); took > 3*routing.HandoverTimeout {
			t.Errorf("it took %v", took)
		}
	})
}
