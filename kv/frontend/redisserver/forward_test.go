package redisserver_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/blocking"
	"raftkv/kv/frontend/clusterinfo"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/resp"
	"raftkv/kv/replication/forward"
	"raftkv/kv/replication/group"
	"raftkv/tests/cluster"
)

// routedNode has one group, and a route that the test sets.
type routedNode struct {
	*fakeNode
	standalone bool
	route      atomic.Pointer[routing.Route]
	changed    timing.Bell
}

func (n *routedNode) Route(uint16) routing.Route { return *n.route.Load() }
func (n *routedNode) Changed() <-chan struct{}   { return n.changed.Next() }
func (n *routedNode) Topology() clusterinfo.Topology {
	return clusterinfo.Topology{Standalone: n.standalone}
}

func (n *routedNode) set(r routing.Route) {
	n.route.Store(&r)
	n.changed.Ring()
}

// hookedGroup lets a test step in before a fake group reads or writes.
type hookedGroup struct {
	*fakeGroup
	readIndex func()
	refuse    func(*group.Proposal) kv.ReplyError // "": the proposal is executed
}

func (g *hookedGroup) ReadIndex(ctx context.Context, mode group.ReadMode) error {
	if g.readIndex != nil {
		g.readIndex()
	}
	return g.fakeGroup.ReadIndex(ctx, mode)
}

func (g *hookedGroup) Propose(proposals ...*group.Proposal) {
	for _, p := range proposals {
		if g.refuse != nil {
			if err := g.refuse(p); err != "" {
				for range p.Ends {
					p.Replies = append(p.Replies, err.Reply())
				}
				g.held.Go(p.Finish)
				continue
			}
		}
		g.fakeGroup.Propose(p)
	}
}

// serveRouted runs a server that leads g, until the test sets another route.
func serveRouted(t *testing.T, g *hookedGroup, standalone bool) (*world, *routedNode) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g.fakeGroup = newFakeGroup(1)
	w := &world{addr: l.Addr().String(), groups: []*fakeGroup{g.fakeGroup}, done: make(chan error, 1)}
	n := &routedNode{fakeNode: &fakeNode{groups: w.groups}, standalone: standalone}
	n.set(routing.Route{Group: g, Leader: true})
	opts := redisserver.Options{MaxValue: 1 << 20, Logger: slog.New(slog.DiscardHandler), Blocked: blocking.New()}
	w.observeWrites(opts.Blocked)
	w.Server = redisserver.New(n, opts)
	go func() { w.done <- w.ServeAs(l, n, w.addr) }()
	t.Cleanup(func() {
		w.Close()
		l.Close()
		<-w.done
		g.held.Wait()
	})
	return w, n
}

// write executes a command in the group, as for a client of another node.
func (g *fakeGroup) write(args ...string) {
	p := group.NewProposal()
	p.Add(resp.AppendCommand(nil, args...))
	g.apply(p)
}

// scriptedLeader is a routing.RemoteGroup whose requests the test answers.
type scriptedLeader chan forwarded

type forwarded struct {
	Waiter   uint64
	Timeout  time.Duration
	Messages bool
	command  string
	answer   []kv.Reply
	err      kv.ReplyError
	reply    chan forwarded
}

func (scriptedLeader) ID() uint32   { return 1 }
func (scriptedLeader) Fenced() bool { return true }

func (l scriptedLeader) Forward(ctx context.Context, request []byte, _ bool) (answer []byte, err kv.ReplyError) {
	head, commands, _ := bytes.Cut(request, []byte("\n"))
	args, _, _ := resp.ParseCommand(commands, nil, len(commands))
	f := forwarded{command: string(bytes.Join(args, []byte(" "))), reply: make(chan forwarded, 1)}
	if err := json.Unmarshal(head, &f); err != nil {
		return nil, kv.Refused("%v", err)
	}
	l <- f
	select {
	case f = <-f.reply:
	case <-ctx.Done():
		return nil, kv.ErrUncertain
	}
	for i := range f.answer {
		answer = forward.AppendReply(answer, &f.answer[i])
	}
	return answer, f.err
}

