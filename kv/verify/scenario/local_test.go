package scenario

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
)

func TestDeletingANodeDoesNotHideItsPanic(t *testing.T) {
	nodes, err := localcluster.Open(t.TempDir(), "raftkv")
	if err != nil {
		t.Fatal(err)
	}
	if err := nodes.Create(localcluster.Spec{Nodes: 3, RedisPort: 7001, HTTPPort: 8001, PeerPort: 9001}); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(nodes.Dir(), "n1")
	console := filepath.Join(dir, "console.log")
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(console, []byte("panic: a bug\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	l := Local{&operate.Target{Local: nodes}}
	for _, remove := range []func(string) error{l.Wipe, l.Forget} {
		if err := remove("n1"); err == nil || !strings.Contains(err.Error(), "n1 exited: panic: a bug") {
			t.Fatalf("deleting a node that has panicked: %v", err)
		}
	}
	if err := l.Wipe("n2"); err != nil {
		t.Error(err)
	}
}
