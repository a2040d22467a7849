package summary

import (
	"fmt"
	"slices"

	"raftkv/kv/platform/humanize"
)

// BalanceKind is the cause of the imbalance in a BalanceRun.
type BalanceKind string

// The kinds of imbalance. They are also the ids of their buttons.
const (
	HotSpot BalanceKind = "hot"     // many hot keys in one group
	HotKey  BalanceKind = "hot-key" // a single one
	NewNode BalanceKind = "add"
)

// BalanceRun is an experiment in which the balancer meets uneven load. Update derives all its statements from the
// answers that the nodes have counted. Its slices are replaced, never changed, so copies may be shared.
type BalanceRun struct {
	Kind    BalanceKind `json:"button"`
	Node    string      `json:"node"` // the hot or the new one; empty until that is known
	Running bool        `json:"running"`
	Failed  bool        `json:"failed,omitempty"`
	FromMS  int64       `json:"from_ms"`
	// Text and Detail describe the current state, or the result.
	Text   string `json:"text"`
	Detail string `json:"more"`
	// Before is the load at the peak of a hot spot, or before the new node came. After is the load at LevelMS, when it had
	// been level for levelTime; until then both are empty. If it never was, After is the last load. For a new node it follows
	// later moves.
	Before  []NodeLoad   `json:"before"`
	After   []NodeLoad   `json:"after"`
	LevelMS int64        `json:"level_ms,omitempty"`
	Moves   []RecentMove `json:"moves"`

	levelSince, joinedMS int64
}

// NodeLoad is the load that a node serves, and the slots of the groups that it leads.
type NodeLoad struct {
	Node  string `json:"node"`
	Ops   int    `json:"ops"` // a second
	Slots int    `json:"slots"`
}

// NodeLoads returns the load of each node.
func (s *Scene) NodeLoads() []NodeLoad {
	out := make([]NodeLoad, len(s.Nodes))
	for i, n := range s.Nodes {
		out[i].Node, out[i].Ops = n.ID, n.ExtraOps
		for _, g := range s.Groups {
			if g.Leader == n.ID {
				out[i].Ops, out[i].Slots = out[i].Ops+g.Ops, out[i].Slots+g.Slots
			}
		}
	}
	return out
}

const (
	// Load is level if every node's share is within levelMargin of an even share for levelTime. The margin is wider than
	// the balancer's own, because a short measurement is noisy.
	levelMargin = 0.3
	levelTime   = 2000 // ms
	// newGroupTime is the time within which a new node gets a group, unless their number is fixed.
	newGroupTime = 5000 // ms
)

// loadOf returns a node's load, and its percentage of all requests.
func loadOf(loads []NodeLoad, node string) (load NodeLoad, percent int) {
	total := 0
	for _, l := range loads {
		if total += l.Ops; l.Node == node {
			load = l
		}
	}
	return load, (load.Ops*100 + total/2) / max(total, 1)
}

// busiest returns the node with the most load, and its percentage of all requests. Without load, node is empty.
func busiest(loads []NodeLoad) (node string, percent int) {
	for _, l := range loads {
		if _, share := loadOf(loads, l.Node); share > percent {
			node, percent = l.Node, share
		}
	}
	return node, percent
}

// isLevel reports whether all nodes have about the same load. With fewer groups than nodes, the surplus nodes have none.
func isLevel(s *Scene, loads []NodeLoad) bool {
	sharing := min(len(s.Nodes), len(s.Groups))
	even, level := 100/float64(max(sharing, 1)), 0
	for _, l := range loads {
		_, share := loadOf(loads, l.Node)
		if float64(share) > even*(1+levelMargin) {
			return false
		}
		if float64(share) >= even*(1-levelMargin) {
			level++
		}
	}
	return level > 1 && level >= sharing
}

// Update takes the next scene of a running experiment.
func (x *BalanceRun) Update(s *Scene) {
	for _, m := range s.RecentMoves {
		if m.AtMS >= max(x.FromMS, x.joinedMS) && !slices.Contains(x.Moves, m) {
			x.Moves = append(slices.Clip(x.Moves), m)
		}
	}
	loads := s.NodeLoads()
	if x.LevelMS > 0 {
		// The result stands, but a new node's share still grows with the balancer's last moves.
		if x.Kind == NewNode && s.AtMS-x.Moves[len(x.Moves)-1].AtMS <= levelTime+loadWindow && isLevel(s, loads) {
			x.After = loads
			x.describe(s, loads)
		}
		return
	}
	if x.Kind != NewNode {
		x.recordPeak(s, loads)
	} else if x.Node == "" {
		x.recordNewNode(s, loads)
	}
	if own, _ := loadOf(loads, x.Node); x.Kind == HotKey || len(x.Moves) == 0 || own.Ops == 0 || !isLevel(s, loads) {
		x.levelSince = 0
	} else if x.levelSince == 0 {
		x.levelSince = s.AtMS
	} else if s.AtMS-x.levelSince >= levelTime {
		x.LevelMS, x.After = s.AtMS, loads
	}
	x.describe(s, loads)
}

