//go:build long

package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// A damaged follower says which file is damaged, serves nothing from it, and
// gets the data again from the leader.
func TestDamagedFollowerRecovers(t *testing.T) {
	for _, store := range stores {
		c := cluster.Start(t, cluster.Options{Flags: []string{"--log-store=" + store, "--replay-budget=1ms"}})
		client := c.Client()
		defer client.Close()
		big := strings.Repeat("x", 200<<10)
		for name, damage := range damages(store) {
			t.Run(store+" "+name, func(t *testing.T) {
				victim := c.Followers()[0]
				// A log that begins behind the first entry, so that it needs its snapshot.
				i := 0
				c.Eventually("a snapshot and a compacted log", func() error {
					i++
					client.Must("SET", "big", fmt.Sprint(big, i))
					r, err := replica(c, victim)
					if err == nil && (r.Snapshot.Index == 0 || r.First < 2) {
						err = fmt.Errorf("snapshot at %d, log from %d", r.Snapshot.Index, r.First)
					}
					return err
				})
				fillForDamage(t, c, client)
				caughtUp := func() {
					c.Eventually("a follower that has it all", func() error {
						r, err := replica(c, victim)
						l, err2 := replica(c, c.Leader())
						if err := errors.Join(err, err2); err != nil {
							return err
						}
						if r.Last < l.Last {
							return errors.New("it lags")
						}
						return nil
					})
				}
				caughtUp()
				// Damage in the very last append cannot be told from a torn write, and a
				// follower that lagged may have got all of the above in one.
				if _, err := client.Must("SET", "later", "1"); err != nil {
					t.Fatal(err)
				}
				caughtUp()
				if err := c.Kill(victim); err != nil {
					t.Fatal(err)
				}
				node := c.At(victim)
				named := damage(t, filepath.Join(node.Dir, "groups", "1"))
				// The lines about an earlier damage must not pass for this one.
				if err := os.Truncate(filepath.Join(node.Dir, "log", "node.jsonl"), 0); err != nil {
					t.Fatal(err)
				}
				c.StartAll()
				broken{c, t}.logged(victim, "damaged files", "set aside")
				broken{c, t}.logged(victim, named)
				if aside, _ := filepath.Glob(filepath.Join(node.Dir, "groups", "1.damaged-*")); len(aside) == 0 {
					t.Error("the damaged folder was not set aside")
				}
				c.Eventually("the follower's data", func() error {
					conn, err := cluster.Dial(node.Redis)
					if err != nil {
						return err
					}
					defer conn.Close()
					if _, err := conn.Do("READONLY"); err != nil {
						return err
					}
					for i := range 20 {
						reply, err := conn.Do("GET", fmt.Sprintf("k:%d", i))
						if want := fmt.Sprintf("marked-value-%d", i); err != nil || string(reply.Str) != want {
							return fmt.Errorf("k:%d is %q, %v", i, reply.Str, err)
						}
					}
					return nil
				})
			})
		}
	}
}
