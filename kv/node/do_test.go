package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/timing"
	"raftkv/kv/redis/resp"
	"raftkv/shard/agreed"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// Other nodes send commands to a node that starts as soon as it listens. The race detector judges.
//
// It runs in real time: its clients never pause, so virtual time would not advance.
func TestCommandsForANodeThatStarts(t *testing.T) {
	c := newNodes(t)
	n1, dir := c.open(1, t.TempDir()), t.TempDir()
	c.stop(c.open(2, dir))
	get := resp.AppendCommand(nil, []byte("GET"), []byte("a"))
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range 4 {
		asking.Go(func() {
			for ctx.Err() == nil {
				if _, err := n1.cluster.Transport.Call(ctx, c.addr(2, 2), calls.Do, get); err == nil {
					return
				}
			}
		})
	}
	c.open(2, dir)
}

// heldDisk is a disk whose appends wait for as long as it is held.
type heldDisk struct {
	mu   sync.RWMutex // had for writing while it is held
	free sync.Once
}

func (d *heldDisk) Before(operation string) error {
	if operation == "append" {
		d.mu.RLock()
		defer d.mu.RUnlock()
	}
	return nil
}
func (d *heldDisk) Free() (uint64, bool)          { return 0, false }
func (d *heldDisk) Torn() (float64, func(), bool) { return 0, nil, false }
func (d *heldDisk) release()                      { d.free.Do(d.mu.Unlock) }

// Commands that calls.Do has forwarded and that wait for their replies, however many, must not keep a node from
// answering other calls: heartbeats would not get through either.
//
// It runs in real time: a goroutine waits for a mutex, which would stop virtual time.
func TestForwardedCommandsBlockNoOtherCall(t *testing.T) {
	const commands = 300 // more than a node carries out at a time for one connection
	c := newNodes(t)
	disk := new(heldDisk)
	c.edit = func(config *Config) { config.DiskFaults, config.HangTimeout, config.Profile = disk, time.Hour, "wan" } // no leader loses its seat meanwhile
	n1 := c.open(1, t.TempDir())
	c.change(n1, controller.SetBalance(false))
	n2 := c.open(2, t.TempDir())
	c.voters("n1", "n2")
	c.do(n2, "SET", "a", "0")
	leader, other := n1, n2
	if n2.cluster.Group(1).Serving() {
		leader, other = n2, n1
	}

	disk.mu.Lock()
	var all sync.WaitGroup
	t.Cleanup(all.Wait)
	t.Cleanup(disk.release) // before the nodes close
	for i := range commands {
		all.Go(func() {
			// Again and again: the first entry may take them all, and only those behind it count as waiting.
			for t.Context().Err() == nil {
				set := resp.AppendCommand(nil, []byte("SET"), []byte("a"), fmt.Append(nil, i)) // unlike a read, it waits for the disk
				other.readLarge(t.Context(), 1, set)
				timing.Pause(t.Context(), calls.RetryInterval) // as Do does without a leader
			}
		})
	}
	cluster.Eventually(t, "commands that wait", func() error {
		if n, _ := leader.cluster.Group(1).Waiting(); n < commands/2 {
			return fmt.Errorf("there are %d", n)
		}
		return nil
	})
	cluster.Eventually(t, "an answer of the leader's node", func() error {
		_, err := other.cluster.Hello(t.Context(), leader.config.Peer)
		if n, _ := leader.cluster.Group(1).Waiting(); err == nil && n < commands/2 {
			err = fmt.Errorf("it has answered when only %d commands waited", n)
		}
		return err
	})
}

// Do gives the same replies on the leader, on a follower, and by the call that 1.5.0 uses below feature level 8.
func TestDoOnAnyNode(t *testing.T) { inVirtualTime(t, testDoOnAnyNode) }

func testDoOnAnyNode(t *testing.T) {
	c := newNodes(t)
	n1 := c.open(1, t.TempDir())
	c.change(n1, controller.SetBalance(false))
	n2 := c.open(2, t.TempDir())
	c.voters("n1", "n2")
	commands := []string{
		"DEL a", "GET a", "SET a 1", "INCR a", "GET a", "HGETALL a", "HSET a f 1", "DEL a",
		"ZADD a 1.5 m", "ZRANGE a 0 -1 WITHSCORES", "TYPE a", "DEL a",
	}
	run := func(do func(args [][]byte) kv.Reply) (replies []string) {
		for _, line := range commands {
			reply := do(bytes.Fields([]byte(line)))
			replies = append(replies, string(resp.AppendReply(nil, &reply, 3)))
		}
		return replies[1:] // the first command cleans up after a failed attempt
	}
	cluster.Eventually(t, "the same replies", func() error {
		leader, follower := n1, n2
		if n2.cluster.Group(1).Serving() {
			leader, follower = n2, n1
		}
		if !follower.routes.Remote(1).Fenced() || follower.cluster.Group(1).Level() != agreed.NewestLevel {
			return errors.New("the feature level is not raised yet")
		}
		ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
		defer cancel()
		want := run(func(args [][]byte) kv.Reply { return leader.Do(ctx, args...) })
		forwarded := run(func(args [][]byte) kv.Reply { return follower.Do(ctx, args...) })
		legacy := run(func(args [][]byte) kv.Reply { return follower.readLarge(ctx, 1, resp.AppendCommand(nil, args...)) })
		if want[3] != "$1\r\n2\r\n" || !slices.Equal(forwarded, want) || !slices.Equal(legacy, want) {
			return fmt.Errorf("leader %q, follower %q, calls.Do %q", want, forwarded, legacy)
		}
		return nil
	})
}
