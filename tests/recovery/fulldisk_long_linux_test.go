//go:build long

package recovery

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"raftkv/kv"
	"raftkv/kv/admin/localcluster"
	"raftkv/tests/cluster"
	"raftkv/tests/smalldisk"
)

// These tests follow "If the disk is full" in docs/operating.md, with the default cluster on a file system that is really full.

const minFree = 128 << 20 // the default of --min-free

type smallCluster struct {
	t          *testing.T
	disk       smalldisk.Disk
	data, addr string
	nodes      []localcluster.Node
}

func startOnSmallDisk(t *testing.T, mebibytes int64) *smallCluster {
	t.Helper()
	c := &smallCluster{t: t, disk: smalldisk.Mount(t, mebibytes<<20)}
	c.data = filepath.Join(c.disk.Dir, "data")
	t.Cleanup(func() {
		if t.Failed() {
			status, _ := cluster.Run(t, "status", "--data", c.data)
			t.Logf("%d KiB are free, and the status is:\n%s", c.disk.Free()>>10, status)
		}
		c.run("down")
	})
	c.run("up", "--detach", "--ports=auto", cluster.Steady)
	local, err := localcluster.Open(c.data, cluster.Binary(t))
	if err != nil {
		t.Fatal(err)
	}
	c.nodes, err = local.Nodes()
	if err != nil {
		t.Fatal(err)
	}
	c.addr = c.nodes[0].Standalone
	c.awaitWrites()
	return c
}

// awaitWrites waits until all groups take writes, and sets the key "kept" to 1. Each replica notices free space by itself.
func (c *smallCluster) awaitWrites() {
	c.t.Helper()
	for _, key := range []string{"{a}", "{b}", "{c}"} { // one in each group
		c.await("OK", "SET", key, "1")
		c.await("[01]", "DEL", key)
	}
	c.await("OK", "SET", "kept", "1")
}

func (c *smallCluster) run(args ...string) string {
	c.t.Helper()
	return cluster.Must(c.t, append(args, "--data", c.data)...)
}

// requestAll sends an HTTP request to each node.
func (c *smallCluster) requestAll(method, path, body string) {
	c.t.Helper()
	for _, node := range c.nodes {
		request, err := http.NewRequestWithContext(c.t.Context(), method, "http://"+node.HTTP+path, strings.NewReader(body))
		if err != nil {
			c.t.Fatal(err)
		}
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			c.t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			c.t.Fatalf("%s %s at %s: %s", method, path, node.ID, response.Status)
		}
	}
}

// await repeats a command until its reply matches a pattern.
func (c *smallCluster) await(pattern string, args ...string) {
	c.t.Helper()
	cluster.Eventually(c.t, args[0]+" answers "+pattern, func() error {
		reply, err := cluster.DoAt(c.addr, args...)
		text := string(reply.Str)
		if reply.Kind == kv.Int {
			text = fmt.Sprint(reply.Int)
		}
		if err != nil || !regexp.MustCompile("^"+pattern+"$").MatchString(text) {
			return fmt.Errorf("%.200s, %v", text, err)
		}
		return nil
	})
}

