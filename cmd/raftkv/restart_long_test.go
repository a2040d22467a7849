//go:build long

package main

import (
	"errors"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/tests/seeded"
)

// Whatever way a cluster went down, and however short ago that was, `up` makes it serve.
func TestUpRightAfterAnyEnd(t *testing.T) {
	instrumentNodes(t)
	data, ports := newFolder(t, 3)
	want(t, 0, nil, append([]string{"up", "--detach", "--data", data}, ports...)...)
	var others sync.WaitGroup
	defer others.Wait()
	chance := seeded.Rand(t)
	send := func(signal syscall.Signal) {
		for _, n := range nodesOf(t, data) {
			if err := syscall.Kill(n.PID, signal); err != nil && !errors.Is(err, syscall.ESRCH) {
				t.Fatal(err)
			}
		}
	}
	ways := []struct {
		name string
		end  func()
	}{
		{"killed", func() { send(syscall.SIGKILL) }},
		{"told to end", func() { send(syscall.SIGTERM) }},
		{"down", func() { others.Go(func() { call(t, "down", "--data", data) }) }},
		{"a failed disk", func() {
			want(t, 0, nil, "fault", "fail-fsync", "n1", "--data", data)
			// It ends at the next write, which may succeed or not.
			if response, err := http.Post("http://"+nodesOf(t, data)[1].HTTP+"/v1/groups", "", nil); err == nil {
				response.Body.Close()
			}
		}},
		{"Ctrl-C of another up", func() {
			want(t, 0, nil, "down", "--data", data)
			up := exec.Command(os.Args[0], "up", "--data", data)
			if err := up.Start(); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Duration(chance.Int64N(int64(3 * time.Second))))
			if err := up.Process.Signal(os.Interrupt); err != nil {
				t.Fatal(err)
			}
			others.Go(func() { _ = up.Wait() }) // how it ends depends on how far it was
		}},
	}
	const rounds = 3
	for range rounds {
		for _, way := range ways {
			put(t, nodesOf(t, data)[0].HTTP, "a", way.name)
			way.end()
			delay := time.Duration(chance.Int64N(int64(time.Second))) * time.Duration(chance.IntN(2))
			<-time.After(delay)
			t.Logf("%s, up after %v", way.name, delay)
			began := time.Now()
			r := call(t, "up", "--detach", "--data", data)
			// An order to stop that comes late, as on a busy machine, is one for this up.
			if late := time.Since(began) > time.Second && strings.Contains(r.stderr, localcluster.ErrDown.Error()); r.code != 0 && !late {
				t.Fatalf("%s: %+v", way.name, r)
			}
			others.Wait()
			if r := call(t, "up", "--detach", "--data", data); r.code != 0 {
				t.Fatalf("%s: it was stopped later: %+v", way.name, r)
			}
			if got := read(t, nodesOf(t, data)[1].HTTP, "a"); got != way.name {
				t.Fatalf("a is %q, want %q", got, way.name)
			}
		}
	}
}
