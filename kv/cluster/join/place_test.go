package join

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/cluster/view"
	"raftkv/kv/security/clustersecret"
	"raftkv/tests/cluster"
)

// A node goes by its place though node.json cannot be written, and says so once, not at each look.
// It is written as soon as it can be, whether or not anything changes again.
func TestPlaceCountsThoughItCannotBeWritten(t *testing.T) {
	var out bytes.Buffer
	log := slog.New(slog.NewTextHandler(&out, nil))
	gone := filepath.Join(t.TempDir(), "gone")
	me := New(Options{
		Cluster: &view.View{Self: "n1", Peer: "127.0.0.1:1"}, Log: log,
		Folder: datadir.New(gone, &datadir.Identity{Format: datadir.IdentityFormat, ID: "n1", Incarnation: "i", Bootstrap: true}, log),
		Keys:   new(clustersecret.Keys),
	})
	for range 3 {
		me.rememberPlace()
	}
	if id := me.Folder.Identity(); id.Bootstrap || id.Peer != me.Cluster.Peer {
		t.Errorf("the node goes by %+v", id)
	}
	if n := strings.Count(out.String(), "node.json could not be written"); n != 1 {
		t.Errorf("%d warnings:\n%s", n, &out)
	}
	if err := os.Mkdir(gone, 0o700); err != nil {
		t.Fatal(err)
	}
	cluster.Eventually(t, "node.json to have the node's place", func() error {
		me.rememberPlace()
		id, err := datadir.ReadIdentity(gone)
		if err == nil && (id == nil || id.Bootstrap || id.Peer != me.Cluster.Peer) {
			err = fmt.Errorf("it has %+v", id)
		}
		return err
	})
}
