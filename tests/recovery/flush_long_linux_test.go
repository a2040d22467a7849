//go:build long

package recovery

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"raftkv/tests/cluster"
)

// traceStart runs a node under strace until it serves, kills it, and returns its calls of mkdir and fsync.
func traceStart(t *testing.T, dir string, port int, store string) string {
	t.Helper()
	trace := filepath.Join(t.TempDir(), "trace")
	addr := func(i int) string { return fmt.Sprint("127.0.0.1:", port+i) }
	cmd := exec.Command("strace", "-f", "-y", "-qq", "-e", "trace=fsync,mkdirat", "-e", "signal=none", "-o", trace,
		cluster.Binary(t), "serve", "--id=n1", "--bootstrap", "--data="+dir, "--log-store="+store, "--min-free=1mb", "--redis="+addr(0), "--http="+addr(1), "--peer="+addr(2))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v; tests/setup.sh installs strace", err)
	}
	func() {
		defer func() { _ = cmd.Wait() }() // it was killed
		defer func() {
			// Only the node, so that strace writes its last lines and reaps it.
			var pid int
			lock, _ := os.ReadFile(filepath.Join(dir, "lock"))
			if _, err := fmt.Sscan(string(lock), &pid); err != nil {
				pid = -cmd.Process.Pid
			}
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}()
		client := cluster.ClientOf(addr(0))
		defer client.Close()
		if _, err := client.Must("SET", "k", "v"); err != nil {
			t.Fatal(err)
		}
	}()
	b, err := os.ReadFile(trace)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestStartFlushes checks that a power cut can take neither a new folder, nor what a killed
// process has written without a flush and the next one acknowledges.
func TestStartFlushes(t *testing.T) {
	for store, log := range map[string]string{"wal": `wal/[^/>]*\.wal`, "boltdb": `log\.db`} {
		t.Run(store, func(t *testing.T) {
			root, err := filepath.EvalSymlinks(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			dir, port := filepath.Join(root, "new", "n1"), cluster.FreePorts(t, 3)
			flushes := func(trace, pattern string) bool {
				return regexp.MustCompile(`fsync\(\d+<` + pattern + `>`).MatchString(trace)
			}
			trace := traceStart(t, dir, port, store)
			made := []string{"..", ".", "groups", "groups/1", "groups/1/snapshots"}
			if store == "wal" {
				made = append(made, "groups/1/wal")
			}
			for _, name := range made {
				path := filepath.Join(dir, name)
				if _, after, _ := strings.Cut(trace, `"`+path+`"`); !flushes(after, regexp.QuoteMeta(filepath.Dir(path))) {
					t.Errorf("%s is made, and its parent not flushed", path)
				}
			}
			// Appends and votes use fdatasync, so these are the flushes of the start.
			trace = traceStart(t, dir, port, store)
			for _, file := range []string{log, `raft\.db`} {
				if !flushes(trace, regexp.QuoteMeta(dir)+"/groups/1/"+file) {
					t.Errorf("%s is not flushed after a kill", file)
				}
			}
		})
	}
}
