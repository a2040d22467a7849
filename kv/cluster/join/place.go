package join

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/group"
	"raftkv/kv/replication/transport"
	"raftkv/shard"
	"raftkv/shard/agreed"
	"raftkv/shard/controller"
)

const (
	// placeTimeout bounds being recorded in the map.
	placeTimeout = 10 * time.Second
	// lostAfter is how long the controller's group may have no leader before the
	// node asks others about it: its replica may have been replaced.
	lostAfter = 2 * time.Second
)

// Request asks for a place in the cluster.
type Request struct {
	Node shard.Node `json:"node"`
	// Replica is the id of the node's replica of group 0, "" if it has none or has
	// lost it.
	Replica string `json:"replica"`
	// Had is the id of the last one that the node's folder has had, even if it is lost.
	Had string `json:"had,omitempty"`
	// Level is the highest feature level that the node's program knows; 0: it does not say.
	Level int `json:"level,omitempty"`
}

// Place is what a node needs for taking part.
type Place struct {
	Cluster string          `json:"cluster"`
	Replica string          `json:"replica"` // the id of its replica of group 0, or of the last one while raft counts on that
	Initial datadir.Initial `json:"initial"`
	// Protection is what the cluster asks for; nil if its folder has no record of that.
	Protection *datadir.Protection `json:"protection,omitempty"`
}

// sameNode tells whether a record says of a node what it says itself.
func sameNode(record *shard.Node, info shard.Node) bool {
	if record == nil {
		return false
	}
	info.State = record.State // the controller's business
	return *record == info
}

// Recorded tells whether a map has this node with this data folder. Maps that do
// not say nothing of what lies here.
func (me *Member) Recorded(m *shard.Map) bool {
	record := m.Node(me.Cluster.Self)
	return record != nil && record.Incarnation == me.Folder.Identity().Incarnation
}

// IsMember tells whether the map has this node as it is.
func (me *Member) IsMember() bool { return me.IsIn(me.Cluster.Map()) }

// IsIn tells whether a map has this node as it is.
func (me *Member) IsIn(m *shard.Map) bool { return sameNode(m.Node(me.Cluster.Self), me.Info) }

// NoPlace is what a node complains of until it has one.
const NoPlace = "no place in the cluster yet, trying on"

// NoController takes its place once the data folder belongs to a cluster.
const NoController = "no leader of group 0 can be reached, trying on"

// Keep sees to it that this node is recorded as it is, and has the replica of
// group 0 that the map gives it. Then the map comes by itself, and tells the rest.
func (me *Member) Keep(ctx context.Context) {
	if me.IsMember() && me.hearsController() {
		me.record(nil)
		me.rememberPlace()
		return
	}
	var got Place
	err := me.findCluster(ctx)
	if err == nil {
		got, err = me.AskPlace(ctx)
		err = me.explainLostCluster(err)
	}
	if isTwinError(err) { // also during a shutdown: the next start may not meet the twin
		me.Fail(me.recordTwin(err))
		return
	}
	if ctx.Err() != nil {
		return
	}
	me.record(err)
	me.noteWaiting(err)
	if why := me.permanentRefusal(err); why != nil {
		me.Fail(why)
		return
	}
	if err == nil && got.Replica != me.place.Load().Replica {
		me.place.Store(&got)
		me.Changed()
	}
}

// record logs the result of a request for the node's place.
func (me *Member) record(err error) {
	current, other := NoPlace, NoController
	if me.Folder.Cluster() != "" {
		current, other = other, current
	}
	me.RetryLog.Record(other, shard.Controller, nil)
	me.RetryLog.Record(current, shard.Controller, err)
}

// LastError returns why the last request for the node's place failed, or "".
func (me *Member) LastError() string {
	return cmp.Or(me.RetryLog.Reason(NoPlace, shard.Controller), me.RetryLog.Reason(NoController, shard.Controller))
}

// hearsController tells whether the replica of group 0 has had a leader lately.
func (me *Member) hearsController() bool {
	if g := me.Cluster.Group(shard.Controller); g != nil && g.Leader() != "" {
		me.lastControllerContact = time.Now()
	}
	return time.Since(me.lastControllerContact) < lostAfter
}

