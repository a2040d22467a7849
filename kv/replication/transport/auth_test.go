package transport

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/platform/nettest"
	"raftkv/kv/security/clustersecret"
)

// guarded is a node of cluster c that has a secret, nil for none; level is whether that is
// required. It counts what reaches it.
type guarded struct {
	*Transport
	level, asked atomic.Bool
}

func newGuarded(t *testing.T, password string, held *clustersecret.Held) *guarded {
	t.Helper()
	n, dir := new(guarded), t.TempDir()
	if held != nil {
		if err := clustersecret.Write(dir, *held); err != nil {
			t.Fatal(err)
		}
	}
	cluster := func() string { return "c" }
	keys, err := clustersecret.Open(clustersecret.Options{Dir: dir, Passwords: func() []string { return strings.Fields(password) }, Cluster: cluster, Raised: n.level.Load})
	if err != nil {
		t.Fatal(err)
	}
	n.Transport, err = listenInMemory(Options{Addr: "127.0.0.1:0", Node: "n", Cluster: cluster, Guard: keys,
		Logger: slog.New(slog.DiscardHandler),
		Handle: func(context.Context, uint8, []byte) ([]byte, error) { n.asked.Store(true); return nil, nil }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	return n
}

// force says hello and goes on as if it had been let in, whatever the answer is. It returns
// when the connection has been closed.
func force(t *testing.T, to *Transport, h hello, m method, payload []byte) {
	t.Helper()
	nc, err := nettest.Memory.Dial(t.Context(), to.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	nc.SetDeadline(time.Now().Add(time.Minute))
	message := appendFrame(h.append(nil), frame{method: m, group: 1, id: 1}, func(dst []byte) []byte { return append(dst, payload...) })
	nc.Write(append(message, message[len(h.append(nil)):]...))
	if _, err := io.Copy(io.Discard, nc); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("%+v, message %d: the connection stays open", h, m)
	}
}

// answered waits until calls succeed: on a busy machine a dial may take too long, and one
// that proves a password for the first time.
func answered(t *testing.T, call func() error) {
	t.Helper()
	err := call()
	for deadline := time.Now().Add(time.Minute); err != nil && time.Now().Before(deadline); err = call() {
		time.Sleep(redial)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestNoAnswerWithoutTheSecret(t *testing.T) { synctest.Test(t, testNoAnswerWithoutTheSecret) }

func testNoAnswerWithoutTheSecret(t *testing.T) {
	held := &clustersecret.Held{Cluster: "c", Secret: clustersecret.New(), Required: true}
	for name, stranger := range map[string]*Transport{
		"without password":     newGuarded(t, "", nil).Transport,
		"with another one":     newGuarded(t, "q", nil).Transport,
		"with another secret":  newGuarded(t, "p", &clustersecret.Held{Cluster: "c", Secret: clustersecret.New(), Required: true}).Transport,
		"of a version before":  listen(t, "c", nil),
		"of no cluster at all": listen(t, "", nil),
	} {
		node := newGuarded(t, "p", held)
		if _, err := stranger.Call(t.Context(), node.Addr(), 1, nil); err == nil {
			t.Errorf("%s: a call is answered", name)
		}
		if node.asked.Load() {
			t.Errorf("%s: something of it came through", name)
		}
		// A dialer also rejects a stranger that has taken over a peer's address.
		if _, err := node.Call(t.Context(), stranger.Addr(), 1, nil); err == nil {
			t.Errorf("%s: it is told something", name)
		}
	}
	node := newGuarded(t, "p", held)
	serve(node.Group(1, "b.1"), func(rpc raft.RPC) {
		node.asked.Store(true)
		rpc.Respond(nil, errors.New("no"))
	})
	vote := encodeVote(nil, "b.1", &raft.RequestVoteRequest{RPCHeader: header})
	entries := encodeAppend(nil, "b.1", &raft.AppendEntriesRequest{RPCHeader: header})
	for m, payload := range map[method][]byte{methodCall: nil, methodVote: vote, methodPreVote: vote, methodAppend: entries, methodBeats: entries, methodSnapshot: entries, methodProof: nil} {
		for _, h := range []hello{{cluster: "c", node: "x"}, {node: "x", proves: true}, {node: "x", control: true}} {
			force(t, node.Transport, h, m, payload)
		}
	}
	if node.asked.Load() {
		t.Error("an unauthenticated peer gets an answer")
	}
	friend := newGuarded(t, "", held)
	answered(t, func() error {
		_, err := friend.Call(t.Context(), node.Addr(), 1, nil)
		return err
	})
}

// Connections that were made before the secret was required do not outlive that.
func TestOldConnectionsHaveToProveTheSecret(t *testing.T) {
	synctest.Test(t, testOldConnectionsHaveToProveTheSecret)
}

func testOldConnectionsHaveToProveTheSecret(t *testing.T) {
	held := &clustersecret.Held{Cluster: "c", Secret: clustersecret.New()}
	node, stranger, friend := newGuarded(t, "p", held), newGuarded(t, "q", nil), newGuarded(t, "p", nil)
	call := func(from, to *guarded) error {
		_, err := from.Call(t.Context(), to.Addr(), 1, nil)
		return err
	}
	for _, from := range []*guarded{stranger, friend} {
		answered(t, func() error { return errors.Join(call(from, node), call(node, from)) })
	}
	for _, n := range []*guarded{node, stranger, friend} {
		n.level.Store(true)
	}
	if call(stranger, node) == nil || call(node, stranger) == nil {
		t.Error("a stranger is still spoken to")
	}
	answered(t, func() error { return errors.Join(call(friend, node), call(node, friend)) }) // it has taken the secret meanwhile
}

// Renewing the secret ends the connections that were authenticated with the old one.
func TestRenewedSecretEndsConnections(t *testing.T) {
	synctest.Test(t, testRenewedSecretEndsConnections)
}

func testRenewedSecretEndsConnections(t *testing.T) {
	held := &clustersecret.Held{Cluster: "c", Secret: clustersecret.New(), Required: true}
	a, b := newGuarded(t, "", held), newGuarded(t, "", held)
	call := func() error {
		_, err := a.Call(t.Context(), b.Addr(), 1, nil)
		return err
	}
	answered(t, call)
	keys, next := b.opts.Guard.(*clustersecret.Keys), clustersecret.New()
	if err := errors.Join(keys.SetNext(keys.Fingerprint(), next), keys.Use(clustersecret.FingerprintOf(next))); err != nil {
		t.Fatal(err)
	}
	keys.NewEra()
	b.asked.Store(false)
	for range 2 {
		if err := call(); err == nil {
			t.Error("the old secret is enough")
		}
	}
	if b.asked.Load() {
		t.Error("a call came through")
	}
}
