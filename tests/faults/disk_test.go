package faults

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/localcluster"
	kvclient "raftkv/kv/client"
	"raftkv/tests/cluster"
)

// disks lets a test make the disk of one node fail.
type disks struct {
	t   *testing.T
	dir string
}

func (d disks) flag() string { return "--disk-faults=" + filepath.Join(d.dir, "faults") }

// set replaces what all nodes' disks do; the nodes read it at each write.
func (d disks) set(lines ...string) {
	d.t.Helper()
	path := filepath.Join(d.dir, "faults")
	if err := os.WriteFile(path+".tmp", []byte(strings.Join(lines, "\n")), 0o644); err != nil {
		d.t.Fatal(err)
	}
	if err := os.Rename(path+".tmp", path); err != nil {
		d.t.Fatal(err)
	}
}

// A nearly full disk refuses writes definitely, reads go on, and writes resume by
// themselves when there is room.
func TestDiskFull(t *testing.T) {
	for _, store := range stores {
		t.Run(store, func(t *testing.T) {
			d := disks{t, t.TempDir()}
			d.set()
			c := cluster.Start(t, cluster.Options{Flags: []string{d.flag(), "--min-free=64mb", "--log-store=" + store}})
			client := c.Client()
			defer client.Close()
			if _, err := client.Must("SET", "x", "1"); err != nil {
				t.Fatal(err)
			}
			own, err := kvclient.New(kvclient.Options{Addrs: []string{c.At("n1").Redis, c.At("n2").Redis}})
			if err != nil {
				t.Fatal(err)
			}
			defer own.Close()
			d.set("free 40000000") // below the mark, and enough for what raft must write
			c.Eventually("a refusal", func() error {
				reply, err := client.Must("SET", "x", "2")
				if err != nil || string(reply.Str) != string(kv.ErrDiskFull) {
					return fmt.Errorf("%s %v", reply.Str, err)
				}
				return nil
			})
			reply, err := client.Must("GET", "x")
			if err != nil || reply.Kind == kv.Error {
				t.Fatalf("a read with a full disk: %s, %v", reply.Str, err)
			}
			if reply, err = client.Must("DEL", "x"); err != nil || reply.Kind == kv.Error {
				t.Fatalf("DEL, which makes room: %s, %v", reply.Str, err)
			}
			// A DEL that is sent again, since nobody knew what came of it, finds nothing to delete.
			if reply, err = client.Must("EXISTS", "x"); err != nil || reply.Kind != kv.Int || reply.Int != 0 {
				t.Fatalf("after DEL, EXISTS: %v, %v", reply, err)
			}
			if _, err := own.Del(cluster.Patient(t), "x"); err != nil { // in a session
				t.Errorf("DEL, sent once: %v", err)
			}
			if l, err := own.Lock(cluster.Patient(t), "job", time.Minute); err != nil {
				t.Errorf("a lock with a full disk: %v", err)
			} else if err := l.Unlock(); err != nil {
				t.Errorf("a lock cannot be given back: %v", err)
			}
			for path, says := range map[string]string{"/readyz": "the disk is nearly full", "/metrics": `raftkv_writes_refused{node="n1"} 1`, "/v1/status": "the disk is nearly full"} {
				c.Eventually(path+" of n1 to tell of it", func() error { // another one may lead, and look before
					if text := fetch(t, "http://"+c.At("n1").HTTP+path); !strings.Contains(text, says) {
						return fmt.Errorf("it says %.500s", text)
					}
					return nil
				})
			}
			d.set()
			c.Eventually("a write", func() error {
				if reply, err := client.Must("SET", "x", "3"); err != nil || reply.Kind == kv.Error {
					return fmt.Errorf("%s %v", reply.Str, err)
				}
				return nil
			})
			for _, n := range c.IDs() {
				if s := c.At(n); s.State() != localcluster.Running {
					t.Errorf("%s did not survive a full disk: %s", n, s.Complaint())
				}
			}
		})
	}
}

func fetch(t *testing.T, url string) string {
	t.Helper()
	response, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
