package client

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
)

func (n *fakeNode) standaloneInfo() string {
	n.fake.mu.Lock()
	defer n.fake.mu.Unlock()
	if n.clusterID == "" {
		return ""
	}
	var addrs []string
	for _, other := range n.fake.nodes {
		addrs = append(addrs, other.addr)
	}
	return kv.ClusterField + ":" + n.clusterID + "\r\nstandalone_addrs:" + strings.Join(addrs, ",") + "\r\n"
}

// n0 and n1 are given, n2 is a fallback, and another server has the address of n3.
func TestFallbacksServeOnlyAfterTheGivenPorts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4)
		var minority atomic.Bool
		f.mu.Lock()
		f.hidden = true
		for i, id := range []string{"c", "c", "c", "another"} {
			f.nodes[i].clusterID = id
		}
		f.onCommand = func(n *fakeNode, _ []string) action {
			given := n == f.nodes[0] || n == f.nodes[1]
			if n == f.nodes[3] || !given && !minority.Load() {
				t.Errorf("%s gets a command", n.name)
			}
			if given && minority.Load() {
				return down
			}
			return serve
		}
		f.mu.Unlock()
		for i := range 20 {
			minority.Store(i%2 == 1)
			c := f.client(Options{}, 0, 1)
			time.Sleep(time.Second)
			if _, err := c.Do(t.Context(), "SET", "k", "v"); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestOnlyFailuresLeadToFallbacks(t *testing.T) {
	for _, test := range []struct {
		trouble action // of the first 40 attempts at the given nodes
		leaves  bool
	}{{busy, false}, {doubtBefore, false}, {hang, true}} {
		synctest.Test(t, func(t *testing.T) {
			f, attempts := newFake(t, 6), 0
			var left atomic.Bool
			f.mu.Lock()
			f.hidden = true
			for _, n := range f.nodes {
				n.clusterID = "c"
			}
			f.onCommand = func(n *fakeNode, _ []string) action {
				attempts++
				if n != f.nodes[0] && n != f.nodes[1] {
					left.Store(true)
				} else if attempts <= 40 {
					return test.trouble
				}
				return serve
			}
			f.mu.Unlock()
			c := f.client(Options{AttemptTimeout: 2 * suspicion}, 0, 1)
			time.Sleep(time.Second)
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			if _, err := c.Do(ctx, "SET", "k", "v"); err != nil || left.Load() != test.leaves {
				t.Errorf("%+v: a fallback was used: %v, error: %v", test, left.Load(), err)
			}
		})
	}
}
