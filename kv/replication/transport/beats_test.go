package transport

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/nettest"
	"raftkv/kv/platform/timing"
)

// tap is a TCP proxy that counts the frames which pass to addr.
type tap struct {
	addr    string
	frames  atomic.Int64
	answers chan struct{} // none pass while it holds a value
}

func newTap(t *testing.T, addr string) *tap {
	l, err := nettest.Memory.Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	p := &tap{addr: l.Addr().String(), answers: make(chan struct{}, 1)}
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := nettest.Memory.Dial(t.Context(), addr)
			if err != nil {
				in.Close()
				return
			}
			go pass(out, in, func() {
				p.answers <- struct{}{}
				<-p.answers
			})
			go pass(in, out, func() { p.frames.Add(1) }) // each frame is written at once, and read so
		}
	}()
	return p
}

// pass copies what comes, after each call of before.
func pass(from, to net.Conn, before func()) {
	defer to.Close()
	buf := make([]byte, 64<<10)
	for {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		before()
		to.Write(buf[:n])
	}
}

// answerBeats has a replica answer its heartbeats at once.
func answerBeats(g *Group, answer func(raft.RPC)) {
	g.OnHeartbeat(func(_ uint64, answer func()) bool {
		answer()
		return true
	})
	g.SetHeartbeatHandler(answer)
}

// Heartbeats of many groups to one node travel together, and each gets its own
// answer: also one whose group has gone, and one that is for a lost predecessor.
func TestBeatsTravelTogether(t *testing.T) { synctest.Test(t, testBeatsTravelTogether) }

func testBeatsTravelTogether(t *testing.T) {
	const groups, rounds = 40, 5
	a, b := listen(t, "c", nil), listen(t, "c", nil)
	tapped := newTap(t, b.Addr())
	var acked [groups]atomic.Int64
	start := time.Now()
	for id := range uint32(groups) {
		if id == 1 {
			continue // gone
		}
		answerBeats(b.Group(id, raft.ServerID(fmt.Sprint("b.", id))), func(rpc raft.RPC) {
			term := rpc.Command.(*raft.AppendEntriesRequest).Term
			rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: term, LastLog: uint64(id), Success: true}, nil)
		})
	}
	var beating sync.WaitGroup
	for id := range uint32(groups) {
		g := a.Group(id, "a.1")
		g.OnAck(func(_ raft.ServerID, _ uint64, sent time.Time, _ uint64) {
			if age := time.Since(sent); age >= 0 && age < time.Minute {
				acked[id].Add(1)
			}
		})
		beating.Go(func() {
			target := raft.ServerID(fmt.Sprint("b.", id))
			if id == 2 {
				target = "b.before"
			}
			for range rounds {
				var resp raft.AppendEntriesResponse
				err := g.AppendEntries(target, raft.ServerAddress(tapped.addr), &raft.AppendEntriesRequest{RPCHeader: header, Term: uint64(id) + 1}, &resp)
				switch {
				case id == 1 && (err == nil || !strings.Contains(err.Error(), "no replica of group 1")):
					t.Errorf("a group that is gone: %v", err)
				case id == 2 && err == nil:
					t.Error("somebody answered for another")
				case id > 2 && (err != nil || resp.Term != uint64(id)+1 || resp.LastLog != uint64(id)):
					t.Errorf("group %d: %v, %+v", id, err, resp)
				}
			}
		})
	}
	beating.Wait()
	for id := range acked {
		if got, want := acked[id].Load() > 0, id != 1 && id != 2; got != want {
			t.Errorf("group %d: acknowledged is %v, want %v", id, got, want)
		}
	}
	// Were each sent for itself, there would be 200. Late ones are sent again.
	if got, again := tapped.frames.Load(), int64(time.Since(start)/hurriedInterval); got > groups*rounds/4+again {
		t.Errorf("%d messages for %d beats", got, groups*rounds)
	}
}

