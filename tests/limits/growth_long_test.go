//go:build long

package limits

import (
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/tests/cluster"
)

var life = flag.Duration("life", 0, "how long TestNothingGrows lets a cluster live; its beginning is the first fourth, ten minutes at most")

// size is what a node takes that must not grow while the data does not.
type size struct {
	descriptors, files, memory, shardMap int
}

func sizeOf(t *testing.T, c *cluster.Cluster, id string) (s size) {
	t.Helper()
	n := c.At(id)
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", n.PID))
	if err != nil {
		t.Fatal(err)
	}
	s.descriptors = len(open)
	_ = filepath.WalkDir(n.Dir, func(_ string, d fs.DirEntry, err error) error { // files come and go
		if err == nil && !d.IsDir() {
			s.files++
		}
		return nil
	})
	statm, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", n.PID))
	if err != nil {
		t.Fatal(err)
	}
	var all, resident int
	if _, err := fmt.Sscan(string(statm), &all, &resident); err != nil {
		t.Fatal(err)
	}
	s.memory = resident * os.Getpagesize()
	answer, err := http.Get("http://" + n.HTTP + "/v1/map")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	s.shardMap = len(b)
	return s
}

// Leaders, slots, nodes, full disks and clients come and go in quick succession. What the nodes take is then
// no more than after the beginning. It tells the more the longer it goes on.
func TestNothingGrows(t *testing.T) {
	if *life == 0 {
		t.Skip("it runs for as long as it is told: -args -life 2h")
	}
	c := cluster.Start(t, cluster.Options{Groups: 3, Flags: []string{"--enable-faults", "--history=0", "--replay-budget=50ms"}})
	data, random := "--data="+filepath.Dir(c.At("n1").Dir), rand.New(rand.NewPCG(1, 2))
	any := func() string { return c.IDs()[random.IntN(len(c.IDs()))] }
	value := strings.Repeat("v", 1000)
	acts := []func(){
		func() {
			_, _ = cluster.Run(t, "leader", "move", data, "--group", fmt.Sprint(1+random.IntN(3)), "--to", any())
		},
		func() {
			slots := 100 * random.IntN(160) // always the same pieces, so that the map has a largest size
			_, _ = cluster.Run(t, "slots", "move", data, "--slots", fmt.Sprintf("%d-%d", slots, slots+99), "--to", fmt.Sprint(1+random.IntN(3)))
		},
		func() { _, _ = cluster.Run(t, "fault", "full", any(), data, "--for", "1s") },
		func() {
			if err := c.Kill(any()); err != nil {
				t.Fatal(err)
			}
			c.StartAll()
		},
		func() {
			for range 20 {
				if conn, err := cluster.Dial(c.At(any()).Redis); err == nil {
					_, _ = conn.Do("SUBSCRIBE", "news")
					conn.Close()
				}
			}
		},
	}
	live := func(d time.Duration) (sizes []size) {
		client := c.Client()
		defer client.Close()
		for end := time.Now().Add(d); time.Now().Before(end); {
			acts[random.IntN(len(acts))]()
			for range 200 {
				client.Do("SET", fmt.Sprint("k", random.IntN(2000)), value) // some are refused
			}
		}
		for _, id := range c.IDs() {
			sizes = append(sizes, sizeOf(t, c, id))
		}
		return sizes
	}
	if out, err := cluster.Run(t, "balance", "off", data); err != nil {
		t.Fatal(out, err)
	}
	beginning := min(*life/4, 10*time.Minute)
	begun := live(beginning)
	t.Logf("after %v: %+v", beginning, begun)
	t.Logf("after %v: %+v", *life, live(*life-beginning))
	most := func(sizes []size, of func(size) int) int {
		return of(slices.MaxFunc(sizes, func(a, b size) int { return of(a) - of(b) }))
	}
	// Each kind has room for what happens to be under way.
	c.Eventually("nodes as small as after the beginning", func() error {
		now := live(time.Second)
		for _, kind := range []struct {
			name string
			of   func(size) int
			room int
		}{
			{"descriptors", func(s size) int { return s.descriptors }, 40},
			{"files", func(s size) int { return s.files }, 60},
			{"bytes of memory", func(s size) int { return s.memory }, 100 << 20},
			{"bytes of shard map", func(s size) int { return s.shardMap }, 32 << 10},
		} {
			if was, is := most(begun, kind.of), most(now, kind.of); is > was+kind.room {
				return fmt.Errorf("a node has %d %s, and had %d", is, kind.name, was)
			}
		}
		return nil
	})
}
