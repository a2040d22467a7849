//go:build long

// Package timelimits tests promises about elapsed time: large commands fit the time limit of scripts, and no command stalls a group.
// They depend on the speed of the machine, so the package runs alone.
package timelimits

import (
	"testing"

	"raftkv/kv"
	"raftkv/tests/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }

func do(t *testing.T, conn *cluster.Conn, args ...string) kv.Reply {
	t.Helper()
	reply, err := conn.Do(args...)
	if err != nil {
		t.Fatalf("%.60s: %v", args, err)
	}
	return reply
}