func (l scriptedLeader) expect(t *testing.T, command string) forwarded {
	t.Helper()
	select {
	case f := <-l:
		if f.command != command {
			t.Fatalf("%q was forwarded instead of %q", f.command, command)
		}
		return f
	case <-time.After(patience):
		t.Fatalf("%q is not forwarded", command)
		return forwarded{}
	}
}

func (f forwarded) answers(replies ...kv.Reply) { f.reply <- forwarded{answer: replies} }
func (f forwarded) losesAnswer()                { f.reply <- forwarded{err: kv.ErrUncertain} }

// A client that disconnects while its pop waits for a read index takes nothing.
func TestGoneDuringReadIndex(t *testing.T) {
	asked, healed := make(chan struct{}, 1), make(chan struct{})
	g := &hookedGroup{readIndex: func() {
		select {
		case asked <- struct{}{}:
		default:
		}
		<-healed
	}}
	w, _ := serveRouted(t, g, true)
	worker := w.dial(t)
	worker.send("BLPOP", "q", "0")
	<-asked
	worker.CloseWrite()
	w.dial(t).ping()
	g.write("RPUSH", "q", "job")
	close(healed)
	worker.want("(nil)")
	w.dial(t).sees("LLEN q", "1")
}

// Blocked clients follow their slot away from the node and back, with the same position and deadline.
func TestBlockedClientsFollowTheirSlot(t *testing.T) {
	g, leader := new(hookedGroup), make(scriptedLeader, 8)
	w, n := serveRouted(t, g, true)
	p, q := w.dial(t), w.dial(t)
	q.sees("XADD s 1-1 a b", "1-1")
	p.waits(w, q, "XREAD BLOCK 1000000 STREAMS s $")
	n.set(routing.Route{Remote: leader})
	first := leader.expect(t, "XREAD BLOCK 1000000 STREAMS s 1-1")
	q.ping()
	first.losesAnswer()
	second := leader.expect(t, first.command)
	if second.Timeout <= 0 || second.Timeout >= first.Timeout || first.Timeout >= 1000*time.Second {
		t.Errorf("timeouts %v and %v", first.Timeout, second.Timeout)
	}
	g.write("XADD", "s", "2-1", "c", "d")
	n.set(routing.Route{Group: g, Leader: true})
	second.answers(routing.ErrUndelivered.Reply())
	if got := p.get(); !strings.Contains(got, "2-1") {
		t.Error(got)
	}
}

// A forwarded pop whose answer is lost is sent again, unless the leader was allowed to take an element.
func TestLostAnswerOfAForwardedPop(t *testing.T) {
	leader := make(scriptedLeader, 8)
	w, n := serveRouted(t, new(hookedGroup), true)
	n.set(routing.Route{Remote: leader})
	confirms := func(f forwarded) bool {
		answer, err := w.ServeWaiting(binary.BigEndian.AppendUint64(nil, f.Waiter))
		return err == nil && answer[0] == 1
	}
	p := w.dial(t)
	p.send("BLPOP", "q", "0")
	first := leader.expect(t, "BLPOP q 0")
	first.losesAnswer()
	second := leader.expect(t, "BLPOP q 0")
	if confirms(first) || !confirms(second) {
		t.Error("only the current request may be confirmed")
	}
	second.losesAnswer()
	p.want(string(kv.ErrUncertain))

	p.send("BLPOP", "q", "0")
	third := leader.expect(t, "BLPOP q 0")
	p.Close()
	cluster.Eventually(t, "no confirmation for a client that has gone", func() error {
		if confirms(third) {
			return fmt.Errorf("waiter %d is confirmed", third.Waiter)
		}
		return nil
	})
}

// Reads get no UNCERTAIN, neither behind a write nor in a forwarded transaction.
func TestReadsAreNeverUncertain(t *testing.T) {
	w, n := serveRouted(t, &hookedGroup{refuse: func(*group.Proposal) kv.ReplyError { return kv.ErrUncertain }}, true)
	p := w.dial(t)
	p.Write(resp.AppendCommand(resp.AppendCommand(nil, "SET", "a", "1"), "GET", "k"))
	p.want(string(kv.ErrUncertain))
	p.want(string(kv.ErrNoLeader))

	leader := make(scriptedLeader, 8)
	n.set(routing.Route{Remote: leader})
	p.sees("MULTI", "OK")
	p.sees("GET k", "QUEUED")
	p.send("EXEC")
	leader.expect(t, "GET k").losesAnswer()
	leader.expect(t, "GET k").answers(kv.ArrayReply(kv.BulkString("v")))
	p.want("[v]")
}

