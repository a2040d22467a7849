package console_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/ui/console"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

// step is a line, and texts in what comes of it.
type step struct{ line, says string }

// looks are what may be typed again: on a busy machine a group may have no leader for a moment.
var looks = []string{"status", "faults", "hot", "events", "get", "keys", "dbsize"}

func run(t *testing.T, c *console.Console, steps ...step) {
	t.Helper()
	for _, s := range steps {
		if word, _, _ := strings.Cut(s.line, " "); slices.Contains(looks, word) || s.line == "pause leader" { // nobody may lead just now
			cluster.Eventually(t, s.line, func() error { return s.try(t, c) })
		} else if err := s.try(t, c); err != nil {
			t.Error(err)
		}
	}
}

func (s step) try(t *testing.T, c *console.Console) error {
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	began := time.Now()
	text, err := c.Run(ctx, s.line)
	t.Logf("%s (%v)", s.line, time.Since(began).Round(time.Millisecond))
	if err != nil {
		text += err.Error()
	}
	for want := range strings.SplitSeq(s.says, " ... ") {
		if !strings.Contains(text, want) {
			return fmt.Errorf("%s\nsays nothing of %q:\n%s", s.line, want, text)
		}
	}
	return nil
}

func open(t *testing.T, opts console.Options) *console.Console {
	c := console.New(opts)
	t.Cleanup(c.Close)
	return c
}

// A person breaks a cluster and mends it, and finds all that was stored.
func TestLocalCluster(t *testing.T) {
	t.Parallel()
	real := cluster.Start(t, cluster.Options{Groups: 3, Flags: []string{"--enable-faults"}})
	c := open(t, console.Options{Local: real.Cluster})
	run(t, c,
		step{"SET a 1", "OK"}, step{`set greeting "hello\tworld"`, "OK"}, step{"get greeting", `"hello\tworld"`},
		step{"keys *", "1) \"a\"\n2) \"greeting\""}, step{"dbsize", "(integer) 2"},
		step{"incr greeting", "(error) ERR value is not an integer"},
		step{"status", "All is well: 3 of 3 nodes are up and all keys are available. ... n3 "},
		step{"start n1", "n1 is already running"},
		step{"kill n1", "n1 killed; undo it with `heal`"},
		step{"kill n1", "n1 is not running: `start n1`"},
		step{"get a", `"1"`}, // the others elect a leader
		step{"faults", "kill n1 ... when healed"},
		step{"start n1", "n1 is ready (pid "},
		step{"faults", "no active faults"},
		step{"pause n2", "n2 frozen"}, step{"resume n2", "n2 resumed"},
		step{"pause leader 9", "group 9 does not exist"}, step{"pause leader", " frozen"}, step{"heal", "healed: pause n"},
		step{"cut n1 n2 for 1h", "cut n1 n2 for 1h"},
		step{"heal", "healed: cut n1 n2 for 1h"}, step{"heal", "no faults to heal"},
		step{"isolate n1", "n1 is cut off"}, step{"at n1: ECHO here", "here"}, step{"heal", "healed: isolate n1"},
		step{"lose-reply INCR once", "lose-reply"}, step{"incr visits", "outcome unknown; retrying ... (integer) 1"}, step{"heal", ""},
		step{"move 0-99 2", "100 slots"}, step{"move 0-99 2", "nothing to do: group 2 owns these slots"},
		step{"events 1000", "slots 0-99"}, step{"hot nodes", "NODE"},
		step{"kill-all", "undo it with `start`"},
		step{"heal", "n1, n2, n3 are ready again"},
		step{"flushall", "OK"}, step{"keys *", "(empty array)"},
	)
	if n := real.At("n1"); n.State() != localcluster.Running {
		t.Errorf("n1 is %s", n.State())
	}
}

