package node

import (
	"fmt"
	"testing"

	"raftkv/kv/cluster/balancer/plan"
	"raftkv/shard"
	"raftkv/shard/controller"
	"raftkv/tests/cluster"
)

// A plan is for the map that it was made from, and its actions for what it makes of
// that itself: after any other change nothing of it is carried out.
func TestPlanIsForItsMap(t *testing.T) { inVirtualTime(t, testPlanIsForItsMap) }

func testPlanIsForItsMap(t *testing.T) {
	c := newNodes(t)
	n := c.open(1, t.TempDir())
	c.do(n, "SET", "a", "1")
	two := []plan.Action{
		{Kind: plan.AddGroup, Nodes: []string{"n1"}, Reason: "a test"},
		{Kind: plan.AddGroup, Nodes: []string{"n1"}, Reason: "a test"},
	}
	groups := func() int { return len(n.cluster.Map().DataGroups()) }
	in := n.control.PlanInput(n.cluster.Group(shard.Controller))
	c.change(n, controller.SetBalance(!in.Map.Balance))
	if n.control.CarryOutPlan(t.Context(), in, two); groups() != 1 {
		t.Errorf("the map has changed since, and there are %d groups", groups())
	}
	cluster.Eventually(t, "two groups by one plan", func() error {
		before := groups()
		n.control.CarryOutPlan(t.Context(), n.control.PlanInput(n.cluster.Group(shard.Controller)), two)
		if got := groups() - before; got != 2 {
			return fmt.Errorf("%d groups were added", got) // the node has changed the map itself
		}
		return nil
	})
}
