package node

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/redis/resp"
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
