package moves

import (
	"os"
	"strings"
	"testing"
	"time"

	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/verify/check"
	"raftkv/kv/verify/history"
	"raftkv/tests/cluster"
	"raftkv/tests/long"
	"raftkv/tests/seeded"
)

// Clients whose keys move from group to group all the time, while nodes are killed and paused, see a linearizable history.
func TestHistoryWithMovingSlots(t *testing.T) {
	length, leastMoves, leastOperations := 4*time.Second, int64(1), int64(100)
	if long.Run {
		length, leastMoves, leastOperations = 20*time.Second, 5, 1000
	}
	if text := os.Getenv("RAFTKV_TEST_DURATION"); text != "" {
		var err error
		if length, err = time.ParseDuration(text); err != nil {
			t.Fatal(err)
		}
	}
	c, random := still(t, "--enable-faults"), seeded.Rand(t)
	// A busy machine does less in the same time, so the check is repeated until it has seen enough.
	var moves, operations, faults int64
	for round := 0; moves < leastMoves || operations < leastOperations || faults == 0; round++ {
		if round == 10 {
			t.Fatalf("%d moves, %d operations and %d faults prove too little", moves, operations, faults)
		}
		report := checkHistory(t, c, length, random.Uint64())
		moves, operations = moves+report.Moves, operations+report.Operations
		for _, f := range report.Faults {
			if f.Error == "" {
				faults++
			}
		}
	}
	t.Logf("%d moves, %d operations, %d faults", moves, operations, faults)
	c.Eventually("the end of all migrations", func() error { return noMigrations(c) })
}

// checkHistory runs the checker of `raftkv check`, and ends the test unless the history is correct.
func checkHistory(t *testing.T, c *cluster.Cluster, length time.Duration, seed uint64) *check.Report {
	t.Helper()
	var http []string
	for _, id := range c.IDs() {
		http = append(http, c.At(id).HTTP)
	}
	report, err := check.Run(t.Context(), check.Config{
		Redis: c.RedisAddrs(), HTTP: http, Breaker: check.NewBreaker(c.Cluster, http, "", nodeclient.Web{}),
		For: length, Seed: seed, Within: cluster.Patience, Out: t.ArtifactDir(),
		Workloads: []check.Workload{check.Registers, check.Swaps, check.Appends, check.Sessions, check.Followers},
		Classes:   []check.Class{check.Kills, check.Pauses}, Moves: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	if report.Result != history.Correct {
		for _, p := range report.Problems {
			t.Error(strings.Join(p.Describe(), "\n"))
		}
		t.Fatalf("seed %d is %s: %+v", report.Seed, report.Result, report.Checks)
	}
	return report
}
