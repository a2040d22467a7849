//go:build long

package recovery

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"raftkv/kv/replication/raftlog"
	"raftkv/snapshot"
	"raftkv/tests/cluster"
)

const (
	walSample = "../stored/6cb232b8-wal.tar.gz"
	key       = "{key:4}new" // in a slot of its group 1
)

// TestForgottenReplicaDoesNotKeepTheEntry skips an entry on two of three nodes. The third one applies
// it at its start, and must not serve that state.
func TestForgottenReplicaDoesNotKeepTheEntry(t *testing.T) {
	nodes := hosts(t, walSample)
	ids := appendEntries(t, raftlog.WAL, nodes, [][]string{{"APPEND", key, "1"}}, [][]string{{"APPEND", key, "2"}}, [][]string{{"APPEND", key, "3"}}, nil)
	cluster.Must(t, "recover", "--data", nodes[0], "--also", nodes[1], "--skip-entry", ids[1].String(), "--yes")
	redis, peer := serve(t, nodes[0])
	serve(t, nodes[1], "--join="+peer)
	wantValues(t, redis, map[string]string{key: "13"})

	forgotten, _ := serve(t, nodes[2], "--join="+peer)
	cluster.Eventually(t, "the forgotten replica is replaced", func() error {
		if aside, _ := filepath.Glob(filepath.Join(nodes[2], "groups", "1.damaged-*")); len(aside) == 0 {
			return errors.New("its files are not set aside")
		}
		return nil
	})
	conn := cluster.MustDial(t, forgotten)
	defer conn.Close()
	if _, err := conn.Do("READONLY"); err != nil {
		t.Fatal(err)
	}
	cluster.Eventually(t, "the new replica answers", func() error {
		reply, err := conn.Do("GET", key)
		if err = errors.Join(err, reply.Err()); err == nil && string(reply.Str) != "13" {
			t.Errorf("the forgotten node answers %q", reply.Str)
		}
		return err
	})
}

// TestSkipRefuses covers the cases in which skipping would lose acknowledged writes or break the cluster.
func TestSkipRefuses(t *testing.T) {
	nodes := hosts(t, walSample)
	id := appendEntries(t, raftlog.WAL, nodes, [][]string{{"SET", key, "1"}})[0]
	original := logOf(t, nodes[0])
	refuses := func(why, entry string, more ...string) {
		t.Helper()
		out, err := cluster.Run(t, append([]string{"recover", "--data", nodes[0], "--skip-entry", entry, "--yes"}, more...)...)
		if err == nil || !strings.Contains(out, why) || !sameLog(logOf(t, nodes[0]), original) {
			t.Errorf("it does not refuse with %q: %v\n%s", why, err, out)
		}
	}
	refuses("GROUP:INDEX:CHECKSUM", "1:5")

	// The other two nodes apply the entry and take a snapshot.
	others := []*cluster.Command{}
	for _, node := range nodes[1:] {
		c := cluster.StartCommand(t, "serve", "--data", node, "--min-free=1mb", "--replay-budget=1ns")
		t.Cleanup(c.Kill)
		others = append(others, c)
	}
	wantValues(t, "127.0.0.1:7302", map[string]string{key: "1"})
	refuses("a node is running at 127.0.0.1:9302", id.String())
	cluster.Eventually(t, "a snapshot behind the entry", func() error {
		infos, err := snapshot.Infos(filepath.Join(nodes[1], "groups", "1", "snapshots"))
		if !slices.ContainsFunc(infos, func(i snapshot.Info) bool { return i.Index >= id.Index }) {
			return fmt.Errorf("there are %v, %v", infos, err)
		}
		return nil
	})
	for _, c := range others {
		c.Kill()
		_, _ = c.Wait() // it was killed
	}
	refuses("already included in a snapshot on n2", id.String(), "--also", nodes[1])
	// On a host of its own, that folder stops the operator in the dry run already.
	if out, err := cluster.Run(t, "recover", "--data", nodes[1], "--skip-entry", id.String()); err == nil ||
		!strings.Contains(out, "skipping the entry on any host can lose later writes") {
		t.Errorf("a folder that has passed the entry: %v\n%s", err, out)
	}
}
