package operate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/cluster/reports"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// Healed is what Heal has undone.
type Healed struct {
	Healed []string `json:"healed"` // lines of faults
	Nodes  []string `json:"nodes"`  // that were started or resumed
}

// String lists the results, one per line.
func (h Healed) String() string {
	var lines []string
	for _, line := range h.Healed {
		lines = append(lines, "healed: "+line)
	}
	for _, id := range h.Nodes {
		lines = append(lines, id+" is running again")
	}
	if len(lines) == 0 {
		return "no faults to heal"
	}
	return strings.Join(lines, "\n")
}

// Heal ends the faults that id selects (see faultinject.Heals). It resumes paused nodes, starts nodes that a fault has killed or
// stopped, and waits until they serve.
func (c *Target) Heal(ctx context.Context, id string) (Healed, error) {
	out, err := c.heal(ctx, id, false)
	// The node that was asked may be one that its fault stops at this moment.
	for range 2 {
		if !errors.Is(err, errUnanswered) || ctx.Err() != nil {
			break
		}
		resumed := out.Nodes
		out, err = c.heal(ctx, id, true)
		out.Nodes = append(resumed, out.Nodes...)
	}
	return out, err
}

// heal makes one attempt. After an unanswered attempt (again), no node lists the faults that it ended, so every node
// that did not shut down gracefully is assumed to be their victim.
func (c *Target) heal(ctx context.Context, id string, again bool) (Healed, error) {
	out := Healed{Healed: []string{}, Nodes: []string{}}
	var stopped []string
	if c.Local != nil {
		var err error
		out.Nodes, err = c.resumePaused(ctx, id)
		if err == nil {
			stopped, err = c.stoppedByDisks(id)
		}
		if err == nil && again && id == "" {
			var died []string
			died, err = c.crashedNodes()
			stopped = append(stopped, died...)
		}
		if err != nil {
			return out, err
		}
	}
	path := "/v1/faults"
	if id != "" {
		path += "/" + url.PathEscape(id)
	}
	// What stopped a node ended with it, and nobody else may know of it.
	err := c.Update(ctx, http.MethodDelete, path, c.healBody(), &out)
	if errors.Is(err, ErrNoAnswer) && c.Local != nil && (id == "" || id == string(faultinject.KillAll)) {
		died, _ := c.crashedNodes() // the faults' records have died with the last node
		stopped = append(stopped, died...)
	}
	if err == nil && c.Local == nil {
		return out, c.checkRevived(ctx, out.Healed)
	}
	refused := id == "" && kindOf(err) == permanent
	if err != nil && len(stopped) == 0 || refused || errors.Is(err, errUnanswered) {
		return out, err
	}
	nodes, err := c.revive(ctx, out.Healed, stopped)
	out.Nodes = append(out.Nodes, nodes...)
	return out, err
}

// checkRevived fails if a node of a healed fault is still down. It is for a cluster whose processes are out of reach.
func (c *Target) checkRevived(ctx context.Context, lines []string) error {
	var victims []string
	for _, line := range lines {
		if f, err := faultinject.Parse(line); err == nil && (f.OfProcess() || f.EndsProcess()) {
			victims = append(victims, f.Nodes...)
		}
	}
	if len(victims) == 0 {
		return nil
	}
	var status wire.Status
	if _, err := c.Fetch(ctx, "/v1/status", &status); err != nil {
		return fmt.Errorf("the faults have ended, but it is unknown whether their nodes are running: %w", err)
	}
	for _, id := range victims {
		if n := status.Node(id); n != nil && n.State != wire.NodeUp {
			return fmt.Errorf("the faults have ended, but %s is not responding: start or resume it on its machine", id)
		}
	}
	return nil
}

// ConfirmHealed fails if a node that hangs may still have a fault after Heal with this id. A dead node has no faults.
func (c *Target) ConfirmHealed(ctx context.Context, id string, h Healed) error {
	if c.Local != nil && id == "" { // Heal has resumed all nodes first
		return nil
	}
	var status wire.Status
	if _, err := c.Fetch(ctx, "/v1/status", &status); err != nil {
		return fmt.Errorf("it is unknown whether the faults have ended on all nodes; run the command again: %w", err)
	}
	for _, n := range status.Nodes {
		concerned := id == "" || slices.ContainsFunc(h.Healed, func(line string) bool {
			f, err := faultinject.Parse(line)
			return err == nil && f.Concerns(n.ID)
		})
		if concerned && n.State != wire.NodeUp && c.hangs(ctx, n.HTTP) {
			return fmt.Errorf("%s is not responding and may still have the faults: resume it, then heal again", n.ID)
		}
	}
	return ctx.Err()
}

// hangs reports whether a node accepts connections but does not answer, as a paused process does.
func (c *Target) hangs(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, reports.AliveFor)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	_, err = c.NodeState(ctx, addr)
	return err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded)
}

// healBody keeps the node that is asked from starting and resuming nodes, if this process can do that.
func (c *Target) healBody() any {
	if c.Local == nil {
		return nil
	}
	return map[string]any{"noted": true}
}

// resumePaused resumes the nodes that a fault has paused, or all if id is empty. This comes first, because the request
// that ends the fault would wait for them.
func (c *Target) resumePaused(ctx context.Context, id string) ([]string, error) {
	resumed := []string{}
	nodes, err := c.Local.Nodes()
	for _, n := range nodes {
		if n.State() != localcluster.Paused || id != "" && !c.pauses(ctx, id, n.ID, nodes) {
			continue
		}
		if err := c.Local.Resume(n.ID); err != nil {
			return resumed, err
		}
		resumed = append(resumed, n.ID)
	}
	return resumed, err
}

// pauses reports whether the fault with an id pauses a node, according to a running node that knows the fault.
func (c *Target) pauses(ctx context.Context, id, node string, nodes []localcluster.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, reports.AliveFor)
	defer cancel()
	for _, n := range nodes {
		if n.State() != localcluster.Running {
			continue
		}
		past, _ := c.NodeState(ctx, n.HTTP) // without an answer, the next node is asked
		for _, st := range past.Faults {
			f, err := faultinject.Parse(st.Fault)
			if err == nil && faultinject.Heals(id, st.ID, st.Fault) && f.Kind == faultinject.Pause && slices.Contains(f.Nodes, node) {
				return true
			}
		}
	}
	return false
}

// crashedNodes lists the nodes that exited without being asked to.
func (c *Target) crashedNodes() (ids []string, err error) {
	nodes, err := c.Local.Nodes()
	for _, n := range nodes {
		if n.State() == localcluster.Dead && n.ExitReason() != wire.CleanExit {
			ids = append(ids, n.ID)
		}
	}
	return ids, err
}

// revive starts and resumes the nodes that the healed faults had ended or paused, and those
// that are known to be down.
func (c *Target) revive(ctx context.Context, lines, down []string) ([]string, error) {
	for _, line := range lines {
		f, err := faultinject.Parse(line)
		if err != nil || !f.OfProcess() && !f.EndsProcess() {
			continue
		}
		nodes, err := c.targetsOf(f)
		if err != nil {
			return nil, err
		}
		down = append(down, nodes...)
	}
	slices.Sort(down)
	var revived []string
	for _, id := range slices.Compact(down) {
		n, err := c.Local.Node(id)
		if err != nil {
			return revived, err
		}
		if n.State() == localcluster.Running && n.Healthy(ctx) == nil {
			continue
		}
		revived = append(revived, id)
	}
	_, err := c.mend(ctx, revived, (*localcluster.Cluster).BringUp)
	return revived, err
}