// AskPlace asks any node that can be reached for this one's place.
func (me *Member) AskPlace(ctx context.Context) (got Place, err error) {
	ctx, cancel := context.WithTimeout(ctx, placeTimeout)
	defer cancel()
	request := Request{Node: me.Info, Replica: me.place.Load().Replica, Had: me.Folder.Replica(shard.Controller), Level: agreed.NewestLevel}
	if g := me.Cluster.Group(shard.Controller); g != nil && g.Serving() {
		answer, err := me.Admit(ctx, request)
		if err != nil {
			return got, err
		}
		return got, json.Unmarshal(answer, &got)
	}
	payload, err := json.Marshal(request)
	if err != nil {
		return got, err
	}
	errs := []error{errors.New("cannot join the cluster: no node accepted the join request")}
	greeted, finish := me.probe(ctx, me.Peers())
	defer finish()
	if me.Folder.Cluster() == "" && me.TokenCluster != "" {
		greeted = failuresFirst(greeted) // a wrong address shows, however soon the right one answers
	}
	for peer, err := range greeted {
		if err == nil {
			var answer []byte
			if answer, err = me.Cluster.Transport.Call(ctx, peer, calls.Join, payload); err == nil {
				err = json.Unmarshal(answer, &got)
			}
		}
		if err == nil {
			err = me.enterCluster(got)
		}
		if err == nil || me.permanentRefusal(err) != nil {
			return got, err
		}
		if me.invitedElsewhere(peer, err) {
			me.Fail(fmt.Errorf("the join token is for cluster %s, but %s belongs to another cluster (%w): "+
				"omit --join, or get a new token with `raftkv node invite`", me.TokenCluster, peer, err))
			return got, err
		}
		errs = append(errs, me.joinError(peer, err, me.Folder.Cluster() != ""))
	}
	if len(errs) > 1 {
		errs = errs[1:]
		slices.SortFunc(errs, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) }) // the same each time
	}
	return got, errors.Join(errs...)
}

// Peers lists where the cluster may be found, best guess first.
func (me *Member) Peers() []string {
	var out []string
	add := func(peer string) {
		if peer != "" && peer != me.Cluster.Peer && !slices.Contains(out, peer) {
			out = append(out, peer)
		}
	}
	if g := me.Cluster.Group(shard.Controller); g != nil {
		add(string(g.LeaderPeer()))
		for _, s := range g.Servers() {
			add(string(s.Address))
		}
	}
	for _, p := range me.gossipedPeers() {
		add(p)
	}
	for _, node := range me.Cluster.Map().Nodes {
		add(node.Peer)
	}
	for _, p := range me.Join {
		add(p)
	}
	for _, p := range me.Folder.Identity().Peers {
		add(p)
	}
	return out
}

// enterCluster notes durably which cluster the folder belongs to, before anything
// of it is stored.
func (me *Member) enterCluster(by Place) error {
	switch own := me.Folder.Cluster(); own {
	case by.Cluster:
		return nil
	case "":
		if err := by.Protection.Check(me.SecurityFlags()); err != nil {
			me.Fail(err)
			return err
		}
		return me.Folder.Update(func(id *datadir.Identity) {
			id.Cluster, id.Initial = by.Cluster, by.Initial
		})
	default:
		return fmt.Errorf("the contacted node belongs to cluster %s, but this data folder belongs to cluster %s", by.Cluster, own)
	}
}

// ServePlace answers a node that asks for its place.
func (me *Member) ServePlace(ctx context.Context, payload []byte) ([]byte, error) {
	var request Request
	if err := json.Unmarshal(payload, &request); err != nil {
		return nil, fmt.Errorf("malformed join request: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, placeTimeout)
	defer cancel()
	return me.Admit(ctx, request)
}

// Admit records a node in the map and tells its place, on the controller's leader;
// elsewhere it passes the request on. Idempotent.
func (me *Member) Admit(ctx context.Context, request Request) ([]byte, error) {
	g, leader, err := me.Cluster.Controller()
	if err != nil {
		return nil, me.explainNoController(request.Node, err)
	}
	if g == nil {
		payload, err := json.Marshal(request)
		if err != nil {
			return nil, err
		}
		return me.Cluster.Transport.Call(ctx, leader, calls.Join, payload)
	}
	// An old leader's map would tell nodes to throw away what they still need.
	if err := g.ReadIndex(ctx, group.Linearizable); err != nil {
		return nil, err
	}
	if level := g.Level(); request.Level > 0 && request.Level < level {
		return nil, fsm.TooNew(level, request.Level)
	}
	replica, err := me.giveReplica(ctx, g, request)
	if err != nil {
		return nil, err
	}
	if has := request.Replica; has != "" && has != replica {
		servers, err := g.SettledServers()
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == has }) {
			replica = has // the quorum may need it until it is removed
		}
	}
	id := me.Folder.Identity()
	return json.Marshal(Place{Cluster: id.Cluster, Replica: replica, Initial: id.Initial, Protection: id.Protection})
}

