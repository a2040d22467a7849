package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
	"weak"

	"raftkv/kv"
	"raftkv/kv/cluster/view"
	"raftkv/kv/wire"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// These tests combine a change of the cluster with one more problem. See "Rules for operations" in
// docs/internals/cluster.md.

// startCluster starts nodes with faults enabled and the balancer off. Group 1 is on n1 and the next nodes, group 2 on n2
// and the next ones, and so on.
func startCluster(t *testing.T, count, groups, copies int, edits ...func(*Config)) *nodes {
	c := newNodes(t)
	c.edit = func(config *Config) {
		config.Faults, config.InitialNodes, config.Groups, config.Copies = true, count, groups, copies
		for _, edit := range edits {
			edit(config)
		}
	}
	for i := range count {
		c.start(i+1, t.TempDir())
	}
	for _, n := range c.all {
		cluster.Eventually(t, n.ID()+" ready", func() error { return n.Ready(t.Context()) })
	}
	c.change(c.all["n1"], controller.SetBalance(false))
	c.waitForMembers(shard.Controller, "n1")
	return c
}

// waitForMembers waits until Raft's voters are those of the map, on the replica of a node.
func (c *nodes) waitForMembers(group uint32, node string) {
	c.t.Helper()
	cluster.Eventually(c.t, fmt.Sprintf("the voters of group %d are those of the map", group), func() error {
		m := c.all[node].cluster.Map()
		if m == nil || m.Group(group) == nil {
			return fmt.Errorf("the map of %s lacks the group", node)
		}
		var placed []string
		for _, r := range m.Group(group).Replicas {
			if r.Voter {
				placed = append(placed, r.Node)
			}
		}
		if voters := c.raftVoters(group, node); !slices.Equal(voters, placed) {
			return fmt.Errorf("the map has %v, Raft %v", placed, voters)
		}
		return nil
	})
}

func (c *nodes) raftVoters(group uint32, node string) (voters []string) {
	if g := c.all[node].cluster.Group(group); g != nil {
		for _, s := range g.Servers() {
			if s.Suffrage.String() == "Voter" {
				voters = append(voters, shard.NodeOf(s.ID))
			}
		}
	}
	slices.Sort(voters)
	return voters
}

func (c *nodes) lead(node string, group uint32) {
	c.t.Helper()
	cluster.Eventually(c.t, fmt.Sprintf("%s leads group %d", node, group), func() error {
		if g := c.all[node].cluster.Group(group); g != nil && g.Serving() {
			return nil
		}
		err := c.all[node].cluster.TransferLeader(c.t.Context(), view.TransferRequest{Group: group, Node: node})
		return errors.Join(errors.New("not yet"), err)
	})
}

func (c *nodes) fault(line string) {
	c.t.Helper()
	if _, err := c.all["n1"].faults.Fault(c.t.Context(), line, false); err != nil {
		c.t.Fatal(err)
	}
}

// request sends an HTTP request to n1, and decodes the answer into out unless that is nil.
func (c *nodes) request(method, path, body string, out any) error {
	r, err := http.NewRequestWithContext(c.t.Context(), method, "http://"+c.addr(1, 1)+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	response, err := httpClient.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	switch {
	case err == nil && response.StatusCode != http.StatusOK:
		return errors.New(string(answer))
	case err == nil && out != nil:
		return json.Unmarshal(answer, out)
	}
	return err
}

func (c *nodes) order(method, path, body string) {
	c.t.Helper()
	cluster.Eventually(c.t, method+" "+path, func() error { return c.request(method, path, body, nil) })
}

func (c *nodes) migrationsEnd(node string) {
	c.t.Helper()
	cluster.Eventually(c.t, "the end of all migrations", func() error {
		if left := c.all[node].cluster.Map().Migrations; len(left) > 0 {
			return fmt.Errorf("%+v", left)
		}
		return nil
	})
}

func (c *nodes) isEmpty(node string) {
	c.t.Helper()
	cluster.Eventually(c.t, node+" is empty", func() error {
		var status struct {
			Empty bool
			Waits string
		}
		if err := c.request("GET", "/v1/nodes/"+node+"/drain", "", &status); err != nil || status.Empty {
			return err
		}
		return errors.New(status.Waits)
	})
}

func (c *nodes) reports(n *Node, problem string) {
	c.t.Helper()
	cluster.Eventually(c.t, n.ID()+" reports its problem", func() error {
		if got := n.Problem(); !strings.Contains(got, problem) {
			return fmt.Errorf("it says %q", got)
		}
		return nil
	})
}

// A leader that gets no entries of group 0 must not remove the voters that its map lacks.
func TestOldMapRemovesNoVoter(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 5)
		c.lead("n1", shard.Controller)
		c.lead("n2", 1)
		c.fault("discard all to n3 group 0")
		c.open(4, t.TempDir())
		c.open(5, t.TempDir())
		c.voters("n1", "n2", "n3", "n4", "n5")
		c.lead("n3", 1)
		time.Sleep(5 * time.Second)
		if voters := c.raftVoters(1, "n2"); len(voters) != 5 {
			t.Errorf("the voters are %v", voters)
		}
	})
}

