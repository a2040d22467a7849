package redisserver_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/redis/execute"
	"raftkv/kv/redis/store"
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

// interleavedGroup calls a function before each look at the state, except for the looks that the function causes.
type interleavedGroup struct {
	*hookedGroup
	between func()
	inside  atomic.Bool
	clock   atomic.Int64 // Unix time in ms
}

func (g *interleavedGroup) Now() time.Time { return time.UnixMilli(g.clock.Load()) }

func (g *interleavedGroup) ViewIgnoringLocks(f func(*store.Store)) {
	if !g.inside.Swap(true) {
		g.between()
		g.inside.Store(false)
	}
	g.hookedGroup.ViewIgnoringLocks(f)
}

func TestTimeGrowsInLongTransaction(t *testing.T) {
	const now = "EVAL|local t = redis.call('time') return t[1] * 1e6 + t[2]|1|"
	g := &interleavedGroup{hookedGroup: new(hookedGroup)}
	w, n := serveRouted(t, g.hookedGroup, true)
	other := w.dial(t)
	g.clock.Store(1e12)
	g.between = func() {
		g.clock.Add(60)
		other.pipeline(now + "other")
	}
	n.set(routing.Route{Group: g, Leader: true})
	times := strings.Fields(strings.Trim(w.dial(t).pipeline("MULTI", now+"a", now+"b", now+"c", "EXEC")[4], "[]"))
	times = append(times, w.dial(t).pipeline(now+"d")...)
	if !slices.IsSorted(times) || len(slices.Compact(times)) != 4 {
		t.Errorf("the times are %q", times)
	}
}

// Messages that return with a reply are lost with it, so the leader publishes them unless that could change their order.
func TestForwardedScriptsReturnMessagesOnlyForOrder(t *testing.T) {
	leader := make(scriptedLeader, 1)
	w, n := serveRouted(t, new(hookedGroup), true)
	n.set(routing.Route{Remote: leader})
	for lines, want := range map[string]bool{
		"MULTI;EVAL return 1 k;EXEC;":             false,
		"MULTI;EVAL return 1 k;PUBLISH c m;EXEC;": true,
		"MULTI;EVAL return 1 k;EXEC;PUBLISH c m;": true,
		"PUBLISH c m;MULTI;EVAL return 1 k;EXEC;": true,
	} {
		fmt.Fprint(w.dial(t), strings.ReplaceAll(lines, ";", "\r\n"))
		f := leader.expect(t, "EVAL return 1 k")
		if f.Messages != want {
			t.Errorf("%s asks for messages: %v", lines, f.Messages)
		}
		f.losesAnswer()
	}
}

// laggingGroup shows an empty state between a proposal and the next read index.
type laggingGroup struct {
	*hookedGroup
	lags atomic.Bool
}

func (g *laggingGroup) ViewIgnoringLocks(f func(*store.Store)) {
	if g.lags.Load() {
		f(store.New())
	} else {
		g.hookedGroup.ViewIgnoringLocks(f)
	}
}

// The cost of a proposal depends on the values that earlier scripts of the pipeline have written.
func TestCostsBehindPendingScripts(t *testing.T) {
	gets, rewrites := slices.Repeat([]string{"GET|k"}, 20), slices.Repeat([]string{"SETBIT|k|1|1"}, 20)
	for _, test := range []struct {
		commands []string
		name     string
		most     int // commands of that name in a proposal
	}{
		{gets, "GET", 0},
		{rewrites, "SETBIT", 9},
		{slices.Concat([]string{"MULTI", "SET|x|2"}, gets, []string{"EXEC"}), "GET", 0},
		{slices.Concat([]string{"MULTI"}, rewrites, []string{"EXEC"}), "SETBIT", 0},
		{[]string{"BITOP|OR|x" + strings.Repeat("|k", 20)}, "BITOP", 0},
	} {
		g := new(laggingGroup)
		g.hookedGroup = &hookedGroup{readIndex: func() { g.lags.Store(false) }, refuse: func(p *group.Proposal) kv.ReplyError {
			g.lags.Store(true)
			if n := bytes.Count(p.Commands, []byte(test.name)); n > test.most {
				t.Errorf("%s: a proposal has %d of %s", test.commands[0], n, test.name)
			}
			return ""
		}}
		w, n := serveRouted(t, g.hookedGroup, true)
		n.set(routing.Route{Group: g, Leader: true})
		g.away.Store(true)
		w.dial(t).pipeline(append([]string{"EVAL|redis.call('setrange', KEYS[1], 999999, 'v')|1|k", "SET|x|1"}, test.commands...)...)
	}
}

