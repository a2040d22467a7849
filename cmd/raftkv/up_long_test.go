//go:build long

package main

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
)

func TestUpStopsWithCtrlC(t *testing.T) {
	instrumentNodes(t)
	data, ports := newFolder(t, 3)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self, append([]string{"up", "--data", data}, ports...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	lines := make(chan string, 1000)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(out); s.Scan(); {
			lines <- s.Text()
		}
	}()
	told := make(map[string]int)
	until := func(text string) { // it is told, or was before: on a busy machine news come in another order
		t.Helper()
		for line := range told {
			if strings.Contains(line, text) {
				return
			}
		}
		timeout := time.After(cluster.Patience)
		for {
			select {
			case line, ok := <-lines:
				told[line]++
				if strings.Contains(line, text) {
					return
				}
				if !ok {
					t.Fatalf("it ended without saying %q", text)
				}
			case <-timeout:
				t.Fatalf("it does not say %q", text)
			}
		}
	}
	until("Ctrl-C stops it")
	quiet := func() (n int) { // a busy machine brings elections
		for line := range told {
			if !strings.Contains(line, " leads group ") {
				n++
			}
		}
		return n
	}
	start := quiet()
	want(t, 0, nil, "balance", "off", "--data", data)
	until("the balancer is off: ordered by a person")
	if news := quiet() - start; news > 5 {
		t.Errorf("%d lines after the start, where nothing happens: %v", news, told)
	}
	// Its events came from n1 so far.
	want(t, 0, nil, "node", "kill", "n1", "--data", data)
	until("n1 exited: signal: killed")
	want(t, 0, nil, "balance", "on", "--data", data)
	until("the balancer is on: ordered by a person")
	until("node n1 does not answer")
	want(t, 0, nil, "node", "start", "n1", "--data", data)
	until("node n1 answers again")
	for line, times := range told {
		if times > 1 {
			t.Errorf("%q is told %d times", line, times)
		}
	}

	// The terminal sends Ctrl-C to the whole process group.
	if err := syscall.Kill(-cmd.Process.Pid, syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	until("stopped 3 nodes")
	for range lines { // Wait closes the pipe: first all must be read
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("Ctrl-C: %v", err)
	}
	wantAll(t, data, localcluster.Dead)
}
