//go:build long

package main

import (
	"sync"
	"testing"

	"raftkv/tests/cluster"
)

func TestPortsThatAnotherClusterHas(t *testing.T) {
	instrumentNodes(t)
	base := cluster.FreePorts(t, 30) // the others' are 10 and 20 behind
	ports := []string{"--nodes=1", "--redis-port=" + itoa(base), "--http-port=" + itoa(base+1), "--peer-port=" + itoa(base+2), "--min-free=1mb"}
	first, _ := newFolder(t, 1)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", first}, ports...)...)

	second, _ := newFolder(t, 1)
	up := append([]string{"up", "--detach", "--data", second}, ports...)
	want(t, exitFailure, []string{"the raftkv cluster in " + first + " uses ports " + itoa(base), "--ports auto", "raftkv down --data " + first}, up...)

	// Two that look for ports at the same time find different ones.
	third, _ := newFolder(t, 1)
	var both sync.WaitGroup
	for _, data := range []string{second, third} {
		both.Go(func() {
			if r := call(t, append([]string{"up", "--detach", "--data", data, "--ports=auto"}, ports...)...); r.code != 0 {
				t.Errorf("with any ports: %+v", r)
			}
		})
	}
	both.Wait()
	seen := make(map[string]string)
	for _, data := range []string{first, second, third} {
		addr := nodesOf(t, data)[0].Redis
		if other, twice := seen[addr]; twice {
			t.Errorf("%s and %s are both at %s", data, other, addr)
		}
		seen[addr] = data
		want(t, 0, []string{addr}, "status", "--all", "--data", data)
	}
	want(t, 0, nil, "down", "--data", second)
	want(t, 0, []string{nodesOf(t, second)[0].Redis}, "up", "--detach", "--data", second, "--ports=auto") // it keeps its own
}
