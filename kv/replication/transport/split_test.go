package transport

import (
	"bufio"
	"bytes"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// largeAppend has entries of more bytes than one message may have, each full of its index.
func largeAppend() *raft.AppendEntriesRequest {
	a := &raft.AppendEntriesRequest{RPCHeader: header, Term: 3, PrevLogEntry: 7, PrevLogTerm: 1}
	for i, size := range []int{maxAppendBytes / 2, 10, maxAppendBytes / 2, maxAppendBytes + 1, 5, zeroCopyMin, maxAppendBytes - zeroCopyMin, 0, maxAppendBytes, 1, maxAppendBytes} {
		index := uint64(8 + i)
		a.Entries = append(a.Entries, &raft.Log{Index: index, Term: 3, Data: bytes.Repeat([]byte{byte(index)}, size)})
	}
	return a
}

// An append that is too large for one message arrives in several, in log order. The sender may then reuse its memory.
func TestLargeAppendsArriveInParts(t *testing.T) { synctest.Test(t, testLargeAppendsArriveInParts) }

func testLargeAppendsArriveInParts(t *testing.T) {
	a, b := listen(t, "c", nil), listen(t, "c", nil)
	ga, gb := a.Group(1, "a.1"), b.Group(1, "b.1")
	var last atomic.Uint64
	serve(gb, func(rpc raft.RPC) {
		r := rpc.Command.(*raft.AppendEntriesRequest)
		if r.PrevLogEntry != last.Load() {
			t.Errorf("entries behind %d come behind %d", r.PrevLogEntry, last.Load())
		}
		if n := dataSize(r.Entries); n > maxAppendBytes && len(r.Entries) > 1 {
			t.Errorf("%d bytes came at once", n)
		}
		for _, e := range r.Entries {
			if e.Index != last.Add(1) || slices.ContainsFunc(e.Data, func(b byte) bool { return b != byte(e.Index) }) {
				t.Errorf("entry %d came as something else, where %d belongs", e.Index, last.Load())
			}
		}
		rpc.Respond(&raft.AppendEntriesResponse{Term: 3, LastLog: last.Load(), Success: true}, nil)
	})
	want := largeAppend()
	end := want.Entries[len(want.Entries)-1].Index

	last.Store(7)
	args, resp := largeAppend(), new(raft.AppendEntriesResponse)
	if err := ga.AppendEntries("b.1", raft.ServerAddress(b.Addr()), args, resp); err != nil || !resp.Success || last.Load() != end || len(args.Entries) != len(want.Entries) {
		t.Fatalf("%+v, %v; the follower has them up to %d", resp, err, last.Load())
	}

	last.Store(7)
	p, err := ga.AppendEntriesPipeline("b.1", raft.ServerAddress(b.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	sent := make(chan error, 1)
	go func() {
		args := largeAppend()
		_, err := p.AppendEntries(args, new(raft.AppendEntriesResponse))
		for _, e := range args.Entries {
			clear(e.Data)
		}
		sent <- err
	}()
	for matched := uint64(7); matched < end; {
		f := <-p.Consumer()
		if f.Error() != nil || !f.Response().Success || f.Request().PrevLogEntry != matched {
			t.Fatalf("behind %d: %v, %+v", matched, f.Error(), f.Response())
		}
		matched += uint64(len(f.Request().Entries))
	}
	if err := <-sent; err != nil {
		t.Error(err)
	}
}

// If only the first parts of an append arrive, raft goes on behind them.
func TestAppendArrivesInPart(t *testing.T) { synctest.Test(t, testAppendArrivesInPart) }

func testAppendArrivesInPart(t *testing.T) {
	a, b := listen(t, "c", nil), listen(t, "c", nil)
	ga, gb := a.Group(1, "a.1"), b.Group(1, "b.1")
	serve(gb, func(rpc raft.RPC) {
		r := rpc.Command.(*raft.AppendEntriesRequest)
		if r.PrevLogEntry > 10 {
			rpc.Respond(nil, errors.New("the disk is full"))
			return
		}
		rpc.Respond(&raft.AppendEntriesResponse{Term: 3, Success: true}, nil)
	})
	args, resp := largeAppend(), new(raft.AppendEntriesResponse)
	err := ga.AppendEntries("b.1", raft.ServerAddress(b.Addr()), args, resp)
	if err != nil || !resp.Success || args.Entries[len(args.Entries)-1].Index != 11 {
		t.Errorf("%v, %+v, up to entry %d", err, resp, args.Entries[len(args.Entries)-1].Index)
	}
}

// Raft takes no more answers once an append was refused, and waits for what it sends. That must
// end although much more is to be sent than may be under way.
func TestPipelineEndsWhenRefused(t *testing.T) { synctest.Test(t, testPipelineEndsWhenRefused) }

func testPipelineEndsWhenRefused(t *testing.T) {
	a, b := listen(t, "c", nil), listen(t, "c", nil)
	ga, gb := a.Group(1, "a.1"), b.Group(1, "b.1")
	serve(gb, func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Term: 3}, nil) })
	p, err := ga.AppendEntriesPipeline("b.1", raft.ServerAddress(b.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	ended := make(chan error, 1)
	go func() {
		for {
			if _, err := p.AppendEntries(largeAppend(), new(raft.AppendEntriesResponse)); err != nil {
				ended <- err
				return
			}
		}
	}()
	select {
	case err := <-ended:
		if !errors.Is(err, raft.ErrPipelineShutdown) {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Error("it waits for ever")
	}
}

// The memory of a frame is not cleared before it is filled: nobody may see it if the frame is
// cut off.
func TestFrameThatIsCutOff(t *testing.T) { synctest.Test(t, testFrameThatIsCutOff) }

func testFrameThatIsCutOff(t *testing.T) {
	sent := appendFrame(nil, frame{kind: request, method: methodAppend}, func(dst []byte) []byte { return append(dst, make([]byte, 100_000)...) })
	f, err := readFrame(bufio.NewReader(bytes.NewReader(sent[:50_000])))
	if err == nil || f.payload != nil {
		t.Errorf("%d bytes of payload, %v", len(f.payload), err)
	}
}

// However much is on its way to a follower, and however long that takes, heartbeats arrive.
func TestHeartbeatsPassLargeAppends(t *testing.T) {
	synctest.Test(t, testHeartbeatsPassLargeAppends)
}

func testHeartbeatsPassLargeAppends(t *testing.T) {
	a, b := listen(t, "c", nil), listen(t, "c", nil)
	ga, gb := a.Group(1, "a.1"), b.Group(1, "b.1") // nobody takes its appends
	answerBeats(gb, func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Term: 3, Success: true}, nil) })
	p, err := ga.AppendEntriesPipeline("b.1", raft.ServerAddress(b.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.AppendEntries(largeAppend(), new(raft.AppendEntriesResponse))
	}()
	waitForQueue(t, gb)
	beat, resp := &raft.AppendEntriesRequest{RPCHeader: header, Term: 3}, new(raft.AppendEntriesResponse)
	if err := ga.AppendEntries("b.1", raft.ServerAddress(b.Addr()), beat, resp); err != nil || !resp.Success {
		t.Errorf("a heartbeat beside it: %+v, %v", resp, err)
	}
	p.Close()
	<-ended
}
