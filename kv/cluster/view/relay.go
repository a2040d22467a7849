package view

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
)

// A call to a group's leader must not depend on the link between two particular nodes. CallLeader sends it directly, and
// marks the group's route as suspect if it fails or is slow. CheckRoutes then probes the leader, and if only another
// node reaches it, later calls are relayed by that node.
//
// Invariants:
//   - A call is sent once and never waits for a probe. Its caller retries.
//   - A call is relayed at most once.
//   - A call that may have reached the leader never fails with a definite error.

// route is the way to a group's leader. It is replaced when the relay changes.
type route struct {
	relay     string // peer address; "": direct
	suspect   atomic.Bool
	abandoned context.Context // ends the calls under way
	abandon   context.CancelFunc
}

func newRoute(relay string) *route {
	r := &route{relay: relay}
	r.abandoned, r.abandon = context.WithCancel(context.Background())
	return r
}

// routes has a route for each group that this node has called.
type routes struct {
	mu      sync.Mutex
	byGroup map[uint32]*route
}

func (rs *routes) of(group uint32) *route {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if rs.byGroup == nil {
		rs.byGroup = make(map[uint32]*route)
	}
	if rs.byGroup[group] == nil {
		rs.byGroup[group] = newRoute("")
	}
	return rs.byGroup[group]
}

// takeSuspects returns the groups with suspect routes, sorted, and clears the marks.
func (rs *routes) takeSuspects() (groups []uint32) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for group, r := range rs.byGroup {
		if r.suspect.Swap(false) {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return groups
}

func (rs *routes) set(group uint32, relay string) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if relay != "" { // calls on a relay that is no longer needed may finish
		rs.byGroup[group].abandon()
	}
	rs.byGroup[group] = newRoute(relay)
}

// CallLeader makes an RPC to the leader of a group, which may be this node. ctx must have a deadline.
func (c *View) CallLeader(ctx context.Context, group uint32, method uint8, payload []byte) (answer []byte, err error) {
	if c.leads(group) {
		return c.Serve(ctx, method, payload)
	}
	r := c.routes.of(group)
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.abandoned, cancel)()
	defer time.AfterFunc(reports.AnswersWithin, func() { r.suspect.Store(true) }).Stop()
	if r.relay == "" {
		answer, err = c.callDirectly(call, group, method, payload)
	} else {
		answer, err = c.send(call, r.relay, method, calls.Relay, relayRequest(group, true, method, payload))
	}
	if r.relay != "" || err != nil && !errors.Is(ctx.Err(), context.Canceled) { // a relay is used only while it is needed
		r.suspect.Store(true)
	}
	return answer, err
}

func (c *View) leads(group uint32) bool {
	g := c.Group(group)
	return g != nil && g.Serving()
}

// leaderPeer returns the peer address of a group's leader, which is another node.
func (c *View) leaderPeer(group uint32) (string, error) {
	if group == shard.Controller {
		leads, peer, err := c.Controller()
		if leads != nil {
			return "", calls.ErrNoController // it has been elected just now
		}
		return peer, err
	}
	peer := c.PeerOf(c.LeaderOf(group))
	if peer == "" || peer == c.Peer {
		return "", kv.ErrNoLeader
	}
	return peer, nil
}

func (c *View) callDirectly(ctx context.Context, group uint32, method uint8, payload []byte) ([]byte, error) {
	peer, err := c.leaderPeer(group)
	if err != nil {
		return nil, err
	}
	return c.send(ctx, peer, method, method, payload)
}

// send makes the RPC method on the connection that suits the RPC purpose.
func (c *View) send(ctx context.Context, peer string, purpose, method uint8, payload []byte) ([]byte, error) {
	if purpose == calls.Move { // parts are large, and heartbeats must not wait
		return c.Transport.Spread(ctx, peer, method, payload)
	}
	return c.Transport.Call(ctx, peer, method, payload)
}

// relayHeader is the size of the group (4 bytes), the permission to forward (1) and the method (1) in calls.Relay.
const relayHeader = 6

func relayRequest(group uint32, forward bool, method uint8, payload []byte) []byte {
	request := append(binary.BigEndian.AppendUint32(make([]byte, 0, relayHeader+len(payload)), group), 0, method)
	if forward {
		request[4] = 1
	}
	return append(request, payload...)
}

// ServeRelay executes another node's call if this node leads the group, and otherwise forwards it to the leader.
func (c *View) ServeRelay(ctx context.Context, request []byte) ([]byte, error) {
	if len(request) < relayHeader {
		return nil, errors.New("malformed relay request: truncated header")
	}
	if request[5] == calls.Relay {
		return nil, errors.New("cannot relay the request: nested relay requests are not allowed")
	}
	group, forward, method, payload := binary.BigEndian.Uint32(request), request[4] != 0, request[5], request[relayHeader:]
	if c.leads(group) {
		return c.Serve(ctx, method, payload)
	}
	peer, err := c.leaderPeer(group)
	if err != nil || !forward {
		return nil, kv.ErrNoLeader
	}
	ctx, cancel := context.WithTimeout(ctx, controlTimeout+calls.TransferTime(payload)) // a migration's part may be large
	defer cancel()
	answer, err := c.send(ctx, peer, method, calls.Relay, relayRequest(group, false, method, payload))
	_, refused := errors.AsType[transport.RemoteError](err)
	if _, replied := errors.AsType[kv.ReplyError](err); err != nil && !refused && !replied {
		return nil, kv.Uncertain(err) // the caller would take any other error for a refusal
	}
	return answer, err
}

// CheckRoutes chooses a new route for each group with a suspect one. While the route to group 0 is relayed, the local
// replica gets no entries, so it also fetches the map. It reports whether the map has changed. Only one goroutine may
// call it.
func (c *View) CheckRoutes(ctx context.Context) (newMap bool) {
	calls.FanOut(c.routes.takeSuspects(), func(group uint32) struct{} {
		was := c.routes.of(group).relay
		if relay := c.findRelay(ctx, group, was); relay != was {
			c.Log.Info("the route to a group's leader has changed", "topic", "membership", "group", group, "relay", relay)
			c.routes.set(group, relay)
		}
		return struct{}{}
	})
	if c.routes.of(shard.Controller).relay == "" {
		return false
	}
	had := c.Map()
	m, err := c.fetchMap(ctx)
	return err == nil && m.Epoch > had.Epoch
}

// findRelay returns the peer address of a node that reaches a group's leader, preferably current. It returns "" if this
// node reaches the leader itself, or if none does.
func (c *View) findRelay(ctx context.Context, group uint32, current string) string {
	probe := func(peer string, forward bool) error {
		ctx, cancel := context.WithTimeout(ctx, calls.HelloTimeout)
		defer cancel()
		_, err := c.Transport.Call(ctx, peer, calls.Relay, relayRequest(group, forward, calls.Hello, nil))
		return err
	}
	if c.leads(group) {
		return ""
	}
	leader, err := c.leaderPeer(group)
	if err == nil {
		if probe(leader, false) == nil {
			return ""
		}
	}
	if current != "" && probe(current, true) == nil {
		return current
	}
	others := c.OtherNodes(c.Map())
	reaches := calls.FanOut(others, func(n shard.Node) bool { return probe(n.Peer, true) == nil })
	if now, err := c.leaderPeer(group); err == nil && now != leader {
		return "" // it was an election, and calls to the new leader may be under way
	}
	if at := slices.Index(reaches, true); at >= 0 {
		return others[at].Peer
	}
	return ""
}
