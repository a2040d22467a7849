package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// streams run until their context ends.
var streams = map[string]func(context.Context, *Client){
	"watch": func(ctx context.Context, c *Client) {
		for range c.Watch(ctx, "", WatchOptions{}) {
			continue
		}
	},
	"subscription": func(ctx context.Context, c *Client) {
		c.subscribe(ctx, "channel", "message")
		<-ctx.Done()
	},
}

func TestStreamsFollowReplacedNodes(t *testing.T) {
	for name, open := range streams {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t, 2)
			old, added := f.nodes[0], f.nodes[1]
			f.set(func() { f.nodes, f.streams = f.nodes[:1], true })
			var outages []error
			c := f.client(Options{OnOutage: func(err error) { f.set(func() { outages = append(outages, err) }) }})
			var running sync.WaitGroup
			defer running.Wait()
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			running.Go(func() { open(ctx, c) })
			time.Sleep(time.Minute)
			f.set(func() { f.nodes = append(f.nodes, added) })
			time.Sleep(2 * streamRefreshInterval)
			old.kill()
			time.Sleep(time.Minute)
			f.set(func() {
				if !slices.Contains(f.log, "n1 stream") || len(outages) > 0 {
					t.Errorf("the %s is not at the new node; outages: %v", name, outages)
				}
			})
			added.kill()
			time.Sleep(time.Minute)
			f.set(func() {
				if len(outages) != 1 || outages[0] == nil {
					t.Errorf("without any node, the %s reports %v", name, outages)
				}
			})
		})
	}
}

// A node that is cut off lists placeholders as leaders, and still serves a subscription.
func TestStreamsDoNotChangeTheRoutesOfSlots(t *testing.T) {
	for name, open := range streams {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t, 2)
			f.set(func() { f.streams = true })
			c := f.client(Options{})
			time.Sleep(time.Second)
			f.set(func() { f.owner = func(uint16) *fakeNode { return f.nodes[1] } })
			open(ended(t, 10*streamRefreshInterval), c)
			if got := c.routes.owner(0); got.addr != f.nodes[0].addr {
				t.Errorf("the %s has moved a slot to %s", name, got.addr)
			}
		})
	}
}

// A standalone port counts each CLUSTER command as an error in its metrics.
func TestStreamsCauseNoErrorsAtAStandalonePort(t *testing.T) {
	for name, open := range streams {
		synctest.Test(t, func(t *testing.T) {
			f := newFake(t, 1)
			f.set(func() { f.streams, f.hidden, f.nodes[0].clusterID = true, true, "right" })
			c := f.client(Options{})
			time.Sleep(time.Second)
			f.set(func() { f.refusals = 0 })
			open(ended(t, 10*streamRefreshInterval), c)
			f.set(func() {
				if f.refusals > 0 {
					t.Errorf("the %s has caused %d errors", name, f.refusals)
				}
			})
		})
	}
}

func TestLockReportsOnlyAHolderThatItHasSeen(t *testing.T) {
	const ttl, never = 4 * time.Second, time.Hour
	for outageAfter, locked := range map[time.Duration]bool{0: false, time.Second: false, never: true} {
		synctest.Test(t, func(t *testing.T) {
			f, outage := newFake(t, 1), time.Now().Add(outageAfter)
			f.set(func() {
				f.holder, f.streams = "another", true
				f.onCommand = func(*fakeNode, []string) action {
					if time.Now().Before(outage) {
						return serve
					}
					return down
				}
			})
			_, err := f.client(Options{}).Lock(ended(t, 3*ttl), "x", ttl)
			if errors.Is(err, ErrLocked) != locked || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("with an outage after %v: %v", outageAfter, err)
			}
		})
	}
}
