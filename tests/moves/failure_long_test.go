//go:build long

package moves

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"

	"raftkv/shard/migrate"
	"raftkv/tests/cluster"
)

// Whoever dies while a migration is being repaired or undone: it ends all the same.
func TestFailedMigrationSurvivesKills(t *testing.T) {
	victims := append(victims, both)
	c := still(t)
	l := newLoad(t, c)
	from, to := uint32(1), uint32(2)
	for _, failure := range failures {
		c.KillAll()
		if err := c.AddFlags([]string{fmt.Sprintf("--failpoint=%s,%s", failure.hold, failure.step)}); err != nil {
			t.Fatal(err)
		}
		c.StartAll()
		for _, victim := range victims {
			name := fmt.Sprintf("held at %s, %s dies before %s", failure.hold, victim, failure.step)
			ok := t.Run(name, func(t *testing.T) {
				spread(c, from, to)
				arm(c)
				var epoch uint64
				cluster.Eventually(t, "a migration", func() (err error) {
					epoch, err = move(c, to)
					return err
				})
				awaitStep(t, c, failure.hold)
				if failure.cancel {
					cluster.Eventually(t, "the cancellation", func() error {
						return askAny(c, http.MethodDelete, fmt.Sprint("/v1/migrations/", epoch), "", nil)
					})
				} else {
					outlast(t, c, from, failure.hold, freezeLimit)
				}
				allow(t, c, failure.hold)
				kill(t, c, victim, to, awaitStep(t, c, failure.step))
				release(t, c)
				c.StartAll()
				end := to
				if failure.cancel {
					end = from
				}
				cluster.Eventually(t, "the end of the migration", func() error {
					m, err := mapOf(c)
					if err != nil {
						return err
					}
					return settled(m, end)
				})
				l.goesOn(t)
				l.check(t, end)
			})
			if !ok {
				return
			}
			if !failure.cancel {
				from, to = to, from
			}
		}
	}
	l.end()
	t.Logf("%d increments", l.count())
}

// outlast waits until the driver of a group's migration has been held at a step for so long. On a
// busy machine another leader may begin to drive it meanwhile: then that one is waited for.
func outlast(t *testing.T, c *cluster.Cluster, from uint32, step migrate.Step, long time.Duration) {
	t.Helper()
	cluster.Eventually(t, fmt.Sprintf("a driver to be held at %s for %v", step, long), func() error {
		now, err := leaders(c)
		if err != nil {
			return err
		}
		at, err := os.ReadFile(reached(c, now[from]))
		if err != nil || string(at) != string(step) {
			return errors.Join(err, fmt.Errorf("%s, which drives, is at %q", now[from], at))
		}
		file, err := os.Stat(reached(c, now[from]))
		if err == nil && time.Since(file.ModTime()) < long {
			err = fmt.Errorf("%s has been there since %v", now[from], file.ModTime())
		}
		return err
	})
}
