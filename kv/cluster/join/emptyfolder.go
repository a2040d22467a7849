package join

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"raftkv/kv/cluster/calls"
	"raftkv/kv/cluster/view"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// refuseEmptyFolder refuses a known node with a new data folder while a group may need the old one for its quorum.
// Admission drops the old folder's replicas from the map, and the cluster refuses that folder from then on.
func (me *Member) refuseEmptyFolder(ctx context.Context, m *shard.Map, info shard.Node) error {
	old := m.Node(info.ID)
	if old == nil || old.Incarnation == info.Incarnation || old.Incarnation == shard.LostIncarnation {
		return nil
	}
	// Group 0 has just served a linearizable read. A group that is not founded has no data.
	needs := calls.FanOut(m.DataGroups(), func(g shard.Group) string {
		if !g.Founded || !me.needsVote(ctx, &g, info.ID) {
			return ""
		}
		return fmt.Sprint("group ", g.ID)
	})
	if needs = slices.DeleteFunc(needs, func(name string) bool { return name == "" }); len(needs) == 0 {
		return nil
	}
	return fmt.Errorf("%s, and the node cannot rejoin: there is no quorum in %s. "+
		"Start any stopped nodes, or restart this node with its old folder. "+
		"If the data is lost, see `raftkv recover` or `raftkv node remove %s --force`",
		wire.EmptyFolderProblem, humanize.List(needs), info.ID)
}

// explainNoController adds the likely cause to a refusal for lack of a leader of group 0: the node that asks has a vote in
// it, and has come with an empty folder. The local map will do, because nothing is changed.
func (me *Member) explainNoController(info shard.Node, err error) error {
	m := me.Cluster.Map()
	old, g := m.Node(info.ID), m.Group(shard.Controller)
	if old == nil || old.Incarnation == info.Incarnation || g.On(info.ID) == nil || !g.On(info.ID).Voter {
		return err
	}
	return fmt.Errorf("%s, and the node cannot rejoin: there is no quorum in group 0 (cluster metadata). "+
		"Start any stopped nodes, or restart this node with its old folder. "+
		"If most nodes have lost their data, see `raftkv recover`", wire.EmptyFolderProblem)
}

// needsVote reports whether a group may have a voter on a node, and does not serve without it.
func (me *Member) needsVote(ctx context.Context, g *shard.Group, node string) bool {
	servers, err := me.Cluster.SettledMembers(ctx, g.ID)
	if err != nil {
		votes, answered := me.Cluster.MayVote(ctx, g, node)
		return votes || !answered && len(g.Replicas) > 0
	}
	// The old process may still run behind a broken link, and be part of the quorum that has answered.
	const smallestTolerant = 3
	return view.HasVoter(servers, node) && len(view.Voters(servers)) < smallestTolerant
}

// Problem says why the node waits with an empty folder, or returns "".
func (me *Member) Problem() string {
	if p := me.waiting.Load(); p != nil {
		return *p
	}
	return ""
}

// noteWaiting keeps the result of a request for a place for Problem.
func (me *Member) noteWaiting(err error) {
	problem := ""
	if err != nil {
		if _, rest, found := strings.Cut(err.Error(), wire.EmptyFolderProblem); found {
			rest, _, _ = strings.Cut(rest, "\n") // the errors of other peers follow
			problem = wire.EmptyFolderProblem + rest
		}
	}
	me.waiting.Store(&problem)
}
