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
	"raftkv/kv/platform/sanitize"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// Healed is what Heal has undone.
type Healed struct {
	Healed []string `json:"healed"` // lines of faults
	Nodes  []string `json:"nodes"`  // that were started or resumed
	// Down are the nodes that stay down; see NoteDownNodes.
	Down []string `json:"down,omitempty"`

	advice []string // a line for each of Down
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
		lines = append(lines, "no faults to heal")
	}
	return strings.Join(append(lines, h.advice...), "\n")
}

// NoteDownNodes adds the cluster's nodes that Heal has left down. It adds none if no node gives its status.
func (c *Target) NoteDownNodes(ctx context.Context, h *Healed) {
	var status wire.Status
	if _, err := c.Fetch(ctx, "/v1/status", &status); err != nil {
		return
	}
	for _, n := range status.Nodes {
		if n.State == wire.NodeUp {
			continue
		}
		if line := c.adviceForDown(n.ID); line != "" {
			h.Down, h.advice = append(h.Down, n.ID), append(h.advice, line)
		}
	}
}

// adviceForDown says what to do about a node that does not answer, or returns "" if its local process is alive.
func (c *Target) adviceForDown(id string) string {
	if c.Local != nil {
		switch n, err := c.Local.Node(id); {
		case err == nil && n.State() == localcluster.Dead:
			return fmt.Sprintf("%s is not running: start it with `%s`", id, c.Command("node", "start", id))
		case err == nil:
			return ""
		}
	}
	return sanitize.Line(id) + " is not responding: check it on its machine"
}

// Heal ends the faults that id selects (see faultinject.Heals). It resumes paused nodes, starts nodes that a fault has killed or
// stopped, and waits until they serve. A node stays down if another fault keeps it so, or if it has exited for another reason.
func (c *Target) Heal(ctx context.Context, id string) (Healed, error) {
	out := Healed{Healed: []string{}, Nodes: []string{}}
	if c.Local == nil {
		if err := c.deleteFaults(ctx, id, &out); err != nil {
			return out, err
		}
		return out, c.checkRevived(ctx, out.Healed)
	}
	nodes, err := c.Local.SettledNodes()
	if err != nil {
		return out, err
	}
	var recorded []localcluster.Fault // those that id selects
	for _, n := range nodes {
		recorded = append(recorded, selectFaults(n, id)...)
	}
	out.Nodes, err = c.resumePaused(nodes, id)
	if err != nil {
		return out, err
	}
	err = c.deleteFaults(ctx, id, &out)
	// The nodes may have forgotten a fault, or may all be dead.
	knownHere := len(recorded) > 0 || slices.ContainsFunc(nodes, func(n localcluster.Node) bool { return stoppedItself(n, id) })
	refused := id == "" && kindOf(err) == permanent
	if err != nil && !knownHere || refused || errors.Is(err, errUnanswered) {
		return out, err
	}
	revived, err := c.revive(ctx, id, recorded, out.Healed)
	out.Nodes = append(out.Nodes, revived...)
	for _, f := range recorded {
		if !f.Ended && !slices.Contains(out.Healed, f.Line) {
			out.Healed = append(out.Healed, f.Line)
		}
	}
	return out, err
}

func selectFaults(n localcluster.Node, id string) []localcluster.Fault {
	return slices.DeleteFunc(slices.Clone(n.Faults), func(f localcluster.Fault) bool { return !faultinject.Heals(id, f.ID, f.Line) })
}

// deleteFaults asks the nodes to end faults. It repeats an unanswered request, because a fault may stop the node that is asked.
func (c *Target) deleteFaults(ctx context.Context, id string, out *Healed) (err error) {
	path := "/v1/faults"
	if id != "" {
		path += "/" + url.PathEscape(id)
	}
	for range 3 {
		err = c.Update(ctx, http.MethodDelete, path, c.healBody(), out)
		if !errors.Is(err, errUnanswered) || ctx.Err() != nil {
			break
		}
	}
	return err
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
		return fmt.Errorf("the injected faults were cleared, but fetching the cluster status failed: %w", err)
	}
	for _, id := range victims {
		if n := status.Node(id); n != nil && n.State != wire.NodeUp {
			return fmt.Errorf("the injected faults were cleared, but %s is not responding: start or resume it on its machine", id)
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
		return fmt.Errorf("cannot confirm that the injected faults were cleared on all nodes (run the command again): %w", err)
	}
	for _, n := range status.Nodes {
		concerned := id == "" || slices.ContainsFunc(h.Healed, func(line string) bool {
			f, err := faultinject.Parse(line)
			return err == nil && f.Concerns(n.ID)
		})
		if concerned && n.State != wire.NodeUp && c.hangs(ctx, n.HTTP) {
			return fmt.Errorf("%s is not responding and may still have active faults: resume the node, then run this command again", n.ID)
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

// resumePaused resumes the nodes that only the selected faults keep paused, or all if id is empty. This comes first, because the
// request that ends the faults would wait for them.
func (c *Target) resumePaused(nodes []localcluster.Node, id string) ([]string, error) {
	resumed := []string{}
	remains := func(f localcluster.Fault) bool { return f.Active() && !faultinject.Heals(id, f.ID, f.Line) }
	for _, n := range nodes {
		selected := id == "" || len(selectFaults(n, id)) > 0
		if !selected || n.State() != localcluster.Paused || slices.ContainsFunc(n.Faults, remains) {
			continue
		}
		if err := c.Local.Resume(n.ID); err != nil {
			return resumed, err
		}
		resumed = append(resumed, n.ID)
	}
	return resumed, nil
}

// revive ends the recorded faults. It starts and resumes their nodes, and those of the lines that the nodes have healed.
func (c *Target) revive(ctx context.Context, id string, recorded []localcluster.Fault, lines []string) (revived []string, err error) {
	ends := func(f localcluster.Fault) bool { return slices.ContainsFunc(recorded, hasID(f.ID)) }
	nodes, err := c.Local.EndFaults(ends)
	if err != nil {
		return nil, err
	}
	unrecorded := slices.DeleteFunc(slices.Clone(lines), func(line string) bool {
		return slices.ContainsFunc(recorded, func(f localcluster.Fault) bool { return f.Line == line })
	})
	for _, n := range nodes {
		down := n.DownByFault() && len(selectFaults(n, id)) > 0 || stoppedItself(n, id) ||
			slices.ContainsFunc(unrecorded, func(line string) bool { return stoppedBy(ctx, n, line) })
		if down && !n.Held() {
			revived = append(revived, n.ID)
		}
	}
	_, err = c.mend(ctx, revived, (*localcluster.Cluster).BringUp)
	return revived, err
}

// stoppedBy reports whether a node is down, or about to be, because of a fault that only the nodes have recorded. That is one of
// their own, or a fault of processes by another program.
func stoppedBy(ctx context.Context, n localcluster.Node, line string) bool {
	f, err := faultinject.Parse(line)
	switch {
	case err != nil || !f.Concerns(n.ID) || !f.OfProcess() && !f.EndsProcess():
		return false
	case f.Kind == faultinject.Pause:
		return n.State() == localcluster.Paused
	case n.State() == localcluster.Running:
		return n.Healthy(ctx) != nil
	}
	return f.OfProcess() || n.ExitedByFault()
}
