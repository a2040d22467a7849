package limits

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
)

// inContainer starts a cluster whose nodes find a cgroup's memory limit, each in a private mount namespace. Nothing enforces the
// limit. It returns a function that changes it.
func inContainer(t *testing.T, limit int64, opts cluster.Options) (c *cluster.Cluster, resize func(int64)) {
	t.Helper()
	const mount = "mount -t tmpfs none /sys/fs/cgroup"
	if out, err := exec.Command("unshare", "-rm", "sh", "-c", mount).CombinedOutput(); err != nil {
		t.Skipf("NOT TRIED: it needs unshare and user namespaces: %v: %s", err, out)
	}
	dir := t.TempDir()
	file, program := filepath.Join(dir, "limit"), filepath.Join(dir, "raftkv")
	resize = func(limit int64) {
		if err := os.WriteFile(file, fmt.Appendln(nil, limit), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	resize(limit)
	text := fmt.Sprintf(`#!/bin/sh
exec unshare -rm sh -ec '%s; mkdir /sys/fs/cgroup/memory
for f in memory.max memory/memory.limit_in_bytes; do ln -s "$0" /sys/fs/cgroup/$f; done; exec "$@"' %q %q "$@"
`, mount, file, cluster.Binary(t))
	if err := os.WriteFile(program, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	opts.Flags = append(opts.Flags, cluster.Steady)
	c = cluster.New(t, opts)
	var err error
	if c.Cluster, err = localcluster.Open(c.Dir(), program); err != nil {
		t.Fatal(err)
	}
	c.StartAll()
	return c, resize
}

// fieldAfter returns the number that follows a label at the start of a line.
func fieldAfter(t *testing.T, text []byte, label string) int64 {
	t.Helper()
	found := regexp.MustCompile(`(?m)^` + label + `:\s*(\d+)`).FindSubmatch(text)
	if found == nil {
		t.Fatalf("no %s in %s", label, text)
	}
	n, _ := strconv.ParseInt(string(found[1]), 10, 64)
	return n
}

// fillUntilOOM writes values of 1 MiB until one is refused, and fails if that takes more than limit bytes.
func fillUntilOOM(t *testing.T, conn *cluster.Conn, limit int64) {
	t.Helper()
	value := strings.Repeat("v", 1<<20)
	for i := range limit >> 20 {
		if r := do(t, conn, "SET", fmt.Sprint("k", i), value); r.Kind == kv.Error {
			wantError(t, "a write", r, "OOM")
			return
		}
	}
	t.Fatalf("%d MiB were accepted", limit>>20)
}

func TestNodesShareTheContainersLimit(t *testing.T) {
	const limit = 512 << 20
	c, _ := inContainer(t, limit, cluster.Options{Flags: []string{"--max-memory-policy=allkeys-lru"}})
	conn := cluster.MustDial(t, c.At(c.Leader()).Redis)
	defer conn.Close()
	fillUntilOOM(t, conn, limit/3/2)
	if evicted := fieldAfter(t, do(t, conn, "INFO").Str, "evicted_keys"); evicted != 0 {
		t.Errorf("%d keys were evicted", evicted)
	}
}

func TestFolderAboveTheContainersLimit(t *testing.T) {
	const limit = 256 << 20
	c, resize := inContainer(t, limit, cluster.Options{Nodes: 1})
	conn := dial(t, c)
	fillUntilOOM(t, conn, limit/2)
	before := fieldAfter(t, do(t, conn, "INFO").Str, "maxmemory")

	resize(limit * 3 / 4)
	c.Eventually("the limit follows the container's", func() error {
		if now := fieldAfter(t, do(t, conn, "INFO").Str, "maxmemory"); now == 0 || now >= before {
			return fmt.Errorf("maxmemory is %d, and was %d", now, before)
		}
		return nil
	})
	c.KillAll()
	c.StartAll()
	conn = dial(t, c)
	if r := do(t, conn, "STRLEN", "k0"); r.Int != 1<<20 {
		t.Errorf("a read: %s", r)
	}
	wantError(t, "a write", do(t, conn, "SET", "k", "v"), "OOM")
	if out, _ := cluster.Run(t, "status", "--addr", c.At("n1").HTTP); !strings.Contains(out, "container") {
		t.Errorf("the status does not name the container:\n%s", out)
	}
	if r := do(t, conn, "DEL", "k0"); r.Int != 1 {
		t.Errorf("a delete: %s", r)
	}
}

func TestZeroTurnsTheContainersLimitOff(t *testing.T) {
	c, _ := inContainer(t, 256<<20, cluster.Options{Nodes: 1, Flags: []string{"--max-memory=0"}})
	if limit := fieldAfter(t, do(t, dial(t, c), "INFO").Str, "maxmemory"); limit != 0 {
		t.Errorf("maxmemory is %d", limit)
	}
}
