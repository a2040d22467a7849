package operate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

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
	if f.Kind == faultinject.Pause { // if one does not run, the others would hang for good
		if err := c.running(ids); err != nil {
			return st, err
		}
	}
	if st, err = c.note(ctx, f, force); err != nil {
		return st, err
	}
	if c.BeforeStrike != nil {
		c.BeforeStrike(st)
	}
	lasts, running, err := c.strike(ctx, f, ids, force)
	if errors.Is(err, localcluster.ErrInUse) { // nothing was done
		return st, errors.Join(fmt.Errorf("%w, or pass --force", err), c.forget(ctx, st))
	}
	if errors.Is(err, localcluster.ErrDown) {
		return st, fmt.Errorf("%w: start it first, with `%s`", err, c.Command("up", "--detach"))
	}
	if err != nil {
		return st, err
	}
	if c.AfterStrike != nil {
		c.AfterStrike()
	}
	undo := c.Command("fault", "heal")
	if f.Kind == faultinject.KillAll {
		undo = c.Command("up", "--detach")
	}
	switch {
	case !lasts:
		st.Result = fmt.Sprintf("%s: %s", f.Kind, c.back(ctx, ids, running))
		return st, c.forget(ctx, st)
	case f.For == 0 && f.Kind == faultinject.Wipe && force:
		st.Result = fmt.Sprintf("%s: %s; `%s` restarts it with data from the other nodes", f.Kind, strings.Join(ids, ", "), undo)
		return st, nil
	case f.For == 0:
		st.Result = fmt.Sprintf("%s: %s; undo it with `%s`", f.Kind, strings.Join(ids, ", "), undo)
		return st, nil
	}
	c.progressf("%s: %s; healing in %v (Ctrl-C heals now)", f.Kind, strings.Join(ids, ", "), f.For)
	ids = c.whileBroken(ctx, f.For, ids)
	if ctx.Err() != nil {
		ctx = context.WithoutCancel(ctx) // Ctrl-C undoes it at once
	}
	if len(ids) == 0 {
		st.Result = fmt.Sprintf("%s is over: it was already healed", f.Kind)
		return st, nil
	}
	running, err = c.mend(ctx, ids, (*localcluster.Cluster).BringBack)
	if errors.Is(err, localcluster.ErrDown) {
		st.Result = fmt.Sprintf("%s is over: %v meanwhile", f.Kind, localcluster.ErrDown)
		return st, nil
	}
	if err == nil {
		err = c.forget(ctx, st)
	}
	st.Result = fmt.Sprintf("%s is over: %s", f.Kind, c.back(ctx, ids, running))
	return st, err
}

// undonePoll is how often a fault of processes looks whether somebody else has undone it.
const undonePoll = 100 * time.Millisecond

// whileBroken waits for a time, and returns those of some nodes that have not run since. What is
// wrong with the others by then is the work of another fault, which has a time of its own.
func (c *Target) whileBroken(ctx context.Context, lasts time.Duration, ids []string) []string {
	ctx, cancel := context.WithTimeout(ctx, lasts)
	defer cancel()
	for ids = slices.Clone(ids); len(ids) > 0 && ctx.Err() == nil; {
		timing.Pause(ctx, undonePoll)
		ids = slices.DeleteFunc(ids, func(id string) bool {
			n, err := c.Local.Node(id)
			return err == nil && n.State() == localcluster.Running || errors.Is(err, localcluster.ErrNoCluster)
		})
	}
	return ids
}

// running refuses to pause nodes of which some do not run.
func (c *Target) running(ids []string) error {
	for _, id := range ids {
		n, err := c.Local.Node(id)
		if err != nil {
			return err
		}
		if n.State() == localcluster.Dead {
			return fmt.Errorf("%s %w, so nothing was paused", id, localcluster.ErrNotRunning)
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
		return st, fmt.Errorf("no node answers, so it is unknown whether others have the data of %s: start the cluster with `%s` first, or use --force: %w", f.Nodes[0], c.Command("up", "--detach"), err)
	}
	if errors.Is(err, ErrNoAnswer) {
		return wire.FaultStatus{Fault: f.String(), StartedMS: time.Now().UnixMilli(), Nodes: []string{}}, nil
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
	if _, err := c.Fetch(ctx, "/v1/faults", &known); err != nil {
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

// strike breaks processes. It tells whether they stay broken, and as running what mend does.
func (c *Target) strike(ctx context.Context, f faultinject.Fault, ids []string, force bool) (lasts bool, running int, err error) {
	switch f.Kind {
	case faultinject.Pause:
		return true, 0, each(ids, c.Local.Pause)
	case faultinject.Kill, faultinject.KillAll:
		return true, 0, each(ids, c.Local.Kill)
	case faultinject.Wipe:
		return true, 0, each(ids, func(id string) error { return c.Local.Wipe(id, force) })
	case faultinject.Restart:
		if err = each(ids, c.Local.Kill); err == nil {
			running, err = c.mend(ctx, ids, (*localcluster.Cluster).BringBack)
		}
		return false, running, err
	case faultinject.RollingRestart:
		return false, 0, c.restartEach(ctx, ids)
	}
	return false, 0, fmt.Errorf("%s is not known to this program", f.Kind)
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
