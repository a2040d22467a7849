package scenario

import (
	"context"
	"errors"
	"path/filepath"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
)

// Local is a Cluster that package localcluster manages. Its nodes must permit faults, and have standalone ports.
type Local struct{ Target *operate.Target }

var _ Cluster = Local{}

func (l Local) Nodes() (nodes []Node) {
	all, _ := l.Target.Local.Nodes() // without its file the cluster has no nodes
	for _, n := range all {
		nodes = append(nodes, Node{ID: n.ID, Redis: n.Redis, Standalone: n.Standalone, HTTP: n.HTTP})
	}
	return nodes
}

func (l Local) Running(node string) bool {
	n, err := l.Target.Local.Node(node)
	return err == nil && n.State() != localcluster.Dead
}

func (l Local) Log(node string) []byte {
	tail, _ := localcluster.ReadTail(filepath.Join(l.Target.Local.Dir(), node, "log", "node.jsonl"), LogTail) // it may be wiped
	return tail
}

func (l Local) Start(node string) error {
	if l.Running(node) {
		return nil
	}
	_, err := l.Target.Local.Start(node)
	return err
}

// Kill records a fault that has ended: `fault heal` then starts the node, and the Runner's own table decides about overlaps.
func (l Local) Kill(node string) error {
	return l.Target.Local.InjectFault(localcluster.Fault{Line: "kill " + node, Ended: true}, []string{node}, 0)
}

func (l Local) Pause(node string) error  { return unlessDead(l.Target.Local.Pause(node)) }
func (l Local) Resume(node string) error { return unlessDead(l.Target.Local.Resume(node)) }
func (l Local) Wipe(node string) error   { return l.Target.Local.Wipe(node, false) }
func (l Local) Forget(node string) error { return l.Target.ForgetNode(node) }

func (l Local) Deaths() ([]localcluster.Death, error) { return l.Target.Local.Deaths() }

func (l Local) Add(ctx context.Context) (string, error) {
	n, err := l.Target.AddNode(ctx)
	return n.ID, err
}

func unlessDead(err error) error {
	if errors.Is(err, localcluster.ErrNotRunning) {
		return nil
	}
	return err
}
