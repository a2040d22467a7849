package redisserver

import (
	"context"

	"raftkv/kv"
	"raftkv/kv/frontend/clusterinfo"
	"raftkv/kv/frontend/keylist"
	"raftkv/kv/frontend/keyspace"
	"raftkv/kv/replication/changelog"
)

// Node is what the server needs of the node it runs in. All methods may be
// called from any goroutine.
type Node interface {
	keyspace.Node // its Route is on every command's path
	// Topology returns the cluster as clients shall see it.
	Topology() clusterinfo.Topology
	// Info returns the fields of INFO that the server does not know itself.
	Info() clusterinfo.Info
	// KeepScript has all nodes know a script by its SHA1 digest, now and after restarts.
	KeepScript(ctx context.Context, text string) error
	// Script returns the text of such a script.
	Script(ctx context.Context, sha string) (text string, found bool)
	// ForgetScripts forgets all of them. On all nodes ScriptEra changes then.
	ForgetScripts(ctx context.Context) error
	ScriptEra() uint64
	// Broadcast has all other nodes hear a PUBLISH or SPUBLISH (Server.DeliverMessages). It does not wait, and
	// a message may be lost on the way.
	Broadcast(publish []byte)
	// Setting returns a setting that holds for all nodes, or "". ChangeSetting returns when this
	// node knows the new one.
	Setting(name string) string
	ChangeSetting(ctx context.Context, name, value string) error
	// Watch begins a watch of keys.
	Watch(ctx context.Context, o changelog.Options) (changelog.Reader, error)
	// List returns keys in order, a page at a time.
	List(ctx context.Context, o keylist.Options) (kv.ListPage, error)
	// OverMemory tells whether the state has outgrown the memory limit.
	OverMemory() bool
	// AwaitRoom waits for a bounded time while keys go to make room; false: none may.
	AwaitRoom(ctx context.Context) bool
}
