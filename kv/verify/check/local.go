//go:build !wasm

package check

import (
	"context"
	"fmt"
	"slices"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/replication/faultinject"
)

// NewBreaker returns a breaker of a cluster whose nodes have these HTTP addresses.
// They are spoken to as web says; its cluster is ignored. local may be nil.
func NewBreaker(local *localcluster.Cluster, addrs []string, password string, web nodeclient.Web) *Breaker {
	b := NewRemoteBreaker(addrs, password, web)
	if local != nil {
		id, _ := local.ID()          // else the first cluster that answers is meant
		earlier, _ := local.Deaths() // else all count
		b.local, b.cluster.web.Cluster = localProcesses{local, earlier}, nodeclient.NewClusterID(id)
	}
	return b
}

type localProcesses struct {
	*localcluster.Cluster
	earlier []localcluster.Death
}

func (l localProcesses) deaths() (texts []string, err error) {
	all, err := l.Deaths()
	for _, d := range all {
		if !slices.Contains(l.earlier, d) {
			texts = append(texts, d.String())
		}
	}
	return texts, err
}

func (l localProcesses) strike(id string, f faultinject.Fault) error {
	if !schedulable(f) {
		return fmt.Errorf("fault type %q is not supported in a consistency check", f.Kind)
	}
	return l.InjectFault(localcluster.Fault{ID: id, Line: f.String(), Pauses: f.Kind == faultinject.Pause}, f.Nodes, f.For)
}

func (l localProcesses) revive(ctx context.Context, ends func(id string) bool) error {
	nodes, err := l.EndFaults(func(f localcluster.Fault) bool { return ends(f.ID) })
	if err != nil {
		return err
	}
	var started []*localcluster.Process
	for _, n := range nodes {
		if n.Held() {
			continue
		}
		switch n.State() {
		case localcluster.Paused:
			if err := l.Resume(n.ID); err != nil {
				return err
			}
		case localcluster.Dead:
			p, err := l.Start(n.ID)
			if err != nil {
				return err
			}
			started = append(started, p)
		}
	}
	for _, p := range started {
		if err := l.WaitHealthy(ctx, p); err != nil {
			return err
		}
	}
	return nil
}
