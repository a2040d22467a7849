package stored

import (
	"strings"
	"testing"

	"raftkv/tests/cluster"
)

// levelNineSample is levelEightSample after an upgrade, killed before a snapshot. Its log has atomic flushes of the databases 5 and 6,
// and an entry of version 3 from a moment at which all clocks had jumped 8 hours ahead. Its last entries have version 4, with the tags of
// forwarded writes and of decisions.
const levelNineSample = "level-9-wal.tar.gz"

// levelNinePrepared is levelNineSample after snapshots, which groups 1 and 2 took during a decided transaction. That sets times to live
// while all clocks are 8 hours ahead, so the snapshots have the time from which they count.
const levelNinePrepared = "level-9-prepared-wal.tar.gz"

func wantLevelNine(t *testing.T) {
	t.Helper()
	conn, err := cluster.Dial("127.0.0.1:6301")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, x := range [][2]string{
		{"EXPIRETIME latest", "2799244228"}, {"MGET {a}tagged {b}tagged {c}tagged", "[3 3 3]"},
		{"SELECT 5", "OK"}, {"KEYS *", "[kept]"},
		{"SELECT 6", "OK"}, {"KEYS *", "[kept]"},
	} {
		if reply, err := conn.Do(strings.Fields(x[0])...); err != nil || strings.ReplaceAll(reply.String(), `"`, "") != x[1] {
			t.Errorf("%s: %s, want %s; %v", x[0], reply, x[1], err)
		}
	}
}
