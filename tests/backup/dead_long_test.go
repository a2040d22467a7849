//go:build long

package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftkv/tests/cluster"
)

// The nodes soon free what a restore has brought whose command was killed, and harm none that is just
// slow: here it hardly runs for longer than a dead one is waited for.
func TestDeadAndSlowRestore(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 3, Flags: []string{cluster.Steady}}) // each new leader waits for the dead one anew
	// With so many keys the restore is far from its end when it is killed.
	const keys = 50000
	dir := t.TempDir()
	file := func(name string, size int) string {
		var commands strings.Builder
		for i := range keys {
			fmt.Fprintf(&commands, "set {%d}%s:%d %s\n", i%30, name, i, strings.Repeat("x", size))
		}
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(commands.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	const brought = 16 << 20
	memory := func() (bytes int64) {
		s, err := c.Status()
		for _, g := range s.Groups {
			for _, r := range g.Replicas {
				bytes = max(bytes, r.Bytes)
			}
		}
		if err != nil {
			t.Log(err)
		}
		return bytes
	}
	dead := cluster.StartCommand(t, "restore", file("dead", 2000), "--data", c.Dir())
	dead.PollUntil(t, 20*time.Millisecond, func() bool { return memory() > brought })
	dead.Kill()
	if out, err := dead.Wait(); err == nil {
		t.Fatalf("it has ended before: %s", out)
	}

	slow := cluster.StartCommand(t, "restore", file("slow", 10), "--data", c.Dir())
	for began := time.Now(); time.Since(began) < 40*time.Second; {
		slow.Signal(syscall.SIGSTOP)
		time.Sleep(4 * time.Second)
		slow.Signal(syscall.SIGCONT)
		time.Sleep(200 * time.Millisecond) // of which a busy machine gives it a part
	}
	if out, err := slow.Wait(); err != nil || !strings.Contains(out, fmt.Sprint(keys, " keys restored")) {
		t.Errorf("a slow restore: %s, %v", out, err)
	}
	cluster.Eventually(t, "the memory is free again", func() error {
		if left := memory(); left > brought/2 {
			return fmt.Errorf("a group takes %d bytes", left)
		}
		return nil
	})
}