// recordPeak keeps the most uneven load that was measured entirely during the experiment.
func (x *BalanceRun) recordPeak(s *Scene, loads []NodeLoad) {
	node, share := busiest(loads)
	_, peak := busiest(x.Before)
	if s.AtMS-x.FromMS >= loadWindow && share > peak && !isLevel(s, loads) {
		x.Node, x.Before = node, loads
	}
}

// recordNewNode keeps the last load without the new node.
func (x *BalanceRun) recordNewNode(s *Scene, loads []NodeLoad) {
	if at := slices.IndexFunc(s.Nodes, func(n Node) bool { return n.JoinedMS >= x.FromMS }); at >= 0 {
		x.Node, x.joinedMS = s.Nodes[at].ID, s.Nodes[at].JoinedMS
	} else {
		x.Before, x.Moves = loads, nil
	}
}

func (x *BalanceRun) describe(s *Scene, loads []NodeLoad) {
	own, share := loadOf(loads, x.Node)
	_, peak := busiest(x.Before)
	node, most := busiest(loads)
	moves := humanize.Count(len(x.Moves), "move")
	switch {
	case x.Node == "" && x.Kind == NewNode:
		x.Text, x.Detail = "A new node is starting.", "Clients use thousands of keys evenly meanwhile."
	case x.Node == "":
		x.Text, x.Detail = "More clients are starting.", "The load of each node is being measured."
	case node == "":
		x.Text, x.Detail = "No requests are served at the moment.", "The experiment goes on when the groups answer again."
	case x.Kind == HotKey:
		x.Text = fmt.Sprintf("One key is hot: %s serves %d%% of all requests. No move can cure that.", node, most)
		x.Detail = "A key lies in one slot, and a slot cannot be split. Read it from followers, cache it, or split the key."
	case x.Kind == NewNode && x.LevelMS > 0:
		x.Text = fmt.Sprintf("%s took its share: %d%% of all requests.", x.Node, share)
		x.Detail = fmt.Sprintf("That took %s and %s. The busiest node's share went from %d%% to %d%%.",
			span(s.AtMS-x.FromMS), moves, peak, most)
	case x.Kind == NewNode && len(s.Groups) < len(s.Nodes) && s.AtMS-x.joinedMS > newGroupTime:
		x.Text = fmt.Sprintf("%s has joined, and serves %d%% of all requests.", x.Node, share)
		x.Detail = fmt.Sprintf("There are %s for %d nodes, and a node without a group of its own only keeps copies.",
			humanize.Count(len(s.Groups), "group"), len(s.Nodes))
	case x.Kind == NewNode:
		x.Text = fmt.Sprintf("%s has joined, and serves %d%% of all requests.", x.Node, share)
		x.Detail = fmt.Sprintf("It has %s slots after %s.", humanize.Comma(own.Slots), moves)
	case x.LevelMS > 0:
		x.Text = fmt.Sprintf("The hot spot was resolved: the busiest node's share fell from %d%% to %d%%.", peak, most)
		x.Detail = fmt.Sprintf("That took %s and %s of slots, while clients went on.", span(s.AtMS-x.FromMS), moves)
	case len(x.Moves) == 0:
		x.Text = fmt.Sprintf("A hot spot: %s serves %d%% of all requests.", node, most)
		x.Detail = "Its hot keys lie in many slots, so the balancer can move some of them."
	default:
		x.Text = fmt.Sprintf("The balancer moves hot slots: the busiest node, %s, serves %d%% of all requests.", node, most)
		x.Detail = fmt.Sprintf("At the peak %s served %d%%. %s so far.", x.Node, peak, moves)
	}
}

// End ends the experiment. s is the last scene with its load.
func (x *BalanceRun) End(s *Scene) {
	x.Running = false
	node, most := busiest(s.NodeLoads())
	_, peak := busiest(x.Before)
	moves := humanize.Count(len(x.Moves), "move")
	switch {
	case x.LevelMS > 0:
	case x.Node == "":
		x.Text, x.Detail = "The experiment ended before it had a result.", ""
	case node == "":
		x.Text, x.Detail = "The experiment has no result: no requests were served at its end.", ""
	case x.Kind == HotKey:
		x.Text = fmt.Sprintf("One key was hot: at the peak %s served %d%% of all requests.", x.Node, peak)
	case x.Kind == NewNode && len(s.Groups) < len(s.Nodes):
		x.Text = x.Node + " has joined, and the load was not spread over all nodes."
	default:
		x.After = s.NodeLoads()
		x.Text = fmt.Sprintf("The load ended before it was level: after %s, %s served %d%% of all requests.", moves, node, most)
		x.Detail = "Slots stay put while the balancer is off or a node is away, and for 30 s after a move."
	}
}
