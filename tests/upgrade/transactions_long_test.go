//go:build long

package upgrade

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// rollWithTransactions replaces each node in the middle of a restore, while clients transfer amounts between groups.
func rollWithTransactions(t *testing.T, u *upgraded) {
	transferring := u.transferAllTheTime()
	for _, n := range u.nodes {
		restoring, prefix := u.beginRestore(n.ID)
		replaceDuring(t, u, n.ID, restoring)
		if out, err := restoring.Wait(); err != nil {
			t.Fatalf("the restore fails because %s was replaced: %v\n%s", n.ID, err, out)
		}
		cluster.Eventually(t, "all restored keys are there", func() error {
			reply, err := cluster.DoAt(n.Standalone, "KEYS", prefix+"*")
			if len(reply.Elems) != restoredKeys {
				return fmt.Errorf("%d keys: %s, %v", len(reply.Elems), reply.Str, err)
			}
			return nil
		})
		transferring.goOn()
	}
	transferring.finish()
}

// replaceDuring resumes a paused restore when the node is replaced, or earlier on a slow machine: the cluster aborts a restore that
// is silent for 30 s.
func replaceDuring(t *testing.T, u *upgraded, node string, paused *cluster.Command) {
	resume := func() { paused.Signal(syscall.SIGCONT) }
	defer resume()
	defer time.AfterFunc(10*time.Second, resume).Stop()
	replace(t, u.now, node)
}

const restoredKeys, restoredSize = 10_000, 1000

// beginRestore returns a restore that is paused after it has sent some keys and before they are visible, and their prefix.
func (u *upgraded) beginRestore(name string) (*cluster.Command, string) {
	t := u.t
	for try := range 5 {
		prefix := fmt.Sprintf("%s.%d:", name, try)
		var commands strings.Builder
		for i := range restoredKeys {
			fmt.Fprintf(&commands, "set %s%d %s\n", prefix, i, strings.Repeat("x", restoredSize))
		}
		file := filepath.Join(t.TempDir(), "commands")
		if err := os.WriteFile(file, []byte(commands.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		before := u.storedBytes()
		run := cluster.StartCommand(t, "restore", file, "--data", u.dir)
		t.Cleanup(run.Kill)
		run.PollUntil(t, 10*time.Millisecond, func() bool { return u.storedBytes() > before+restoredKeys*restoredSize/20 })
		run.Signal(syscall.SIGSTOP)
		if reply, err := u.client.Must("EXISTS", prefix+"0"); err == nil && reply.Kind == kv.Int && reply.Int == 0 {
			return run, prefix
		}
		run.Signal(syscall.SIGCONT)
		out, err := run.Wait()
		t.Logf("RETRIED because the restore was faster than the test: %s, %v", out, err)
	}
	t.Fatal("no restore could be paused")
	return nil, ""
}

// storedBytes returns the size of all groups, each by its largest replica.
func (u *upgraded) storedBytes() (sum int64) {
	var status wire.Status
	cluster.Eventually(u.t, "the status", func() (err error) {
		status, err = cluster.StatusOf(u.nodes[0].HTTP)
		return err
	})
	for _, g := range status.Groups {
		var largest int64
		for _, r := range g.Replicas {
			largest = max(largest, r.Bytes)
		}
		sum += largest
	}
	return sum
}

// accounts are in both groups. Their sum is always 0.
var accounts = []string{"a", "b", "c", "d"}

const transfer = "redis.call('DECR', KEYS[1]) redis.call('INCR', KEYS[2]) return redis.call('INCR', KEYS[3])"

// transfers are one client at the standalone port of each node.
type transfers struct {
	u       *upgraded
	done    []atomic.Int64 // by node
	unknown atomic.Int64
	cancel  context.CancelFunc
	wait    sync.WaitGroup
}

func (u *upgraded) transferAllTheTime() *transfers {
	ctx, cancel := context.WithCancel(context.Background())
	all := &transfers{u: u, done: make([]atomic.Int64, len(u.nodes)), cancel: cancel}
	u.t.Cleanup(all.stop)
	for i, n := range u.nodes {
		all.wait.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(2 * cluster.ThinkTime) {
				if conn, err := cluster.Dial(n.Standalone); err == nil {
					all.step(conn, &all.done[i])
					conn.Close()
				}
			}
		})
	}
	return all
}

func (s *transfers) step(conn *cluster.Conn, done *atomic.Int64) {
	pair := rand.Perm(len(accounts))
	switch reply, err := conn.Do("EVAL", transfer, "3", accounts[pair[0]], accounts[pair[1]], "transfers"); {
	case err != nil || strings.HasPrefix(string(reply.Str), "UNCERTAIN"):
		s.unknown.Add(1)
	case reply.Err() == nil:
		done.Add(1)
	}
	reply, _ := conn.Do(append([]string{"MGET"}, accounts...)...) // a failed read has no elements
	sum := 0
	for _, balance := range reply.Elems {
		n, _ := strconv.Atoi(string(balance.Str)) // a missing account has 0
		sum += n
	}
	if sum != 0 {
		s.u.t.Errorf("a client sees a part of a transfer: %v", reply)
	}
}

// goOn waits until each node has executed some more transfers.
func (s *transfers) goOn() {
	for i, n := range s.u.nodes {
		want := s.done[i].Load() + 10
		cluster.Eventually(s.u.t, "transfers go on at "+n.ID, func() error {
			if done := s.done[i].Load(); done < want {
				return fmt.Errorf("%d are done", done)
			}
			return nil
		})
	}
}

func (s *transfers) stop() {
	s.cancel()
	s.wait.Wait()
}

// finish checks that each acknowledged transfer has happened once, and no refused one.
func (s *transfers) finish() {
	s.stop()
	var done int64
	for i := range s.done {
		done += s.done[i].Load()
	}
	reply, err := s.u.client.Must("INCRBY", "transfers", "0")
	if err != nil || reply.Int < done || reply.Int > done+s.unknown.Load() {
		s.u.t.Errorf("%d transfers were acknowledged and %d are uncertain, but the cluster counts %v (%v)", done, s.unknown.Load(), reply, err)
	}
}
