// Package calls lists the RPCs between nodes, with their shared timeouts and errors. They travel over package
// transport, and kv/node/calls.go dispatches them.
package calls

import (
	"errors"
	"fmt"
	"time"
)

// Method numbers are part of the protocol. The methods that a group handles itself are in
// kv/replication/group/calls.go. A duplicate number is a compile error in kv/node. Releases before 1.5.0 used the numbers
// 3, 9, 25, 26 and 56.
const (
	Hello            uint8 = 1  // -> JSON HelloReply
	Join             uint8 = 2  // add or update the caller's record: JSON join.Request -> JSON join.Place
	Status           uint8 = 4  // -> JSON status of the node
	Do               uint8 = 5  // a command as RESP array -> its reply in RESP3; see readLarge in kv/node
	Report           uint8 = 7  // JSON report -> JSON bulletin; a long poll
	ChangeMap        uint8 = 8  // a change of the map -> JSON controller.Reply
	TransferLeader   uint8 = 10 // JSON view.TransferRequest
	Move             uint8 = 11 // group 4 bytes, migration 8 bytes, its command -> JSON migrate.Status
	Plan             uint8 = 12 // -> JSON wire.PlanStatus, by the controller's leader
	HotSlots         uint8 = 13 // -> JSON wire.HotStatus without keys, by the controller's leader
	HotKeys          uint8 = 14 // the cluster's operations a second (8 bytes) -> JSON list of wire.HotKey
	Moves            uint8 = 15 // -> JSON list of wire.Migration, by the controller's leader
	RaiseLevel       uint8 = 17 // level 1 byte: raise the feature level to it -> the level, 1 byte
	Part             uint8 = 18 // group 4 bytes, RESP array of its slots and a command of keyspace.OnPart -> its reply in RESP3
	Scripts          uint8 = 19 // a change of the scripts that group 0 keeps, as its command
	SyncSecret       uint8 = 20 // fetch the controller's secret: its fingerprint -> the node's fingerprint afterwards
	Users            uint8 = 21 // a change of the users that group 0 keeps, as its command
	RotateSecret     uint8 = 24 // JSON step of a secret rotation -> the step's result
	Fault            uint8 = 30 // inject a fault: JSON faultinject.Order -> its result as text
	Heal             uint8 = 31 // end a fault by its id, or all -> JSON list of their lines
	Faults           uint8 = 32 // -> JSON list of wire.FaultStatus
	PersistentFaults uint8 = 33 // -> JSON list of faultinject.Order, for a node that starts
	SpendFault       uint8 = 34 // end a one-shot fault by its id -> JSON whether it was active
	Addresses        uint8 = 40 // JSON list of peer addresses, the caller's first -> the callee's list
	Publish          uint8 = 50 // PUBLISH, SPUBLISH and keyspace events as RESP arrays, for local subscribers
	WatchKeepAlive   uint8 = 51 // a watch is active: keep the change logs enabled for a while
	Changes          uint8 = 52 // JSON request for changes -> JSON changelog.Page
	WatchState       uint8 = 53 // JSON request -> JSON state of a group, for a watch
	Setting          uint8 = 54 // a change of the settings that group 0 keeps, as its command
	List             uint8 = 55 // JSON listRequest -> JSON listResponse
	SyncUsers        uint8 = 57 // catch up with the newest ACL users, and revoke lost permissions
	Proxy            uint8 = 58 // proxied commands from a node that has no replica of their group, and PUBSUB
	KeyUsage         uint8 = 60 // group 4 bytes, key positions 8 bytes each -> their LRU/LFU data, 4 bytes each
	Evict            uint8 = 61 // group 4 bytes, target size 8 bytes -> applied index after the eviction, 8 bytes
	LatencyRose      uint8 = 62 // JSON duration -> JSON whether client latency is higher than that long ago
	Fenced           uint8 = 63 // Proxy or Part, fenced by a term; from feature level 8 on: see slottable/fencing.go
	ClientWaiting    uint8 = 64 // id of a forwarded blocking command, 8 bytes -> 1 if its client is still connected, else 0

	// Calls that make the control plane independent of single links and cached maps: see kv/cluster/view.
	Relay   uint8 = 80 // group 4 bytes, may forward 1 byte, method 1 byte, its payload -> the reply of the group's leader
	ReadMap uint8 = 81 // the caller's epoch, 8 bytes -> JSON shard.Map, or nothing if that is current
	Members uint8 = 82 // group 4 bytes -> JSON Raft configuration
	MapAt   uint8 = 83 // an epoch, 8 bytes -> JSON shard.Map

	// Transactions across groups, from feature level 8 on: see kv/frontend/txn.
	ReadKeys          uint8 = 70 // JSON request for copies of keys, or their validation -> JSON response
	Step              uint8 = 71 // group 4 bytes, flags 1 byte, an fsm.Step -> its reply
	Resolve           uint8 = 72 // group 4 bytes: the coordinator is to resolve its prepared transaction
	PauseTransactions uint8 = 73 // ms, 4 bytes: the coordinator is to wait before its next transaction
	TaggedProxy       uint8 = 84 // inside Fenced, from feature level 9 on: the request's number, 8 bytes, and Proxy; see slottable/outcome.go
)

// ErrUnknown is the reply to a method that this program does not implement.
func ErrUnknown(method uint8, version string) error {
	return fmt.Errorf("unsupported request to a node running raftkv %s: RPC method %d is not known by this version", version, method)
}

// Errors that callers see while a node or the controller is not ready.
var (
	ErrStarting     = errors.New("this node is starting; try again")
	ErrNoController = errors.New("the controller group currently has no leader; try again")
)

const (
	// Timeout bounds an RPC that the other node answers from memory.
	Timeout = 2 * time.Second
	// ChangeTimeout bounds one change of a group's members or of its leader.
	ChangeTimeout = 5 * time.Second
	// HelloTimeout bounds a liveness probe.
	HelloTimeout = time.Second
	// RetryInterval is the delay before an RPC is retried that reached no leader.
	RetryInterval = 50 * time.Millisecond
)

// TransferTime is the time that a payload needs on the slowest link that must still work, in whole seconds.
func TransferTime(payload []byte) time.Duration {
	const bytesPerSecond = 4 << 10
	return time.Duration(len(payload)/bytesPerSecond) * time.Second
}

// HelloReply identifies a node.
type HelloReply struct {
	Cluster     string `json:"cluster"`
	Node        string `json:"node"`
	Incarnation string `json:"incarnation"`
	Level       int    `json:"level"` // the highest feature level that its program knows
	// Certified is set if the node has a node certificate, as opposed to a client's.
	Certified bool `json:"certified,omitempty"`
	// Peer is the address that the node announces.
	Peer string `json:"peer,omitempty"`
	// KnownCluster is Cluster, or else a cluster that the node has had contact with.
	KnownCluster string `json:"known_cluster,omitempty"`
	// Founder is the first address of --join, if the node also has --bootstrap.
	Founder string `json:"founder,omitempty"`
	// Process differs between two runs of a node, also from copies of one folder. It is empty exactly in releases before 1.5.0.
	Process string `json:"process,omitempty"`
}
