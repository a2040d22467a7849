package group

import (
	"context"
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/tests/cluster"
)

// A replica goes by the group's time, whatever its own clock shows: scripts of its clients would take keys for expired
// that are not.
func TestFollowerGoesByTheGroupsTime(t *testing.T) {
	synctest.Test(t, testFollowerGoesByTheGroupsTime)
}

func testFollowerGoesByTheGroupsTime(t *testing.T) {
	alone := openAlone(t)
	defer alone.Close()
	leader := listenTransport(t, "n2", func(ctx context.Context, method uint8, payload []byte) ([]byte, error) {
		answer, err := ServeCall(ctx, func(uint32) *Group { return alone }, method, payload)
		if err == nil {
			binary.BigEndian.PutUint64(answer, 0) // what it has applied is not in the other's log
		}
		return answer, err
	})
	open := func() *Group {
		slow := Timing{Heartbeat: time.Minute, Election: time.Minute, Lease: time.Minute, Commit: time.Minute}
		g, _ := openFollower(t, slow, func(c *Config) { c.Now = func() time.Time { return time.Now().Add(time.Hour) } })
		heartbeat := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2.1"), Addr: []byte(leader.Addr())}, Term: 100}
		if err := leader.Group(1, "n2.1").AppendEntries("n1.1", g.config.Transport.LocalAddr(), heartbeat, new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
		if err := g.ReadIndex(t.Context(), Linearizable); err != nil {
			t.Fatal(err)
		}
		return g
	}
	if ahead := time.Until(open().Now()); ahead.Abs() > cluster.Patience {
		t.Errorf("a clock that is an hour ahead makes the group's time be ahead by %v", ahead)
	}
}
