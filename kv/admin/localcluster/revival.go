package localcluster

import "slices"

// Revival says whether a node that is asked to heal also starts and resumes other nodes. A client that has killed a node by other
// means than through a node expects to start it itself.
type Revival string

// The settings.
const (
	NoRevival    Revival = ""
	ReviveOnce   Revival = "once"   // a node has carried out a fault of processes, and not all faults were healed since
	ReviveAlways Revival = "always" // a temporary cluster
)

// Revives reports whether healing through a node brings other nodes back.
func (c *Cluster) Revives() bool {
	f, err := c.read()
	return err == nil && f.Revival != NoRevival
}

// Temporary reports whether the cluster belongs to a command that deletes it at its end.
func (c *Cluster) Temporary() bool {
	f, err := c.read()
	return err == nil && f.Revival == ReviveAlways
}

// SetRevival changes the setting, unless it is ReviveAlways. ReviveOnce also stays while a fault holds a node: that fault has begun
// during the heal, and needs the next one.
func (c *Cluster) SetRevival(r Revival) error {
	return c.update(func(f *file) error {
		f.setRevival(r)
		return nil
	})
}

func (f *file) setRevival(r Revival) {
	needed := r == NoRevival && slices.ContainsFunc(f.Nodes, func(n Node) bool { return n.Held() })
	if f.Revival != ReviveAlways && !needed {
		f.Revival = r
	}
}
