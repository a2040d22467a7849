package backup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"raftkv/tests/cluster"
)

func TestBackupFollowsLinksAndRefusesPipes(t *testing.T) {
	c, dir := cluster.Start(t, cluster.Options{Nodes: 1}), t.TempDir()
	link, pipe, cycle := filepath.Join(dir, "link"), filepath.Join(dir, "pipe"), filepath.Join(dir, "cycle")
	if err := errors.Join(os.Symlink("target", link), os.Symlink("cycle", cycle), syscall.Mkfifo(pipe, 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, keys := range []string{"1 key", "2 keys"} { // at first the target does not exist
		cluster.Must(t, "set", keys, "v", "--data", c.Dir())
		cluster.Must(t, "backup", link, "--data", c.Dir())
		if out := cluster.Must(t, "backup", "verify", filepath.Join(dir, "target")); !strings.Contains(out, keys) {
			t.Errorf("want %s: %s", keys, out)
		}
	}
	refused(t, "use - as the file name and redirect", "backup", pipe, "--data", c.Dir())
	refused(t, "symbolic links", "backup", cycle, "--data", c.Dir())
}