// The map gives a joining node a vote in group 0 that it may never get in Raft. Drains must end nevertheless.
func TestDrainAfterFailedJoin(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 3)
		c.change(c.all["n1"], controller.PutNode(shard.Node{ID: "n9", Peer: c.addr(2, 6), Incarnation: "x"}))
		c.open(4, t.TempDir())
		c.order("POST", "/v1/nodes/n3/drain", "")
		c.isEmpty("n3")
		for group := range uint32(2) {
			if voters := c.raftVoters(group, c.all["n1"].cluster.LeaderOf(group)); !slices.Equal(voters, []string{"n1", "n2", "n4"}) {
				t.Errorf("n3 is called empty, and the voters of group %d are %v", group, voters)
			}
		}
		c.waitForMembers(shard.Controller, "n1") // the map has taken back the vote of n9
	})
}

func TestEmptyFoldersWait(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 5, 1, 3)
		c.do(c.all["n1"], "SET", "a", "1")
		c.lead("n1", shard.Controller)
		intact := []string{c.all["n2"].config.Dir, c.all["n3"].config.Dir}
		c.stop(c.all["n2"])
		c.stop(c.all["n3"])
		for _, i := range []int{2, 3} {
			n := c.start(i, t.TempDir())
			c.reports(n, "its data folder is empty, and the node cannot rejoin: there is no quorum in group 1")
			c.stop(n)
		}
		n2 := c.open(2, intact[0])
		if got := c.do(n2, "GET", "a"); got != "1" {
			t.Errorf("a is %q", got)
		}
		c.open(3, t.TempDir()) // the others serve now
		c.voters("n1", "n2", "n3")
	})
}

func TestConfirmedLossAdmitsEmptyFolder(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 2, 1)
		c.lead("n3", shard.Controller)
		c.fault("cut n1 n2 for 8s")
		if err := c.request("DELETE", "/v1/nodes/n2", `{"force":true}`, nil); err == nil {
			t.Fatal("a node that runs behind a broken link is removed")
		}
		c.stop(c.all["n2"])
		n2 := c.start(2, t.TempDir())
		c.reports(n2, "raftkv node remove n2 --force")
		if err := c.request("DELETE", "/v1/nodes/n2", "", nil); err == nil {
			t.Fatal("the only replica of group 2 is given up without --force")
		}
		if err := c.request("DELETE", "/v1/nodes/n1", `{"force":true}`, nil); err == nil {
			t.Fatal("a node that runs with its data is removed")
		}
		c.order("DELETE", "/v1/nodes/n2", `{"force":true}`)
		cluster.Eventually(t, "n2 joins", func() error { return n2.Ready(t.Context()) })
		c.lead("n1", shard.Controller)
		if problem := n2.Problem(); problem != "" {
			t.Errorf("n2 still says %q", problem)
		}
		c.reports(c.all["n1"], "group 2 stays down")
		c.order("POST", "/v1/nodes/n3/drain", "")
		c.isEmpty("n3") // the lost group does not hold it up
	})
}

