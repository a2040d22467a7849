package redisserver_test

import (
	"bytes"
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

// A read of a collection needs the backpressure of reads.go, and a read behind the last write saves no entry.
func TestReadsThatStayOutOfSharedWorkspaces(t *testing.T) {
	g := &hookedGroup{refuse: func(p *group.Proposal) kv.ReplyError {
		if bytes.Contains(p.Commands, []byte("large")) {
			t.Errorf("the read is part of %q", p.Commands)
		}
		return ""
	}}
	w, _ := serveRouted(t, g, true)
	p := w.dial(t)
	p.pipeline(incrScript+"a", "SET|b|1", incrScript+"a", "LRANGE|large|0|-1", incrScript+"a")
	p.pipeline(incrScript+"a", "SET|b|1", incrScript+"a", "GET|large")
}
