//go:build long

package limits

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"

	"raftkv/kv/platform/diskfile"
	"raftkv/tests/cluster"
)

func allocated(dir string) (total int64) {
	filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error {
		inode, _ := diskfile.Stat(path) // files vanish meanwhile
		total += inode.Allocated
		return nil
	})
	return total
}

// 10 MB of incompressible data are overwritten with 800 MB. The long replay budget lets the logs grow as far as they can,
// as they do where snapshots are slow.
func TestLocalClusterNeedsLittleDisk(t *testing.T) {
	data, port := t.TempDir(), cluster.FreePorts(t, 12)
	raftkv := func(args ...string) {
		if out, err := exec.Command(cluster.Binary(t), append(args, "--data", data)...).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	raftkv("up", "--detach", "--replay-budget=1m", fmt.Sprint("--standalone-port=", port), fmt.Sprint("--redis-port=", port+3),
		fmt.Sprint("--http-port=", port+6), fmt.Sprint("--peer-port=", port+9))
	defer raftkv("down")
	client := redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", port), ReadTimeout: cluster.Patience})
	defer client.Close()
	values, peak := make([]byte, 10_000_000), int64(0)
	rand.NewChaCha8([32]byte{}).Read(values)
	for range 80 {
		cluster.Eventually(t, "all keys are written", func() error {
			pipe := client.Pipeline()
			for key := range 1000 {
				pipe.Set(t.Context(), fmt.Sprint(key), values[key*10_000:][:10_000], 0)
			}
			_, err := pipe.Exec(t.Context())
			return err
		})
		peak = max(peak, allocated(data))
	}
	t.Logf("the folder had up to %d MiB", peak>>20)
	if peak > 1536<<20 {
		t.Error("that is more than 1.5 GiB")
	}
}
