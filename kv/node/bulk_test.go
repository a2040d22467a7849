package node

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"raftkv/kv"
	"raftkv/kv/platform/nettest"
	"raftkv/shard/agreed"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// openStandalone starts nodes with standalone ports, and waits until all vote at the newest feature level. n1 leads.
func openStandalone(t *testing.T, count int, edit func(*Config)) *nodes {
	c := newNodes(t)
	c.edit = func(config *Config) {
		config.Standalone = fmt.Sprint("127.0.0.1:", nettest.Memory.FreePorts(1))
		edit(config)
	}
	ids := []string{"n1"}
	c.change(c.open(1, t.TempDir()), controller.SetBalance(false))
	for i := 2; i <= count; i++ {
		ids = append(ids, c.open(i, t.TempDir()).ID())
	}
	c.voters(ids...)
	for _, n := range c.all {
		cluster.Eventually(t, "the newest level", func() error {
			if n.cluster.Group(1).Level() < agreed.NewestLevel {
				return errors.New("it is not raised yet")
			}
			return nil
		})
	}
	return c
}

// pipeline sends commands to a node's standalone port, and returns the connection and the replies.
func (c *nodes) pipeline(id string, commands ...[]string) (*cluster.Conn, []kv.Reply) {
	conn, err := dialRedis(c.t, c.all[id].config.Standalone)
	replies := make([]kv.Reply, len(commands))
	if err == nil {
		c.t.Cleanup(func() { conn.Close() })
		err = conn.SendAll(commands)
	}
	for i := 0; i < len(replies) && err == nil; i++ {
		replies[i], err = conn.Receive()
	}
	if err != nil {
		c.t.Error(err)
	}
	return conn, replies
}

// A follower gets a worker's transactions through a leader whose memory is full.
func TestFollowerDrainsAtFullMemory(t *testing.T) { inVirtualTime(t, testFollowerDrainsAtFullMemory) }

func testFollowerDrainsAtFullMemory(t *testing.T) {
	c := openStandalone(t, 2, func(config *Config) { config.MaxMemory = 1 << 20 })
	c.do(c.all["n1"], "RPUSH", "wait", "a", "b", strings.Repeat("v", 600<<10))
	c.do(c.all["n1"], "SET", "filler", strings.Repeat("v", 600<<10))
	for _, take := range [][]string{
		{"LMOVE", "wait", "active", "LEFT", "LEFT"},
		{"EVAL", "return redis.call('rpush', KEYS[2], redis.call('lpop', KEYS[1]))", "2", "wait", "active"},
	} {
		c.pipeline("n2", []string{"LLEN", "wait"}) // the follower catches up
		_, r := c.pipeline("n2", []string{"MULTI"}, take, []string{"EXEC"}, []string{"SET", "k", "v"})
		if len(r[2].Elems) != 1 || r[2].Elems[0].Kind == kv.Error || kv.ReplyError(r[3].Str) != kv.ErrOutOfMemory {
			t.Errorf("%s: %v", take[0], r)
		}
	}
}

// WATCH and CLIENT TRACKING behave as in Redis.
func TestWatchAndTrackingLikeRedis(t *testing.T) { inVirtualTime(t, testWatchAndTrackingLikeRedis) }

func testWatchAndTrackingLikeRedis(t *testing.T) {
	c := openStandalone(t, 1, func(*Config) {})
	var text func(r kv.Reply) string
	text = func(r kv.Reply) string {
		switch r.Kind {
		case kv.Int:
			return fmt.Sprint(r.Int)
		case kv.Nil, kv.NilArray:
			return "nil"
		}
		parts := []string{string(r.Str)}
		for _, e := range r.Elems {
			parts = append(parts, text(e))
		}
		return strings.TrimSpace(strings.Join(parts, " "))
	}
	for commands, want := range map[string]string{
		"SET other 1,WATCH x,FLUSHALL,MULTI,PING,EXEC":         "OK,OK,OK,OK,QUEUED,PONG",
		"WATCH y,SET y 1,FLUSHALL,MULTI,PING,EXEC":             "OK,OK,OK,OK,QUEUED,nil",
		"CLIENT TRACKING ON,MULTI,GET a,INCR a,EXEC":           "OK,OK,QUEUED,QUEUED,nil 1,invalidate a",
		"CLIENT TRACKING ON BCAST PREFIX b,MSET b1 1 c 2 b2 3": "OK,invalidate b1 b2,OK",
	} {
		conn, _ := c.pipeline("n1", []string{"HELLO", "3"})
		var got []string
		for command := range strings.SplitSeq(commands+",ECHO end", ",") {
			r, err := conn.Do(strings.Fields(command)...)
			for ; err == nil && strings.HasPrefix(text(r), "invalidate"); r, err = conn.Receive() {
				got = append(got, text(r))
			}
			got = append(got, text(r))
		}
		if conn.Close(); strings.Join(got, ",") != want+",end" {
			t.Errorf("%s: %q instead of %s", commands, got, want)
		}
	}
}
