package cluster

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// While a test has a sample no other process gets one, however many it has.
func TestOneProcessHasSamples(t *testing.T) {
	taken := func() bool {
		lock, err := os.Open(filepath.Join(os.TempDir(), "raftkv-test-samples.lock"))
		if err != nil {
			t.Fatal(err)
		}
		defer lock.Close()
		return syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil
	}
	for range 2 {
		dir := UnpackSample(t, "../stored/a1cf2dd-boltdb.tar.gz")
		if _, err := os.Stat(filepath.Join(dir, "n1", "node.json")); err != nil {
			t.Error(err)
		}
	}
	if !taken() {
		t.Error("another process could run the same nodes")
	}
}
