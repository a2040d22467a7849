package operate

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/replication/faultinject"
	"raftkv/tests/cluster"
)

// A node that is told to die may be gone before it answers; any other order is uncertain then.
func TestFaultThatEndsItsNode(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	defer node.Close()
	c := &Target{Addrs: func() ([]string, error) { return []string{strings.TrimPrefix(node.URL, "http://")}, nil }}
	for line, certain := range map[string]bool{"lost-write n1 1": true, "torn-write n1": true, "isolate n1": false} {
		f, err := faultinject.Parse(line)
		if err != nil {
			t.Fatal(err)
		}
		st, err := c.InjectFault(t.Context(), f, false)
		if (err == nil) != certain || certain && !strings.Contains(DescribeInjected(f, st), "died before it could answer") {
			t.Errorf("%s: %+v, %v", line, st, err)
		}
	}
}

// Whoever stops the cluster while a fault restarts nodes finds nothing running afterwards.
func TestFaultStartsNothingInAStoppedCluster(t *testing.T) {
	operator, n := oneNode(t)
	if err := os.WriteFile(filepath.Join(n.Dir, mayFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := operator.Local.Stop(StopGrace); err != nil {
		t.Fatal(err)
	}
	for _, f := range []faultinject.Fault{{Kind: faultinject.Restart, Nodes: []string{"n1"}}, {Kind: faultinject.Kill, Nodes: []string{"n1"}, For: 1}} {
		st, err := operator.InjectFault(t.Context(), f, false)
		if said := fmt.Sprint(st.Result, err); !strings.Contains(said, localcluster.ErrDown.Error()) {
			t.Errorf("%s says %s", f, said)
		}
		if n, err := operator.Local.Node("n1"); err != nil || n.State() != localcluster.Dead {
			t.Errorf("after %s n1 is %s: %v", f, n.State(), err)
		}
	}
}

// A node that runs alone does not serve yet.
func TestFaultTellsThatTooFewNodesRun(t *testing.T) {
	operator, _ := running(t, 2)
	for _, id := range []string{"n1", "n2"} {
		if err := operator.Local.Kill(id); err != nil {
			t.Fatal(err)
		}
	}
	st, err := operator.InjectFault(t.Context(), faultinject.Fault{Kind: faultinject.Restart, Nodes: []string{"n1"}}, false)
	if err != nil || !strings.Contains(st.Result, "n1 is running again; waiting for a majority (1 of 2 nodes running, 2 needed)") {
		t.Errorf("it says %q, %v", st.Result, err)
	}
}

// A fault that somebody has undone is over: at the end of its time it would undo the next one.
func TestFaultThatWasUndoneIsOver(t *testing.T) {
	for _, kind := range []faultinject.Kind{faultinject.Kill, faultinject.Pause} {
		operator, n := oneNode(t)
		if err := os.WriteFile(filepath.Join(n.Dir, mayFile), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		operator.Addrs = func() ([]string, error) { return nil, ErrNoAnswer } // nobody takes note of it
		operator.Progress = func(text string) {
			if !strings.Contains(text, "healing in") {
				return
			}
			if _, err := operator.mend(t.Context(), []string{"n1"}, (*localcluster.Cluster).BringUp); err != nil {
				t.Error(err)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
		defer cancel()
		st, err := operator.InjectFault(ctx, faultinject.Fault{Kind: kind, Nodes: []string{"n1"}, For: time.Hour}, false)
		if err != nil || ctx.Err() != nil || !strings.Contains(st.Result, "was already healed") {
			t.Errorf("%s says %q, %v", kind, st.Result, err)
		}
	}
}
