//go:build long

package clients

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftkv/tests/cluster"
)

func TestBroadcastWithoutALocalCopyWarns(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 2, Copies: 1, Standalone: true})
	with, without := c.At("n1"), c.At("n2")
	if c.Leader() == "n2" {
		with, without = without, with
	}
	track := func(addr string) {
		conn := cluster.MustDial(t, addr)
		t.Cleanup(func() { conn.Close() })
		if reply, err := conn.Do("CLIENT", "TRACKING", "ON", "BCAST"); err != nil || reply.Err() != nil {
			t.Fatal(reply, err)
		}
	}
	warnings := func(dir string) int {
		log, err := os.ReadFile(filepath.Join(dir, "log/node.jsonl"))
		if err != nil {
			t.Fatal(err)
		}
		return strings.Count(string(log), "BCAST")
	}
	wantWarnings := func(want int) {
		t.Helper()
		time.Sleep(2500 * time.Millisecond) // nodes check once a second
		if a, b := warnings(with.Dir), warnings(without.Dir); a != 0 || b != want {
			t.Errorf("%d warnings with a copy and %d without, want 0 and %d", a, b, want)
		}
	}
	track(with.Standalone)
	track(without.Redis) // a cluster client listens at every node
	wantWarnings(0)
	track(without.Standalone)
	c.Eventually("the warning", func() error {
		if warnings(without.Dir) == 0 {
			return errors.New("the log has none")
		}
		return nil
	})
	wantWarnings(1)
}
