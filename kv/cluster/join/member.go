// Package join manages a node's membership in a cluster. On the joining side, a Member registers the node in the shard
// map, obtains a replica of group 0, and finds peers whose addresses have changed. On the leader of group 0 it admits
// new nodes and refuses removed ones. A SecretDistributor distributes and rotates the cluster secret.
//
// kv/node creates one Member, calls Keep and DiscoverPeers whenever something may have changed, and routes RPCs to it.
package join

import (
	"log/slog"
	"sync/atomic"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/datadir"
	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/eventlog"
	"raftkv/kv/security/clustersecret"
	"raftkv/shard"
)

// Options are the dependencies of a Member.
type Options struct {
	Cluster       *view.View
	Folder        *datadir.Folder
	RetryLog      *eventlog.RetryLog
	Log           *slog.Logger
	Info          shard.Node    // this node's record for the shard map
	Bound         datadir.Bound // listen addresses that differ from the announced ones
	Join          []string      // seed peer addresses
	Founder       string        // with --bootstrap and --join: the peer address of the node that may begin the cluster
	Keys          *clustersecret.Keys
	TokenCluster  string // the cluster id in the join token
	TLS           bool   // it speaks TLS
	SecurityFlags func() datadir.SecurityFlags
	Now           func() time.Time
	Started       time.Time
	// Begin begins a new cluster on this node.
	Begin func() error
	// Changed is called when the node's Place has changed.
	Changed func()
	// Fail stops the node for good.
	Fail func(error)
}

// Member maintains one node's membership.
type Member struct {
	Options
	process               string                // see Process
	place                 atomic.Pointer[Place] // the controller's last reply to Keep
	lastControllerContact time.Time             // used by Keep only
	leaderlessSince       time.Time             // used by DiscoverPeers only; zero while there is a leader
	addresses             addressBook
	older                 olderPeers
	waiting               atomic.Pointer[string]      // see Problem
	firstSign             atomic.Pointer[clusterSign] // see NoteCluster
}

// New returns a Member that has not joined yet.
func New(o Options) *Member {
	me := &Member{Options: o, process: kv.RandomHex(8)}
	me.place.Store(new(Place))
	return me
}

// Replica returns the id of the node's replica of group 0, or "" if none is known.
func (me *Member) Replica() string { return me.place.Load().Replica }

// SetReplica records the node's replica of group 0. With "", Keep requests a new one.
func (me *Member) SetReplica(id string) { me.place.Store(&Place{Replica: id}) }
