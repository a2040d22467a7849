package redisserver_test

import (
	"context"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"raftkv/kv"
	"raftkv/kv/frontend/redisserver"
	"raftkv/kv/replication/changelog"
	"raftkv/kv/security/password"
)

// watchedNode gives a watcher what a test sends once it waits for changes.
type watchedNode struct {
	*fakeNode
	waits   chan struct{}
	batches chan changelog.Batch
}

func (n *watchedNode) Watch(context.Context, changelog.Options) (changelog.Reader, error) {
	return n, nil
}
func (n *watchedNode) Close() {}

func (n *watchedNode) Next(ctx context.Context, _ time.Duration) (changelog.Batch, error) {
	select {
	case n.waits <- struct{}{}:
		return <-n.batches, nil
	case <-ctx.Done():
		return changelog.Batch{}, ctx.Err()
	}
}

// RAFTKV.CHANGES tells nothing that its user may not read any more, though it was read with the old rights.
func TestChangeFeedRechecksPermissions(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := &watchedNode{&fakeNode{}, make(chan struct{}), make(chan changelog.Batch)}
	gate, file := withAuthenticator(""), filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("boss"), 0o600); err != nil {
		t.Fatal(err)
	}
	if gate.Passwords, err = password.Open(file); err != nil {
		t.Fatal(err)
	}
	s := redisserver.New(n, redisserver.Options{Access: gate, Logger: slog.New(slog.DiscardHandler)})
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	defer func() {
		s.Close()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	w := &world{addr: l.Addr().String()}
	boss := w.dial(t)
	boss.says("AUTH boss", "+OK")
	for _, test := range [][2]string{
		{"resetkeys ~b", "[[set b 2 0 p2 ]]"},
		{"resetkeys", "[[none   0 p2 ]]"},
		{"-@all", "NOPERM User bob has no permissions to run the 'raftkv.changes' command"},
		{"off", "NOAUTH Authentication required."},
	} {
		boss.says("ACL SETUSER bob reset on "+hashedPassword("p")+" ~* +@read", "+OK")
		bob := w.dial(t)
		bob.says("AUTH bob p", "+OK")
		bob.says("RAFTKV.WATCH \"\"", "+OK")
		bob.send("RAFTKV.CHANGES", "BLOCK", "10000")
		<-n.waits
		boss.says("ACL SETUSER bob "+test[0], "+OK")
		n.batches <- changelog.Batch{Position: "p2", Changes: []kv.Change{
			{Kind: kv.ChangeSet, Key: "a", Value: "1", Position: "p1"}, {Kind: kv.ChangeSet, Key: "b", Value: "2", Position: "p2"},
		}}
		if got := bob.get(); got != test[1] {
			t.Errorf("%s: %q, want %q", test[0], got, test[1])
		}
	}

	boss.says(`RAFTKV.WATCH ""`, "+OK")
	boss.send("RAFTKV.CHANGES", "BLOCK", "10000")
	<-n.waits
	if err := os.WriteFile(file, []byte("next"), 0o600); err != nil {
		t.Error(err)
	}
	gate.Passwords.Refresh()
	gate.Review()
	n.batches <- changelog.Batch{Position: "p3", Changes: []kv.Change{{Kind: kv.ChangeSet, Key: "a", Value: "3", Position: "p3"}}}
	boss.want("NOAUTH Authentication required.")
}