// Beats fail whose connection ends before they have left, or before they are
// answered; the next one finds a new connection.
func TestBeatsOverBrokenConnection(t *testing.T) { synctest.Test(t, testBeatsOverBrokenConnection) }

func testBeatsOverBrokenConnection(t *testing.T) {
	a, b := listen(t, "c", nil), listen(t, "c", nil)
	end := func() { a.peer(b.Addr()).urgent.live().close(io.ErrUnexpectedEOF) }
	var breaks atomic.Bool
	answerBeats(b.Group(1, "b.1"), func(rpc raft.RPC) {
		if r, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && r.Term == 2 && breaks.CompareAndSwap(true, false) {
			end()
		}
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: 1, Success: true}, nil)
	})
	g := a.Group(1, "a.1")
	args := &raft.AppendEntriesRequest{RPCHeader: header, Term: 1}
	send := func() error {
		return g.AppendEntries("b.1", raft.ServerAddress(b.Addr()), args, new(raft.AppendEntriesResponse))
	}
	if err := send(); err != nil {
		t.Fatal(err)
	}
	breaks.Store(true)
	args = &raft.AppendEntriesRequest{RPCHeader: header, Term: 2} // for which no earlier answer stands
	if err := send(); err != nil || breaks.Load() {
		t.Errorf("a beat whose connection ended was not repeated: %v", err)
	}
	if err := send(); err != nil {
		t.Errorf("the next one: %v", err)
	}
	c := a.peer(b.Addr()).urgent.live()
	c.close(io.ErrUnexpectedEOF)
	call := &beatCall{conn: c, args: args, done: make(chan beatOutcome, 1)}
	a.beats.add(g, "b.1", call)
	if o := <-call.done; o.err == nil {
		t.Error("a beat left over a connection that had ended")
	}
}

// beating lets one group beat as raft's loop does: at once after each answer if it is
// asked to, otherwise after pause. It ends with stop.
func beating(t *testing.T, g *Group, target string, term uint64, pause time.Duration) (stop func() []time.Time) {
	asked := make(chan struct{}, 1)
	g.OnBeat(func() {
		select {
		case asked <- struct{}{}:
		default:
		}
	})
	end := make(chan struct{})
	var learned []time.Time
	var loop sync.WaitGroup
	loop.Go(func() {
		for {
			var resp raft.AppendEntriesResponse
			err := g.AppendEntries("b.1", raft.ServerAddress(target), &raft.AppendEntriesRequest{RPCHeader: header, Term: term}, &resp)
			if err != nil || !resp.Success {
				t.Errorf("beat: %v, %+v", err, resp)
				return
			}
			learned = append(learned, time.Now())
			select {
			case <-asked:
			case <-time.After(pause):
			case <-end:
				return
			}
		}
	})
	return func() []time.Time {
		close(end)
		loop.Wait()
		return learned
	}
}

// Raft's loop learns of beats with their answers, and of one in an interval, whether it
// comes back because it is asked or by itself.
func TestBeatsHoldRaftsLoop(t *testing.T) {
	for name, pause := range map[string]time.Duration{"asked": time.Hour, "by itself": 30 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testBeatsHoldRaftsLoop(t, pause) })
		})
	}
}

func testBeatsHoldRaftsLoop(t *testing.T, pause time.Duration) {
	a, b := listen(t, "c", nil), listen(t, "c", nil)
	var received atomic.Int64
	answerBeats(b.Group(1, "b.1"), func(rpc raft.RPC) {
		received.Add(1)
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: 7, Success: true}, nil)
	})
	g := a.Group(1, "a.1")
	var acked atomic.Int64
	enough := make(chan struct{})
	g.OnAck(func(raft.ServerID, uint64, time.Time, uint64) {
		if acked.Add(1) == 10 {
			close(enough)
		}
	})
	began := time.Now()
	stop := beating(t, g, b.Addr(), 7, pause)
	select {
	case <-enough:
	case <-time.After(time.Minute):
		t.Fatalf("%d beats were acknowledged", acked.Load())
	}
	learned := stop()
	within := learned[len(learned)-1].Sub(learned[0])
	if most := int(within/hurriedInterval) + 2; len(learned) > most {
		t.Errorf("the loop was let go %d times within %v", len(learned), within)
	}
	if got, took := received.Load(), time.Since(began); got > int64(took/hurriedInterval)+3 {
		t.Errorf("%d beats left within %v", got, took)
	}
}

