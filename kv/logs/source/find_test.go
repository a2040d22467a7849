package source

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// TestFind: which files are one log, in which order, and whose it is.
func TestFind(t *testing.T) {
	for _, test := range []struct{ files, named, want string }{
		{"r.log r.log.1 r.log.2.gz r.log.3.zst", ".", "r: r.log.3.zst r.log.2.gz r.log.1 r.log"},
		{"server.1 server.2 server.3", "server.1 server.2 server.3", "server.1: server.1; server.2: server.2; server.3: server.3"},
		{"messages messages.1", "messages.1 messages", "messages: messages.1 messages"},
		{"10.0.0.1.log 10.0.0.2.log", ".", "10.0.0.1: 10.0.0.1.log; 10.0.0.2: 10.0.0.2.log"},
		{"n1/raft.log n2/raft.log", ".", "n1: n1/raft.log; n2: n2/raft.log"},
		{"n1/log/raft.log n2/log/raft.log", ".", "n1: n1/log/raft.log; n2: n2/log/raft.log"},
		{"a.log a-2024-05-03T12-00-00.000.log.gz a-2024-05-02T12-00-00.000.log", ".", "a: a-2024-05-02T12-00-00.000.log a-2024-05-03T12-00-00.000.log.gz a.log"},
		{"a.log a.log-20240503 a.log-20240501.gz", ".", "a: a.log-20240501.gz a.log-20240503 a.log"},
		{"pods/kv_raft-0_0f1e2d3c-aa/raft/0.log pods/kv_raft-1_0f1e2d3c-bb/raft/0.log", ".", "raft-0: pods/kv_raft-0_0f1e2d3c-aa/raft/0.log; raft-1: pods/kv_raft-1_0f1e2d3c-bb/raft/0.log"},
		{"x.log", "x.log ./x.log $PWD/x.log", "x: x.log"},
		{"up/d/n1/console.log up/d/n1/log/node.jsonl", "up", "n1: up/d/n1/log/node.jsonl; n1: up/d/n1/console.log"},
		{"n1/log/node.jsonl n1/log/trace.jsonl", ".", "n1: n1/log/node.jsonl; n1: n1/log/trace.jsonl"},
	} {
		t.Run(test.files, func(t *testing.T) {
			dir := t.TempDir()
			t.Chdir(dir)
			for _, path := range strings.Fields(test.files) {
				if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, nil, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			named := strings.Fields(test.named)
			for i := range named {
				named[i] = strings.ReplaceAll(named[i], "$PWD", dir) // dir may have spaces
			}
			streams, err := Find(named)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, s := range streams {
				got = append(got, fmt.Sprintf("%s: %s", s.Node, strings.Join(s.Files, " ")))
			}
			if text := strings.Join(got, "; "); text != test.want {
				t.Errorf("got  %s\nwant %s", text, test.want)
			}
		})
	}
}

// TestFindLinks: the logs in Kubernetes' /var/log/containers are links.
func TestFindLinks(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "containers"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "0.txt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	name := "raft-0_kv_raft-" + strings.Repeat("0123456789abcdef", 4) + ".log"
	if err := os.Symlink(filepath.Join(dir, "0.txt"), filepath.Join(dir, "containers", name)); err != nil {
		t.Fatal(err)
	}
	streams, err := Find([]string{filepath.Join(dir, "containers")})
	if err != nil || len(streams) != 1 || streams[0].Node != "raft-0" {
		t.Errorf("%+v %v", streams, err)
	}
}

// TestFindWhileRotating: a file may get another name while logs are looked for, and be seen by both.
func TestFindWhileRotating(t *testing.T) {
	dir := t.TempDir()
	var paths []string
	for i := range 8 {
		paths = append(paths, filepath.Join(dir, fmt.Sprintf("r.log.%d", i)))
	}
	if err := os.WriteFile(paths[0], nil, 0o600); err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	var rotation sync.WaitGroup
	defer rotation.Wait()
	defer close(done)
	rotation.Go(func() {
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			default:
				if err := os.Rename(paths[i%len(paths)], paths[(i+1)%len(paths)]); err != nil {
					t.Error(err)
					return
				}
			}
		}
	})
	for range 300 {
		if found := consolesOf(nil, paths); len(found) > 0 {
			t.Fatalf("there are no consoles, and these were found: %+v", found)
		}
	}
}
