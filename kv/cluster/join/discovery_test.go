package join

import (
	"strings"
	"testing"

	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/nettest"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
)

// What a node has said of where it is counts until the map has it elsewhere: then nobody is told that
// any more.
func TestStaleGossipedAddressIsForgotten(t *testing.T) {
	network, err := transport.Listen(transport.Options{
		Addr: nettest.Memory.FreeAddr(), Network: nettest.Memory, Node: "n1", Cluster: func() string { return "c" },
	})
	if err != nil {
		t.Fatal(err)
	}
	defer network.Close()
	me := New(Options{Cluster: &view.View{Self: "n1", Peer: network.Addr(), Transport: network}})
	follow := func(peer string) {
		me.applyMapAddresses(&shard.Map{Nodes: []shard.Node{{ID: "n2", Peer: peer}}})
	}
	follow("127.0.0.1:1")
	payload, err := me.ServeAddresses(t.Context(), []byte(`[{"node":"n2","peer":"127.0.0.1:2","since":1}]`))
	if err != nil || !strings.Contains(string(payload), `"127.0.0.1:2"`) {
		t.Fatalf("of a node that has moved others hear %s, %v", payload, err)
	}
	follow("127.0.0.1:3")
	if payload, err := me.ServeAddresses(t.Context(), []byte("[]")); err != nil || strings.Contains(string(payload), "n2") {
		t.Errorf("when it has moved again others hear %s, %v", payload, err)
	}
}
