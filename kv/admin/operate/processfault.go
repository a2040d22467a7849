package operate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"raftkv/kv"
	"raftkv/kv/admin/localcluster"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// targetsOf lists the nodes whose processes a fault is about.
func (c *Target) targetsOf(f faultinject.Fault) ([]string, error) {
	if len(f.Nodes) > 0 {
		for _, id := range f.Nodes {
			if _, err := c.Local.Node(id); err != nil {
				return nil, err
			}
		}
		return f.Nodes, nil
	}
	nodes, err := c.Local.Nodes()
	var out []string
	for _, n := range nodes {
		out = append(out, n.ID)
	}
	return out, err
}

// breakProcesses carries a fault of processes out, lets the nodes note it, and
// undoes it when its time is over: this command stays as long.
func (c *Target) breakProcesses(ctx context.Context, f faultinject.Fault, force bool) (st wire.FaultStatus, err error) {
	if c.Local == nil {
		return st, errNotLocal
	}
	ids, err := c.targetsOf(f)
	if err != nil {
		return st, err
	}
	if err := c.checkTargets(f.Kind, ids); err != nil {
		return st, err
	}
	if st, err = c.note(ctx, f, force); err != nil {
		return st, err
	}
	if c.Noted != nil {
		c.Noted(st)
	}
	record := localcluster.Fault{ID: cmp.Or(st.ID, kv.RandomHex(3)), Line: st.Fault, Pauses: f.Kind == faultinject.Pause, ByNode: c.ForNode}
	result, err := c.strike(ctx, f, record, ids, force)
	switch {
	case errors.Is(err, localcluster.ErrInUse):
		err = fmt.Errorf("%w (--force skips this check)", err)
	case errors.Is(err, localcluster.ErrDown):
		err = fmt.Errorf("%w: start it first, with `%s`", err, c.Command("up", "--detach"))
	}
	if err != nil {
		_, failed := c.Local.EndFaults(hasID(record.ID))
		return st, errors.Join(err, failed, c.forget(context.WithoutCancel(ctx), st))
	}
	if c.AfterStrike != nil {
		c.AfterStrike()
	}
	undo := c.Command("fault", "heal")
	if f.Kind == faultinject.KillAll {
		undo = c.Command("up", "--detach")
	}
	switch {
	case result != "":
		st.Result = fmt.Sprintf("%s: %s", f.Kind, result)
		return st, c.forget(ctx, st)
	case f.For == 0 && f.Kind == faultinject.Wipe && force:
		st.Result = fmt.Sprintf("%s: %s; `%s` restarts it with data from the other nodes", f.Kind, strings.Join(ids, ", "), undo)
		return st, nil
	case f.For == 0:
		st.Result = fmt.Sprintf("%s: %s; undo it with `%s`", f.Kind, strings.Join(ids, ", "), undo)
		return st, nil
	}
	c.progressf("%s: %s; healing in %v (Ctrl-C heals now)", f.Kind, strings.Join(ids, ", "), f.For)
	healed := c.awaitHealed(ctx, f.For, record.ID)
	if ctx.Err() != nil {
		ctx = context.WithoutCancel(ctx) // Ctrl-C undoes it at once
	}
	if healed {
		st.Result = fmt.Sprintf("%s is over: it was already healed", f.Kind)
		return st, nil
	}
	result, err = c.endFault(ctx, record.ID)
	if errors.Is(err, localcluster.ErrDown) {
		st.Result = fmt.Sprintf("%s is over: %v meanwhile", f.Kind, localcluster.ErrDown)
		return st, nil
	}
	if err == nil {
		err = c.forget(ctx, st)
	}
	st.Result = fmt.Sprintf("%s is over: %s", f.Kind, result)
	return st, err
}

// undonePoll is how often a fault of processes looks whether somebody else has undone it.
const undonePoll = 100 * time.Millisecond

func hasID(id string) func(localcluster.Fault) bool {
	return func(f localcluster.Fault) bool { return f.ID == id }
}

// awaitHealed waits for up to a duration, and reports whether another command has ended a fault meanwhile.
func (c *Target) awaitHealed(ctx context.Context, duration time.Duration, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, duration)
	defer cancel()
	affected := func(n localcluster.Node) bool {
		return slices.ContainsFunc(n.Faults, func(f localcluster.Fault) bool { return f.ID == id && !f.Ended })
	}
	for ctx.Err() == nil {
		timing.Pause(ctx, undonePoll)
		nodes, err := c.Local.Nodes()
		if err == nil && !slices.ContainsFunc(nodes, affected) || errors.Is(err, localcluster.ErrNoCluster) {
			return true
		}
	}
	return false
}

// endFault ends a fault of processes, brings back the nodes that no other fault keeps down, and describes the result.
func (c *Target) endFault(ctx context.Context, id string) (string, error) {
	nodes, err := c.Local.EndFaults(hasID(id))
	if err != nil {
		return "", err
	}
	var free, results []string
	for _, n := range nodes {
		switch {
		case !slices.ContainsFunc(n.Faults, hasID(id)):
		case n.Held():
			results = append(results, fmt.Sprintf("%s: %v", n.ID, localcluster.ErrHeld))
		case n.DownByFault():
			free = append(free, n.ID)
		default:
			results = append(results, n.ID+" has exited for another reason")
		}
	}
	running, err := c.mend(ctx, free, (*localcluster.Cluster).BringBack)
	if errors.Is(err, localcluster.ErrHeld) { // a fault has begun during the start, which may have left other nodes down
		_, failed := c.endFault(ctx, id)
		return err.Error(), failed
	}
	if len(free) > 0 {
		results = append(results, c.back(ctx, free, running))
	}
	return cmp.Or(strings.Join(results, "; "), "it was already healed"), err
}

