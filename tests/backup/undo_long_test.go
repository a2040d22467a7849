//go:build long

package backup

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/restore"
	"raftkv/snapshot"
	"raftkv/tests/cluster"
)

// TestKilledHistory kills a node at random moments while segments and snapshots go into the history: it
// still tells what was at any moment that it says it can go back to.
func TestKilledHistory(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Groups: 1, Flags: []string{"--replay-budget=5ms", "--history=1h,10gb"}})
	client := cluster.ClientOf(c.At("n1").Redis)
	defer client.Close()
	padding := strings.Repeat("x", 500_000)
	type moment struct {
		at time.Time
		n  string
	}
	var moments []moment
	n := 0
	for round := range 8 {
		for until := n + 40 + rand.IntN(60); n < until; n++ {
			if _, err := client.Must("MSET", "{n}", fmt.Sprint(n), "{n}padding", padding); err != nil {
				t.Fatal(err)
			}
			if rand.IntN(20) == 0 {
				moments = append(moments, moment{between(t), fmt.Sprint(n)})
			}
		}
		if err := c.Kill("n1"); err != nil {
			t.Fatal(err)
		}
		c.StartAll()
		for range min(3, len(moments)) {
			m := moments[rand.IntN(len(moments))]
			file := filepath.Join(t.TempDir(), "backup")
			cluster.Must(t, "backup", file, "--at", m.at.Format("2006-01-02 15:04:05.000"), "--data", c.Dir())
			f, err := restore.Open(file, "{n}")
			if err != nil {
				t.Fatal(err)
			}
			got := ""
			err = f.Source(func(r restore.Record) error {
				got = string(r.Value)
				return nil
			})
			if err != nil || got != m.n {
				t.Errorf("round %d: at %v it was %q, and is said to have been %q, %v", round, m.at, m.n, got, err)
			}
		}
	}
	s, err := c.Status()
	if err != nil {
		t.Fatal(err)
	}
	g, err := cluster.GroupIn(s, 1)
	if err != nil || g.Replicas[0].History.Bytes == 0 {
		t.Errorf("nothing has come into the history: %+v, %v", g.Replicas, err)
	}
	if reply, err := client.Must("GET", "{n}"); err != nil || reply.Kind != kv.Bulk {
		t.Error(reply, err)
	}
}

// Neither the state nor the log fits the history, so a snapshot of the empty state would destroy the base of the undo.
func TestUndoOfALargeFlush(t *testing.T) {
	const keys = 160
	c := cluster.Start(t, cluster.Options{Nodes: 1, Groups: 1, Flags: []string{"--history=1h,1mb"}})
	client := cluster.ClientOf(c.At("n1").Redis)
	defer client.Close()
	write := func(args ...string) {
		t.Helper()
		if reply, err := client.Must(args...); err != nil || reply.Kind == kv.Error {
			t.Fatal(reply, err)
		}
	}
	pause := func(d time.Duration) {
		t.Helper()
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+c.At("n1").HTTP+"/v1/snapshots/pause",
			strings.NewReader(fmt.Sprintf(`{"for":%q}`, d)))
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Fatal(response.Status)
		}
	}
	pause(time.Minute) // all data stays in the log
	for i := range keys {
		write("SET", fmt.Sprint(i), strings.Repeat("x", 500_000))
	}
	before := between(t)
	write("FLUSHALL")
	pause(time.Millisecond)
	time.Sleep(5 * time.Second) // enough for a snapshot and a trim of the history
	out := cluster.Must(t, "backup", filepath.Join(t.TempDir(), "undo"), "--at", before.Format("2006-01-02 15:04:05.000"), "--data", c.Dir())
	if !strings.Contains(out, fmt.Sprint(keys, " keys")) {
		t.Errorf("want %d keys: %s", keys, out)
	}
}

// On a nearly full disk the history goes, and writes go on.
func TestHistoryMakesRoom(t *testing.T) {
	free, _, err := snapshot.DiskSpace(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	c := cluster.Start(t, cluster.Options{Nodes: 1, Groups: 1, Flags: []string{"--replay-budget=5ms", fmt.Sprint("--min-free=", free/3)}})
	client := c.Client()
	defer client.Close()
	padding := strings.Repeat("x", 500_000)
	write := func(n int) {
		t.Helper()
		if reply, err := client.Must("MSET", "{n}", fmt.Sprint(n), "{n}padding", padding); err != nil || reply.Kind == kv.Error {
			t.Fatal(reply, err)
		}
	}
	write(0)
	early := between(t)
	n := 1
	c.Eventually("the history is given up", func() error {
		for range 50 {
			write(n)
			n++
		}
		out, err := cluster.Run(t, "backup", filepath.Join(t.TempDir(), "early"), "--at", early.Format("2006-01-02 15:04:05.000"), "--data", c.Dir())
		if err == nil || !strings.Contains(out, "the earliest time available in all groups is 20") {
			return fmt.Errorf("the first moment: %s, %v", out, err)
		}
		return nil
	})
	write(n)
	if now := cluster.Must(t, "history", "{n}", "--count", "1", "--data", c.Dir()); !strings.Contains(now, fmt.Sprint(n)) {
		t.Errorf("the last value is %d, and the history has %s", n, now)
	}
}

// Nodes that keep no history say why.
func TestNoHistory(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Nodes: 1, Groups: 1, Flags: []string{"--log-store=boltdb"}})
	file := filepath.Join(t.TempDir(), "backup")
	refused(t, "--log-store boltdb keeps no history", "backup", file, "--at", "-1ms", "--data", c.Dir())
	refused(t, "--log-store boltdb keeps no history", "history", "a", "--data", c.Dir())
	cluster.Must(t, "backup", file, "--data", c.Dir())
	cluster.Must(t, "restore", file, "--data", c.Dir())
}

// While a new leader is elected the past can be had, too.
func TestPastWithoutLeader(t *testing.T) {
	c := cluster.Start(t, cluster.Options{})
	client := c.Client()
	defer client.Close()
	if _, err := client.Must("SET", "a", "1"); err != nil {
		t.Fatal(err)
	}
	at, file := between(t), filepath.Join(t.TempDir(), "backup")
	for _, args := range [][]string{{"backup", file, "--at", at.Format("2006-01-02 15:04:05.000")}, {"history", "a"}} {
		if err := c.Kill(c.Leader()); err != nil {
			t.Fatal(err)
		}
		cluster.Must(t, append(args, "--data", c.Dir())...)
		c.StartAll()
	}
}
