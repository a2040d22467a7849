package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/wire"
	"raftkv/tests/cluster"
)

// follower returns a node that does not lead.
func (b broken) follower() string {
	b.t.Helper()
	return b.Followers()[0]
}

// Each fault of a disk does what it says to a real process, and nothing that was
// acknowledged is lost by it.
func TestFaultsOfDisks(t *testing.T) {
	t.Parallel()
	// Not shorter: a busy machine's disk may take a second, on several nodes.
	b := startBreakable(t, cluster.Options{Flags: []string{"--hang-timeout=3s"}})
	written := b.write("disk", 60)

	b.part("slow fsync", func(b broken) {
		b.onEach("slow-fsync", "80ms")
		b.slow(80*time.Millisecond, "SET", "x", "1")
	})
	b.part("full", func(b broken) {
		client := b.Client()
		defer client.Close()
		b.onEach("full", "")
		b.Eventually("a refusal", func() error {
			// Another key: x stays as it was.
			if reply, err := client.Must("SET", "{x}full", "2"); err != nil || string(reply.Str) != string(kv.ErrDiskFull) {
				return fmt.Errorf("%s %v", reply.Str, err)
			}
			return nil
		})
		if reply, err := client.Must("GET", "x"); err != nil || string(reply.Str) != "1" {
			b.t.Errorf("a read while the disk is full: %s, %v", reply.Str, err)
		}
		b.fault("heal")
		b.Eventually("a write", func() error {
			if reply, err := client.Must("SET", "x", "3"); err != nil || reply.Kind == kv.Error {
				return fmt.Errorf("%s %v", reply.Str, err)
			}
			return nil
		})
	})
	for _, fault := range []struct{ line, complaint string }{
		{"hang-fsync", "has not answered"},
		{"fail-fsync", "input/output error"},
	} {
		b.part(fault.line, func(b broken) {
			victim := b.Leader()
			b.fault(fault.line + " " + victim)
			l := startLoad(b.Cluster, 2)
			b.logged(victim, `"msg":"the replica stops"`, fault.complaint)
			l.more(b.t, 50) // another one leads
			if said := b.fault("heal"); !strings.Contains(said, victim+" is running again") {
				b.t.Errorf("healing a disk that has stopped its node says %q", said)
			}
			console, err := os.ReadFile(filepath.Join(b.At(victim).Dir, "console.log"))
			if err != nil || !strings.Contains(string(console), fault.complaint) {
				b.t.Errorf("the node said %q, %v", console, err)
			}
			l.more(b.t, 50)
			b.holds(l.finish())
		})
	}
	for _, fault := range []string{"torn-write", "lost-write"} {
		b.part(fault, func(b broken) {
			victim := b.Leader()
			l := startLoad(b.Cluster, 2)
			l.more(b.t, 20)
			b.fault(fault + " " + victim + " 1")
			b.ended(victim)
			b.logged(victim, "a fault ends", fault+" "+victim, "the process ends in its write")
			b.StartAll()
			l.more(b.t, 50)
			b.holds(l.finish())
		})
	}
	b.part("flipped bits", func(b broken) {
		victim := b.follower()
		b.snapshot(victim)
		b.write("more", 5) // a log behind the snapshot
		if said := b.foundDamage("flip-log", victim, "/1/", 1); !strings.Contains(said, "of byte") {
			b.t.Errorf("it does not say where: %s", said)
		}
		b.snapshot(victim)
		b.foundDamage("flip-snapshot", victim, "state.snap", 2)
	})
	b.holds(written)
}

// foundDamage damages a file of a node, restarts it and waits until it has set a replica aside, as
// the count-th one, and has all data again. It returns what the fault says.
func (b broken) foundDamage(fault, node, file string, count int) (said string) {
	b.t.Helper()
	b.Eventually("a damaged file to be read", func() error {
		said = b.fault(fault + " " + node + " 1")
		starts, log := b.sinceStart(node)
		b.fault("restart " + node)
		b.Eventually("the replica to be opened", func() error {
			var now int
			if now, log = b.sinceStart(node); now == starts || !strings.Contains(log, `"group":1,"msg":"the replica is open"`) {
				return errors.New("it is not")
			}
			return nil
		})
		for line := range strings.Lines(log) {
			if strings.Contains(line, `"level":"error"`) && strings.Contains(line, "damaged files") && strings.Contains(line, file) {
				return nil
			}
		}
		return errors.New("a newer snapshot was read instead")
	})
	b.Eventually("the damaged replica to be set aside", func() error {
		aside, err := filepath.Glob(filepath.Join(b.At(node).Dir, "groups", "1.damaged-*"))
		if err != nil || len(aside) != count {
			return fmt.Errorf("%v, %v", aside, err)
		}
		return nil
	})
	b.Eventually("a whole replica", func() error {
		r, err := replica(b.Cluster, node)
		if err == nil && (r.Role == wire.RoleUnknown || r.Keys == 0) {
			err = fmt.Errorf("%+v", r)
		}
		return err
	})
	return said
}

