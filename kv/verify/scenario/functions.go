package scenario

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"raftkv/kv/platform/logline"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// function reads the cluster's state.
type function struct {
	syntax      string
	least, most int // arguments
	kind        kind
	call        func(ctx context.Context, r *Runner, args []string) (string, error)
}

// kind is what the parser knows about a value.
type kind int

const (
	textKind  kind = iota // anything
	nodesKind             // names of nodes
	numberKind
	roleKind
)

// After a received snapshot a log is empty. Then first and last are the bounds that it would have after a compaction.
var functions = map[string]*function{
	"leader":   {"leader or leader(GROUP)", 0, 1, nodesKind, leader},
	"follower": {"follower or follower(GROUP)", 0, 1, nodesKind, follower},
	"others":   {"others(NODE, ...)", 1, 9, nodesKind, others},
	"voters":   {"voters or voters(GROUP)", 0, 1, nodesKind, voters},

	"role":    {"role(NODE) or role(NODE, GROUP)", 1, 2, roleKind, role},
	"term":    ofReplica("term", func(g *wire.PastGroup) uint64 { return g.Term }),
	"first":   ofReplica("first", func(g *wire.PastGroup) uint64 { return cmp.Or(g.First, g.Snapshot.Index+1) }),
	"last":    ofReplica("last", func(g *wire.PastGroup) uint64 { return cmp.Or(g.Last, g.Snapshot.Index) }),
	"commit":  ofReplica("commit", func(g *wire.PastGroup) uint64 { return g.Commit }),
	"applied": ofReplica("applied", func(g *wire.PastGroup) uint64 { return g.Applied }),
	"keys":    ofReplica("keys", func(g *wire.PastGroup) uint64 { return uint64(g.Keys) }),
	"log":     {"log(NODE) or log(NODE, GROUP)", 1, 2, textKind, raftLog},
	"events":  {"events or events(NODE)", 0, 1, textKind, events},

	"snapshot-index": ofReplica("snapshot-index", func(g *wire.PastGroup) uint64 { return g.Snapshot.Index }),
	"snapshot-bytes": ofReplica("snapshot-bytes", func(g *wire.PastGroup) uint64 { return uint64(g.Snapshot.Bytes) }),
	"agreeing":       {"agreeing() or agreeing(GROUP)", 0, 1, numberKind, agreeing},

	"slot":       {"slot(KEY)", 1, 1, numberKind, slot},
	"owner":      {"owner(KEY)", 1, 1, numberKind, owner},
	"migrations": {"migrations", 0, 0, numberKind, migrations},
	"busiest":    {"busiest", 0, 0, numberKind, busiest},
}

// needParentheses lists the functions that were added after 1.0.0. Their bare names are text in earlier scenario files.
var needParentheses = []string{"snapshot-index", "snapshot-bytes", "agreeing"}

// roles are the results of role.
var roles = []string{wire.RoleLeader, wire.RoleFollower, wire.RoleCandidate, wire.RoleLearner, "paused", "down", "none"}

// groupOf reads an optional argument. Group 1 is the first that has keys.
func groupOf(args []string, at int) (uint32, error) {
	if at >= len(args) {
		return 1, nil
	}
	n, err := parseNumber(args[at], 0, math.MaxInt32)
	if err != nil {
		return 0, mistake{fmt.Errorf("invalid group: %w", err)}
	}
	return uint32(n), nil
}

var errNoReplica = errors.New("the node has no replica of the requested group")

// replica asks a node about its own replica. That works across any partition.
func (r *Runner) replica(ctx context.Context, n Node, group uint32) (*wire.PastGroup, error) {
	if r.cluster.Paused(n.ID) {
		return nil, fmt.Errorf("node %s is paused", n.ID)
	}
	var past wire.Past
	if err := r.ask(ctx, n, "", "/v1/past?since=99999999999999", nil, &past); err != nil {
		return nil, fmt.Errorf("cannot query node %s: %w", n.ID, err)
	}
	if i := slices.IndexFunc(past.Groups, func(g wire.PastGroup) bool { return g.ID == group }); i >= 0 {
		return &past.Groups[i], nil
	}
	return nil, fmt.Errorf("cannot inspect group %d on %s: %w", group, n.ID, errNoReplica)
}

func (r *Runner) replicaOf(ctx context.Context, args []string) (*wire.PastGroup, error) {
	n, errNode := r.node(args[0])
	group, errGroup := groupOf(args, 1)
	if err := errors.Join(errNode, errGroup); err != nil {
		return nil, err
	}
	return r.replica(ctx, n, group)
}

