//go:build long && !race

package redisserver_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"raftkv/kv/frontend/limits"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/redis/script"
)

// Scripts that together change more than an entry holds are all done.
func TestLargeScripts(t *testing.T) {
	eachWay(t, redisserver.Options{MaxCommand: 4 << 20}, func(t *testing.T, w *world) {
		var all sync.WaitGroup
		for i := range 10 {
			p := w.dial(t)
			all.Go(func() {
				if got := p.do("EVAL", "return redis.call('set', KEYS[1], string.rep('x', 1000000))", "1", fmt.Sprint("{k}", i)); got != "OK" {
					t.Error(got)
				}
			})
		}
		all.Wait()
		p := w.dial(t)
		if got := p.do("EXISTS", "{k}0", "{k}1", "{k}2", "{k}3", "{k}4", "{k}5", "{k}6", "{k}7", "{k}8", "{k}9"); got != "10" {
			t.Error(got)
		}
		got := p.do("EVAL", "for i = 1, 9 do redis.call('set', '{k}' .. i, string.rep('y', 1000000)) end", "1", "{k}1")
		if !strings.HasPrefix(got, "ERR the keys and writes of the script or transaction have at least 9000") {
			t.Error(got)
		}
		if got := p.do("GETRANGE", "{k}1", "0", "1"); got != "xx" {
			t.Error(got)
		}
	})
}

// A transaction without keys that fails says so: nil would mean that a watched key has changed.
func TestLargeRepliesOfScripts(t *testing.T) {
	eachWay(t, redisserver.Options{}, func(t *testing.T, w *world) {
		p := w.dial(t)
		got, want := "longer", string(limits.ErrLargeReplies(limits.MaxReplyMemory))
		for until := time.Now().Add(patience); strings.Contains(got, "longer") && time.Now().Before(until); { // than 5 s, on a busy machine
			p.do("MULTI")
			for range 2*limits.MaxReplyMemory/script.MaxString + 1 {
				p.do("EVAL", fmt.Sprintf("return string.rep('x', %d)", script.MaxString/2), "0")
			}
			got = p.do("EXEC")
		}
		if got != want {
			t.Errorf("%.200q instead of %q", got, want)
		}
	})
}
