package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"raftkv/kv/platform/timing"
)

const (
	probeInterval = 50 * time.Millisecond
	// minStall, with the interval of heartbeats and that of probes, can reach the default election timeout.
	minStall    = 150 * time.Millisecond
	maxAttempts = 3
)

// RetryIfStalled fails the test if attempt fails. It repeats a failed attempt only if the machine stalled meanwhile: that is measured
// in the test's process, so a bug in the nodes cannot pass for it. It is for tests in real time.
func RetryIfStalled(t testing.TB, attempt func() error) {
	t.Helper()
	for n := 1; ; n++ {
		var err error
		stall := longestStall(t, func() { err = attempt() })
		if err == nil {
			return
		}
		if stall < minStall || n == maxAttempts {
			t.Fatalf("attempt %d, with a longest stall of %v: %v", n, stall, err)
		}
		t.Logf("RETRIED after the machine stalled for %v: %v", stall, err)
	}
}

// longestStall returns the longest delay of a timer and a small synced write while work runs.
func longestStall(t testing.TB, work func()) time.Duration {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "probe"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var longest time.Duration
	stop := timing.Background(t.Context(), func(ctx context.Context) {
		for ctx.Err() == nil && err == nil {
			due := time.Now().Add(probeInterval)
			timing.Pause(ctx, probeInterval)
			_, err = file.WriteAt([]byte("x"), 0)
			err = errors.Join(err, file.Sync())
			longest = max(longest, time.Since(due))
		}
	})
	defer stop() // work may end the test
	work()
	stop()
	if err != nil {
		t.Fatal(err)
	}
	return longest.Round(time.Millisecond)
}
