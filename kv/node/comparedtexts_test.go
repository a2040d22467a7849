package node

import (
	"testing"

	"raftkv/kv"
	"raftkv/kv/replication/archive"
	"raftkv/kv/replication/forward"
	"raftkv/kv/security/clustersecret"
)

// These errors cross the network as text, and the receiver compares them. During an upgrade it runs another release.
func TestErrorTextsThatOtherReleasesCompare(t *testing.T) {
	for err, want := range map[error]string{
		kv.ErrNoLeader: "CLUSTERDOWN no leader is known for this slot now; try again",
		kv.ErrNotReady: "CLUSTERDOWN the leader is not ready to serve yet; try again",
		kv.ErrLocked: "CLUSTERDOWN a transaction across groups has locked the slot " +
			"and waits for its coordinator; try again",
		kv.ErrClosing:                  "CLUSTERDOWN this node is shutting down; try again",
		kv.ErrUnserved:                 "CLUSTERDOWN Hash slot not served",
		archive.ErrTooOld:              "the history does not go so far back",
		clustersecret.ErrNoPassword:    "to join, give the cluster's password or a join token",
		clustersecret.ErrOtherPassword: "the cluster's nodes have another password than this one",
		forward.ErrReplyTooLarge: "UNCERTAIN the command was executed, but its reply is lost: " +
			"replies to commands that another node passes on have up to 64 MiB together",
	} {
		if err.Error() != want {
			t.Errorf("got %q, but earlier releases send and expect %q", err, want)
		}
	}
}