// A write that meets a replica as it closes goes to the leader.
func TestWriteOutlivesItsReplica(t *testing.T) {
	g, leader := new(hookedGroup), make(scriptedLeader, 8)
	w, n := serveRouted(t, g, true)
	g.refuse = func(*group.Proposal) kv.ReplyError {
		n.set(routing.Route{Remote: leader})
		return kv.ErrClosing
	}
	n.set(routing.Route{Group: g, Leader: true}) // publishes the hook
	p := w.dial(t)
	p.send("SET", "k", "v")
	leader.expect(t, "SET k v").answers(kv.OK)
	p.want("OK")
}

// expiringFence is valid until a proposal asks.
type expiringFence struct {
	routing.Fence
	node *routedNode
}

func (expiringFence) Group() uint32                        { return 1 }
func (expiringFence) Confirm(context.Context, uint64) bool { return false }

func (f expiringFence) Valid() bool {
	f.node.set(routing.Route{Remote: make(scriptedLeader)})
	return false
}

// The fence also holds for a script that has already run when the fence expires.
func TestFenceStopsAScriptAtItsCommit(t *testing.T) {
	g := &hookedGroup{refuse: func(p *group.Proposal) kv.ReplyError {
		if p.Valid != nil && !p.Valid() {
			return kv.ErrNoLeader
		}
		return ""
	}}
	w, _ := serveRouted(t, g, true)
	fenced := &routedNode{fakeNode: &fakeNode{groups: w.groups}}
	fenced.set(routing.Route{Group: g, Leader: true})
	request := resp.AppendCommand([]byte(`{"User":"default"}`+"\n"), "EVAL", "return redis.call('set', KEYS[1], 'old')", "1", "k")
	answer, err := w.ServeProxied(t.Context(), fenced, expiringFence{node: fenced}, request)
	var r kv.Reply
	if _, ok := forward.ReadReply(answer, &r); err != nil || !ok || !routing.IsUndelivered(&r) {
		t.Errorf("%v, %v", r, err)
	}
	w.dial(t).sees("GET k", "(nil)")
}

// XREAD BLOCK with $ gets an entry whose command arrives behind it, however long its read index takes.
func TestXReadGetsTheNextEntry(t *testing.T) {
	for _, commands := range [][]string{
		{"XADD s * a b"},
		{"MULTI", "XADD s * a b", "EXEC"},
		{"EVAL return(redis.call('xadd',KEYS[1],'*','a','b')) 1 s"},
	} {
		var slow atomic.Bool
		asked := make(chan struct{})
		w, _ := serveRouted(t, &hookedGroup{readIndex: func() {
			if slow.Swap(false) {
				asked <- struct{}{}
				time.Sleep(30 * time.Millisecond)
			}
		}}, true)
		reader, writer := w.dial(t), w.dial(t)
		cluster.Eventually(t, "a round without a stall", func() error {
			began := time.Now()
			slow.Store(true)
			reader.send("XREAD", "BLOCK", "1000", "STREAMS", "s", "$")
			<-asked
			for _, command := range commands {
				writer.do(strings.Fields(command)...)
			}
			took := time.Since(began)
			switch got := reader.get(); {
			case strings.Contains(got, "[a b]"):
			case took > 200*time.Millisecond: // writers wait for a limited time
				return fmt.Errorf("it took %v", took)
			default:
				t.Errorf("%q: the reader gets %s", commands, got)
			}
			return nil
		})
	}
}

// After READONLY a replica waits for entries itself. Pops still go to the leader.
func TestReplicaServesXReadBlock(t *testing.T) {
	g := new(hookedGroup)
	w, n := serveRouted(t, g, false)
	n.set(routing.Route{Group: g, LeaderAddr: func() string { return "leader:1" }})
	p, moved := w.dial(t), string(kv.Moved(slotOf("s"), "leader:1"))
	p.sees("XREAD BLOCK 0 STREAMS s $", moved)
	p.sees("READONLY", "OK")
	p.sees("BLPOP s 0", moved)
	p.sees("XREAD BLOCK 1 STREAMS s $", "(nil)")
	p.waits(w, w.dial(t), "XREAD BLOCK 0 STREAMS s $")
	g.write("XADD", "s", "1-1", "a", "b")
	if got := p.get(); !strings.Contains(got, "1-1") {
		t.Error(got)
	}
}