// giveReplica makes the map have a node as it says it is, and returns the id of
// its replica of group 0.
func (me *Member) giveReplica(ctx context.Context, g *group.Group, request Request) (string, error) {
	m, info := g.State().Map(), request.Node
	if m.Group(shard.Controller) == nil && info.ID != me.Cluster.Self {
		// The replica that the cluster begins with is named as the first change of the
		// map names it, which must be this node's record.
		if _, err := me.Cluster.ServeChangeMap(controller.PutNode(me.Info)); err != nil {
			return "", err
		}
		m = g.State().Map()
	}
	if err := me.refuseTwin(ctx, m, info); err != nil {
		return "", err
	}
	if err := refuseRemoved(m, request); err != nil {
		return "", unlessVoting(g, request, err)
	}
	if err := me.refuseEmptyFolder(ctx, m, info); err != nil {
		return "", err
	}
	of := func(m *shard.Map) *shard.Replica {
		if g := m.Group(shard.Controller); g != nil {
			return g.On(info.ID)
		}
		return nil
	}
	old := m.Node(info.ID)
	if had := of(m); had != nil && old.Incarnation == info.Incarnation && request.Replica == "" {
		// The folder is the same and the replica is gone. If it only has not heard of
		// its id yet, another one is as good.
		if _, err := me.Cluster.ServeChangeMap(controller.Because("the node has no files of it", controller.ReplaceReplica(shard.Controller, had.ID))); err != nil {
			return "", err
		}
	}
	switch {
	case !sameNode(old, info):
		change := controller.PutNode(info)
		if old != nil && old.Incarnation != info.Incarnation { // refuseEmptyFolder has checked the groups of m
			change = controller.At(m.Epoch, change)
		}
		if _, err := me.Cluster.ServeChangeMap(change); err != nil {
			return "", err
		}
	case of(m) == nil:
		// Its vote was taken, and PutNode might give it one: whoever drains would lose
		// and get it for ever.
		if _, err := me.Cluster.ServeChangeMap(controller.Because("every node keeps the shard map", controller.AddReplica(shard.Controller, info.ID))); err != nil {
			return "", err
		}
	}
	r := of(g.State().Map())
	if r == nil {
		return "", fmt.Errorf("node %s was removed while joining: restart the node to join again", info.ID)
	}
	return r.ID, nil
}

// rememberPlace keeps in node.json where the node listens and where the others
// do, and that the cluster has begun.
func (me *Member) rememberPlace() {
	var peers []string
	for _, node := range me.Cluster.Map().Nodes {
		if node.ID != me.Cluster.Self {
			peers = append(peers, node.Peer)
		}
	}
	id := me.Folder.Identity()
	if err := me.Keys.PersistRequired(); err != nil {
		me.Log.Warn("secret.json could not be updated to require the secret", "topic", "node", "error", err)
	}
	if !id.Bootstrap && slices.Equal(peers, id.Peers) && id.Redis == me.Info.Redis && id.HTTP == me.Info.HTTP && id.Peer == me.Cluster.Peer && id.Bound == me.Bound {
		_ = me.Folder.Flush() // that it could not be written was said
		return
	}
	err := me.Folder.UpdateBestEffort(func(id *datadir.Identity) {
		id.Bootstrap, id.Peers = false, peers
		id.Redis, id.HTTP, id.Peer, id.Bound = me.Info.Redis, me.Info.HTTP, me.Cluster.Peer, me.Bound
	})
	if err != nil {
		me.Log.Warn("node.json could not be written", "topic", "node", "error", err)
	}
}

// invitedElsewhere tells whether a node at an address that this one was given is of another
// cluster than its join token.
func (me *Member) invitedElsewhere(peer string, err error) bool {
	return me.Folder.Cluster() == "" && me.TokenCluster != "" && slices.Contains(me.Join, peer) && transport.OtherCluster(err)
}