// While an answer is late, a follower goes on hearing its leader; and any answer counts.
func TestBeatsGoOnWhileAnAnswerIsLate(t *testing.T) {
	synctest.Test(t, testBeatsGoOnWhileAnAnswerIsLate)
}

func testBeatsGoOnWhileAnAnswerIsLate(t *testing.T) {
	a, b := listen(t, "c", nil), listen(t, "c", nil)
	third := make(chan struct{})
	var received atomic.Int64
	answerBeats(b.Group(1, "b.1"), func(rpc raft.RPC) {
		if received.Add(1) == 3 {
			close(third)
		}
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: 7, Success: true}, nil)
	})
	tapped := newTap(t, b.Addr())
	g := a.Group(1, "a.1")
	send := func() error {
		return g.AppendEntries("b.1", raft.ServerAddress(tapped.addr), &raft.AppendEntriesRequest{RPCHeader: header, Term: 7}, new(raft.AppendEntriesResponse))
	}
	if err := send(); err != nil { // the connection stands
		t.Fatal(err)
	}
	tapped.answers <- struct{}{}
	done := make(chan error, 1)
	go func() { done <- send() }()
	select {
	case <-third:
	case err := <-done:
		t.Errorf("after %d beats: %v", received.Load(), err)
		done <- nil
	}
	<-tapped.answers
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// What a follower refuses, as in a later term, raft learns at once.
func TestRefusedBeatIsNotHeld(t *testing.T) { synctest.Test(t, testRefusedBeatIsNotHeld) }

func testRefusedBeatIsNotHeld(t *testing.T) {
	a, b := listen(t, "c", nil), listen(t, "c", nil)
	refused := make(chan struct{})
	var once sync.Once
	answerBeats(b.Group(1, "b.1"), func(rpc raft.RPC) {
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: 9}, nil)
		once.Do(func() { close(refused) })
	})
	g := a.Group(1, "a.1")
	g.OnAck(func(_ raft.ServerID, term uint64, _ time.Time, _ uint64) {
		t.Errorf("it counts as an answer in term %d", term)
	})
	var resp raft.AppendEntriesResponse
	if err := g.AppendEntries("b.1", raft.ServerAddress(b.Addr()), &raft.AppendEntriesRequest{RPCHeader: header, Term: 7}, &resp); err != nil {
		t.Fatal(err)
	}
	<-refused
	if resp.Success || resp.Term != 9 {
		t.Errorf("%+v", resp)
	}
}

// A loop does not learn in a later term what was answered in an earlier one.
func TestBeatsOfEarlierTermCountNoMore(t *testing.T) {
	synctest.Test(t, testBeatsOfEarlierTermCountNoMore)
}

func testBeatsOfEarlierTermCountNoMore(t *testing.T) {
	a, b := listen(t, "c", nil), listen(t, "c", nil)
	answerBeats(b.Group(1, "b.1"), func(rpc raft.RPC) {
		term := rpc.Command.(*raft.AppendEntriesRequest).Term
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: term, Success: true}, nil)
	})
	g := a.Group(1, "a.1")
	for term := uint64(1); term < 4; term++ {
		var resp raft.AppendEntriesResponse
		err := g.AppendEntries("b.1", raft.ServerAddress(b.Addr()), &raft.AppendEntriesRequest{RPCHeader: header, Term: term}, &resp)
		if err != nil || resp.Term != term {
			t.Errorf("in term %d: %v, %+v", term, err, resp)
		}
	}
}

// A loop that beats for an earlier leadership is let go when a later one's comes.
func TestEarlierLeadershipIsLetGo(t *testing.T) { synctest.Test(t, testEarlierLeadershipIsLetGo) }

