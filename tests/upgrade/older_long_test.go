//go:build long

package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftkv/kv/platform/release"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// A cluster of an older release is upgraded by stopping all nodes. Afterwards one node starts with the old program again.
func TestOlderPeersAreRefused(t *testing.T) {
	u := begin(t, build(t, olderRelease, lastLevel), 3, groups)
	u.fill()
	u.wantAdvice()

	if err := u.now.Kill("n1"); err != nil {
		t.Fatal(err)
	}
	select {
	case <-start(t, u.now, "n1").Done():
	case <-time.After(cluster.Patience):
		t.Fatal("the new program runs beside nodes of an older release")
	}
	if log := u.logOf("n1"); !strings.Contains(log, release.OlderPeerAdvice) {
		t.Errorf("the log of the node that has not started has no advice:\n%s", log)
	}

	cluster.Must(t, "down", "--data", u.dir)
	cluster.Must(t, "up", "--detach", "--data", u.dir)
	u.verify()

	if err := u.now.Kill("n3"); err != nil {
		t.Fatal(err)
	}
	start(t, u.before, "n3")
	cluster.Eventually(t, "n3 is refused", func() error {
		for _, n := range u.nodes[:2] {
			status, err := cluster.StatusOf(n.HTTP)
			if old := status.Node("n3"); old == nil || old.State == wire.NodeUp || !strings.Contains(old.Problem, release.OlderPeerAdvice) {
				return fmt.Errorf("%s says %+v, %v", n.ID, old, err)
			}
		}
		return nil
	})
	u.wantAdvice()
	u.fill()
	if log := u.logOf("n1"); !strings.Contains(log, "a node of an older release is refused") {
		t.Errorf("the log of a running node does not name the refusal:\n%s", log)
	}

	replace(t, u.now, "n3")
	u.do("leader", "move", "--group", fmt.Sprint(u.owner()), "--to", "n3")
	u.do("upgrade", "--finish")
	u.verify()
}

// wantAdvice checks what `raftkv upgrade` says about a cluster in which n3 runs the older release.
func (u *upgraded) wantAdvice() {
	u.t.Helper()
	out := cluster.Must(u.t, "upgrade", "--addr", u.nodes[0].HTTP)
	if !strings.Contains(out, "n3    1.4.0") || !strings.Contains(out, release.OlderPeerAdvice) {
		u.t.Errorf("raftkv upgrade says:\n%s", out)
	}
}

func (u *upgraded) logOf(id string) string {
	u.t.Helper()
	n, err := u.now.Node(id)
	if err != nil {
		u.t.Fatal(err)
	}
	log, err := os.ReadFile(filepath.Join(n.Dir, "log", "node.jsonl"))
	if err != nil {
		u.t.Fatal(err)
	}
	return string(log)
}
