//go:build long

// Package realredis starts the redis-server that tests compare replies with. Its build tag keeps those tests out of
// `make test`, which needs no redis-server.
package realredis

import (
	"bytes"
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

// Program returns the path of redis-server. It ends the test unless that has version 7.0: other versions have other replies.
func Program(t testing.TB) string {
	t.Helper()
	server := exec.Command("redis-server", "--version")
	version, err := server.Output()
	if err != nil {
		t.Fatalf("this test needs redis-server 7.0: %v. `sh tests/setup.sh` says how to get it", err)
	}
	if !bytes.Contains(version, []byte(" v=7.0.")) {
		t.Fatalf("this test needs redis-server 7.0, but %s is %q. `sh tests/setup.sh` says how to get it", server.Path, bytes.TrimSpace(version))
	}
	return server.Path
}

// Start starts a redis-server for the test and returns the path of its Unix socket: nobody
// else can have taken it, as a port may be.
func Start(t testing.TB, flags ...string) (socket string) {
	t.Helper()
	program := Program(t)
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
