package node

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/nettest"
	"raftkv/kv/security/certs"
	"raftkv/kv/security/clustersecret"
	"raftkv/tests/cluster"
)

// twins is a cluster of three nodes, and a copy of the folder of n3.
type twins struct {
	*nodes
	original, copied string
}

func newTwins(t *testing.T, edit func(*Config)) twins {
	c := twins{newNodes(t), t.TempDir(), filepath.Join(t.TempDir(), "copy")}
	c.edit = edit
	n1 := c.open(1, t.TempDir())
	c.open(2, t.TempDir())
	c.open(3, c.original)
	c.voters("n1", "n2", "n3")
	c.do(n1, "SET", "a", "1")
	c.stop(c.all["n3"])
	if err := os.CopyFS(c.copied, os.DirFS(c.original)); err != nil {
		t.Fatal(err)
	}
	return c
}

// at configures n3 with a folder, and the addresses of node i.
func (c twins) at(i int, dir string) Config {
	config := c.config(3, dir)
	config.Redis, config.HTTP, config.Peer = c.addr(0, i), c.addr(1, i), c.addr(2, i)
	return config
}

// run starts n3, and waits until the cluster has recorded its address.
func (c twins) run(config Config) {
	c.t.Helper()
	n, err := Open(config)
	if err != nil {
		c.t.Fatal(err)
	}
	c.all["n3"] = n
	cluster.Eventually(c.t, "n3 ready", func() error { return n.Ready(c.t.Context()) })
	cluster.Eventually(c.t, "n3 in the map", c.recorded)
}

func (c twins) recorded() error {
	if got, want := c.all["n1"].cluster.PeerOf("n3"), c.all["n3"].config.Peer; got != want {
		return fmt.Errorf("the map has n3 at %s, want %s", got, want)
	}
	return nil
}

func (c twins) wantRefusal(err error) {
	c.t.Helper()
	running := c.all["n3"]
	if err == nil || !strings.Contains(err.Error(), "n3 at "+running.config.Peer) || !strings.Contains(err.Error(), "raftkv backup") {
		c.t.Errorf("the twin ends with: %v", err)
	}
	if err := c.recorded(); err != nil || running.Failure() != nil {
		c.t.Errorf("%v; the running node's failure: %v", err, running.Failure())
	}
}

// refusalOf returns why a node stops that gets as far as asking the cluster.
func (c twins) refusalOf(config Config) error {
	c.t.Helper()
	n, err := Open(config)
	if err != nil {
		c.t.Fatal(err)
	}
	defer n.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
	defer cancel()
	return n.Wait(ctx)
}

// wantLastingRefusal starts a refused folder again while n3 restarts.
func (c twins) wantLastingRefusal(refused Config) {
	c.t.Helper()
	running := c.all["n3"]
	c.stop(running)
	n, err := Open(refused)
	if err == nil {
		n.Close()
		c.t.Fatal("the refused folder starts once its twin has stopped")
	}
	if Check(refused) == nil {
		c.t.Error("the check accepts the refused folder")
	}
	c.run(running.config)
	c.wantRefusal(err)
}

func withTLS(t *testing.T) func(*Config) {
	authority, _, err := certs.OpenAuthority(t.TempDir(), false)
	if err != nil {
		t.Fatal(err)
	}
	files, err := authority.Node([]string{"127.0.0.1", "127.0.0.2"}, false)
	if err != nil {
		t.Fatal(err)
	}
	return func(config *Config) { config.TLS = files }
}

func TestCopyOfARunningNodeDoesNotStart(t *testing.T) {
	for _, name := range []string{"new address", "TLS", "same announced address"} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				var edit func(*Config)
				if name == "TLS" {
					edit = withTLS(t)
				}
				c := newTwins(t, edit)
				c.run(c.at(3, c.original))
				config := c.at(4, c.copied)
				if name == "same announced address" {
					config.AnnouncePeer = c.addr(2, 3)
				}
				n, err := Open(config)
				if err == nil {
					defer n.Close()
				}
				c.wantRefusal(err)
				c.wantLastingRefusal(config)
			})
		})
	}
}

