package node

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"raftkv/kv/wire"
	"raftkv/shard"
)

func TestStoppingLeaderAvoidsAFullNode(t *testing.T) {
	for full, healthy := range map[string]string{"n1": "n3", "n3": "n1"} {
		t.Run(full, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := startCluster(t, 3, 1, 3)
				c.lead("n2", shard.Controller)
				c.lead("n2", 1)
				c.fault("full " + full)
				c.fault("delay n2 " + full + " 5ms") // it is heard last, which breaks the tie
				time.Sleep(3*time.Second + 50*time.Millisecond)
				term := c.all["n2"].cluster.Group(1).Term()
				c.stop(c.all["n2"])
				time.Sleep(time.Second)
				if got := c.all[healthy].cluster.Group(1).Term(); got != term+1 {
					t.Errorf("%s serves in term %d, want %d", healthy, got, term+1)
				}
			})
		})
	}
}

// actedOnStalledLearner stays true. A poll can miss Tender.Stalled, which is empty again as soon as the controller has acted.
func (c *nodes) actedOnStalledLearner() bool {
	return slices.ContainsFunc(c.all["n1"].feed.Told(0), func(e wire.Event) bool { return strings.Contains(e.Reason, "does not catch up") })
}

func TestLearnerIsReplacedOnlyIfItsSnapshotHangs(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 4, 1, 3, withStandalone)
		voters := c.raftVoters(1, "n1")
		c.lead("n1", 1)
		for range 80 {
			c.do(c.all["n1"], "SET", "a", "1")
		}
		c.fault("compact n1 1")
		c.fault("stop-at snapshot-received group 1")
		defer c.all["n1"].faults.Heal(t.Context(), "")
		c.order(http.MethodPost, "/v1/nodes/"+voters[len(voters)-1]+"/drain", "")
		began := time.Now()
		c.within(12*time.Minute, "the controller acts on the stalled learner", c.actedOnStalledLearner)
		if took := time.Since(began); took < 10*time.Minute {
			t.Errorf("a learner that loads its snapshot is stalled after %v", took)
		}
	})
}

// A node reports no transfer if it runs an earlier release, or after several transfers have broken.
func TestLearnerHasTimeForAnUnreportedSnapshot(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 4, 1, 3)
		voters := c.raftVoters(1, "n1")
		c.lead("n1", 1)
		for i := range 80 {
			c.do(c.all["n1"], "SETRANGE", fmt.Sprint("k", i), "200000", "x")
		}
		c.fault("compact n1 1")
		c.fault("hold snapshots group 1")
		defer c.all["n1"].faults.Heal(t.Context(), "")
		c.order(http.MethodPost, "/v1/nodes/"+voters[len(voters)-1]+"/drain", "")
		began := time.Now()
		c.within(2*time.Minute, "the learner is stalled", func() bool {
			return len(c.all["n1"].tender.Stalled()[1]) > 0 || c.actedOnStalledLearner()
		})
		if took := time.Since(began); took < 75*time.Second {
			t.Errorf("a learner that needs 15 MiB is stalled after %v", took)
		}
	})
}

func TestStoppingLeaderFallsBackToASickNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3)
		c.lead("n1", shard.Controller)
		c.lead("n2", 1)
		c.fault("full n3 900kb")
		time.Sleep(3 * time.Second)
		c.fault("discard entries to n1 group 1")
		c.do(c.all["n2"], "DEL", "a")
		c.all["n2"].transferLeaderships()
		if g := c.all["n3"].cluster.Group(1); g.CurrentTerm() == c.all["n2"].cluster.Group(1).Term() {
			t.Error("n2 has not handed over")
		}
	})
}
