//go:build long

package clients

import (
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

func TestRedisBenchmark(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Flags: []string{cluster.Steady}})
	p := port(c.At(c.Leader()).Redis)
	for _, args := range [][]string{
		{"-t", "set,get,incr", "-n", "5000", "-c", "20", "-r", "1000"},
		{"-t", "set,get", "-n", "20000", "-c", "20", "-P", "16", "-d", "100"},
		{"-n", "2000", "-r", "100", "append", "key:__rand_int__", "x"},
	} {
		out := tool(t, "redis-benchmark", append([]string{"-p", p, "-q"}, args...)...)
		if strings.Contains(strings.ToLower(out), "error") || !perSecond.MatchString(out) {
			t.Errorf("redis-benchmark %v: %s", args, out)
		}
	}
}