// A workspace would panic at these commands.
func TestMalformedProxiedTransactionsAreRefused(t *testing.T) {
	w, node := serveRouted(t, new(hookedGroup), true)
	for _, c := range []struct{ fields, commands string }{
		{`"DB":0`, "RAFTKV.ONCE k me 1 INCR k,EVAL return 1 k"},
		{`"DB":0`, "RAFTKV.ONCE k me 1 INCR k"},
		{`"DB":0`, "RANDOMKEY"},
		{`"Pipelined":true`, "FLUSHALL"},
		{`"Pipelined":true`, "EVAL return 1 k"},
		{`"Pipelined":true`, "MULTI,EVAL return 1 k"},
	} {
		request := []byte(`{"User":"default","Exec":true,` + c.fields + "}\n")
		for line := range strings.SplitSeq(c.commands, ",") {
			request = resp.AppendCommand(request, strings.Fields(line)...)
		}
		if answer, err := w.ServeProxied(t.Context(), node, nil, request); err == nil {
			t.Errorf("%v: %q", c, answer)
		}
	}
}

// serveProxied returns the reply to a request of one command.
func serveProxied(t *testing.T, s *redisserver.Server, node redisserver.Node, fields, line string) string {
	request := resp.AppendCommand([]byte(`{"User":"default",`+fields+"}\n"), strings.Fields(line)...)
	answer, err := s.ServeProxied(t.Context(), node, nil, request)
	var r kv.Reply
	if _, ok := forward.ReadReply(answer, &r); err != nil || !ok {
		t.Errorf("%s: %q, %v", line, answer, err)
	}
	return shown(&r)
}

func TestProxiedRequestLeavesNoClient(t *testing.T) {
	w, node := serveRouted(t, new(hookedGroup), true)
	w.of("q").write("RPUSH", "q", "a")
	if got := serveProxied(t, w.Server, node, `"Waiter":7`, "BLPOP q 0"); got != "[q a]" || w.Clients() != 0 {
		t.Errorf("%d clients are left after the reply %s", w.Clients(), got)
	}
}

type refusingLeader struct{ scriptedLeader }

func (refusingLeader) Forward(context.Context, []byte, bool) ([]byte, kv.ReplyError) {
	return nil, "ERR the request was forwarded"
}

func TestProxiedRequestIsNotProxiedAgain(t *testing.T) {
	w, node := serveRouted(t, new(hookedGroup), true)
	node.set(routing.Route{Remote: refusingLeader{}})
	for _, fields := range []string{`"Exec":false`, `"Exec":true`} {
		for _, line := range []string{"GET k", "SET k v", "EVAL return 1 k", "BLPOP k 0"} {
			if got := serveProxied(t, w.Server, node, fields, line); got != string(routing.ErrUndelivered) {
				t.Errorf("%s with %s: %s", line, fields, got)
			}
		}
	}
}

// The replica leaves before the local run commits. The leader runs the script again, and publishes its messages.
func TestProxiedScriptDropsMessagesOfItsLocalRun(t *testing.T) {
	const text = "redis.call('publish', 'news', 'aborted') return redis.call('incr', KEYS[1])"
	var n *routedNode
	leader := make(scriptedLeader, 1)
	w, n := serveRouted(t, &hookedGroup{refuse: func(*group.Proposal) kv.ReplyError {
		n.set(routing.Route{Remote: leader})
		return kv.ErrUnserved
	}}, true)
	p, subscriber := w.dial(t), w.dial(t)
	subscriber.do("SUBSCRIBE", "news")
	p.send("EVAL", text, "1", "k")
	leader.expect(t, "EVAL "+text+" 1 k").answers(kv.IntReply(1))
	p.want("1")
	p.do("PUBLISH", "news", "end")
	subscriber.want("[message news end]")
}

func (g *hookedGroup) ReadIndexForKeys(ctx context.Context) (int64, error) {
	return 0, g.ReadIndex(ctx, group.Linearizable)
}
