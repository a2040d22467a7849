//go:build long

package faults

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
)

// A failed or hung fsync ends its node, with a clear message, and another one
// leads: what was not written is never acknowledged.
func TestDiskFailsOrHangs(t *testing.T) {
	for _, store := range stores {
		for _, fault := range []string{"fail", "hang"} {
			t.Run(store+" "+fault, func(t *testing.T) {
				bad := disks{t, t.TempDir()}
				bad.set()
				c := cluster.New(t, cluster.Options{Flags: []string{"--log-store=" + store}})
				// The first node gets the disk, and the lead. The timeout is above what a busy machine's
				// disk takes.
				if err := c.SetFlagsOf("n1", []string{"--min-free=1mb", "--log-store=" + store, bad.flag(), "--hang-timeout=3s"}); err != nil {
					t.Fatal(err)
				}
				c.StartAll()
				l := startLoad(c, 4)
				l.more(t, 100)
				c.Eventually("n1 to lead", func() error {
					if out, err := cluster.Run(t, "leader", "move", "--group", "1", "--to", "n1", "--data", c.Dir()); err != nil {
						return fmt.Errorf("%w: %s", err, out)
					}
					return nil
				})
				bad.set(fault + " append")
				c.Eventually("the node's end", func() error {
					if n := c.At("n1"); n.State() != localcluster.Dead {
						return errors.New("it runs")
					}
					return nil
				})
				n1 := c.At("n1")
				want := map[string]string{"fail": "input/output error", "hang": "has not answered"}[fault]
				if said := n1.Complaint(); !strings.Contains(said, want) {
					t.Errorf("it said %q, want %q", said, want)
				}
				l.more(t, 100) // another node leads
				bad.set()
				c.StartAll()
				l.more(t, 100)
				checkAll(t, c, l.finish())
			})
		}
	}
}
