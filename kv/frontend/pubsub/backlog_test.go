package pubsub_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv/frontend/budget"
	"raftkv/kv/frontend/pubsub"
)

const patience = 20 * time.Second

// listener is a client that keeps who tells it something until it is let go.
type listener struct {
	busy     chan struct{} // nil: it keeps nobody
	heard    chan string
	expelled atomic.Bool
}

func (l *listener) Protocol() int {
	if l.busy != nil {
		<-l.busy
	}
	return 2
}

func (l *listener) Push(m *budget.Message) {
	words := strings.Split(string(m.Bytes), "\r\n")
	l.heard <- words[len(words)-2]
}

func (l *listener) UserName() string { return "" }
func (l *listener) Expel()           { l.expelled.Store(true) }

// within fails the test if f takes for ever.
func within(t *testing.T, f func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
	case <-time.After(patience):
		t.Fatal("it waits")
	}
}

// Whoever changes a key does not wait for those who hear of it: he has the state locked. They hear all
// in order.
func TestChangesDoNotWait(t *testing.T) {
	hub := pubsub.New()
	l := &listener{busy: make(chan struct{}), heard: make(chan string, 10)}
	hub.Add(l, pubsub.Patterns, "*")
	within(t, func() {
		hub.NotifyKeyChange("AK", pubsub.KeyChange{Key: "a", Expired: true})
		hub.NotifyKeyChange("AK", pubsub.KeyChange{Key: "a", Removed: true})
	})
	close(l.busy)
	within(t, func() {
		hub.Publish(pubsub.Channels, []byte("news"), []byte("message"))
		late := &listener{heard: make(chan string, 10)}
		hub.Add(late, pubsub.Patterns, "*")
		hub.Publish(pubsub.Channels, []byte("news"), []byte("end"))
		if got := <-late.heard; got != "end" {
			t.Errorf("who came later heard %q", got)
		}
	})
	within(t, func() {
		for _, want := range []string{"expired", "del", "message", "end"} {
			if got := <-l.heard; got != want {
				t.Errorf("%q instead of %q", got, want)
			}
		}
	})
}

// Patterns that hold up more key events than may wait cost those who have them their connections.
func TestPatternsThatTakeTooLong(t *testing.T) {
	hub := pubsub.New()
	slow := &listener{busy: make(chan struct{}), heard: make(chan string, 1000)}
	plain := &listener{heard: make(chan string, 1000)}
	hub.Add(slow, pubsub.Patterns, "*")
	hub.Add(plain, pubsub.Channels, "__keyevent@0__:expired")
	const events = 70
	key := strings.Repeat("k", 1<<20)
	within(t, func() {
		for range events {
			hub.NotifyKeyChange("AE", pubsub.KeyChange{Key: key, Expired: true})
		}
	})
	close(slow.busy)
	within(t, func() {
		for range events {
			<-plain.heard
		}
	})
	if !slow.expelled.Load() || plain.expelled.Load() {
		t.Errorf("expelled: %v by a pattern, %v by a channel", slow.expelled.Load(), plain.expelled.Load())
	}
}

// Others go on to listen and to speak while the names of channels are compared with a slow pattern.
func TestNamesAreComparedAside(t *testing.T) {
	hub := pubsub.New()
	l := &listener{heard: make(chan string, 10)}
	hub.Add(l, pubsub.Channels, "a")
	hub.Add(l, pubsub.Channels, "b")
	names := hub.Active(pubsub.Channels, func(name string) bool {
		within(t, func() { hub.Add(l, pubsub.Channels, "c") })
		return name == "a"
	})
	if len(names) != 1 || names[0] != "a" {
		t.Errorf("%q", names)
	}
}
