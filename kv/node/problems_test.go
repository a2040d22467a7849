package node

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/tests/cluster"
)

func TestNodeReportsAllItsProblems(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		const limit = 1 << 20
		c := startCluster(t, 1, 1, 1, func(config *Config) { config.MaxMemory = limit })
		n := c.all["n1"]
		for i := 0; !n.OverMemory() && i < 1000; i++ {
			n.Do(t.Context(), []byte("SET"), fmt.Append(nil, i), []byte(strings.Repeat("v", 10_000)))
		}
		c.fault("full n1")
		cluster.Eventually(t, "both problems", func() error {
			status := n.Status(t.Context()).Nodes[0]
			p := status.Problems
			if len(p) != 2 || p[0].Kind != wire.ProblemDiskFull || p[1].Kind != wire.ProblemMemoryFull || p[1].Limit != limit ||
				p[0].MissingBytes <= 0 || p[1].MissingBytes <= 0 || status.Problem != p[0].Text || !reflect.DeepEqual(n.Past(0).Problems, p) {
				return fmt.Errorf("%q, %+v", status.Problem, p)
			}
			return nil
		})
	})
}

func TestEventsHaveTheirSubjects(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 2, 1)
		c.order("POST", "/v1/migrations", `{"slots":[[1,1],[3,3],[5,5],[7,7],[9,10]],"to":2}`)
		c.migrationsEnd("n1")
		slots := []shard.Range{{1, 1}, {3, 3}, {5, 5}, {7, 7}, {9, 10}} // the text abbreviates so many ranges
		cluster.Eventually(t, "the events", func() error {
			events, _ := c.all["n2"].Events(wire.EventPosition{})
			var got []string
			for _, e := range events {
				if m := e.Migration; m != nil && e.Epoch > 0 && m.From == 1 && m.To == 2 && m.SlotCount == 6 && reflect.DeepEqual(m.Slots, slots) {
					got = append(got, string(e.Kind))
				}
				if e.Joins {
					got = append(got, "joins")
				}
			}
			if strings.Join(got, " ") != "joins joins joins start-migration finish-migration" {
				return fmt.Errorf("%q", got)
			}
			return nil
		})
	})
}
