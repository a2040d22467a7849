package scenario

import (
	"context"
	"path/filepath"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/verify/processfault"
)

// Local is a Cluster that package localcluster manages. Its nodes must permit faults, and have standalone ports.
type Local struct {
	processfault.Local
	Target *operate.Target
}

var _ Cluster = Local{}

// NewLocal returns the Cluster of a target whose processes are on this machine.
func NewLocal(t *operate.Target) Local { return Local{processfault.Local{Cluster: t.Local}, t} }

func (l Local) Nodes() (nodes []Node) {
	all, _ := l.Target.Local.Nodes() // without its file the cluster has no nodes
	for _, n := range all {
		nodes = append(nodes, Node{ID: n.ID, Redis: n.Redis, Standalone: n.Standalone, HTTP: n.HTTP})
	}
	return nodes
}

func (l Local) Log(node string) []byte {
	tail, _ := localcluster.ReadTail(filepath.Join(l.Target.Local.Dir(), node, "log", "node.jsonl"), LogTail) // it may be wiped
	return tail
}

func (l Local) Forget(node string) error { return l.Target.ForgetNode(node) }

func (l Local) Deaths() ([]localcluster.Death, error) { return l.Target.Local.Deaths() }

func (l Local) Add(ctx context.Context) (string, error) {
	n, err := l.Target.AddNode(ctx)
	return n.ID, err
}