func testEarlierLeadershipIsLetGo(t *testing.T) {
	a, b := listen(t, "c", nil), listen(t, "c", nil)
	received, let := make(chan struct{}), make(chan struct{})
	receive := sync.OnceFunc(func() { close(received) }) // on a busy machine the beat leaves again
	answerBeats(b.Group(1, "b.1"), func(rpc raft.RPC) {
		term := rpc.Command.(*raft.AppendEntriesRequest).Term
		if term == 1 {
			receive()
			<-let
		}
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: term, Success: true}, nil)
	})
	g := a.Group(1, "a.1")
	send := func(term uint64) chan error {
		done := make(chan error, 1)
		go func() {
			done <- g.AppendEntries("b.1", raft.ServerAddress(b.Addr()), &raft.AppendEntriesRequest{RPCHeader: header, Term: term}, new(raft.AppendEntriesResponse))
		}()
		return done
	}
	earlier := send(1)
	<-received
	later := send(2)
	if err := <-earlier; !errors.Is(err, errOvertaken) {
		t.Errorf("the earlier one's beat: %v", err)
	}
	// The earlier loop tries again for as long as Raft's replication of that term backs off.
	if err := <-send(1); !errors.Is(err, errOvertaken) {
		t.Errorf("the earlier one's next beat: %v", err)
	}
	close(let)
	if err := <-later; err != nil {
		t.Errorf("the later one's beat: %v", err)
	}
}

// Raft is not asked while it comes late, so that questions do not pile up in it.
func TestBusyRaftIsNotAsked(t *testing.T) { synctest.Test(t, testBusyRaftIsNotAsked) }

func testBusyRaftIsNotAsked(t *testing.T) {
	a := listen(t, "c", nil)
	g := a.Group(1, "a.1")
	b := newBeats(timing.Portable()) // nobody sends these
	call := func() *beatCall {
		return &beatCall{args: &raft.AppendEntriesRequest{Term: 1}, done: make(chan beatOutcome, 1)}
	}
	for _, test := range []struct {
		after  time.Duration
		paused bool
	}{{0, false}, {askLimit / 3, false}, {time.Minute, true}} {
		let := time.Now().Add(-test.after)
		b.mu.Lock()
		g.asked, g.askAfter = true, time.Time{}
		g.beaters["b.1"] = &beater{group: g, target: "b.1", let: let}
		b.mu.Unlock()
		x := call()
		b.add(g, "b.1", x)
		b.remove(g, "b.1", x)
		b.mu.Lock()
		if paused := g.askAfter.After(time.Now()); paused != test.paused || g.asked {
			t.Errorf("raft came back after %v: paused %t, still asked %t", test.after, paused, g.asked)
		}
		b.mu.Unlock()
	}
}

// A heartbeat that is not for the short cut is answered by raft's main loop. If that takes
// long, the heartbeats of other groups that came with it do not wait.
func TestBeatThatRaftsLoopAnswers(t *testing.T) { synctest.Test(t, testBeatThatRaftsLoopAnswers) }

func testBeatThatRaftsLoopAnswers(t *testing.T) {
	a, b := listen(t, "c", nil), listen(t, "c", nil)
	respond := func(rpc raft.RPC) {
		rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: rpc.Command.(*raft.AppendEntriesRequest).Term, Success: true}, nil)
	}
	loop := b.Group(1, "b.1")
	loop.Admit()
	loop.SetHeartbeatHandler(func(raft.RPC) { t.Error("it took the short cut") })
	loop.OnHeartbeat(func(uint64, func()) bool { return false })
	answerBeats(b.Group(2, "b.2"), respond)
	send := func(id uint32, target raft.ServerID) chan error {
		g, done := a.Group(id, "a.1"), make(chan error, 1)
		go func() {
			resp := new(raft.AppendEntriesResponse)
			err := g.AppendEntries(target, raft.ServerAddress(b.Addr()), &raft.AppendEntriesRequest{RPCHeader: header, Term: 7}, resp)
			if err == nil && (!resp.Success || resp.Term != 7) {
				err = fmt.Errorf("%+v", resp)
			}
			done <- err
		}()
		return done
	}
	slow, quick := send(1, "b.1"), send(2, "b.2")
	if err := <-quick; err != nil {
		t.Errorf("the other group's: %v", err)
	}
	select {
	case err := <-slow:
		t.Fatalf("it was answered before raft's loop did: %v", err)
	default:
	}
	respond(<-loop.Consumer())
	if err := <-slow; err != nil {
		t.Error(err)
	}
}

