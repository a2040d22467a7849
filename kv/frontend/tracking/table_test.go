package tracking_test

import (
	"fmt"
	"testing"

	"raftkv/kv/frontend/tracking"
)

// counter counts what it is told.
type counter struct{ changed, forgot int }

func (c *counter) Changed(keys ...string) { c.changed += len(keys) }
func (c *counter) Forget()                { c.forgot++ }

// A table that is to have far fewer keys gets there in steps: writes wait for each.
func TestFewerKeys(t *testing.T) {
	const keys = 10_000
	table, c := tracking.New(), new(counter)
	r := table.Begin(c, tracking.Options{})
	for i := range keys {
		r.WillRead([][]byte{fmt.Appendf(nil, "%d", i)})
	}
	table.MaxKeys.Store(10)
	for steps := 0; ; steps++ {
		before := c.changed
		r.WillRead([][]byte{[]byte("0")})
		if n := c.changed - before; n > 200 {
			t.Fatalf("a command took %d keys out", n)
		}
		if now, _ := table.Size(); now <= 10 {
			break
		}
		if steps > keys {
			t.Fatal("the table stays as large as it was")
		}
	}
}
