package check

import (
	"context"
	"slices"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/nodeclient"
	"raftkv/kv/verify/processfault"
)

// NewBreaker returns a breaker of a cluster whose nodes have these HTTP addresses.
// They are spoken to as web says; its cluster is ignored. local may be nil.
func NewBreaker(local *localcluster.Cluster, addrs []string, password string, web nodeclient.Web) *Breaker {
	b := NewRemoteBreaker(addrs, password, web)
	if local != nil {
		id, _ := local.ID()          // else the first cluster that answers is meant
		earlier, _ := local.Deaths() // else all count
		b.local = &localProcesses{Local: processfault.Local{Cluster: local}, earlier: earlier}
		b.cluster.web.Cluster = nodeclient.NewClusterID(id)
	}
	return b
}

// localProcesses are the processes of a cluster on this machine.
type localProcesses struct {
	processfault.Local
	earlier []localcluster.Death
	started []*localcluster.Process // by the current call of revive
}

// deaths describes the exits that no fault explains, since the Breaker was made.
func (l *localProcesses) deaths() (texts []string, err error) {
	all, err := l.Cluster.Deaths()
	for _, d := range all {
		if !slices.Contains(l.earlier, d) {
			texts = append(texts, d.String())
		}
	}
	return texts, err
}

// Start keeps the process, so that revive notices if it exits.
func (l *localProcesses) Start(node string) error {
	p, err := l.Cluster.Start(node)
	if err == nil {
		l.started = append(l.started, p)
	}
	return err
}

// revive waits until the nodes that it has started answer. They need not serve yet.
func (l *localProcesses) revive(ctx context.Context, ends func(id string) bool) error {
	nodes, err := l.Cluster.EndFaults(func(f localcluster.Fault) bool { return ends(f.ID) })
	if err != nil {
		return err
	}
	var ids []string
	for _, n := range nodes {
		ids = append(ids, n.ID)
	}
	l.started = nil
	_, err = processfault.Revive(l, ids)
	for i := 0; i < len(l.started) && err == nil; i++ {
		err = l.Cluster.WaitHealthy(ctx, l.started[i])
	}
	return err
}
