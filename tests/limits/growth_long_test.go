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
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/tests/cluster"
)

var life = flag.Duration("life", 10*time.Minute, "how long TestNothingGrows lets a cluster live; its beginning is the first fourth")

// maxLiveHeap is enough for the test's 4 MiB of data, three full change logs, and its caches.
const maxLiveHeap = 200 << 20

// size is what a node takes that must not grow while the data does not.
type size struct {
	descriptors, files, memory, liveHeap, goroutines, shardMap int
}

func sizeOf(t *testing.T, c *cluster.Cluster, id string) (s size) {
	t.Helper()
	n := c.At(id)
	_ = filepath.WalkDir(n.Dir, func(_ string, d fs.DirEntry, err error) error { // files come and go
		if err == nil && !d.IsDir() {
			s.files++
		}
		return nil
	})
	s.shardMap = len(fetch(t, n.HTTP, "/v1/map"))
	fetch(t, n.HTTP, "/debug/pprof/heap?gc=1") // collects garbage
	// Unlike the profile, this metric excludes the collector's ballast.
	s.liveHeap = numberAfter(t, fmt.Sprintf("go_memstats_heap_alloc_bytes{node=%q} ", id), fetch(t, n.HTTP, "/metrics"))
	s.goroutines = numberAfter(t, "goroutine profile: total ", fetch(t, n.HTTP, "/debug/pprof/goroutine?debug=1"))
	if runtime.GOOS != "linux" {
		t.Log("NOT TRIED: the growth of descriptors and resident memory, which only Linux shows")
		return s
	}
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", n.PID))
	if err != nil {
		t.Fatal(err)
	}
	s.descriptors = len(open)
	statm, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", n.PID))
	if err != nil {
		t.Fatal(err)
	}
	var all, resident int
	if _, err := fmt.Sscan(string(statm), &all, &resident); err != nil {
		t.Fatal(err)
	}
	s.memory = resident * os.Getpagesize()
	return s
}

func fetch(t *testing.T, addr, path string) string {
	t.Helper()
	answer, err := http.Get("http://" + addr + path)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func numberAfter(t *testing.T, label, text string) int {
	t.Helper()
	var n float64 // metrics have exponents
	_, rest, _ := strings.Cut(text, label)
	if _, err := fmt.Sscan(rest, &n); err != nil {
		t.Fatalf("no number after %q: %v", label, err)
	}
	return int(n)
}

// disturbances are the acts of an operator, and of bad luck. They may fail. Only n3 is killed, because a restart hides a leak.
func disturbances(t *testing.T, c *cluster.Cluster, data string, random *rand.Rand) []func() {
	anyNode := func() string { return c.IDs()[random.IntN(len(c.IDs()))] }
	anyGroup := func() string { return fmt.Sprint(1 + random.IntN(3)) }
	return []func(){
		func() { _, _ = cluster.Run(t, "leader", "move", data, "--group", anyGroup(), "--to", anyNode()) },
		func() {
			slots := 100 * random.IntN(160) // always the same pieces, so that the map has a largest size
			_, _ = cluster.Run(t, "slots", "move", data, "--slots", fmt.Sprintf("%d-%d", slots, slots+99), "--to", anyGroup())
		},
		func() { _, _ = cluster.Run(t, "fault", "full", anyNode(), data, "--for", "1s") },
		func() {
			if err := c.Kill("n3"); err != nil {
				t.Fatal(err)
			}
			c.StartAll()
		},
		func() {
			for range 20 {
				if conn, err := cluster.Dial(c.At(anyNode()).Redis); err == nil {
					_, _ = conn.Do("SUBSCRIBE", "news")
					conn.Close()
				}
			}
		},
	}
}

// An application works, while leaders, slots, a node, full disks and clients come and go. The nodes stay small, and in the end take
// no more than after the beginning. It tells the more the longer it goes on.
func TestNothingGrows(t *testing.T) {
	flags := []string{"--enable-faults", "--pprof", "--history=0", "--replay-budget=50ms"}
	c := cluster.Start(t, cluster.Options{Groups: 3, Standalone: true, Flags: flags})
	data, random := "--data="+filepath.Dir(c.At("n1").Dir), rand.New(rand.NewPCG(1, 2))
	cluster.Must(t, "balance", "off", data)
	app, acts := startApplication(t, c, random), disturbances(t, c, data, random)
	live := func(d time.Duration) (sizes []size) {
		for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
			if random.IntN(6) == 0 {
				acts[random.IntN(len(acts))]()
			}
			app.work()
		}
		for _, id := range []string{"n1", "n2"} {
			s := sizeOf(t, c, id)
			if s.liveHeap > maxLiveHeap {
				profile := filepath.Join(t.ArtifactDir(), "heap.pprof")
				err := os.WriteFile(profile, []byte(fetch(t, c.At(id).HTTP, "/debug/pprof/heap")), 0o600)
				t.Fatalf("the live heap of %s is %d MiB; profile: %s, %v", id, s.liveHeap>>20, profile, err)
			}
			sizes = append(sizes, s)
		}
		return sizes
	}
	const periods = 12
	var begun []size
	began := time.Now()
	for period := range periods {
		sizes := live(*life / periods)
		t.Logf("after %v: %+v", time.Since(began).Round(time.Second), sizes)
		if period < periods/4 {
			begun = append(begun, sizes...)
		}
	}
	app.checkWorked()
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
			{"goroutines", func(s size) int { return s.goroutines }, 60},
			{"bytes of memory", func(s size) int { return s.memory }, 100 << 20},
			{"bytes of live heap", func(s size) int { return s.liveHeap }, 32 << 20},
			{"bytes of shard map", func(s size) int { return s.shardMap }, 32 << 10},
		} {
			if was, is := most(begun, kind.of), most(now, kind.of); is > was+kind.room {
				return fmt.Errorf("a node has %d %s, and had %d", is, kind.name, was)
			}
		}
		return nil
	})
}
