//go:build long

// Package realredis starts the redis-server that tests compare replies with. Its build tag keeps those tests out of
// `make test`, which needs no redis-server.
package realredis

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	_ "raftkv/tests/race" // for less garbage collection
)

// Timeout bounds every wait for redis-server.
const Timeout = 20 * time.Second

// Start starts a redis-server for the test and returns the path of its Unix socket: nobody
// else can have taken it, as a port may be.
func Start(t testing.TB, flags ...string) (socket string) {
	t.Helper()
	program, err := exec.LookPath("redis-server")
	if err != nil {
		t.Fatal("no redis-server to compare with: install redis-server (Debian: apt-get install redis-server)")
	}
	dir, err := os.MkdirTemp("", "redis") //nolint:usetesting // t.TempDir is too long for a socket's path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	socket = filepath.Join(dir, "redis.sock")
	server := exec.Command(program, append([]string{
		"--port", "0", "--unixsocket", socket, "--dir", dir, "--save", "", "--appendonly", "no", "--logfile", filepath.Join(dir, "log"),
	}, flags...)...)
	server.Env = append(os.Environ(), "LC_ALL=C") // SORT ALPHA follows the locale
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		server.Process.Kill()
		server.Wait()
	})
	for deadline := time.Now().Add(Timeout); ; time.Sleep(5 * time.Millisecond) {
		c, err := net.Dial("unix", socket)
		if err == nil {
			c.Close()
			return socket
		}
		if time.Now().After(deadline) {
			log, _ := os.ReadFile(filepath.Join(dir, "log"))
			t.Fatalf("redis-server does not listen: %v\n%s", err, log)
		}
	}
}
