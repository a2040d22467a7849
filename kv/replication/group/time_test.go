package group

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/tests/cluster"
)

// A replica goes by the group's time, whatever its own clock shows: scripts of its clients would take keys for expired
// that are not. Leaders of older releases do not tell the time, and are read from all the same.
func TestFollowerGoesByTheGroupsTime(t *testing.T) {
	synctest.Test(t, testFollowerGoesByTheGroupsTime)
}

func testFollowerGoesByTheGroupsTime(t *testing.T) {
	alone := openAlone(t)
	defer alone.Close()
	var unknown, asked []uint8
	leader := listenTransport(t, "n2", func(ctx context.Context, method uint8, payload []byte) ([]byte, error) {
		asked = append(asked, method)
		if slices.Contains(unknown, method) {
			return nil, errors.New("the call is not known by this version")
		}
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
	for _, release := range []struct{ unknown, want []uint8 }{
		{nil, []uint8{75, 75}},
		{[]uint8{75}, []uint8{75, 26, 26}},
		{[]uint8{75, 26}, []uint8{75, 26, 3, 3}},
	} {
		unknown, asked = release.unknown, nil
		g := open()
		if ahead := time.Until(g.Now()); ahead.Abs() > cluster.Patience && !slices.Contains(unknown, CallReadNow) {
			t.Errorf("a clock that is an hour ahead makes the group's time be ahead by %v", ahead)
		}
		if err := g.ReadIndex(t.Context(), Linearizable); err != nil || !slices.Equal(asked, release.want) {
			t.Errorf("two reads make the calls %v, want %v; error: %v", asked, release.want, err)
		}
	}
}
