package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/shard"
)

// temporary is a cluster on free ports, in a new folder. A helper process ends it if this one is killed.
type temporary struct {
	*operate.Target
	local      *localCluster
	standalone int // the first port
	keep       bool
	release    func() // releases the ports
	guard      *exec.Cmd
}

// newTemporary creates a cluster and starts none of its nodes. With keep, its folder outlasts close.
func newTemporary(spec localcluster.Spec, prefix, password string, keep bool) (_ *temporary, err error) {
	t := &temporary{keep: keep, local: new(localCluster)}
	if t.standalone, t.release, err = spec.ReservePorts(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			t.release()
			os.RemoveAll(t.local.data)
		}
	}()
	if err := spec.Check(); err != nil {
		return nil, misuse{err}
	}
	if t.local.data, err = os.MkdirTemp("", prefix); err != nil {
		return nil, err
	}
	if t.Target, err = t.local.target(password); err != nil {
		return nil, err
	}
	if err := t.Local.Create(spec); err != nil {
		return nil, err
	}
	if err := t.Local.SetRevival(localcluster.ReviveAlways); err != nil {
		return nil, err
	}
	action := "destroy"
	if keep {
		action = "stop"
	}
	if t.guard, _, err = helperCommand("", action, t.Local.Dir()); err != nil {
		return nil, err
	}
	return t, localcluster.StartDetached(t.guard)
}

// close ends the cluster and its helper.
func (t *temporary) close(stderr io.Writer) {
	if err := endCluster(t.Local, t.keep); err != nil {
		fmt.Fprintf(stderr, "raftkv: the cluster in %s did not end cleanly: %v\n", t.local.data, err)
	}
	t.guard.Process.Kill()
	_ = t.guard.Wait() // it was killed; this closes its pipe
	t.release()
}

// start starts the nodes, and waits until they serve and all replicas vote: a test may kill a node at once.
func (t *temporary) start(ctx context.Context) error {
	if err := t.Local.Standalone(t.standalone); err != nil {
		return err
	}
	processes, err := t.BringUp(ctx, nil, (*localcluster.Node).Ready)
	if err != nil {
		return err
	}
	t.Web = operate.LocalWeb(t.Local)
	return operate.Await(ctx, time.Minute, "all replicas to vote", func(ctx context.Context) (bool, error) {
		m := new(shard.Map)
		_, err := t.Fetch(ctx, "/v1/map", m)
		incomplete := func(g shard.Group) bool {
			return len(g.Replicas) < shard.CopiesOn(m.WantedCopies(), len(processes)) ||
				slices.ContainsFunc(g.Replicas, func(r shard.Replica) bool { return !r.Voter })
		}
		return err == nil && !slices.ContainsFunc(m.Groups, incomplete), err
	})
}
