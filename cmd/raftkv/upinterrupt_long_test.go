//go:build long

package main

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"raftkv/tests/cluster"
)

// After the first Ctrl-C, up waits for a node whose disk hangs.
func TestSecondCtrlCEndsUp(t *testing.T) {
	// In a background job SIGINT is ignored, and children inherit that unless this process handles it.
	_, stop := signal.NotifyContext(t.Context(), os.Interrupt)
	defer stop()
	data, ports := newFolder(t, 1)
	page := itoa(cluster.FreePorts(t, 1))
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	up := exec.CommandContext(t.Context(), self, append([]string{"up", "--data", data, "--ui-port", page}, ports...)...)
	if err := up.Start(); err != nil {
		t.Fatal(err)
	}
	cluster.Eventually(t, "the page", func() error {
		conn, err := net.Dial("tcp", "127.0.0.1:"+page)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	want(t, 0, nil, "fault", "hang-fsync", "n1", "--data", data)
	if reply, err := cluster.DoAt(nodesOf(t, data)[0].Standalone, "SET", "k", "v"); err == nil && reply.Err() == nil {
		t.Fatal("the disk does not hang")
	}
	ended := make(chan error)
	go func() { ended <- up.Wait() }()
	for keys := time.Tick(100 * time.Millisecond); ; {
		select {
		case <-keys:
			_ = up.Process.Signal(os.Interrupt) // it may have ended
		case err := <-ended:
			if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.Sys().(syscall.WaitStatus).Signal() != syscall.SIGINT {
				t.Errorf("up has waited for the node: %v", err)
			}
			return
		}
	}
}
