package group

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv"
	"raftkv/kv/replication/fsm"
	"raftkv/shard"
)

// During an upgrade nodes of the previous release ask, too: the calls are the same byte by byte.
func TestServeCall(t *testing.T) { synctest.Test(t, testServeCall) }

func testServeCall(t *testing.T) {
	g := openAlone(t)
	defer g.Close()
	if _, err := g.Admin(fsm.OwnSlots(1, shard.All)); err != nil {
		t.Fatal(err)
	}
	replica := func(id uint32) *Group {
		if id == 1 {
			return g
		}
		return nil
	}
	for _, x := range []struct {
		method        uint8
		payload, want string
		err           error // nil: any, where want is "refused"
	}{
		{75, "\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00", "refused", nil},
		{6, "\x00\x00\x00\x01", "", nil},
		{16, "\x00\x00\x00\x01\x01writer", "writer", nil},
		{16, "\x00\x00\x00\x01\x00another", "writer", nil},
		{16, "\x00\x00\x00\x01\x01", "refused", nil}, // by no replica
		{16, "\x00\x00\x00\x63\x01a", "refused", kv.ErrNoLeader},
		{6, "\x00", "refused", nil},
	} {
		answer, err := ServeCall(t.Context(), replica, x.method, []byte(x.payload))
		if refused := x.want == "refused"; refused != (err != nil) || !errors.Is(err, x.err) && x.err != nil || !refused && string(answer) != x.want {
			t.Errorf("call %d with %q: %q, %v; want %q, %v", x.method, x.payload, answer, err, x.want, x.err)
		}
	}
}

// A follower calls the current leader. The wire format must not change.
func TestFollowerAsks(t *testing.T) { synctest.Test(t, testFollowerAsks) }

func testFollowerAsks(t *testing.T) {
	asked := make(chan string, 1)
	leader := listenTransport(t, "n2", func(_ context.Context, method uint8, payload []byte) ([]byte, error) {
		asked <- fmt.Sprintf("%d %q", method, payload)
		if method == 16 {
			return []byte("another"), nil
		}
		return make([]byte, 16), nil
	})
	g, _ := openFollower(t, Timing{Heartbeat: time.Minute, Election: time.Minute, Lease: time.Minute, Commit: time.Minute})
	heartbeat := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2.1"), Addr: []byte(leader.Addr())}, Term: 100,
	}
	if err := g.ReadIndex(t.Context(), Linearizable); !errors.Is(err, kv.ErrNoLeader) {
		t.Errorf("a read without a leader: %v", err)
	}
	if err := leader.Group(1, "n2.1").AppendEntries("n1.1", g.config.Transport.LocalAddr(), heartbeat, new(raft.AppendEntriesResponse)); err != nil {
		t.Fatal(err)
	}
	if err := g.ReadIndex(t.Context(), Linearizable); err != nil {
		t.Fatal(err)
	}
	if got, want := <-asked, `75 "\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00dn1.1"`; got != want {
		t.Errorf("for a read it asks %s, want %s", got, want)
	}
	if turn, err := g.askTurn(t.Context(), TurnTaken); turn != "another" || err != nil {
		t.Fatalf("it is the turn of %q, %v", turn, err)
	}
	if got, want := <-asked, `16 "\x00\x00\x00\x01\x01n1.1"`; got != want {
		t.Errorf("for its turn it asks %s, want %s", got, want)
	}
	for method, payload := range map[uint8]string{75: string(make([]byte, 16)) + "n3.1", 16: "\x00another"} {
		answer, err := ServeCall(t.Context(), func(uint32) *Group { return g }, method, []byte("\x00\x00\x00\x01"+payload))
		if reply := kv.ReplyError(""); !errors.As(err, &reply) || reply.Uncertain() {
			t.Errorf("asked call %d itself, it answers %q, %v", method, answer, err)
		}
	}
}
