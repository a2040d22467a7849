package node

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"raftkv/kv"
)

// leases sets times to live in every way that a node can execute them, and returns the commands that say :1 while they last.
// The keys a and b are in different groups.
func (s *sharded) leases(n *Node, seconds int) (probes []string) {
	s.t.Helper()
	c, a, b := s.dial(n), "{a}"+n.ID(), "{b}"+n.ID()
	names := strings.NewReplacer("<a>", a, "<b>", b, "<s>", fmt.Sprint(seconds))
	for _, lines := range [][]string{
		{"SET <a>set 1 EX <s>"},
		{"SET <a>expire 1", "EXPIRE <a>expire <s>"},
		{"HSETEX <a>field EX <s> FIELDS 1 f 1"},
		{"MULTI", "SETEX <a>multi <s> 1", "EXEC"},
		{"MULTI", "SET <a>across 1 EX <s>", "HSET <b>across f 1", "HEXPIRE <b>across <s> FIELDS 1 f", "EXEC"},
		{"MULTI", "SET <a>blind 1 EX <s>", "SETEX <b>blind <s> 1", "EXEC"},
		{"EVAL|return redis.call('set', KEYS[1], 1, 'ex', <s>)|1|<a>script"},
	} {
		for _, line := range lines {
			if got := c.do(names.Replace(line)); strings.HasPrefix(got, "-") {
				s.t.Fatalf("%s: %s", line, got)
			}
		}
	}
	for key := range strings.FieldsSeq("<a>set <a>expire <a>field <a>multi <a>across <b>across <a>blind <b>blind <a>script") {
		probes = append(probes, "EXISTS "+names.Replace(key))
	}
	return probes
}

func (s *sharded) wantAll(n *Node, probes []string, want string) {
	s.t.Helper()
	for i, got := range s.dial(n).pipeline(probes...) {
		if got != want {
			s.t.Errorf("%s: got %s, want %s", probes[i], got, want)
		}
	}
}

// leaseEverywhere is leases at each node that runs.
func (s *sharded) leaseEverywhere(seconds int) (probes []string) {
	for _, n := range s.all {
		probes = append(probes, s.leases(n, seconds)...)
	}
	return probes
}

// tryLock runs the Go client's script for a new holder, who never renews the lock.
func (s *sharded) tryLock(name string, ttl time.Duration) (granted bool) {
	s.t.Helper()
	script, err := os.ReadFile("../client/lock.lua")
	if err != nil {
		s.t.Fatal(err)
	}
	r, err := s.dial(s.list[0]).Do("EVAL", string(script), "1", "lock:{"+name+"}", "try", kv.RandomHex(8), fmt.Sprint(ttl.Milliseconds()))
	if err != nil || r.Kind != kv.Array {
		s.t.Fatal(showReply(r), err)
	}
	return r.Elems[0].Int > 0
}

func (s *sharded) abandonLock(name string, ttl time.Duration) {
	s.t.Helper()
	if !s.tryLock(name, ttl) {
		s.t.Fatal("the lock is taken")
	}
}

func (s *sharded) isLocked(name string) bool { return !s.tryLock(name, time.Minute) }

// A virtual machine wakes: all clocks step forward, and the nodes accept that five minutes later.
func TestTimeToLiveOutlastsAPendingStep(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newShardedOn(t, 4, 3) // so each group has a node without a copy
		n, c := s.list[0], s.dial(s.list[0])
		c.want("SET old 1 EX 3600", "+OK")
		c.pipeline("XGROUP CREATE jobs workers 0 MKSTREAM", "XADD jobs 1-1 f v")
		for _, n := range s.list {
			s.fault("clock " + n.ID() + " +8h")
		}
		probes := s.leaseEverywhere(320)
		s.abandonLock("job", 320*time.Second)
		c.want("RAFTKV.ONCE count me 1 INCR count", ":1")
		c.do("XREADGROUP GROUP workers first STREAMS jobs >")
		c.want("EXISTS old", ":1")

		time.Sleep(315 * time.Second)
		c.want("EXISTS old", ":0")
		s.wantAll(n, probes, ":1")
		c.want("RAFTKV.ONCE count me 1 INCR count", ":1")
		c.want("XCLAIM jobs workers second 320000 1-1 JUSTID", "*0")
		if !s.isLocked("job") {
			t.Error("the lock has a second holder")
		}

		time.Sleep(10 * time.Second)
		s.wantAll(n, probes, ":0")
		c.want("XCLAIM jobs workers second 320000 1-1 JUSTID", "*1 $3 1-1")
		if s.isLocked("job") {
			t.Error("the lock has outlived its lease")
		}
	})
}

func TestBriefJumpOfAllClocksEndsNoLease(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		probes := s.leaseEverywhere(20)
		s.abandonLock("job", 20*time.Second)
		for _, n := range s.list {
			s.fault("clock " + n.ID() + " +8h for 5s")
		}
		time.Sleep(2 * time.Second)
		s.wantAll(s.list[0], probes, ":1")
		if !s.isLocked("job") {
			t.Error("the lock has a second holder")
		}
		time.Sleep(20 * time.Second)
		s.wantAll(s.list[0], probes, ":0")

		probes = s.leaseEverywhere(2)
		time.Sleep(3 * time.Second)
		s.wantAll(s.list[0], probes, ":0")
	})
}

// The third node decides between a slow clock and a right one when it returns.
func TestTimeToLiveOutlastsTheReturnOfAVoter(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		third := s.list[2]
		s.stop(third)
		for i, n := range s.list[:2] { // so that no leader remembers the third clock
			s.stop(n)
			s.list[i] = s.open(i+1, n.config.Dir)
		}
		s.fault("clock n2 -40s")
		time.Sleep(90 * time.Second) // the groups' time falls behind at half speed
		probes := s.leaseEverywhere(30)
		s.abandonLock("job", 30*time.Second)
		set := time.Now()

		s.list[2] = s.open(3, third.config.Dir)
		time.Sleep(time.Until(set.Add(29 * time.Second)))
		s.wantAll(s.list[0], probes, ":1")
		if !s.isLocked("job") {
			t.Error("the lock has a second holder")
		}
		time.Sleep(3 * time.Second)
		s.wantAll(s.list[0], probes, ":0")
	})
}

func TestOneFastClockProlongsNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		leader := s.leaderOf(s.groupOf("a"))
		s.fault("clock " + leader.ID() + " +1h")
		probes := s.leases(leader, 1)
		time.Sleep(1100 * time.Millisecond)
		s.wantAll(leader, probes, ":0")
	})
}

func TestLeaseOfADeadHolderEndsSoonAfterAWrongJump(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		s := newSharded(t, 3)
		for _, n := range s.list {
			s.fault("clock " + n.ID() + " +8h for 5s")
		}
		s.abandonLock("job", 20*time.Second)
		for _, wait := range []time.Duration{time.Second, 5 * time.Second, 19 * time.Second} {
			time.Sleep(wait)
			if !s.isLocked("job") {
				t.Fatal("the lock has a second holder")
			}
		}
		time.Sleep(2 * time.Second)
		if s.isLocked("job") {
			t.Error("the lock has outlived the jump by more than its lease")
		}
	})
}