// sinceStart returns how often a node has started, and what it has logged since.
func (b broken) sinceStart(node string) (starts int, log string) {
	b.t.Helper()
	text, err := os.ReadFile(filepath.Join(b.At(node).Dir, "log", "node.jsonl"))
	if err != nil {
		b.t.Fatal(err)
	}
	all := strings.Split(string(text), `"msg":"starting"`)
	return len(all) - 1, all[len(all)-1]
}

// One clock that is wrong, whichever, changes nothing: keys live as long as they should.
func TestFaultsOfClocks(t *testing.T) {
	t.Parallel()
	b := startBreakable(t, cluster.Options{})
	client := b.Client()
	defer client.Close()
	left := func(key string) time.Duration {
		t.Helper()
		reply, err := client.Must("PTTL", key)
		if err != nil || reply.Kind == kv.Error {
			t.Fatalf("PTTL: %s, %v", reply.Str, err)
		}
		return time.Duration(reply.Int) * time.Millisecond
	}
	const life = 1000 * time.Second
	since := make(map[string]time.Time)
	set := func(key string) {
		t.Helper()
		since[key] = time.Now()
		if reply, err := client.Must("SET", key, "1", "EX", fmt.Sprint(life.Seconds())); err != nil || reply.Kind == kv.Error {
			t.Fatalf("SET: %s, %v", reply.Str, err)
		}
	}
	lives := func(key, when string) {
		t.Helper()
		if d := left(key); d < life-100*time.Second-time.Since(since[key]) || d > life {
			t.Errorf("%s: the key %s is to live for %v", when, key, d)
		}
	}
	off := func(node string) time.Duration {
		t.Helper()
		conn := cluster.MustDial(t, b.At(node).Redis)
		defer conn.Close()
		reply, err := conn.Do("TIME")
		if err != nil || len(reply.Elems) != 2 {
			t.Fatal(reply, err)
		}
		seconds, err := strconv.ParseInt(string(reply.Elems[0].Str), 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		return time.Until(time.Unix(seconds, 0))
	}
	set("old")
	b.part("on a follower", func(b broken) {
		node := b.follower()
		b.fault("clock " + node + " +1h")
		if d := off(node); d < 59*time.Minute {
			b.t.Errorf("the clock of %s is off by %v", node, d)
		}
		set("new")
		lives("old", "a follower an hour ahead")
		lives("new", "a follower an hour ahead")
		b.fault("heal")
		b.fault("clock-jumps " + b.follower() + " 1h every 10ms")
		lives("new", "a follower's clock jumps")
	})
	b.part("on the leader, back", func(b broken) {
		leader := b.Leader()
		b.fault("clock " + leader + " --for 30s -- -1h")
		if d := off(leader); d > -59*time.Minute {
			b.t.Errorf("the clock of %s is off by %v", leader, d)
		}
		set("behind")
		lives("old", "the leader an hour behind")
		lives("behind", "the leader an hour behind")
	})
	b.part("on the leader, ahead", func(b broken) {
		b.fault("clock " + b.Leader() + " +1h")
		set("ahead")
		lives("old", "the leader an hour ahead")
		lives("ahead", "the leader an hour ahead")
	})
	lives("ahead", "afterwards")
	if d := off(b.Leader()); d.Abs() > time.Minute {
		t.Errorf("after all the leader's clock is off by %v", d)
	}
}

// snapshot has a node take a snapshot of group 1, and waits until it is whole.
func (b broken) snapshot(node string) {
	b.t.Helper()
	// More than one: a replica that has just come has nothing to store yet.
	b.fault("snapshot-storm 1 every 100ms")
	defer b.fault("heal")
	b.Eventually("a snapshot", func() error {
		// One that is being written has another name.
		files, err := filepath.Glob(filepath.Join(b.At(node).Dir, "groups", "1", "snapshots", "*[0-9]", "state.snap"))
		if err != nil || len(files) == 0 {
			return fmt.Errorf("there is none, %v", err)
		}
		return nil
	})
}
