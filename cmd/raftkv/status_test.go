package main

import (
	"strings"
	"testing"
	"time"

	"raftkv/kv/wire"
	"raftkv/shard"
)

func TestStatusTable(t *testing.T) {
	now := time.UnixMilli(1_700_000_060_000)
	s := wire.Status{
		Epoch: 3,
		Nodes: []wire.NodeStatus{
			{ID: "n1", State: wire.NodeUp, Redis: "127.0.0.1:7001", HTTP: "127.0.0.1:8001", Peer: "127.0.0.1:9001", PID: 4711, UptimeMS: 61_500, Memory: 30 << 20, Disk: 900},
			{ID: "n2", State: wire.NodeUnreachable, Redis: "127.0.0.1:7002", HTTP: "127.0.0.1:8002", Peer: "127.0.0.1:9002",
				Problems: []wire.Problem{{Kind: wire.ProblemUnreachable, Text: "connection refused"}}},
		},
		Groups: []wire.GroupStatus{{
			ID: 1, Leader: "n1", Term: 7, Keys: 12, Slots: []shard.Range{{0, 16383}},
			Replicas: []wire.ReplicaStatus{
				{Node: "n1", Role: wire.RoleLeader, Applied: 100, Commit: 101, Last: 102, Bytes: 20 << 10, LogBytes: 5,
					History:  wire.HistoryStatus{SinceMS: 1_699_999_940_000, Bytes: 20 << 10},
					Snapshot: wire.SnapshotStatus{Index: 90, Bytes: 77, AtMS: 1_700_000_000_000}},
				{Node: "n2", Role: wire.RoleUnknown, Match: 95},
			},
		}},
	}
	s.Nodes[0].Version = "1.0.0 0123456789ab"
	var out strings.Builder
	if err := printStatus(&out, s, now); err != nil {
		t.Fatal(err)
	}
	const want = `NODE  STATE        REDIS,HTTP,PEER           PID   UP    MEMORY  DISK
n1    up           127.0.0.1:7001,8001,9001  4711  1m1s  30 MiB  900 B
n2    unreachable  127.0.0.1:7002,8002,9002  -     -     -       -
version 1.0.0 0123456789ab

group 1: leader n1, term 7, slots 0-16383, 12 keys
REPLICA  ROLE     APPLIED  COMMIT  LAST  MATCH
n1       leader   100      101     102   -
n2       unknown  -        -       -     95
REPLICA  DATA    LOG  HISTORY             SNAPSHOT
n1       20 KiB  5 B  last 2m0s (20 KiB)  at 90, 77 B, 1m0s ago

n2: connection refused
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
}

func TestStatusOfNothing(t *testing.T) {
	want(t, exitFailure, []string{"no cluster found", "raftkv up"}, "status", "--data", t.TempDir())
	want(t, exitFailure, []string{"cluster unavailable", "--addr"}, "status", "--addr", "http://127.0.0.1:1/")
}
