package group

import (
	"errors"

	"github.com/hashicorp/raft"

	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
)

// Campaign makes this replica start an election at once, without a pre-vote. It is for injected faults.
func (g *Group) Campaign() error {
	switch g.role() {
	case wire.RoleLeader:
		return errors.New("it leads already")
	case wire.RoleLearner:
		return errors.New("it has no vote")
	}
	g.config.Transport.Campaign()
	return nil
}

// steppedImage passes the named steps of a snapshot on to the node's faults.
type steppedImage struct {
	raft.FSMSnapshot
	reach func(step string)
}

func (i steppedImage) Persist(sink raft.SnapshotSink) error {
	err := i.FSMSnapshot.Persist(steppedSink{sink, i.reach})
	if err == nil {
		i.reach(faultinject.StepSnapshotStored)
	}
	return err
}

type steppedSink struct {
	raft.SnapshotSink
	reach func(step string)
}

func (s steppedSink) Close() error {
	s.reach(faultinject.StepSnapshotWritten)
	return s.SnapshotSink.Close()
}
