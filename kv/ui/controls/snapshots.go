package controls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"raftkv/kv/admin/localcluster"
	"raftkv/kv/admin/operate"
	"raftkv/kv/admin/summary"
	"raftkv/kv/client"
	"raftkv/kv/platform/humanize"
	"raftkv/kv/platform/timing"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/wire"
	"raftkv/shard"
)

// The writes of these experiments are MSETs of a few thousand keys, again and again. So the log grows long while the
// state stays small, and the commands are too few for the balancer to move slots.
const (
	tagsPerGroup = 4
	keysPerTag   = 250
	// simulatedKeys replaces keysPerTag in the simulator. The commands are as many, so the writes are fewer.
	simulatedKeys = 5
	// raceWrites makes replaying take tens of times as long as loading the snapshot. A slow machine stops at writeTime.
	raceWrites = 600_000
	// awayWrites gives each of three groups several times the entries that a compacted log keeps.
	awayWrites = 200_000
	writeTime  = 10 * time.Second
	// stepTimeout bounds each wait for the cluster.
	stepTimeout = 30 * time.Second
	// cleanupTimeout bounds undoing an experiment's changes, which also happens while the program ends.
	cleanupTimeout = 3 * time.Second
)

// cannotRestart returns why no node can be restarted without an outage now, or "".
func (s *Panel) cannotRestart(now *summary.Scene) string {
	switch why := notSettled(now); {
	case s.opts.Cluster.Local == nil:
		return "the nodes' processes are not on this machine"
	case why != "":
		return why
	case now.FaultTolerance < 1 || s.subject(now) == nil:
		return "that takes three copies or more"
	}
	return ""
}

// subject returns the node to restart: the last one with data that does not run the panel, or nil.
func (s *Panel) subject(now *summary.Scene) *summary.Node {
	for i, n := range slices.Backward(now.Nodes) {
		if n.ID != s.opts.Node && now.HasData(n.ID) {
			return &now.Nodes[i]
		}
	}
	return nil
}

// snapshotTrial is the state of a running experiment with snapshots. One goroutine drives it.
type snapshotTrial struct {
	panel  *Panel
	node   *summary.Node
	groups int // of which the node has a replica
	keys   int // of each tag
	client *client.Client
	tags   []string // hash tags in these groups
	run    summary.SnapshotRun
}

func (s *Panel) raceRestarts(ctx context.Context, now *summary.Scene) {
	s.runSnapshotTrial(ctx, now, RaceButton, (*snapshotTrial).race)
}

func (s *Panel) keepAway(ctx context.Context, now *summary.Scene) {
	s.runSnapshotTrial(ctx, now, AwayButton, (*snapshotTrial).keepAway)
}

func (s *Panel) runSnapshotTrial(ctx context.Context, now *summary.Scene, id string, steps func(*snapshotTrial, context.Context) error) {
	t := &snapshotTrial{panel: s, node: s.subject(now), keys: keysPerTag}
	if s.opts.Simulated {
		t.keys = simulatedKeys
	}
	t.run = summary.SnapshotRun{Button: id, Node: t.node.ID, Running: true, Untimed: s.opts.Simulated}
	owners := s.watcher.Load().Owners
	for _, g := range now.Groups {
		if slices.ContainsFunc(g.Replicas, func(r summary.Replica) bool { return r.Node == t.node.ID }) {
			t.groups++
			t.tags = append(t.tags, namesInGroup("", owners, g.ID, tagsPerGroup)...)
		}
	}
	var err error
	if t.client, err = s.newClient(now); err == nil {
		defer t.client.Close()
		err = steps(t, ctx)
		t.deleteKeys(ctx)
	}
	t.run.Running = false
	if err != nil && ctx.Err() != nil {
		t.run.Failed, t.run.Text, t.run.Detail = true, "The experiment was stopped before it had a result.", ""
	} else if err != nil {
		t.run.Failed, t.run.Text, t.run.Detail = true, "The experiment has no result.", err.Error()
	}
	t.publish()
}

func (t *snapshotTrial) publish() {
	run := t.run
	run.Restarts = slices.Clone(run.Restarts)
	t.panel.mu.Lock()
	defer t.panel.mu.Unlock()
	t.panel.snapshotRun = &run
}