// The folder of the source, or of the target, is put back from a copy that is older than a migration.
func TestOldFolderServesNoMovedSlot(t *testing.T) {
	for i, problem := range map[int]string{1: "group 1 has an outdated copy of slot 3300", 2: "group 2 lacks slot 3300"} {
		name := fmt.Sprint("n", i)
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := startCluster(t, 3, 2, 1)
				c.do(c.all["n1"], "SET", "b", "before") // slot 3300
				dir, old := c.all[name].config.Dir, t.TempDir()
				c.stop(c.all[name])
				if err := errors.Join(os.CopyFS(old, os.DirFS(dir)), os.Chmod(old, 0o700)); err != nil {
					t.Fatal(err)
				}
				c.open(i, dir)
				c.order("POST", "/v1/migrations", `{"slots":[[3300,3300]],"to":2}`)
				c.migrationsEnd("n1")
				c.do(c.all["n1"], "SET", "b", "after")
				c.stop(c.all[name])
				n := c.start(i, old)
				for range 20 { // from its first moment on
					ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
					if r := n.Do(ctx, []byte("GET"), []byte("b")); r.Kind != kv.Error && string(r.Str) != "after" {
						t.Fatalf("b is %q", r.Str)
					}
					cancel()
					time.Sleep(100 * time.Millisecond)
				}
				c.reports(n, problem)
				c.do(n, "SET", "f", "1") // slot 3168 of group 1
				c.stop(n)
				if got := c.do(c.open(i, dir), "GET", "b"); got != "after" {
					t.Errorf("with the newer folder b is %q", got)
				}
			})
		})
	}
}

// A drain does not depend on the link between the leader of group 1 and one other node.
func TestDrainWithBrokenLink(t *testing.T) {
	for name, test := range map[string]struct {
		nodes  int
		cut    string
		voters []string
	}{
		"to the new replica":       {5, "n4", []string{"n1", "n2", "n5"}},
		"to the only spare node":   {4, "n4", []string{"n1", "n2", "n4"}},
		"to the leader of group 0": {4, "n2", []string{"n1", "n2", "n4"}},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := startCluster(t, test.nodes, 1, 3)
				c.lead("n2", shard.Controller)
				c.lead("n1", 1)
				c.fault("cut n1 " + test.cut)
				c.order("POST", "/v1/nodes/n3/drain", "")
				c.voters(test.voters...)
				c.isEmpty("n3")
			})
		})
	}
}

// The first choice of a successor is behind the broken link.
func TestDrainOfLeaderWithBrokenLink(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 4, 1, 3)
		c.lead("n3", shard.Controller)
		c.lead("n1", 1)
		c.fault("cut n1 n2")
		c.order("POST", "/v1/nodes/n1/drain", "")
		c.voters("n2", "n3", "n4")
		c.isEmpty("n1")
	})
}

// The only other voter does not reach the leader of group 0.
func TestDrainToNodeBehindBrokenLink(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 1)
		c.lead("n3", shard.Controller)
		c.fault("cut n2 n3")
		time.Sleep(5 * time.Second)
		c.change(c.all["n3"], controller.AddReplica(1, "n2"))
		c.change(c.all["n3"], controller.Drain("n1"))
		c.voters("n2")
	})
}

// The source's leader reaches neither the target's leader nor that of group 0.
func TestMigrationWithBrokenLink(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 5, 2, 3)
		c.do(c.all["n1"], "SET", "b", "1")
		c.lead("n4", shard.Controller)
		c.lead("n1", 1)
		c.lead("n4", 2)
		c.fault("cut n1 n4")
		c.change(c.all["n4"], controller.StartMigration([]shard.Range{{3300, 3300}}, 1, 2, "test"))
		c.migrationsEnd("n4")
		if got := c.do(c.all["n5"], "GET", "b"); got != "1" || c.all["n4"].cluster.Map().Owner[3300] != 2 {
			t.Errorf("b is %q, in group %d", got, c.all["n4"].cluster.Map().Owner[3300])
		}
	})
}