func ofReplica(name string, field func(*wire.PastGroup) uint64) *function {
	call := func(ctx context.Context, r *Runner, args []string) (string, error) {
		g, err := r.replicaOf(ctx, args)
		if err != nil {
			return "", err
		}
		return strconv.FormatUint(field(g), 10), nil
	}
	return &function{fmt.Sprintf("%s(NODE) or %s(NODE, GROUP)", name, name), 1, 2, numberKind, call}
}

// leadership returns the node that serves as leader in the latest term, and the nodes that follow it.
func (r *Runner) leadership(ctx context.Context, group uint32) (leader string, followers []string, err error) {
	nodes := r.awake()
	replicas := make([]*wire.PastGroup, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		asking.Go(func() { replicas[i], _ = r.replica(ctx, n, group) })
	}
	asking.Wait()
	term := uint64(0)
	for i, g := range replicas {
		if g != nil && g.Serving && g.Term > term {
			leader, term = nodes[i].ID, g.Term
		}
	}
	if leader == "" {
		return "", nil, fmt.Errorf("group %d has no leader", group)
	}
	for i, g := range replicas {
		if g != nil && g.Role == wire.RoleFollower && g.Leader == leader {
			followers = append(followers, nodes[i].ID)
		}
	}
	return leader, followers, nil
}

func leader(ctx context.Context, r *Runner, args []string) (name string, err error) {
	group, err := groupOf(args, 0)
	if err == nil {
		name, _, err = r.leadership(ctx, group)
	}
	return name, err
}

func follower(ctx context.Context, r *Runner, args []string) (string, error) {
	group, err := groupOf(args, 0)
	if err != nil {
		return "", err
	}
	if _, followers, _ := r.leadership(ctx, group); len(followers) > 0 {
		return followers[0], nil
	}
	return "", fmt.Errorf("cannot pick a follower of group %d: no reachable replica is following a leader", group)
}

func others(_ context.Context, r *Runner, args []string) (string, error) {
	but := strings.Split(strings.Join(args, ","), ",")
	for _, id := range but {
		if _, err := r.node(id); err != nil {
			return "", err
		}
	}
	return strings.Join(slices.DeleteFunc(nodeIDs(r.cluster.Nodes()), func(id string) bool { return slices.Contains(but, id) }), ","), nil
}

func voters(ctx context.Context, r *Runner, args []string) (string, error) {
	group, errGroup := groupOf(args, 0)
	m, errMap := r.shardMap(ctx)
	if err := errors.Join(errGroup, errMap); err != nil {
		return "", err
	}
	if m.Group(group) == nil {
		return "", fmt.Errorf("there is no group %d", group)
	}
	var names []string
	for _, replica := range m.Group(group).Replicas {
		if replica.Voter {
			names = append(names, replica.Node)
		}
	}
	return strings.Join(names, ","), nil
}

func role(ctx context.Context, r *Runner, args []string) (string, error) {
	switch g, err := r.replicaOf(ctx, args); {
	case err == nil:
		return g.Role, nil
	case errors.As(err, new(mistake)):
		return "", err
	case errors.Is(err, errNoReplica):
		return "none", nil
	case !r.cluster.Running(args[0]):
		return "down", nil
	case r.cluster.Paused(args[0]):
		return "paused", nil
	default:
		return "", err
	}
}

// agreeing counts the replicas that have the leader's applied index and the hash of its state, the leader included.
func agreeing(ctx context.Context, r *Runner, args []string) (string, error) {
	group, err := groupOf(args, 0)
	if err != nil {
		return "", err
	}
	type state struct {
		index uint64
		sum   string
	}
	var leader wire.GroupDigest
	counts := make(map[state]int)
	for _, n := range r.awake() {
		var digest wire.Digest
		if err := r.ask(ctx, n, "", "/v1/digest", nil, &digest); err != nil {
			return "", fmt.Errorf("cannot query node %s: %w", n.ID, err)
		}
		for _, g := range digest.Groups {
			if g.Group != group {
				continue
			}
			counts[state{g.Index, g.Sum}]++
			if g.Serving && g.Term >= leader.Term {
				leader = g
			}
		}
	}
	if !leader.Serving {
		return "", fmt.Errorf("group %d has no leader", group)
	}
	return strconv.Itoa(counts[state{leader.Index, leader.Sum}]), nil
}

