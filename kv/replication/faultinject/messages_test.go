package faultinject

import (
	"testing"
	"testing/synctest"

	"raftkv/kv/replication/transport"
)

func TestFaultsSelectMessages(t *testing.T) {
	for line, want := range map[string]string{
		"hold entries":                          "held",
		"hold new-entries from n1 to n2,n3":     "held",
		"discard all group 1":                   "discarded",
		"discard votes,heartbeats":              "passes",
		"discard entries from n3":               "passes",
		"discard entries to n1":                 "passes",
		"discard entries from n1 to n2 group 2": "passes",
	} {
		s := New(Options{Node: "n2", Body: new(body)})
		if _, err := s.Start(Order{ID: "f", Fault: line}); err != nil {
			t.Fatal(err)
		}
		got := "passes"
		discard, released := s.Intercept(transport.NewEntries, "n1", 1)
		if discard {
			got = "discarded"
		} else if released != nil {
			got = "held"
			s.Heal("f")
			<-released
		}
		if s.Close(); got != want {
			t.Errorf("%s: a new entry of group 1 from n1 to n2 is %s, want %s", line, got, want)
		}
	}
}

func TestFaultsAtSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, passed := new(body), make(chan string, 3)
		s := New(Options{Node: "n2", Body: node})
		defer s.Close()
		reach := func(step string) bool {
			go func() {
				s.Reach(step, 1)
				passed <- step
			}()
			synctest.Wait()
			return len(passed) > 0 && <-passed == step
		}
		for id, line := range map[string]string{"stop": "stop-at voted", "crash": "crash-at elected n2", "other": "crash-at voted n1"} {
			if _, err := s.Start(Order{ID: id, Fault: line}); err != nil {
				t.Fatal(err)
			}
		}
		if reach("voted") {
			t.Fatal("stop-at let its step pass")
		}
		s.Heal("stop")
		if <-passed; node.did("die") {
			t.Fatal("another node's crash-at has hit")
		}
		if reach("elected") || !node.did("die") || reach("voted") {
			t.Fatal("crash-at must end the process, and let no step pass meanwhile")
		}
	})
}
