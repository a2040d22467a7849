package diagnostics

import (
	"strings"
	"testing"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/view"
	"raftkv/kv/wire"
)

// While its replica of the controller's group is being replaced a node has none,
// and may be asked at that very moment.
func TestReadyWithoutController(t *testing.T) {
	n := New(new(view.View), Options{
		Certificate:  new(Certificate),
		Failure:      func() error { return nil },
		Stopping:     func() bool { return false },
		JoinError:    func() string { return "" },
		EmptyFolder:  func() string { return "" },
		OldFolder:    func() []wire.Problem { return nil },
		ClosedGroups: func() []uint32 { return nil },
	})
	if err := n.Ready(t.Context()); err == nil || !strings.HasPrefix(err.Error(), "CLUSTERDOWN ") || !strings.Contains(err.Error(), calls.ErrStarting.Error()) {
		t.Errorf("Ready says %v", err)
	}
}
