package processfault

import (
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
	for _, k := range faultinject.Kinds() {
		f, err := faultinject.Parse(k.Example)
		if err != nil {
			t.Fatal(err)
		}
		wanted := f.OfProcess() && (k.Kind.TakenBy(faultinject.Scenario) || k.Kind.TakenBy(faultinject.Check))
		implemented := !errors.Is(Begin(Local{empty}, "id", f), errors.ErrUnsupported) // without a cluster, other errors are expected
		if implemented != wanted {
			t.Errorf("%s: Begin (kv/verify/processfault) and refusedBy (kv/replication/faultinject/table.go) disagree", k.Kind)
		}
	}
}
