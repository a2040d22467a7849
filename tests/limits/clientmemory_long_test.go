//go:build long

package limits

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"raftkv/kv"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// infoNumber returns a field of INFO.
func infoNumber(t *testing.T, addr, field string) int {
	t.Helper()
	r, err := cluster.DoAt(addr, "INFO")
	found := regexp.MustCompile(`\n` + field + `:(\d+)`).FindSubmatch(r.Str)
	if found == nil {
		t.Fatalf("INFO has no %s: %v", field, err)
	}
	n, _ := strconv.Atoi(string(found[1]))
	return n
}

// Readers that pause fill the budget. The others wait and get their replies later, on every path of a read.
func TestPausedReadersStayWithinTheBudget(t *testing.T) {
	const (
		budget  = 16 << 20
		readers = 8
		size    = 6 << 20 // more than the sockets hold
	)
	c := cluster.Start(t, cluster.Options{Nodes: 4, Standalone: true, Flags: []string{"--client-memory=16mb"}})
	value := strings.Repeat("v", size)
	if _, err := c.Client().Must("SET", "k", value); err != nil {
		t.Fatal(err)
	}
	status, _ := c.Status()
	g, err := cluster.GroupIn(status, 1)
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range c.IDs() {
		node, hasCopy := c.At(id), slices.ContainsFunc(g.Replicas, func(r wire.ReplicaStatus) bool { return r.Node == id })
		for _, path := range []string{"GET", "MULTI", "GET behind SET", "HTTP"} {
			if path == "GET behind SET" && id == g.Leader {
				continue // the read shares the write's entry, and its reply refers to the stored value
			}
			t.Run(fmt.Sprintf("%s at %s, with a copy: %v", path, id, hasCopy), func(t *testing.T) {
				var all sync.WaitGroup
				defer all.Wait()
				resume := make(chan struct{})
				defer close(resume)
				for range readers {
					all.Go(func() {
						read := readPausedOverRedis
						addr := node.Standalone
						if path == "HTTP" {
							read, addr = readPausedOverHTTP, node.HTTP
						}
						if got, err := read(addr, path, resume); err != nil || got != value {
							t.Errorf("%d bytes, %.80q: %v", len(got), got, err)
						}
					})
				}
				cluster.Eventually(t, "readers that wait", func() error {
					if n := infoNumber(t, node.Standalone, "clients_waiting_for_memory"); n < readers/2 {
						return fmt.Errorf("%d wait", n)
					}
					return nil
				})
				if used := infoNumber(t, node.Standalone, "mem_clients_normal"); used < size || used > budget+2*size {
					t.Errorf("clients take %d bytes", used)
				}
				if r, err := cluster.DoAt(node.Standalone, "INCR", "small"); r.Kind != kv.Int {
					t.Errorf("a small command: %s, %v", r.Str, err)
				}
			})
		}
		cluster.Eventually(t, "a free budget", func() error {
			if used := infoNumber(t, node.Standalone, "mem_clients_normal"); used > 0 {
				return fmt.Errorf("%s: clients take %d bytes", id, used)
			}
			return nil
		})
	}
}

func readPausedOverRedis(addr, path string, resume <-chan struct{}) (string, error) {
	conn, err := cluster.Dial(addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	commands := [][]string{{"GET", "k"}}
	switch path {
	case "MULTI":
		commands = [][]string{{"MULTI"}, {"GET", "k"}, {"EXEC"}}
	case "GET behind SET":
		commands = [][]string{{"SET", "other", "1"}, {"GET", "k"}}
	}
	err = conn.SendAll(commands)
	<-resume
	var r kv.Reply
	for i := 0; i < len(commands) && err == nil; i++ {
		r, err = conn.Receive()
	}
	if len(r.Elems) == 1 {
		r = r.Elems[0]
	}
	return string(r.Str), err
}

func readPausedOverHTTP(addr, _ string, resume <-chan struct{}) (string, error) {
	response, err := http.Get("http://" + addr + "/v1/kv/k") //nolint:noctx // the node bounds it
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	<-resume
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

// Clients that never finish their values are closed once another one needs their memory, over both protocols.
func TestStalledUploadsMakeRoom(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Flags: []string{"--client-memory=16mb"}})
	node, value := c.At(c.Leader()), strings.Repeat("v", 4<<20)
	for addr, head := range map[string]string{
		node.Redis: "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$4194304\r\n",
		node.HTTP:  "PUT /v1/kv/k HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 4194304\r\n\r\n",
	} {
		stalled, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer stalled.Close()
		if _, err := io.WriteString(stalled, head+value[:1<<20]); err != nil {
			t.Fatal(err)
		}
		c.Eventually("credit for the upload", func() error {
			if used := infoNumber(t, node.Redis, "mem_clients_normal"); used < len(value) {
				return fmt.Errorf("clients take %d bytes", used)
			}
			return nil
		})
		if r, err := cluster.DoAt(node.Redis, "SET", "k", value); string(r.Str) != "OK" {
			t.Fatalf("SET: %s, %v", r.Str, err)
		}
		if _, err := io.ReadAll(stalled); err != nil {
			t.Errorf("the stalled connection to %s: %v", addr, err)
		}
	}
	metrics, err := http.Get("http://" + node.HTTP + "/metrics") //nolint:noctx // the node bounds it
	if err != nil {
		t.Fatal(err)
	}
	defer metrics.Body.Close()
	if text, _ := io.ReadAll(metrics.Body); !regexp.MustCompile(`raftkv_slow_readers_total\S* 2\n`).Match(text) {
		t.Error("the metrics do not count two closed clients")
	}
}
