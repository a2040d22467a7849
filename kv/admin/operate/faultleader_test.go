package operate

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

func TestFaultsFindTheLeaderIfTheFirstNodeIsIsolated(t *testing.T) {
	var addrs []string
	led := wire.GroupStatus{ID: 1, Leader: "n2", Replicas: []wire.ReplicaStatus{{Node: "n2", Role: wire.RoleLeader}}}
	for _, g := range []wire.GroupStatus{{ID: 1}, led} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/v1/status":
				json.NewEncoder(w).Encode(wire.Status{Groups: []wire.GroupStatus{g}})
			case g.Leader == "":
				json.NewEncoder(w).Encode(wire.FaultStatus{Fault: "isolate n1"}) // the last leader that it knew
			default:
				json.NewEncoder(w).Encode(wire.FaultStatus{Fault: "isolate " + g.Leader})
			}
		}))
		defer node.Close()
		addrs = append(addrs, node.Listener.Addr().String())
	}
	c := &Target{Addrs: func() ([]string, error) { return addrs, nil }}
	f, err := c.ParseFault(t.Context(), []string{"isolate", "leader"})
	if err != nil || f.String() != "isolate n2" {
		t.Errorf("isolate leader: %q, %v", f.String(), err)
	}
	st, err := c.InjectFault(t.Context(), faultinject.Fault{Kind: faultinject.IsolateLeader, Group: &led.ID}, false)
	if err != nil || st.Fault != "isolate n2" {
		t.Errorf("isolate-leader: %q, %v", st.Fault, err)
	}
}