// checkTargets refuses a fault that cannot act on all of its nodes.
func (c *Target) checkTargets(kind faultinject.Kind, ids []string) error {
	for _, id := range ids {
		n, err := c.Local.Node(id)
		switch {
		case err != nil:
			return err
		case kind == faultinject.Pause && n.State() == localcluster.Dead:
			return fmt.Errorf("%s %w, so nothing was paused", id, localcluster.ErrNotRunning)
		case kind == faultinject.RollingRestart && n.Held():
			return fmt.Errorf("cannot begin a rolling restart: node %s: %w", id, localcluster.ErrHeld)
		}
	}
	return nil
}

// back says that nodes serve again. If only so many run that they cannot, it says that; 0: enough do.
func (c *Target) back(ctx context.Context, ids []string, running int) string {
	names, verb := strings.Join(ids, ", "), "are"
	if len(ids) == 1 {
		verb = "is"
	}
	nodes, err := c.Local.Nodes()
	if running == 0 || err != nil {
		return fmt.Sprintf("%s %s ready again", names, verb)
	}
	return fmt.Sprintf("%s %s running again; waiting for a majority (%d of %s running, %d needed)", names, verb, running,
		humanize.Count(len(nodes), "node"), c.nodesNeeded(ctx, len(nodes)))
}

// note tells the nodes of a fault that is carried out here. None may be there to
// hear it.
func (c *Target) note(ctx context.Context, f faultinject.Fault, force bool) (wire.FaultStatus, error) {
	st, err := c.postFault(ctx, f, true, force)
	if errors.Is(err, ErrNoAnswer) && f.Kind == faultinject.Wipe && !force {
		return st, fmt.Errorf("cannot wipe %s without checking that its data is replicated: %w; "+
			"start the cluster with `%s` first, or use --force", f.Nodes[0], err, c.Command("up", "--detach"))
	}
	if errors.Is(err, ErrNoAnswer) {
		return f.Status("", time.Now()), nil
	}
	return st, err
}

// forget tells the nodes that a fault which they noted is over. It may have ended
// there by itself.
func (c *Target) forget(ctx context.Context, st wire.FaultStatus) error {
	if st.ID == "" {
		return nil
	}
	var known []wire.FaultStatus
	_, err := c.Fetch(ctx, "/v1/faults", &known)
	if err != nil && !errors.Is(err, ErrNoAnswer) { // other faults may keep all nodes down
		return err
	}
	for _, k := range known {
		if k.ID == st.ID {
			return c.Update(ctx, http.MethodDelete, "/v1/faults/"+st.ID, c.healBody(), new(Healed))
		}
	}
	return nil
}

// forgetEnded tells the nodes of faults of processes that are over since all their nodes
// run again. One that is not told is shown for longer, and does no harm.
func (c *Target) forgetEnded(ctx context.Context) {
	known, err := c.Faults(ctx)
	if err != nil {
		return
	}
	for _, st := range known {
		f, err := faultinject.Parse(st.Fault)
		if err != nil || !f.OfProcess() || !c.allRun(f) {
			continue
		}
		_ = c.forget(ctx, st)
	}
}

// allRun tells whether all nodes run that a fault is about.
func (c *Target) allRun(f faultinject.Fault) bool {
	ids, err := c.targetsOf(f)
	return err == nil && !slices.ContainsFunc(ids, func(id string) bool {
		n, err := c.Local.Node(id)
		return err != nil || n.State() != localcluster.Running
	})
}

// strike breaks processes. For a fault that is over at once, it describes the result.
func (c *Target) strike(ctx context.Context, f faultinject.Fault, record localcluster.Fault, ids []string, force bool) (string, error) {
	switch f.Kind {
	case faultinject.Kill, faultinject.KillAll, faultinject.Pause:
		return "", c.Local.InjectFault(record, f.Nodes, f.For, c.BeforeStrike)
	case faultinject.Wipe:
		if err := c.Local.InjectFault(record, f.Nodes, f.For, c.BeforeStrike); err != nil {
			return "", err
		}
		return "", each(ids, func(id string) error { return c.Local.Wipe(id, force) })
	case faultinject.Restart:
		if err := c.Local.InjectFault(record, f.Nodes, f.For, c.BeforeStrike); err != nil {
			return "", err
		}
		return c.endFault(ctx, record.ID)
	case faultinject.RollingRestart:
		return c.back(ctx, ids, 0), c.restartEach(ctx, ids)
	}
	return "", fmt.Errorf("%s: %w", f.Kind, errors.ErrUnsupported)
}

// each does something to nodes at the same time, as far as signals go.
func each(ids []string, do func(string) error) error { return errors.Join(calls.FanOut(ids, do)...) }

// mend lets nodes go on that hang and starts those that have ended, and waits
// until they serve. If too few others run for that, it waits until they run, and tells how many do.
func (c *Target) mend(ctx context.Context, ids []string, start startFunc) (running int, err error) {
	var dead []string
	for _, id := range ids {
		n, err := c.Local.Node(id)
		if err != nil {
			return 0, err
		}
		switch n.State() {
		case localcluster.Paused:
			if err := c.Local.Resume(id); errors.Is(err, localcluster.ErrNotRunning) {
				dead = append(dead, id) // somebody has ended it at this moment
			} else if err != nil {
				return 0, err
			}
		default: // dead, or about to be
			dead = append(dead, id)
		}
	}
	if len(dead) == 0 {
		return 0, nil
	}
	return c.startSubset(ctx, dead, start)
}