func TestCheapReadsBehindScriptShareTheEntryOfWrites(t *testing.T) {
	g := new(hookedGroup)
	w, _ := serveRouted(t, g, true)
	got := w.dial(t).pipeline(incrScript+"a", "GET|a", "RPUSH|l|x", "LRANGE|l|0|-1", "PING", "INCR|a", "GET|a", "INCR|a")
	if strings.Join(got, " ") != "1 1 1 [x] PONG 2 2 3" || g.proposed.Load() != 2 {
		t.Errorf("%q in %d entries", got, g.proposed.Load())
	}
}

func TestLongWriteDuringHandover(t *testing.T) {
	g := &hookedGroup{refuse: func(p *group.Proposal) kv.ReplyError {
		if bytes.Contains(p.Commands, []byte("BITOP")) {
			return "ERR the long write is in the log"
		}
		return ""
	}}
	w, n := serveRouted(t, g, true)
	p := w.dial(t)
	p.pipeline("SETRANGE|k|999999|v", "MULTI", "BITOP|OR|x"+strings.Repeat("|k", 20))
	n.set(routing.Route{Group: g, LeaderAddr: func() string { // the node leads again when it looks for the leader
		n.set(routing.Route{Group: g, Leader: true})
		return ""
	}})
	p.sees("EXEC", "[1000000]")
}

// smallGroup has room for one copy of 200 bytes.
type smallGroup struct{ *interleavedGroup }

func (smallGroup) Limits() execute.Usage { return execute.Usage{Data: 300, Reply: 300} }

func TestConcurrentScriptsOnReplicaBeyondTheLimitOfCopies(t *testing.T) {
	const read = "EVAL_RO|return #redis.call('get', KEYS[1]) + redis.call('exists', 'none')|1|k"
	g := smallGroup{&interleavedGroup{hookedGroup: new(hookedGroup)}}
	w, n := serveRouted(t, g.hookedGroup, false)
	g.write("SET", "k", strings.Repeat("v", 200))
	check := func(p *peer) {
		if got := p.pipeline("READONLY", read)[1]; got != "200" {
			t.Error(got)
		}
	}
	other := w.dial(t)
	g.between = func() { check(other) }
	n.set(routing.Route{Group: g})
	check(w.dial(t))
}

func TestStringsOfOneGroupMayExceedTheLimitOfCopies(t *testing.T) {
	const lengths = "|return redis.call('strlen', 'a') + redis.call('strlen', 'b')|2|a|b"
	g := smallGroup{&interleavedGroup{hookedGroup: new(hookedGroup), between: func() {}}}
	w, n := serveRouted(t, g.hookedGroup, true)
	g.write("MSET", "a", strings.Repeat("v", 200), "b", strings.Repeat("v", 200))
	n.set(routing.Route{Group: g, Leader: true})
	got := w.dial(t).pipeline("EVAL"+lengths, "EVAL"+lengths, "EVAL_RO"+lengths, "MULTI", "TTL|a", "TTL|b", "EXEC")
	if strings.Join(got, " ") != "400 400 400 OK QUEUED QUEUED [-1 -1]" {
		t.Errorf("%q", got)
	}
}

// The read fails definitely, but the writes behind it have taken effect.
func TestStepsOfAnUncertainEntryDoNotRunAgain(t *testing.T) {
	g := new(hookedGroup)
	w, _ := serveRouted(t, g, true)
	g.beforeReply.Store(new(func(p *group.Proposal) {
		g.beforeReply.Store(nil)
		p.Replies[0] = kv.ErrUncertain.Reply()
	}))
	p := w.dial(t)
	p.pipeline(incrScript+"k", "GET|k", incrScript+"k", "INCR|k")
	p.sees("GET k", "3")
}