// stuckConn takes nothing any more once stuck is set, until end is closed.
type stuckConn struct {
	net.Conn
	stuck *atomic.Bool
	hangs func()
	end   <-chan struct{}
}

func (c stuckConn) Write(b []byte) (int, error) {
	if c.stuck.Load() {
		c.hangs()
		<-c.end
		return 0, io.ErrClosedPipe
	}
	return c.Conn.Write(b)
}

// A node that takes nothing any more does not keep heartbeats from the others: this one would lose
// the lead of all its groups.
func TestBeatsPassStuckConnection(t *testing.T) { synctest.Test(t, testBeatsPassStuckConnection) }

func testBeatsPassStuckConnection(t *testing.T) {
	a, b, c := listen(t, "c", nil), listen(t, "c", nil), listen(t, "c", nil)
	var stuck atomic.Bool
	hangs, end := make(chan struct{}), make(chan struct{})
	t.Cleanup(func() { close(end) }) // before the transports close
	a.opts.NodeAt = func(string) string { return "" }
	a.opts.Wrap = func(nc net.Conn, _ func() string) net.Conn {
		if nc.RemoteAddr().String() != c.Addr() {
			return nc
		}
		return stuckConn{nc, &stuck, sync.OnceFunc(func() { close(hangs) }), end}
	}
	beat := func(g *Group, to *Transport) error {
		return g.AppendEntries("b.1", raft.ServerAddress(to.Addr()), &raft.AppendEntriesRequest{RPCHeader: header, Term: 1}, new(raft.AppendEntriesResponse))
	}
	beats := make(map[*Transport]*Group)
	for id, to := range []*Transport{b, c} {
		answerBeats(to.Group(uint32(id), "b.1"), func(rpc raft.RPC) {
			rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: 1, Success: true}, nil)
		})
		beats[to] = a.Group(uint32(id), "a.1")
		if err := beat(beats[to], to); err != nil {
			t.Fatal(err)
		}
	}
	stuck.Store(true)
	go beat(beats[c], c)
	<-hangs
	answered := make(chan error, 1)
	go func() { answered <- beat(beats[b], b) }()
	select {
	case err := <-answered:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(10 * time.Second):
		t.Error("no heartbeat leaves while a connection takes nothing")
	}
}

// A leader that has stepped down for lack of answers must fall silent, or its followers would not elect another.
func TestBeatsEndWithTheLeadership(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := listen(t, "c", nil), listen(t, "c", nil)
		var received atomic.Int64
		answerBeats(b.Group(1, "b.1"), func(rpc raft.RPC) {
			received.Add(1)
			rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: 7, Success: true}, nil)
		})
		tapped, g := newTap(t, b.Addr()), a.Group(1, "a.1")
		g.SetLeads(func(uint64) bool { return received.Load() < 3 })
		send := func() error {
			args := &raft.AppendEntriesRequest{RPCHeader: header, Term: 7}
			return g.AppendEntries("b.1", raft.ServerAddress(tapped.addr), args, new(raft.AppendEntriesResponse))
		}
		if err := send(); err != nil {
			t.Fatal(err)
		}
		tapped.answers <- struct{}{} // holds them back
		if err := send(); err == nil || received.Load() != 3 {
			t.Errorf("%d heartbeats arrived, and the call ended with %v", received.Load(), err)
		}
		<-tapped.answers
	})
}
