package node

import (
	"io"
	"strings"
	"testing"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/nettest"
	"raftkv/tests/cluster"
)

// forwardPort takes connections at one address and hands them on to another, as a mapped port does.
func forwardPort(t *testing.T, from, to string) {
	t.Helper()
	l, err := nettest.Memory.Listen(from)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer in.Close()
				out, err := nettest.Memory.Dial(t.Context(), to)
				if err != nil {
					return
				}
				defer out.Close()
				go func() {
					io.Copy(out, in) // either end may go
					out.Close()
				}()
				io.Copy(in, out)
			}()
		}
	}()
}

// TestNodesBehindMappedPorts has two nodes that reach each other by announced addresses alone.
func TestNodesBehindMappedPorts(t *testing.T) { inVirtualTime(t, testNodesBehindMappedPorts) }

func testNodesBehindMappedPorts(t *testing.T) {
	c := newNodes(t)
	c.edit = func(config *Config) {
		for kind, p := range config.ports(nil) {
			*p.announced = c.addr(kind, 3+int(config.ID[1]-'0')) // n1 at 4 and n2 at 5
			forwardPort(t, *p.announced, *p.addr)
		}
		for i := range config.Join {
			config.Join[i] = c.addr(2, 4)
		}
	}
	dir := t.TempDir()
	first := c.open(1, t.TempDir())
	second := c.open(2, dir)
	cluster.Eventually(t, "both nodes in the map", func() error {
		if !second.member.IsMember() {
			return calls.ErrStarting
		}
		return nil
	})
	if n := second.cluster.Map().Node("n1"); n.Redis != c.addr(0, 4) || n.HTTP != c.addr(1, 4) || n.Peer != c.addr(2, 4) {
		t.Errorf("n1 is said to be at %+v", n)
	}
	c.stop(second)
	config, _, err := settle(Config{Dir: dir})
	if err != nil || config.Redis != c.addr(0, 5) || config.listenAt(config.Redis) != c.addr(0, 2) {
		t.Errorf("started again it announces %s and listens at %s; %v", config.Redis, config.listenAt(config.Redis), err)
	}
	config, _, err = settle(Config{Dir: dir, Redis: c.addr(0, 6)})
	if err != nil || config.Redis != c.addr(0, 6) || config.listenAt(config.Redis) != c.addr(0, 6) {
		t.Errorf("at another address it announces %s and listens at %s; %v", config.Redis, config.listenAt(config.Redis), err)
	}
	if first.Failure() != nil {
		t.Error(first.Failure())
	}
}

// TestAnnouncedAddressesDiffer refuses one address for two ports.
func TestAnnouncedAddressesDiffer(t *testing.T) {
	c := Config{Dir: t.TempDir(), AnnounceRedis: "127.0.0.1:9001"}
	if err := c.fill(); err == nil || !strings.Contains(err.Error(), "--peer") {
		t.Errorf("one address for --redis and --peer: %v", err)
	}
}
