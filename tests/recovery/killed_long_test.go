//go:build long

package recovery

import (
	"math/rand/v2"
	"path/filepath"
	"testing"

	"raftkv/tests/cluster"
)

// moments of a recovery are when there is such a file: before it begins, while it writes, once it
// is decided, and while the old files are replaced.
var moments = []string{
	"node.json", "recovery-*.tmp", "recovery-*.tmp/groups/*", "recovery-*.tmp/secret.json", "recovery-*[0-9]",
	"before-recovery-*", "before-recovery-*/groups", "before-recovery-*/node.json",
}

// TestKilledWhileItRecovers kills recoveries at random moments, again and again in the same
// folder. It has the old cluster or the new one, with all keys, and in the end it serves.
func TestKilledWhileItRecovers(t *testing.T) {
	for range 2 {
		dir := filepath.Join(sample(t), "n3")
		old, keys := look(t, dir)
		for attempt := 0; ; attempt++ {
			moment := moments[rand.IntN(len(moments))]
			c := cluster.StartCommand(t, "recover", "--data", dir, "--yes", "--force")
			c.PollUntil(t, 0, func() bool {
				found, err := filepath.Glob(filepath.Join(dir, moment))
				return err == nil && len(found) > 0
			})
			c.Kill()
			_, _ = c.Wait()
			now, left := look(t, dir)
			if left != keys {
				t.Fatalf("killed at %s: %d keys, had %d", moment, left, keys)
			}
			if want := map[bool]int{true: 3, false: 1}[now.Cluster == old.Cluster]; len(now.Nodes) != want {
				t.Fatalf("killed at %s: cluster %s of nodes %v, was %s", moment, now.Cluster, now.Nodes, old.Cluster)
			}
			if now.Cluster != old.Cluster && attempt >= 8 {
				break
			}
			old = now
			if len(now.Nodes) == 1 {
				dir = filepath.Join(sample(t), "n3")
				old, _ = look(t, dir)
			}
		}
		redis, _ := serve(t, dir)
		client := cluster.ClientOf(redis)
		wantData(t, client)
		client.Close()
	}
}