// The node has moved since the copy was made, so only the cluster knows where it runs.
func TestClusterRefusesACopy(t *testing.T) {
	for _, controller := range []string{"n1", "n3"} {
		t.Run(controller+" leads", func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := newTwins(t, nil)
				c.run(c.at(4, c.original))
				c.lead(controller, 0)
				second := filepath.Join(t.TempDir(), "second")
				if err := os.CopyFS(second, os.DirFS(c.copied)); err != nil {
					t.Fatal(err)
				}
				for _, config := range []Config{c.at(3, c.copied), c.at(5, second)} {
					c.wantRefusal(c.refusalOf(config))
					c.wantLastingRefusal(config)
				}
			})
		})
	}
}

// gossipMoves tells n1 that n3 has the address of node i, and reports whether n1 accepts that.
func (c twins) gossipMoves(i int) bool {
	gossip := []map[string]any{{"node": "n3", "peer": c.addr(2, i), "since": time.Now().UnixMilli()}}
	var known json.RawMessage
	if err := c.all["n2"].cluster.CallJSON(c.t.Context(), c.addr(2, 1), calls.Addresses, gossip, &known); err != nil {
		c.t.Error(err)
	}
	return strings.Contains(string(known), c.addr(2, i))
}

func TestGossipDoesNotMoveARunningNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newTwins(t, nil)
		c.run(c.at(3, c.original))
		if c.gossipMoves(4) {
			t.Error("n1 accepts a new address of n3, which answers at its old one")
		}
		c.stop(c.all["n3"])
		if !c.gossipMoves(4) {
			t.Error("n1 refuses a new address of n3, which has stopped")
		}
	})
}

// Two copies start while the original is silent. Each finds the old address free, but only one may get the node's place.
// Their probes share a connection attempt and fail at the same instant, so either may be that one.
func TestGossipAcceptsOneOfTwoConcurrentMoves(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newTwins(t, nil)
		silent, err := nettest.Memory.Listen(c.addr(2, 3))
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		first := make(chan bool)
		go func() { first <- c.gossipMoves(4) }()
		time.Sleep(calls.HelloTimeout / 2)
		if second, first := c.gossipMoves(5), <-first; first == second {
			t.Errorf("n1 accepts the first move: %v, the second: %v", first, second)
		}
	})
}

// The old machine may start the node again, with an empty folder or for another cluster.
func TestNodeMovesIfAnotherWithItsNameHasItsOldAddress(t *testing.T) {
	for _, name := range []string{"without a cluster", "of another cluster"} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := newTwins(t, nil)
				config := c.at(3, t.TempDir())
				config.Join = []string{c.addr(2, 5)}
				if name == "of another cluster" {
					config.Bootstrap, config.Join = true, nil
				} else if err := clustersecret.Write(config.Dir, *c.all["n1"].keys.Held()); err != nil { // as from a join token
					t.Fatal(err)
				}
				other, err := Open(config)
				if err != nil {
					t.Fatal(err)
				}
				defer other.Close()
				if !c.gossipMoves(4) {
					t.Fatal("n1 ignores the gossiped address")
				}
				c.run(c.at(4, c.original))
			})
		})
	}
}

func TestNodeMovesIfItsOldAddressReachesItself(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newTwins(t, withTLS(t))
		config := c.at(3, c.copied)
		config.Listen, config.Insecure = "0.0.0.0", true
		config.Peer = strings.Replace(config.Peer, "127.0.0.1", "127.0.0.2", 1)
		c.run(config)
	})
}

// No leader can record the moves, so the nodes learn the addresses by gossip.
func TestAllNodesMoveFromSilentAddresses(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newTwins(t, nil)
		dirs := []string{c.all["n1"].config.Dir, c.all["n2"].config.Dir, c.copied}
		c.stop(c.all["n1"])
		c.stop(c.all["n2"])
		for i := 1; i <= 3; i++ {
			silent, err := nettest.Memory.Listen(c.addr(2, i))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { silent.Close() })
		}
		for i, dir := range dirs {
			c.edit = func(config *Config) {
				config.Redis, config.HTTP, config.Peer = c.addr(0, i+4), c.addr(1, i+4), c.addr(2, i+4)
				config.Bootstrap, config.Join = false, []string{c.addr(2, 4)}
			}
			c.start(i+1, dir)
		}
		cluster.Eventually(t, "n3 in the map", c.recorded)
		if got := c.do(c.all["n3"], "GET", "a"); got != "1" {
			t.Errorf("a is %q", got)
		}
	})
}
