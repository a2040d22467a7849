package redisserver_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/replication/group"
)

// The keys of plain commands are not locked, neither at first nor after a conflict.
func TestPlainCommandsAmongScriptsTakeNoLocks(t *testing.T) {
	var hold atomic.Bool
	held, release := make(chan struct{}), make(chan struct{})
	g := &hookedGroup{refuse: func(*group.Proposal) kv.ReplyError {
		if hold.Swap(false) {
			close(held)
			<-release
		}
		return ""
	}}
	w, _ := serveRouted(t, g, true)
	defer close(release)
	hold.Store(true)
	w.dial(t).send(strings.Split(incrScript+"k", "|")...)
	<-held
	for _, conflicts := range []bool{false, true} {
		g.hot.Store(conflicts)
		start := time.Now()
		got := w.dial(t).pipeline(incrScript+"a", "GET|k", incrScript+"a", "GET|k", incrScript+"a", "DEL|a")
		const lockTimeout = 5 * time.Second
		if took := time.Since(start); took >= lockTimeout || strings.Join(got, " ") != "1 (nil) 2 (nil) 3 1" {
			t.Errorf("conflicts %v: %q after %v", conflicts, got, took)
		}
	}
}