// The record ends without the target. When that comes back it deletes its partial copy, so the slots can still move there.
func TestCancelWithLostTarget(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 2, 1)
		n1, dir := c.all["n1"], c.all["n2"].config.Dir
		c.do(n1, "SET", "b", "1")
		c.lead("n1", shard.Controller)
		c.fault("stop-at migration-freeze")
		c.order("POST", "/v1/migrations", `{"slots":[[3300,3300]],"to":2}`)
		cluster.Eventually(t, "the key in the target", func() error {
			if got := c.all["n2"].cluster.Group(2).State().Migrations(); len(got) != 1 || got[0].Keys != 1 {
				return fmt.Errorf("%+v", got)
			}
			return nil
		})
		c.stop(c.all["n2"])
		c.change(n1, controller.CancelMigration(n1.cluster.Map().Migrations[0].Epoch))
		if _, err := n1.faults.Heal(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		cluster.Eventually(t, "the reason for the wait", func() error {
			var list json.RawMessage
			if err := c.request("GET", "/v1/migrations", "", &list); err != nil || !strings.Contains(string(list), "group 2") {
				return fmt.Errorf("%s (%w)", list, err)
			}
			return nil
		})
		c.migrationsEnd("n1")
		c.do(n1, "SET", "b", "2")
		n2 := c.open(2, dir)
		c.order("POST", "/v1/migrations", `{"slots":[[3300,3300]],"to":2}`)
		c.migrationsEnd("n1")
		if got := c.do(n2, "GET", "b"); got != "2" || n1.cluster.Map().Owner[3300] != 2 {
			t.Errorf("b is %q, in group %d", got, n1.cluster.Map().Owner[3300])
		}
	})
}

func TestNoGroupIsFoundedOnFullDisk(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 4, 1, 3)
		c.fault("full n4")
		time.Sleep(3 * time.Second) // n4 reports it
		if err := c.request("POST", "/v1/groups", `{"nodes":["n4"]}`, nil); err == nil || !strings.Contains(err.Error(), "disk of n4") {
			t.Errorf("a group on n4: %v", err)
		}
		var added controller.Reply
		if err := c.request("POST", "/v1/groups", "", &added); err != nil {
			t.Fatal(err)
		}
		if g := c.all["n1"].cluster.Map().Group(added.Group); g.On("n4") != nil {
			t.Errorf("the new group is on %v", g.Replicas)
		}
	})
}

// The old folder has the only voter of a group that has moved away since.
func TestOldFolderOfMovedGroup(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 1, 1)
		c.do(c.all["n1"], "SET", "b", "before")
		dir, old := c.all["n1"].config.Dir, t.TempDir()
		c.stop(c.all["n1"])
		if err := os.CopyFS(old, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		c.change(c.open(1, dir), controller.Drain("n1"))
		c.voters("n2")
		c.do(c.all["n2"], "SET", "b", "after")
		c.stop(c.all["n1"])
		n1 := c.start(1, old)
		superseded := weak.Make(n1.cluster.Group(1))
		for range 5 {
			if got := c.do(n1, "GET", "b"); got != "after" {
				t.Fatalf("b is %q", got)
			}
			time.Sleep(time.Second)
		}
		if runtime.GC(); superseded.Value() != nil {
			t.Error("the old replica's data stays in memory")
		}

		// The node remembers that without the map.
		for _, name := range []string{"n1", "n2", "n3"} {
			c.stop(c.all[name])
		}
		n1 = c.start(1, old)
		time.Sleep(10 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if r := n1.Do(ctx, []byte("GET"), []byte("b")); r.Kind != kv.Error {
			t.Errorf("alone, n1 says that b is %q", r.Str)
		}
	})
}

