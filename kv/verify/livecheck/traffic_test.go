package livecheck

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/summary"
	"raftkv/tests/cluster"
)

func start(t *testing.T, f *fake) *Traffic {
	traffic := New(Options{Redis: f.addresses()[:1], Rate: 3000, Name: func(address string) string {
		return map[string]string{f.addresses()[0]: "n1", f.addresses()[1]: "n2"}[address]
	}})
	traffic.Start()
	t.Cleanup(traffic.Stop)
	return traffic
}

// more waits for answers.
func more(t *testing.T, traffic *Traffic, n int64) {
	t.Helper()
	goal := traffic.State().Answers + n
	cluster.Eventually(t, "answers", func() error {
		if s := traffic.State(); s.Answers < goal {
			return fmt.Errorf("%d of %d", s.Answers, goal)
		}
		return nil
	})
}

// What is wrong is found soon, has the right name, and is proved by what people see.
func TestInjectedBugsAreFound(t *testing.T) {
	for m, text := range map[injectedBug]string{
		stale:   "A read returned a value that a newer write had replaced.",
		loses:   "A write that was confirmed is lost.",
		repeats: "A write was done twice.",
		invents: "A read returned a value that nobody wrote.",
	} {
		t.Run(strings.ReplaceAll(string(m), " ", "-"), func(t *testing.T) {
			f := newFake(t)
			traffic := start(t, f)
			f.begin(redirect) // so that the clients know both nodes
			more(t, traffic, 500)
			f.begin(nothing)
			more(t, traffic, 500)
			if w := traffic.State().LastViolation; w != nil {
				t.Fatalf("before the bug was injected: %+v", w)
			}
			injected := time.Now().UnixMilli()
			f.begin(m)
			seen := make(map[string]int)
			var w *summary.Violation
			cluster.Eventually(t, text, func() error {
				if w = traffic.State().LastViolation; w == nil {
					return errors.New("nothing is wrong")
				}
				if seen[w.Detail]++; seen[w.Detail] == 1 {
					provesIt(t, *w)
				}
				if w.Text != text {
					return errors.New(w.Text + " " + w.Detail)
				}
				return nil
			})
			if age := time.Since(time.UnixMilli(w.AtMS)); age < 0 || age > time.Minute {
				t.Errorf("it was wrong %v ago", age)
			}
			if from := traffic.State().CorrectFromMS; from < injected {
				t.Errorf("answers count as correct from %d, before the bug at %d", from, injected)
			}
			t.Log(len(seen), w.Text, w.Detail)
		})
	}
}

// The load goes on when connections break and another node leads. Half of it goes to one
// key if it is hot. Its keys are gone in the end.
func TestTrafficGoesOnAndCleansUp(t *testing.T) {
	f := newFake(t)
	traffic := start(t, f)
	more(t, traffic, 200)
	f.begin(redirect)
	f.cut()
	begin := time.Now()
	cluster.Eventually(t, "answers with all keys", func() error {
		felt := traffic.Availability()
		for _, k := range felt {
			if !k.Answered.After(begin) {
				return fmt.Errorf("slot %d was answered last at %v", k.Slot, k.Answered)
			}
		}
		if len(felt) != keyCount {
			return fmt.Errorf("%d slots", len(felt))
		}
		return nil
	})
	f.mu.Lock()
	for key := range f.asked {
		if !strings.HasPrefix(key, Prefix) {
			t.Errorf("%s is touched", key)
		}
	}
	f.mu.Unlock()
	traffic.Start() // which changes nothing
	traffic.Stop()
	if s := traffic.State(); s.On || s.LastViolation != nil || traffic.Availability() != nil {
		t.Errorf("stopped: %+v", s)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.keys) != 0 {
		t.Errorf("left behind: %v", f.keys)
	}
}

// A node that stops hands over what it leads, and then waits until nobody asks it any more.
func TestPinnedReadersLeaveANodeThatLeadsNothing(t *testing.T) {
	f := newFake(t)
	traffic := start(t, f)
	more(t, traffic, 200)
	f.begin(redirect)
	more(t, traffic, 500)
	f.mu.Lock()
	before, began := f.at[0], time.Now()
	f.mu.Unlock()
	more(t, traffic, 3000)
	f.mu.Lock()
	defer f.mu.Unlock()
	if n, looks := f.at[0]-before, 2+int(time.Since(began)/redirectBackoff); n > looks*keyCount {
		t.Errorf("it was asked %d times, for %d looks at it", n, looks)
	}
}

func TestKeyIsReadBeforeItIsWrittenAtANewLeader(t *testing.T) {
	f := newFake(t)
	l := newLoad(New(Options{Redis: f.addresses()}))
	defer l.stop()
	for _, address := range f.addresses() {
		l.nodes.add(address) // so a redirect starts no pinned reader
	}
	c, k := newClient(l.newWorker(1)), l.activeKeys()[0]
	defer c.close()
	for _, change := range []injectedBug{nothing, redirect} {
		f.begin(change)
		before := c.set(k)
		c.get(k)
		if after := c.set(k); before || !after {
			t.Errorf("%q: written before the read: %v; after it: %v", change, before, after)
		}
	}
}