// step announces the next step. Its text has a place for the node.
func (t *snapshotTrial) step(text, detail string) {
	t.run.Text, t.run.Detail = withNodeNames(text, []string{t.node.ID}), detail
	t.publish()
}

// race restarts the same node twice with the same keys: first with a long log, then with a snapshot of it.
func (t *snapshotTrial) race(ctx context.Context) error {
	cluster := t.panel.opts.Cluster
	t.step("Step 1 of 3: clients write, and %s takes no snapshot.", "They overwrite the same keys, so only the log grows.")
	if err := cluster.PauseSnapshots(ctx, t.node.HTTP, writeTime+stepTimeout); err != nil {
		return err // the pause ends with the restart, or by itself
	}
	writes := raceWrites
	if t.run.Untimed { // counts need no long log to differ clearly
		writes /= 4
	}
	written, err := t.write(ctx, writes)
	if err != nil {
		return err
	}
	t.step("Step 2 of 3: %s is killed, and starts again without a new snapshot.", "Its log has "+written+", many in each entry.")
	if err := t.restart(ctx); err != nil {
		return err
	}
	t.step("Step 3 of 3: %s takes a snapshot, is killed, and starts again.", "It has the same keys as before.")
	if err := cluster.TakeSnapshots(ctx, t.node.HTTP); err != nil {
		return err
	}
	if err := t.restart(ctx); err != nil {
		return err
	}
	t.run.ConcludeRace()
	return nil
}

// restart kills and starts the node, and records the cost of its replay.
func (t *snapshotTrial) restart(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if id := t.otherMissingNode(); id != "" {
		return fmt.Errorf("%s was not restarted, because %s is away too, and a group could lose its majority", t.node.ID, id)
	}
	// Stopping the experiment must not leave the node dead.
	restart := &action{fault: faultinject.Fault{Kind: faultinject.Restart, Nodes: []string{t.node.ID}}}
	if err := t.panel.runFault(t.panel.lifetime, restart); err != nil {
		return err
	}
	return t.await(ctx, "to replay its logs", func(past *wire.Past) bool {
		r, complete := summary.MeasureRestart(past)
		if t.run.Untimed {
			r.RestoreUS, r.ApplyUS = 0, 0
		}
		if complete {
			t.run.Restarts = append(t.run.Restarts, r)
		}
		return complete
	})
}

// otherMissingNode returns a node that has been killed, paused or cut off since the experiment began, or "". It asks the processes,
// because the scene is a poll behind.
func (t *snapshotTrial) otherMissingNode() string {
	for _, n := range t.panel.currentScene().Nodes {
		process, err := t.panel.opts.Cluster.Local.Node(n.ID)
		if n.ID != t.node.ID && (n.State == summary.CutOff || err == nil && process.State() != localcluster.Running) {
			return n.ID
		}
	}
	return ""
}

// await waits until the node has opened all its replicas, and its report is as wanted.
func (t *snapshotTrial) await(ctx context.Context, what string, wanted func(*wire.Past) bool) error {
	return operate.Await(ctx, stepTimeout, t.node.ID+" "+what, func(ctx context.Context) (bool, error) {
		past, err := t.panel.opts.Cluster.NodeState(ctx, t.node.HTTP)
		past.Groups = slices.DeleteFunc(past.Groups, func(g wire.PastGroup) bool { return g.ID == shard.Controller })
		return err == nil && len(past.Groups) >= t.groups && wanted(&past), err
	})
}

// keepAway kills the node, lets the others compact their logs past its end, and starts it again.
func (t *snapshotTrial) keepAway(ctx context.Context) error {
	s := t.panel
	t.step("Step 1 of 3: %s is killed, and clients go on writing.", "")
	kill, err := faultinject.Parse("kill " + t.node.ID + " for " + faultDuration)
	if err != nil {
		return err
	}
	away, bringBack := context.WithCancel(ctx)
	defer bringBack()
	back := make(chan error, 1)
	go func() { back <- s.runFault(away, &action{fault: kill}) }() // it starts the node again when away ends
	err = t.compactWithout(ctx)
	if err == nil {
		t.step("Step 3 of 3: %s starts again, and asks for entries that are gone.", "")
	}
	bringBack()
	if err = errors.Join(err, <-back); err != nil {
		return err
	}
	return t.await(ctx, "to catch up", t.concludeCatchUp)
}

