package operate

import (
	"context"
	"errors"
	"testing"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/replication/faultinject"
)

func TestEveryFaultOfProcessesIsImplemented(t *testing.T) {
	empty, err := localcluster.Open(t.TempDir(), "raftkv")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	implemented := func(f faultinject.Fault) bool { // the folder has no cluster, so other errors are expected
		_, err := (&Target{Local: empty}).strike(ctx, f, localcluster.Fault{}, []string{"n1"}, false)
		return !errors.Is(err, errors.ErrUnsupported)
	}
	for _, k := range faultinject.Kinds() {
		if f, err := faultinject.Parse(k.Example); err == nil && f.OfProcess() && !implemented(f) {
			t.Errorf("`raftkv fault` cannot inject %s: add a case to strike (kv/admin/operate/processfault.go)", k.Kind)
		}
	}
	if implemented(faultinject.Fault{Kind: "unknown"}) {
		t.Error("an unknown fault was accepted")
	}
}