// awaitAdvice waits until the status matches a pattern, and returns the submatches, of which the first is the MiB that writes need.
// Meanwhile the other program leaves only so many bytes, also of the space that the nodes free by themselves. A node's measurement
// may be 100 ms old, so advice that still counts on that space is not taken.
func (c *smallCluster) awaitAdvice(pattern string, leave int64) (match []string) {
	c.t.Helper()
	cluster.Eventually(c.t, "the status says "+pattern, func() error {
		c.disk.Leave(leave)
		out, _ := cluster.Run(c.t, "status", "--data", c.data) // its exit code tells of the full disk
		match = regexp.MustCompile(pattern).FindStringSubmatch(strings.Join(strings.Fields(out), " "))
		if match == nil || leave+c.bytes(match[1]) <= minFree {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
	return match
}

func (c *smallCluster) awaitEqualLogs() {
	c.t.Helper()
	cluster.Eventually(c.t, "all replicas have the whole log", func() error {
		status, err := cluster.StatusOf(c.nodes[0].HTTP)
		for _, g := range status.Groups {
			for _, r := range g.Replicas {
				if r.Applied != g.Replicas[0].Last {
					return fmt.Errorf("%s has applied %d of %d entries of group %d", r.Node, r.Applied, g.Replicas[0].Last, g.ID)
				}
			}
		}
		return err
	})
}

// write sets up to so many keys to 50 kB each, and returns the number that were acknowledged before the first error.
func (c *smallCluster) write(keys int) (n int) {
	client := cluster.ClientOf(c.addr)
	defer client.Close()
	for value := make([]byte, 50_000); n < keys; n++ {
		rand.Read(value)
		if reply, outcome := client.Do("SET", fmt.Sprint("item:", n), string(value)); outcome != cluster.Done || reply.Kind == kv.Error {
			c.t.Logf("write %d has the outcome %v and the reply %q", n, outcome, reply.Str)
			break
		}
	}
	return n
}

func (c *smallCluster) bytes(mebibytes string) int64 {
	c.t.Helper()
	n, err := strconv.ParseInt(mebibytes, 10, 64)
	if err != nil {
		c.t.Fatal(err)
	}
	return n << 20
}

func (c *smallCluster) free(mebibytes string) {
	c.t.Helper()
	c.t.Logf("freeing %s MiB", mebibytes)
	c.disk.Leave(c.disk.Free() + c.bytes(mebibytes))
}

// On the smaller disk all data is in the segments that take appends. On the larger one nine logs begin a segment near the mark.
func TestOwnDataFillsTheDisk(t *testing.T) {
	for _, mebibytes := range []int64{170, 290} {
		t.Run(fmt.Sprint(mebibytes, " MiB"), func(t *testing.T) {
			c := startOnSmallDisk(t, mebibytes)
			for range 2 {
				if n := c.write(1 << 20); n < 100 {
					t.Fatalf("only %d keys fit", n)
				}
				c.await("1", "GET", "kept")
				c.await("OK", "FLUSHALL")
				// The replicas free their space one by one. 100 keys need 15 MiB above the 128 of --min-free, and those that are
				// late need some for their snapshots.
				cluster.Eventually(t, "the space returns", func() error {
					if free := c.disk.Free() >> 20; free < 150 {
						return fmt.Errorf("%d MiB are free", free)
					}
					return nil
				})
				c.awaitWrites()
			}
		})
	}
}

const lastByteAdvice = `Free (\d+) MiB, or free (\d+) MiB and then delete keys`

func TestAnotherProgramTakesTheLastByte(t *testing.T) {
	c := startOnSmallDisk(t, 400)
	written := c.write(1200)
	var writer sync.WaitGroup
	writer.Go(func() { c.write(written) }) // some writes are in flight
	c.disk.Leave(0)
	writer.Wait()
	c.disk.Leave(0)
	c.await(string(kv.ErrDiskFull), "SET", "kept", "2")

	// The way out by deleting.
	c.free(c.awaitAdvice(lastByteAdvice, 0)[2])
	c.await(fmt.Sprint(written+1), "DBSIZE")
	c.await(`\d`, "DEL", "item:0")
	c.await("OK", "FLUSHALL")
	c.await("OK", "SET", "kept", "3")

	// The way out by freeing space, after a restart without a free byte.
	c.awaitEqualLogs() // a follower that lags cannot catch up then, and is not ready
	c.run("down")
	c.disk.Leave(0)
	c.run("up", "--detach")
	c.await("3", "GET", "kept")
	c.free(c.awaitAdvice(lastByteAdvice, 0)[1])
	c.await("OK", "SET", "kept", "4")
}

// The returning node takes the space that is freed, so the distance to --min-free is not enough. So do the overdue snapshots
// of all nodes. The test starts these itself, because its last write could otherwise precede them.
func TestAdviceCoversANodeThatLags(t *testing.T) {
	c := startOnSmallDisk(t, 900)
	c.requestAll(http.MethodPut, "/v1/snapshots/pause", `{"for": "10m"}`)
	c.disk.Leave(500 << 20) // there is no history to give up later
	c.run("fault", "isolate", "n3")
	c.await("OK", "FLUSHALL") // all groups have a leader again
	written := c.write(1500)
	c.disk.Leave(20 << 20)
	c.run("fault", "heal")
	c.free(c.awaitAdvice(`Free (\d+) MiB, or delete keys; writes resume automatically\. n3 lags`, 20<<20)[1])
	c.awaitEqualLogs()
	c.requestAll(http.MethodPost, "/v1/snapshots", "")
	if free := c.disk.Free(); free < minFree {
		t.Fatalf("%d MiB are free after the snapshots, which is below --min-free", free>>20)
	}
	c.await(fmt.Sprint(written), "DBSIZE")
	c.await("OK", "SET", "kept", "2")
}
