package processfault

import (
	"errors"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/replication/faultinject"
)

// Local is a Cluster that package localcluster manages. It shares its record with `raftkv fault`, so `raftkv fault heal` brings the
// nodes back if the injector has died. A fault with a duration holds its nodes for no longer than that.
type Local struct{ Cluster *localcluster.Cluster }

var _ Cluster = Local{}

func (l Local) Strike(id string, f faultinject.Fault) error {
	return l.Cluster.InjectFault(localcluster.Fault{ID: id, Line: f.String(), Pauses: f.Kind == faultinject.Pause}, f.Nodes, f.For, nil)
}

func (l Local) Release(selected func(id string) bool, nodes []string) error {
	_, err := l.Cluster.EndFaults(func(f localcluster.Fault) bool { return selected(f.ID) }, nodes...)
	return err
}

func (l Local) Held(node string) bool {
	n, err := l.Cluster.Node(node)
	return err == nil && n.Held()
}

func (l Local) state(node string) localcluster.State {
	n, err := l.Cluster.Node(node)
	if err != nil {
		return localcluster.Dead
	}
	return n.State()
}

func (l Local) Running(node string) bool { return l.state(node) != localcluster.Dead }
func (l Local) Paused(node string) bool  { return l.state(node) == localcluster.Paused }
func (l Local) Wipe(node string) error   { return l.Cluster.Wipe(node, false) }

func (l Local) Start(node string) error {
	_, err := l.Cluster.Start(node)
	if err != nil && l.Running(node) { // another command has started it
		return nil
	}
	return err
}

func (l Local) Resume(node string) error {
	if err := l.Cluster.Resume(node); !errors.Is(err, localcluster.ErrNotRunning) {
		return err
	}
	return nil
}
