package redisserver_test

import (
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"raftkv/kv/frontend/clusterinfo"
	"raftkv/kv/frontend/redisserver"
)

type fakeSentinel struct {
	mu   sync.Mutex
	view clusterinfo.Sentinel
}

func (s *fakeSentinel) Sentinel() clusterinfo.Sentinel {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.view
}

func (s *fakeSentinel) UseSentinel() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.view.InUse = true
}

func (s *fakeSentinel) setMaster(n clusterinfo.SentinelNode) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.view.Master = n
}

type sentinelEndpoint struct{ *fakeNode }

func (sentinelEndpoint) Topology() clusterinfo.Topology {
	return clusterinfo.Topology{Standalone: true}
}

func TestSentinel(t *testing.T) {
	n1, n2 := clusterinfo.SentinelNode{ID: "n1", Host: "one", Port: "1"}, clusterinfo.SentinelNode{ID: "n2", Host: "two", Port: "2"}
	node := &fakeSentinel{view: clusterinfo.Sentinel{Self: n1}}
	w := serveOneGroup(t, redisserver.Options{Sentinel: node})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() { w.ServeAs(l, sentinelEndpoint{w.node}, "one:1") })
	defer serving.Wait()
	defer w.Close()
	standalone := &world{addr: l.Addr().String()}
	follow := func(master clusterinfo.SentinelNode) {
		node.setMaster(master)
		w.FollowMaster()
	}
	expect := func(p *peer, call, part string) {
		t.Helper()
		p.send(strings.Fields(call)...)
		if got := p.get(); !strings.Contains(got, part) {
			t.Errorf("%s: got %s, want %s in it", call, got, part)
		}
	}
	p, subscriber, clustered := standalone.dial(t), standalone.dial(t), w.dial(t)
	expect(clustered, "SENTINEL masters", "--standalone-addr")
	expect(subscriber, "SUBSCRIBE +switch-master", "[subscribe +switch-master 1]")

	// Before the first question there are no events, and connections stay open.
	for _, master := range []clusterinfo.SentinelNode{n2, {}, n1} {
		follow(master)
	}
	expect(p, "CONFIG SET sentinel-master-name jobs", "OK")
	expect(p, "SENTINEL master mymaster", "use 'jobs'")
	expect(p, "SENTINEL get-master-addr-by-name jobs", "[one 1]")
	expect(p, "SENTINEL replicas jobs", "[]")
	expect(p, "PUBLISH +switch-master x", "reserved")
	follow(n2)
	subscriber.want("[message +switch-master jobs one 1 two 2]")
	expect(p, "SENTINEL masters", "[[name jobs ip two port 2 runid "+clusterinfo.NodeID("n2")+" flags master ")

	follow(clusterinfo.SentinelNode{})
	p.wantEnd()
	subscriber.wantEnd()
	clustered.ping()
	p = standalone.dial(t)
	expect(p, "SENTINEL masters", "flags s_down,master")
	follow(clusterinfo.SentinelNode{})
	expect(p, "ROLE", "[slave ? 0 connect")
	for _, sub := range []string{"master", "get-master-addr-by-name"} {
		p = standalone.dial(t)
		expect(p, "HELLO 3", "replica")
		p.send("SENTINEL", sub, "jobs")
		p.wantEnd()
	}
}

// The node has never known a master, as in a cluster that restarts.
func TestConnectionsThatWereToldReplicaCloseWhenTheNodeRecovers(t *testing.T) {
	self := clusterinfo.SentinelNode{ID: "n1", Host: "one", Port: "1"}
	node := &fakeSentinel{view: clusterinfo.Sentinel{Self: self, InUse: true}}
	w := serveOneGroup(t, redisserver.Options{Sentinel: node})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() { w.ServeAs(l, sentinelEndpoint{w.node}, "one:1") })
	defer serving.Wait()
	defer w.Close()
	after := func(call ...string) *peer {
		p := (&world{addr: l.Addr().String()}).dial(t)
		p.send(call...)
		p.get()
		return p
	}
	told := []*peer{after("INFO"), after("INFO", "replication"), after("ROLE"), after("HELLO", "2")}
	corrected := after("ROLE")
	others := []*peer{after("PING"), after("INFO", "server"), corrected}
	w.FollowMaster()
	for _, p := range told {
		p.ping()
	}
	node.setMaster(self)
	corrected.send("ROLE")
	corrected.get()
	var ended atomic.Bool
	defer ended.Store(true)
	serving.Go(func() {
		for ; !ended.Load(); time.Sleep(time.Millisecond) {
			w.FollowMaster()
		}
	})
	for _, p := range told {
		p.wantEnd()
	}
	for _, p := range others {
		p.ping()
	}
}

// Applications that subscribe to all channels do not expect a Sentinel's events from a server that is none.
func TestSentinelEventsStayAtSentinelPort(t *testing.T) {
	n1, n2 := clusterinfo.SentinelNode{ID: "n1", Host: "one", Port: "1"}, clusterinfo.SentinelNode{ID: "n2", Host: "two", Port: "2"}
	node := &fakeSentinel{view: clusterinfo.Sentinel{Self: n1, InUse: true}}
	w := serveOneGroup(t, redisserver.Options{Sentinel: node, SentinelPort: true})
	dial := func(endpoint redisserver.Node) *peer {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		var serving sync.WaitGroup
		serving.Go(func() { w.ServeAs(l, endpoint, "one:1") })
		t.Cleanup(serving.Wait)
		p := (&world{addr: l.Addr().String()}).dial(t)
		p.send("PSUBSCRIBE", "*")
		p.want("[psubscribe * 1]")
		return p
	}
	defer w.Close()
	application, library := dial(sentinelEndpoint{w.node}), dial(sentinelOnlyEndpoint{w.node})
	for _, master := range []clusterinfo.SentinelNode{n1, n2} {
		node.setMaster(master)
		w.FollowMaster()
	}
	library.want("[pmessage * +switch-master mymaster one 1 two 2]")
	application.send("PUNSUBSCRIBE", "*")
	application.want("[punsubscribe * 0]")
}

type sentinelOnlyEndpoint struct{ *fakeNode }

func (sentinelOnlyEndpoint) Topology() clusterinfo.Topology {
	return clusterinfo.Topology{Standalone: true, Sentinel: true}
}
