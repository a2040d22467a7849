//go:build long

package faults

import (
	"fmt"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// A follower that was down until the log it lacks was compacted away gets a
// snapshot, and then entries again.
func TestFollowerCatchesUpBySnapshot(t *testing.T) {
	for _, store := range stores {
		t.Run(store, func(t *testing.T) {
			c := cluster.Start(t, cluster.Options{Flags: []string{"--replay-budget=100ms", "--log-store=" + store}})
			client := c.Client()
			defer client.Close()
			if _, err := client.Must("SET", "first", "1"); err != nil {
				t.Fatal(err)
			}
			down := c.Followers()[0]
			before, err := replica(c, down)
			if err != nil {
				t.Fatal(err)
			}
			if err := c.Kill(down); err != nil {
				t.Fatal(err)
			}
			// More than the leader keeps behind a snapshot.
			value := strings.Repeat("x", 100<<10)
			for i := range 400 {
				if _, err := client.Must("SET", fmt.Sprintf("k:%d", i%100), value+fmt.Sprint(i)); err != nil {
					t.Fatal(err)
				}
			}
			leader := c.Leader(down)
			c.Eventually("a log that does not reach back", func() error {
				r, err := replica(c, leader)
				if err == nil && r.First <= before.Last+1 {
					client.Must("SET", "more", value)
					err = fmt.Errorf("the log begins at %d, the follower had %d", r.First, before.Last)
				}
				return err
			})
			c.StartAll()
			c.Eventually("a follower that has caught up", func() error {
				r, err := replica(c, down)
				if err != nil {
					return err
				}
				l, err := replica(c, leader)
				if err == nil && (r.Applied < l.Applied || r.Snapshot.Index == 0) {
					err = fmt.Errorf("applied %d of %d, snapshot at %d", r.Applied, l.Applied, r.Snapshot.Index)
				}
				return err
			})
			conn := cluster.MustDial(t, c.At(down).Redis)
			defer conn.Close()
			if _, err := conn.Do("READONLY"); err != nil {
				t.Fatal(err)
			}
			for key, want := range map[string]string{"first": "1", "k:99": value + "399", "k:0": value + "300"} {
				c.Eventually(key+" on the follower", func() error { // it asks the leader, who may change
					reply, err := conn.Do("GET", key)
					if err != nil || string(reply.Str) != want {
						err = fmt.Errorf("it has %d bytes, %.100s, %v", len(reply.Str), reply.Str, err)
					}
					return err
				})
			}
			// It restarts from its snapshot, and serves as leader.
			c.KillAll()
			c.StartAll()
			if reply, err := client.Must("GET", "k:99"); err != nil || string(reply.Str) != value+"399" {
				t.Errorf("after a restart: %d bytes, %v", len(reply.Str), err)
			}
		})
	}
}
