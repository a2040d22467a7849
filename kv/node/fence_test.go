package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/view"
	"raftkv/kv/frontend/routing"
	"raftkv/kv/frontend/slottable"
	"raftkv/kv/platform/nettest"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/resp"
	forwarding "raftkv/kv/replication/forward"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

// A leader refuses forwarded writes of another term, or of a generation that their sender has given up.
func TestLateForwardedWritesAreRefused(t *testing.T) {
	inVirtualTime(t, testLateForwardedWritesAreRefused)
}

func testLateForwardedWritesAreRefused(t *testing.T) {
	c := newNodes(t)
	n := c.open(1, t.TempDir())
	var term uint64
	cluster.Eventually(t, "a leader", func() error {
		if term = n.cluster.Group(1).Term(); term == 0 {
			return errors.New("none yet")
		}
		return nil
	})
	header := func(term, sender, generation uint64, method uint8) []byte {
		out := binary.BigEndian.AppendUint32(nil, 1)
		for _, number := range []uint64{term, sender, generation} {
			out = binary.BigEndian.AppendUint64(out, number)
		}
		return append(out, method, 0, 2, 'n', '9')
	}
	forward := func(header []byte, request string) string {
		answer, err := n.serveCall(t.Context(), calls.Fenced, append(header, request...))
		if err != nil {
			t.Fatal(err)
		}
		return string(answer)
	}
	command := func(args ...string) string { return string(resp.AppendCommand(nil, args...)) }
	const plain, transaction = `{"User":"default"}` + "\n", `{"User":"default","Exec":true}` + "\n"

	forward(header(term, 7, 1, calls.Proxy), plain+command("SET", "k", "new"))
	for _, late := range []struct {
		method  uint8
		request string
	}{
		{calls.Proxy, plain + command("SET", "k", "old")},
		{calls.Proxy, plain + command("EVAL", "return redis.call('set', KEYS[1], 'old')", "1", "k")},
		{calls.Proxy, transaction + command("SET", "k", "old")},
		{calls.Part, "\x00\x00\x00\x01" + command("0-16383", "FLUSHALL")},
	} {
		if got := forward(header(term, 7, 0, late.method), late.request); !strings.Contains(got, "CLUSTERDOWN") {
			t.Errorf("%q of an earlier generation: %q", late.request, got)
		}
		redirect := string(binary.BigEndian.AppendUint64([]byte{1}, term)) + "n1"
		if got := forward(header(term-1, 7, 1, late.method), late.request); got != redirect {
			t.Errorf("%q of an earlier term: %q", late.request, got)
		}
		if got := c.do(n, "GET", "k"); got != "new" {
			t.Fatalf("after %q the value is %q", late.request, got)
		}
	}

	// The sender gives a request up between its routing and its proposal.
	slot := shard.Slot([]byte("k"))
	_, err := n.routes.ServeFenced(t.Context(), header(term, 7, 1, calls.Proxy), func(f *slottable.Fence, _ uint8, _ []byte) ([]byte, error) {
		g := f.Route(slot).Group
		forward(header(term, 7, 2, calls.Proxy), plain+command("SET", "k", "newer"))
		routing.Write(g, slot, []byte(command("SET", "k", "old")))
		return nil, nil
	})
	if got := c.do(n, "GET", "k"); err != nil || got != "newer" {
		t.Errorf("after a late proposal the value is %q: %v", got, err)
	}

	for i, value := range []string{"coordinated", "old"} {
		h := header(n.cluster.Group(shard.Controller).Term(), 7, uint64(1-i), calls.Proxy)
		binary.BigEndian.PutUint32(h, shard.Controller)
		forward(h, transaction+command("SET", "k", value))
	}
	if got := c.do(n, "GET", "k"); got != "coordinated" {
		t.Errorf("after a late request to the coordinator the value is %q", got)
	}

	// A node that has gained or lost its replica fences off the requests of its other path.
	propose := func(seq, since uint64, value string) {
		set := []byte(command("SET", "k", value))
		r := forwarding.Request{Term: term, Sender: 7, Seq: seq, Since: since}
		r.Proposals = []forwarding.Proposal{{Commands: set, Ends: []int{len(set)}}}
		_, _ = n.serveCall(t.Context(), forwarding.CallProposeTagged, r.Encode(1)) // the value tells
	}
	propose(5, 5, "forwarded")
	forward(header(term, 7, 4, calls.Proxy), plain+command("SET", "k", "old"))
	if got := c.do(n, "GET", "k"); got != "forwarded" {
		t.Errorf("after a late proxied request the value is %q", got)
	}
	forward(header(term, 7, 7, calls.Proxy), plain+command("SET", "k", "proxied"))
	propose(6, 5, "old")
	if got := c.do(n, "GET", "k"); got != "proxied" {
		t.Errorf("after a late forwarded request the value is %q", got)
	}

	forward(header(term, 8, 0, calls.Proxy), plain+command("SET", "k", "other"))
	if got := c.do(n, "GET", "k"); got != "other" {
		t.Errorf("after a write of another sender the value is %q", got)
	}
	whole := header(term, 7, 1, calls.Proxy)
	for size := range whole {
		if _, err := n.serveCall(t.Context(), calls.Fenced, whole[:size]); err == nil {
			t.Errorf("%d bytes pass for a header", size)
		}
	}
}

// redirectedNetwork dials one address instead of any other.
type redirectedNetwork struct {
	transport.Network
	to string
}

func (n redirectedNetwork) Dial(ctx context.Context, _ string) (net.Conn, error) {
	return n.Network.Dial(ctx, n.to)
}

// The sender has the map of a real node, but its requests reach a fake leader that is slow, and answers with the request's last byte.
func TestSenderWaitsForItsLeaderAndFencesLostRequests(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		n := newNodes(t).open(1, t.TempDir())
		addr, generations := fmt.Sprint("127.0.0.1:", nettest.Memory.FreePorts(1)), make(chan uint64, 8)
		network, err := transport.Listen(transport.Options{
			Addr: addr, Node: "n1", Cluster: n.cluster.ID, Network: redirectedNetwork{nettest.Memory, addr}, Logger: slog.New(slog.DiscardHandler),
			Handle: func(ctx context.Context, method uint8, payload []byte) ([]byte, error) {
				if method == calls.Hello {
					return []byte("{}"), nil
				}
				generations <- binary.BigEndian.Uint64(payload[20:])
				timing.Pause(ctx, 20*time.Second)
				return payload[len(payload)-1:], nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer network.Close()
		sender := slottable.Routes{Cluster: &view.View{Self: "n9", Transport: network}}
		sender.Cluster.Add(n.cluster.Group(shard.Controller))
		sender.Cluster.SetBulletin(n.cluster.Bulletin())
		leader := sender.Remote(shard.Controller)
		const served, undecodable = 0, 9
		if _, err := leader.Forward(t.Context(), []byte{undecodable}, false); !err.Uncertain() {
			t.Fatalf("the first request: %q", err)
		}
		if _, err := leader.Forward(t.Context(), []byte{served}, false); err != "" {
			t.Fatalf("the second request: %q", err)
		}
		if first, second := <-generations, <-generations; second <= first || len(generations) > 0 {
			t.Errorf("the generations are %d and %d, and %d more requests were sent", first, second, len(generations))
		}
	})
}
