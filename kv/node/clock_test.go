package node

import (
	"fmt"
	"regexp"
	"sync/atomic"
	"testing"
	"time"
)

// The clock of the only node is hours ahead for a moment, then for long: at its start.
func TestTimeAheadExpiresNothing(t *testing.T) { inVirtualTime(t, testTimeAheadExpiresNothing) }

func testTimeAheadExpiresNothing(t *testing.T) {
	c := newNodes(t)
	var ahead atomic.Int64
	c.edit = func(config *Config) {
		config.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	}
	dir := t.TempDir()
	n := c.open(1, dir)
	soon := func() string { return fmt.Sprint(time.Now().Add(time.Hour).Unix()) }
	c.do(n, "SET", "old", "1", "EXAT", soon())
	ahead.Store(int64(3 * time.Hour))
	c.do(n, "SET", "new", "1", "EX", "3600")
	ahead.Store(0)
	c.do(n, "SET", "late", "1", "EXAT", soon())
	for _, key := range []string{"old", "new", "late"} {
		if c.do(n, "GET", key) != "1" {
			t.Errorf("%s has expired: the clock was ahead for a moment", key)
		}
	}
	if says := n.Problem(); says != "" {
		t.Error(says)
	}

	c.stop(n)
	ahead.Store(int64(3 * time.Hour))
	n = c.open(1, dir)
	c.do(n, "SET", "any", "1")
	ahead.Store(0)
	c.do(n, "SET", "any", "2")
	if says := n.Status(t.Context()).Nodes[0].Problem; !regexp.MustCompile(`the time of group 1 is (3h0m0s|2h59m\d+s) ahead`).MatchString(says) {
		t.Errorf("the node says of its time: %q", says)
	}
}