func TestMoveWarnsNearTheMemoryLimit(t *testing.T) {
	t.Parallel()
	nodes := cluster.Start(t, cluster.Options{Nodes: 1, Groups: 2, Flags: []string{"--max-memory", "1mb"}})
	var warnings atomic.Int32
	c := open(t, console.Options{Local: nodes.Cluster, Progress: func(line string) {
		if strings.Contains(line, "--max-memory") {
			warnings.Add(1)
		}
	}})
	run(t, c, step{"setrange b 600000 x", "600001"}, step{"move 0-9 2", "10 slots"})
	if warnings.Load() != 0 {
		t.Error("a warning for a move that fits")
	}
	run(t, c, step{"move 10-8191 2", "slots"})
	if warnings.Load() != 1 {
		t.Errorf("%d warnings for a move that does not fit, want 1", warnings.Load())
	}
}

// A typed command may have keys of several groups. On the page, any node takes any command, as in a scenario.
func TestForwarding(t *testing.T) {
	t.Parallel()
	nodes := cluster.Start(t, cluster.Options{Groups: 3, Standalone: true})
	for _, opts := range []console.Options{{Local: nodes.Cluster}, {Addrs: []string{nodes.At("n1").HTTP}}} {
		run(t, open(t, opts), step{"CLUSTER KEYSLOT a", "15495"}, step{"MSET a 1 b 2", "OK"}, step{"dbsize", "(integer) 2"},
			step{"MGET a b", `"1" ... "2"`}, step{`EVAL "return #KEYS" 2 a b`, "(integer) 2"}, step{"n1 MGET a b", "CROSSSLOT"})
	}
	run(t, open(t, console.Options{Local: nodes.Cluster, ForwardAddressed: true}),
		step{"at n1: GET a", `"1"`}, step{"at n2: GET a", `"1"`}, step{"at n3: GET a", `"1"`})
}

// Of a cluster that only its addresses are known of, the processes are out of reach.
func TestClusterByAddress(t *testing.T) {
	t.Parallel()
	real := cluster.Start(t, cluster.Options{Nodes: 1})
	c := open(t, console.Options{Addrs: []string{real.At("n1").HTTP}})
	run(t, c,
		step{"set a 1", "OK"}, step{"get a", `"1"`},
		step{"status", "the node is up"},
		step{"n1 get a", `"1"`}, step{"n9 get a", "unknown command"},
		step{"snapshot", "n1 has a new snapshot"}, step{"snapshot n9", "unknown node"},
		step{"node add", "can only be controlled in a local cluster"},
		step{"kill n1", "cannot control node processes ... run: kill -KILL "},
		step{"start n1", "cannot control node processes"},
	)
	if line, _, _ := c.Complete("kill n", 6); line != "kill n1 " {
		t.Errorf("completed: %q", line)
	}
}

// What nobody can answer says so while it waits, and ends with its context alone.
func TestNothingWaitsSilently(t *testing.T) {
	t.Parallel()
	real := cluster.Start(t, cluster.Options{Flags: []string{"--enable-faults"}})
	told := make(chan string, 10)
	c := open(t, console.Options{Local: real.Cluster, Progress: func(line string) { told <- line }})
	run(t, c, step{"set a 1", "OK"})
	cluster.Eventually(t, "n3 to know who has the group", func() error {
		var status wire.Status
		answer, err := nodeclient.Question{Addr: real.At("n3").HTTP, Path: "/v1/status"}.Raw(t.Context())
		if err == nil {
			err = json.Unmarshal(answer, &status)
		}
		if err == nil && (len(status.Groups) != 2 || len(status.Groups[1].Replicas) != 3) {
			err = fmt.Errorf("%+v", status.Groups)
		}
		return err
	})
	run(t, c, step{"kill n1 n2", "n1 and n2 killed"})
	// The node that is left has to find out first.
	cluster.Eventually(t, "the reason", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
		defer cancel()
		done := make(chan error, 1)
		go func() {
			_, err := c.Run(ctx, "get a")
			done <- err
		}()
		line := "nothing"
		select {
		case line = <-told:
		case <-ctx.Done():
		}
		cancel()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Errorf("ended by the user: %v", err)
		}
		if !strings.Contains(line,
			"waits for an answer. Nothing can be written or read: n1 and n2 are not responding, and 1 of 3 is not a majority") {
			return fmt.Errorf("it says %q", line)
		}
		return nil
	})
	run(t, c, step{"get a", "GET was not executed."}, step{"start", "n1, n2 are ready again"}, step{"get a", `"1"`})
}
