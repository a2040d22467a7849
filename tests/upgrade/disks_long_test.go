//go:build long

package upgrade

import (
	"fmt"
	"testing"

	"raftkv/kv"
	"raftkv/tests/cluster"
)

// fillDisks puts disks below --min-free while nodes of two releases share a group.
func fillDisks(t *testing.T, u *upgraded) {
	await := func(want string, command ...string) {
		t.Helper()
		cluster.Eventually(t, fmt.Sprint(command, " answers ", want), func() error {
			if reply, err := cluster.DoAt(u.nodes[0].Standalone, command...); err != nil || string(reply.Str) != want {
				return fmt.Errorf("%q, %v", reply.Str, err)
			}
			return nil
		})
	}
	arrange := func(leader string, full ...string) {
		u.do("fault", "heal")
		await("OK", "SET", "kept", "1")
		u.do("leader", "move", "--group", "1", "--to", leader)
		for _, id := range full {
			u.do("fault", "full", id, "800kb")
		}
	}
	wantWrites := func() {
		t.Helper()
		for range 20 { // each answer of a follower could bring a report
			await("OK", "SET", "kept", "1")
		}
	}
	wantOnlyReadsAndDeletes := func() {
		t.Helper()
		await(string(kv.ErrDiskFull), "SET", "other", "1")
		await("1", "GET", "kept")
		await("", "DEL", "kept")
		await("", "GET", "kept")
		await(string(kv.ErrDiskFull), "SET", "other", "1")
	}

	replace(t, u.now, "n1")
	arrange("n1", "n2", "n3")
	wantOnlyReadsAndDeletes()
	arrange("n1", "n2", "n1") // n3 has room, but no quorum with room
	wantOnlyReadsAndDeletes()

	replace(t, u.now, "n2")
	arrange("n3", "n1", "n2")
	wantOnlyReadsAndDeletes()
	arrange("n1", "n2") // an old follower completes the quorum, until it dies
	wantWrites()
	if err := u.now.Kill("n3"); err != nil {
		t.Fatal(err)
	}
	wantOnlyReadsAndDeletes()
}