func (t *snapshotTrial) compactWithout(ctx context.Context) error {
	s := t.panel
	if err := t.awaitAbsence(ctx); err != nil {
		return err
	}
	written, err := t.write(ctx, awayWrites)
	if err != nil {
		return err
	}
	t.step("Step 2 of 3: the others take snapshots, and drop the entries that %s lacks.", "It has missed "+written+".")
	now := s.currentScene()
	for _, n := range now.Nodes {
		if n.ID != t.node.ID && now.HasData(n.ID) {
			_, failed := s.opts.Cluster.InjectFault(ctx, faultinject.Fault{Kind: faultinject.Compact, Nodes: []string{n.ID}}, false)
			err = errors.Join(err, failed)
		}
	}
	timing.Pause(ctx, compactedShown)
	return cmp.Or(err, ctx.Err())
}

// compactedShown is how long the node stays away after the compaction, so that viewers see the gap in its log.
const compactedShown = 3 * time.Second

// awaitAbsence waits until the node is dead.
func (t *snapshotTrial) awaitAbsence(ctx context.Context) error {
	return operate.Await(ctx, 10*time.Second, t.node.ID+" to be away", func(context.Context) (bool, error) {
		now := t.panel.currentScene()
		return isDead(&now, t.node.ID), nil
	})
}

// concludeCatchUp sets the result once the node has about all entries that the others have committed.
func (t *snapshotTrial) concludeCatchUp(past *wire.Past) bool {
	const inFlight = 50 // fewer than a compacted log keeps
	groups, received, size := t.panel.currentScene().Groups, 0, int64(0)
	for _, own := range past.Groups {
		ahead := func(r summary.Replica) bool { return r.Commit > own.Applied+inFlight }
		if slices.ContainsFunc(groups, func(g summary.Group) bool { return g.ID == own.ID && slices.ContainsFunc(g.Replicas, ahead) }) {
			return false
		}
		if own.ReceivedMS > 0 {
			received, size = received+1, size+own.Snapshot.Bytes
		}
	}
	t.run.Text = fmt.Sprintf("%s was away too long for the log, so it received %s: %s in all.",
		t.node.ID, humanize.Count(received, "snapshot"), humanize.Bytes(size))
	t.run.Detail = "The leaders had dropped the entries that it lacked. It follows their logs again now."
	if received == 0 {
		t.run.Text, t.run.Detail = t.node.ID+" caught up without a snapshot.", "The leaders' logs still had all that it lacked."
	}
	return true
}

func (t *snapshotTrial) key(tag string, i int) string {
	return experimentPrefix + "{" + tag + "}" + strconv.Itoa(i)
}

// write overwrites the keys until it has made the given number of writes or writeTime is over, and describes them.
// Each tag has one writer.
func (t *snapshotTrial) write(ctx context.Context, writes int) (string, error) {
	var done atomic.Int64
	var writers sync.WaitGroup
	failures, until := make([]error, len(t.tags)), time.Now().Add(writeTime)
	for i, tag := range t.tags {
		writers.Go(func() {
			words := []string{"MSET"}
			for k := range t.keys {
				words = append(words, t.key(tag, k), strconv.Itoa(k))
			}
			for done.Load() < int64(writes/keysPerTag*t.keys) && time.Now().Before(until) && failures[i] == nil {
				if _, failures[i] = t.client.Do(ctx, words...); failures[i] == nil {
					done.Add(int64(t.keys))
				}
			}
		})
	}
	writers.Wait()
	t.run.Writes = done.Load()
	return fmt.Sprintf("%s writes to %s keys", humanize.Comma(int(done.Load())), humanize.Comma(len(t.tags)*t.keys)), cmp.Or(failures...)
}

// deleteKeys deletes the keys, unless the cluster does not serve.
func (t *snapshotTrial) deleteKeys(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	var deleting sync.WaitGroup
	for _, tag := range t.tags {
		words := []string{"DEL"}
		for k := range t.keys {
			words = append(words, t.key(tag, k))
		}
		deleting.Go(func() { _, _ = t.client.Do(ctx, words...) })
	}
	deleting.Wait()
}