// Raft may count on a node that the map does not show, and no replica of the group is there to rule that out.
func TestEmptyFolderWaitsForSilentGroup(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 5, 2, 1)
		dir := c.all["n2"].config.Dir
		c.stop(c.all["n2"])
		c.stop(c.all["n4"])
		n4 := c.start(4, t.TempDir())
		c.reports(n4, "its data folder is empty, and the node cannot rejoin: there is no quorum in group 2")
		c.open(2, dir)
		cluster.Eventually(t, "n4 joins", func() error { return n4.Ready(t.Context()) })
	})
}

func TestEmptyFolderThatGroupZeroNeeds(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 2, 1, 3)
		c.stop(c.all["n2"])
		c.reports(c.start(2, t.TempDir()), "its data folder is empty, and the node cannot rejoin: there is no quorum in group 0")
	})
}

func TestTargetFinishesForLostSource(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, 3, 2, 1)
		c.do(c.all["n1"], "SET", "b", "1")
		c.fault("stop-at migration-finish")
		c.order("POST", "/v1/migrations", `{"slots":[[3300,3300]],"to":2}`)
		cluster.Eventually(t, "the target serves", func() error {
			if !c.all["n2"].cluster.Group(2).Serves(3300) {
				return errors.New("not yet")
			}
			return nil
		})
		c.lead("n3", shard.Controller)
		c.fault("cut n1 n2")
		c.fault("cut n1 n3")
		c.migrationsEnd("n3")
		if got := c.do(c.all["n3"], "GET", "b"); got != "1" {
			t.Errorf("b is %q", got)
		}
	})
}

// One side of a migration is lost for good. Once the operator has confirmed that, a cancel ends the migration, unless the
// target has the last copy of keys.
func TestCancelAfterConfirmedLoss(t *testing.T) {
	for _, test := range []struct {
		step, lost string
		ends       bool
	}{{"activate", "n3", true}, {"begin", "n2", true}, {"seal", "n2", false}} {
		t.Run(test.step, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				c := startCluster(t, 3, 3, 1)
				n1, sourceLost := c.all["n1"], test.lost == "n2"
				c.do(n1, "SET", "c", "1") // slot 7365 of group 2
				c.lead("n1", shard.Controller)
				c.fault("stop-at migration-" + test.step)
				c.order("POST", "/v1/migrations", `{"slots":[[7365,7365]],"to":3}`)
				time.Sleep(300 * time.Millisecond)
				c.stop(c.all[test.lost])
				if _, err := n1.faults.Heal(t.Context(), ""); err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * time.Second)
				var list []wire.Migration
				if err := c.request("GET", "/v1/migrations", "", &list); err != nil {
					t.Fatal(err)
				}
				if p := list[0].Progress; sourceLost != (p == nil) || p != nil && !strings.Contains(p.LastError, "group 3") {
					t.Errorf("the progress is %+v", p)
				}
				c.change(n1, controller.CancelMigration(list[0].Epoch))
				time.Sleep(10 * time.Second)
				if len(n1.cluster.Map().Migrations) == 0 {
					t.Fatal("the migration has ended although the node may come back")
				}
				c.order("DELETE", "/v1/nodes/"+test.lost, `{"force":true}`)
				if !test.ends {
					time.Sleep(5 * time.Second)
					if st := c.all["n3"].cluster.Group(3).State().Migration(list[0].Epoch); st.Keys != 1 {
						t.Errorf("the target has %+v", st)
					}
					return
				}
				c.migrationsEnd("n1")
				if !sourceLost && c.do(n1, "GET", "c") != "1" {
					t.Error("the source has not kept its key")
				}
			})
		})
	}
}

// A new group needs an earlier map to take its first slots. Its leader gets no entries of group 0.
func TestFirstSlotsWithBrokenLink(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newNodes(t)
		c.edit = func(config *Config) { config.Faults, config.InitialNodes, config.Groups, config.Copies = true, 4, 4, 1 }
		for i := range 3 {
			c.start(i+1, t.TempDir())
		}
		time.Sleep(2 * time.Second)
		c.lead("n1", shard.Controller)
		c.fault("cut n1 n3")
		n4 := c.open(4, t.TempDir())
		for _, key := range []string{"b", "c", "d", "a"} { // one of each group
			c.do(n4, "SET", key, "1")
		}
	})
}
