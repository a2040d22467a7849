package cluster

import (
	"os"
	"sync"
	"testing"
)

// shared is the cluster of all tests of a package that break nothing.
var shared struct {
	sync.Mutex
	*Cluster
	dir string
}

// Shared returns a running cluster of three Steady nodes and one group. Tests that break nothing take it
// instead of starting one each. It has no keys, and is stopped by Main.
func Shared(t testing.TB) *Cluster {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.Cluster == nil {
		dir, err := os.MkdirTemp(guardedDir, "shared-") //nolint:usetesting // it outlives the test
		if err != nil {
			t.Fatal(err)
		}
		shared.dir = dir
		shared.Cluster = create(t, dir, Options{Flags: []string{Steady}})
		shared.StartAll()
	}
	c := *shared.Cluster
	c.t = t
	t.Cleanup(func() {
		if t.Failed() {
			c.logTails()
		}
	})
	client := c.Client()
	defer client.Close()
	if _, err := client.Must("FLUSHALL"); err != nil {
		t.Fatal(err)
	}
	return &c
}

func stopShared() {
	if shared.Cluster != nil {
		shared.end()
	}
	if shared.dir != "" {
		os.RemoveAll(shared.dir)
	}
}
