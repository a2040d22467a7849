//go:build long

package clients

import (
	"fmt"
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// An address has one role, whichever node is asked by whichever command, and masters together
// have each key once.
func TestOneRoleAnAddress(t *testing.T) {
	for _, x := range []struct {
		what            string
		groups          int
		flags           []string
		masters, others int
	}{
		{"each node leads", 3, nil, 3, 0},
		{"one node leads", 1, nil, 1, 2},
		{"replicas are advertised", 3, []string{"--advertise-replicas"}, 3, 3},
		{"replicas of one leader are advertised", 1, []string{"--advertise-replicas"}, 3, 3},
	} {
		t.Run(x.what, func(t *testing.T) {
			t.Parallel()
			c := cluster.Start(t, cluster.Options{Groups: x.groups, Flags: append(x.flags, cluster.Steady)})
			order(t, c, "balance off")
			keys := fill(t, c, 200)
			whileLeadersStay(t, c, x.groups == 3, func(t testing.TB) {
				cluster.Eventually(t, "all nodes being known", func() error {
					for _, addr := range c.RedisAddrs() {
						if n := strings.Count(string(ask(t, addr, "CLUSTER", "NODES").Str), "\n"); n != x.masters+x.others {
							return fmt.Errorf("%s knows %d", addr, n)
						}
					}
					return nil
				})
				all := make(roles)
				for _, addr := range c.RedisAddrs() {
					if n := all.see(t, addr); n != 16384 {
						t.Errorf("%s shows %d slots", addr, n)
					}
				}
				count := make(map[string]int)
				size := int64(0)
				for addr, role := range all {
					all.see(t, addr)
					count[role]++
					if role == "master" {
						size += ask(t, addr, "DBSIZE").Int
					} else {
						checkReplica(t, addr)
					}
				}
				if count["master"] != x.masters || count["replica"] != x.others {
					t.Errorf("the roles are %v", all)
				}
				if size != int64(len(keys)) {
					t.Errorf("the masters have %d keys of %d", size, len(keys))
				}
			})
		})
	}
}
