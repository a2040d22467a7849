//go:build long

package recovery

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// A host is a set of addresses and a data folder.
type host struct {
	t       *testing.T
	dir     string
	port    int
	process *cluster.Command
}

func newHost(t *testing.T) *host {
	return &host{t: t, dir: filepath.Join(t.TempDir(), "data"), port: cluster.FreePorts(t, 3)}
}

func (h *host) addr(i int) string { return fmt.Sprint("127.0.0.1:", h.port+i) }
func (h *host) peer() string      { return h.addr(2) }

func (h *host) start(flags ...string) {
	process := cluster.StartCommand(h.t, append([]string{"serve", "--data=" + h.dir, "--min-free=1mb",
		"--redis=" + h.addr(0), "--http=" + h.addr(1), "--peer=" + h.peer()}, flags...)...)
	h.process = process
	h.t.Cleanup(func() {
		process.Kill()
		if out, _ := process.Wait(); h.t.Failed() {
			h.t.Logf("raftkv serve --data=%s:\n%s", h.dir, out)
		}
	})
}

func (h *host) stop() {
	h.process.Signal(syscall.SIGTERM)
	_, _ = h.process.Wait()
}

func (h *host) copyFrom(other *host) {
	if err := errors.Join(os.RemoveAll(h.dir), os.CopyFS(h.dir, os.DirFS(other.dir))); err != nil {
		h.t.Fatal(err)
	}
}

// want repeats an idempotent command until it gets the reply.
func (h *host) want(reply string, command ...string) {
	h.t.Helper()
	cluster.Eventually(h.t, strings.Join(command, " "), func() error {
		got, err := cluster.ClientOf(h.addr(0)).Must(command...)
		if err == nil && string(got.Str) != reply {
			return fmt.Errorf("got %v, want %s", got, reply)
		}
		return err
	})
}

// seesVoter waits until the cluster has a node at the address of a host, with a vote in both groups.
func (h *host) seesVoter(id string, at *host) {
	h.t.Helper()
	votes := func(r wire.ReplicaStatus) bool {
		return r.Node == id && (r.Role == wire.RoleFollower || r.Role == wire.RoleLeader)
	}
	cluster.Eventually(h.t, id+" votes at "+at.peer(), func() error {
		s, err := cluster.StatusOf(h.addr(1))
		if node := s.Node(id); err != nil || node == nil || node.Peer != at.peer() || len(s.Groups) != 2 {
			return fmt.Errorf("%+v, %v", s, err)
		}
		for _, g := range s.Groups {
			if !slices.ContainsFunc(g.Replicas, votes) {
				return fmt.Errorf("group %d has %+v", g.ID, g.Replicas)
			}
		}
		return nil
	})
}

// refusal starts the node, and returns its last words.
func (h *host) refusal() string {
	h.t.Helper()
	h.start()
	h.process.PollUntil(h.t, 10*time.Millisecond, func() bool { return false }) // bounds the wait for its exit
	out, err := h.process.Wait()
	_, message, _ := strings.Cut(out, "raftkv: ")
	if err == nil || !strings.Contains(message, "another process runs with the same identity") {
		h.t.Fatalf("the node ends with %v", err)
	}
	return message
}

// oneNodeAndItsCopy returns a running node and a host with a copy of its folder. Only the original has the key "later".
func oneNodeAndItsCopy(t *testing.T) (original, copied *host) {
	original, copied = newHost(t), newHost(t)
	original.start("--id=n1", "--bootstrap")
	original.want("OK", "SET", "early", "1")
	original.stop()
	copied.copyFrom(original)
	original.start()
	original.want("OK", "SET", "later", "2")
	return original, copied
}

func TestRefusedCopyStaysRefusedAndAMoveWorks(t *testing.T) {
	original, copied := oneNodeAndItsCopy(t)
	copied.refusal()
	original.stop()
	if message := copied.refusal(); !strings.Contains(message, "copy its folder again") {
		t.Errorf("the advice is: %s", message)
	}
	copied.copyFrom(original)
	copied.start()
	copied.want("2", "GET", "later")
}

// The copy may be all that is left of a cluster.
func TestRefusedCopyCanBeRecovered(t *testing.T) {
	original, copied := oneNodeAndItsCopy(t)
	copied.refusal()
	original.stop()
	cluster.Must(t, "recover", "--data", copied.dir, "--yes")
	copied.start()
	copied.want("1", "GET", "early")
}

// The copy has got the original's address, and the original a new one.
func TestRefusedOriginalOfOneNodeHasAWayBack(t *testing.T) {
	original, copied := oneNodeAndItsCopy(t)
	original.stop()
	original.port, copied.port = copied.port, original.port
	copied.start()
	copied.want("1", "GET", "early")
	wayBack := regexp.MustCompile("If this folder is the original, .*`raftkv backup`.* delete (\\S+)\\. ")
	advice := wayBack.FindStringSubmatch(original.refusal())
	if advice == nil {
		t.Fatal("the refusal names no way back")
	}
	copied.stop()
	if err := os.Remove(advice[1]); err != nil {
		t.Fatal(err)
	}
	original.start()
	original.want("2", "GET", "later")
}

// The copy has started while the original was down, which looks like a move.
func TestRefusedOriginalInAClusterHasAWayBack(t *testing.T) {
	n1, n2, original, copied := newHost(t), newHost(t), newHost(t), newHost(t)
	n1.start("--id=n1", "--bootstrap", "--initial-nodes=3", "--groups=1")
	n2.start("--id=n2", "--join="+n1.peer())
	original.start("--id=n3", "--join="+n1.peer())
	original.want("OK", "SET", "early", "1")
	n1.seesVoter("n3", original)
	original.stop()
	copied.copyFrom(original)
	copied.start()
	n1.seesVoter("n3", copied)
	copied.want("OK", "SET", "later", "2")

	original.refusal()
	copied.stop()
	if message := original.refusal(); !strings.Contains(message, "an empty folder and --join") {
		t.Fatalf("the advice is: %s", message)
	}
	original.dir = t.TempDir()
	original.start("--id=n3", "--join="+n1.peer())
	n1.seesVoter("n3", original)
	original.want("2", "GET", "later")
}