// raftLog returns the commands in the last 1000 entries of a replica's log, committed or not.
func raftLog(ctx context.Context, r *Runner, args []string) (string, error) {
	g, err := r.replicaOf(ctx, args)
	if err != nil {
		return "", err
	}
	n, _ := r.node(args[0]) // replicaOf has found it
	var log wire.Entries
	if err := r.ask(ctx, n, "", fmt.Sprintf("/v1/entries/%d?count=1000", g.ID), nil, &log); err != nil {
		return "", err
	}
	var commands []string
	for _, entry := range log.Entries {
		commands = append(commands, entry.Commands...)
	}
	return strings.Join(commands, "; "), nil
}

func events(_ context.Context, r *Runner, args []string) (string, error) {
	nodes := args
	if len(args) == 0 {
		nodes = nodeIDs(r.cluster.Nodes())
	} else if _, err := r.node(args[0]); err != nil {
		return "", err
	}
	var lines []string
	for _, line := range r.logLines(nodes) {
		lines = append(lines, line.text)
	}
	return strings.Join(lines, "; "), nil
}

// logLine is a line of a node's log. Its text is the message, followed by fields such as group=1.
type logLine struct{ time, node, topic, message, text string }

// logLines returns the logs of some nodes in order of time.
func (r *Runner) logLines(nodes []string) (lines []logLine) {
	for _, node := range nodes {
		for raw := range strings.Lines(string(r.cluster.Log(node))) {
			var fields map[string]json.RawMessage
			if json.Unmarshal([]byte(raw), &fields) != nil {
				continue // cut, or torn by a crash
			}
			take := func(name string) (text string) {
				if json.Unmarshal(fields[name], &text) != nil {
					text = string(fields[name])
				}
				delete(fields, name)
				return text
			}
			line := logLine{time: take("t"), node: take("node"), topic: take("topic"), message: take("msg")}
			line.text = line.message
			take("level")
			for _, name := range slices.Sorted(maps.Keys(fields)) {
				line.text += " " + name + "=" + take(name)
			}
			lines = append(lines, line)
		}
	}
	slices.SortStableFunc(lines, func(a, b logLine) int { return strings.Compare(a.time, b.time) })
	return lines
}

// internalFields matches the parts of a log line that a report omits. Of a replica's id, it captures the node.
var internalFields = regexp.MustCompile(` (?:epoch|kind)=\S+| reason=$|( to=n\d+)\.\d+`)

// lastEvents returns the lines of the nodes' logs that best explain a failure.
func (r *Runner) lastEvents() (shown []string) {
	const most, clock = 8, len("15:04:05.000")
	messages := []string{logline.Serves, logline.RaftStepsDown, logline.HandsOver, logline.Fails, logline.CannotStart, logline.Stalled}
	for _, line := range r.logLines(nodeIDs(r.cluster.Nodes())) {
		logged, err := time.Parse(time.RFC3339Nano, line.time)
		if err == nil && logged.Before(r.record.Began) { // Began is zero if the startup itself fails
			continue
		}
		decision := strings.Contains(line.text, " kind=") && line.topic == "membership" // of the controller
		effect := line.topic == "fault" && strings.Contains(line.text, " group=")       // such as a crash at a step
		if slices.Contains(messages, line.message) || line.topic == "migration" || line.topic == "snapshot" || decision || effect {
			_, at, _ := strings.Cut(line.time, "T")
			shown = append(shown, fmt.Sprintf("%.*s %s %.160s", clock, at, line.node, internalFields.ReplaceAllString(line.text, "$1")))
		}
	}
	return shown[max(len(shown)-most, 0):]
}

func slot(_ context.Context, _ *Runner, args []string) (string, error) {
	return fmt.Sprint(shard.Slot([]byte(args[0]))), nil
}

func owner(ctx context.Context, r *Runner, args []string) (string, error) {
	m, err := r.shardMap(ctx)
	if err != nil {
		return "", err
	}
	return fmt.Sprint(m.Owner[shard.Slot([]byte(args[0]))]), nil
}

func migrations(ctx context.Context, r *Runner, _ []string) (string, error) {
	m, err := r.shardMap(ctx)
	if err != nil {
		return "", err
	}
	return fmt.Sprint(len(m.Migrations)), nil
}

// busiest returns the busiest node's share of the load, in percent.
func busiest(ctx context.Context, r *Runner, _ []string) (string, error) {
	var hot wire.HotStatus
	if err := r.askAny(ctx, "", "/v1/hot?top=1", nil, &hot); err != nil {
		return "", err
	}
	most, total := 0.0, 0.0
	for _, n := range hot.Nodes {
		most, total = max(most, n.Ops), total+n.Ops
	}
	if total < 1 {
		return "", errors.New("cannot compare the load of the nodes: the cluster has no client traffic")
	}
	return fmt.Sprintf("%.0f", 100*most/total), nil
}
