//go:build long

package clients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"raftkv/kv/platform/timing"
	"raftkv/tests/cluster"
)

// sentinelWriter adds 1, 2, 3 and so on to the set that has its name, and never repeats a write that has failed.
type sentinelWriter struct {
	name  string
	mu    sync.Mutex
	acked []string
	last  time.Time
	pause time.Duration // the longest between two acknowledged writes
}

func (w *sentinelWriter) ack(member string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.acked) > 0 {
		w.pause = max(w.pause, time.Since(w.last))
	}
	w.acked, w.last = append(w.acked, member), time.Now()
}

func (w *sentinelWriter) members() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.acked)
}

// runProgram records the members that a program prints.
func (w *sentinelWriter) runProgram(ctx context.Context, args []string) error {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		w.ack(lines.Text())
	}
	return cmd.Wait()
}

func (w *sentinelWriter) runGoRedis(ctx context.Context, sentinels []string) {
	// By default go-redis dials a dead Sentinel for 3 s before it asks another.
	client := goredis.NewFailoverClient(&goredis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: sentinels, DialerRetries: 1})
	defer client.Close()
	for n := 1; ctx.Err() == nil; n++ {
		if client.SAdd(ctx, w.name, n).Err() == nil {
			w.ack(strconv.Itoa(n))
		}
		timing.Pause(ctx, 50*time.Millisecond)
	}
}

// Libraries that know only Sentinel addresses keep writing, and lose nothing, while one master after the other
// is killed, and when the master is cut off from the other nodes but not from them. Slots move meanwhile.
func TestSentinelFailover(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Groups: 3, Standalone: true, Flags: []string{"--enable-faults"}})
	var addrs []string
	for _, id := range c.IDs() {
		addrs = append(addrs, c.At(id).Standalone)
	}
	writers := startSentinelWriters(t, addrs)
	progress := func(when string) {
		t.Helper()
		for _, w := range writers {
			before := len(w.members())
			c.Eventually(w.name+" to write "+when, func() error {
				if len(w.members()) < before+3 {
					return errors.New("it does not")
				}
				return nil
			})
		}
	}
	master := func() (agreed string) {
		c.Eventually("all nodes to name one master", func() (err error) {
			for _, agreed = range c.IDs() {
				if err = allName(addrs, c.At(agreed).Standalone); err == nil {
					break
				}
			}
			return err
		})
		return agreed
	}
	progress("at first")
	for round := range c.IDs() {
		c.BeginMove(round)
		id := master()
		if err := c.Kill(id); err != nil {
			t.Fatal(err)
		}
		progress("without " + id)
		c.StartAll()
	}
	// Libraries without a subscription stay at the node that was the master when they connected, so cut off each.
	for _, id := range c.IDs() {
		cluster.Must(t, "fault", "isolate", id, "--addr", c.At(id).HTTP)
		progress("while " + id + " is cut off")
		cluster.Must(t, "fault", "heal", "--addr", c.At(id).HTTP)
		master()
	}
	for _, w := range writers {
		acked := w.members()
		stored, err := c.Client().Must("SMEMBERS", w.name)
		if err != nil {
			t.Fatal(err)
		}
		found := make(map[string]bool)
		for _, member := range stored.Elems {
			found[string(member.Str)] = true
		}
		if lost := slices.DeleteFunc(slices.Clone(acked), func(member string) bool { return found[member] }); len(lost) > 0 {
			t.Errorf("%s lost the acknowledged writes %v", w.name, lost)
		}
		w.mu.Lock()
		t.Logf("%s: %d writes, longest pause %v", w.name, len(acked), w.pause.Round(time.Millisecond))
		w.mu.Unlock()
	}
}

func startSentinelWriters(t *testing.T, addrs []string) []*sentinelWriter {
	ctx := t.Context()
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	first := &sentinelWriter{name: "go-redis"}
	running.Go(func() { first.runGoRedis(ctx, addrs) })
	writers := []*sentinelWriter{first}
	for name, program := range map[string][]string{
		"redis-py": {"/usr/bin/python3", "testdata/sentinel/redis-py.py"}, // Debian's packages belong to Debian's Python
		"phpredis": {"php", "-d", "display_errors=stderr", "testdata/sentinel/phpredis.php"},
		"redis-rb": {"ruby", "testdata/sentinel/redis-rb.rb"},
	} {
		w := &sentinelWriter{name: name}
		writers = append(writers, w)
		running.Go(func() {
			if err := w.runProgram(ctx, append(program, addrs...)); ctx.Err() == nil {
				t.Errorf("%s has ended (`tests/setup.sh libraries` installs it): %v", name, err)
			}
		})
	}
	return writers
}

// allName returns an error unless each Sentinel names the master and lists the other Sentinels.
func allName(sentinels []string, master string) error {
	for _, addr := range sentinels {
		r, err := cluster.DoAt(addr, "SENTINEL", "get-master-addr-by-name", "mymaster")
		if err != nil || len(r.Elems) != 2 || net.JoinHostPort(string(r.Elems[0].Str), string(r.Elems[1].Str)) != master {
			return fmt.Errorf("%s names %v: %v", addr, r, err)
		}
		if r, err = cluster.DoAt(addr, "SENTINEL", "sentinels", "mymaster"); err != nil || len(r.Elems) != len(sentinels)-1 {
			return fmt.Errorf("%s lists %v: %v", addr, r, err)
		}
	}
	return nil
}
