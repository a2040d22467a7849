package faultcontrol

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"syscall"
	"time"

	"raftkv/kv"
	"raftkv/kv/cluster/calls"
	"raftkv/kv/platform/logline"
	"raftkv/kv/replication/faultinject"
	"raftkv/kv/replication/group"
	"raftkv/shard"
)

// body is what faults do to a node beside its links, its disk and its clock.
type body struct{ inj *Injector }

var _ faultinject.Body = body{}

// chosen lists the replicas here that a fault is about.
func (b body) chosen(id *uint32) []*group.Group {
	all := b.inj.Cluster.Groups()
	if id == nil {
		return all
	}
	for _, g := range all {
		if g.ID() == *id {
			return []*group.Group{g}
		}
	}
	return nil
}

// one chooses a replica: of the given group, or of any that has keys, if one has.
func (b body) one(id *uint32, chance *rand.Rand) (*group.Group, error) {
	groups := b.chosen(id)
	var filled []*group.Group
	for _, g := range groups {
		if g.ID() != shard.Controller && g.Status(b.inj.Cluster.Self).Keys > 0 {
			filled = append(filled, g)
		}
	}
	if len(filled) > 0 {
		groups = filled
	}
	if len(groups) == 0 {
		return nil, kv.Refused("node %s has no replica of that group", b.inj.Cluster.Self)
	}
	return groups[chance.IntN(len(groups))], nil
}

func (b body) FlipLog(id *uint32, chance *rand.Rand) (string, error) {
	g, err := b.one(id, chance)
	if err != nil {
		return "", err
	}
	where, err := g.FlipLogBit(chance)
	return where, b.flipped(g, err)
}

func (b body) FlipSnapshot(id *uint32, chance *rand.Rand) (string, error) {
	g, err := b.one(id, chance)
	if err != nil {
		return "", err
	}
	where, err := g.FlipSnapshotBit(chance)
	return where, b.flipped(g, err)
}

// flipped remembers a replica whose files were changed, unless that failed.
func (b body) flipped(g *group.Group, err error) error {
	if err == nil {
		b.inj.corrupted.Store(g.Status(b.inj.Cluster.Self).Replica, true)
		return nil
	}
	return kv.Refused("group %d: %v", g.ID(), err)
}

// Transfer hands over what this node leads.
func (b body) Transfer(ctx context.Context, id *uint32) {
	for _, g := range b.chosen(id) {
		if ctx.Err() == nil && g.Serving() && len(g.Servers()) > 1 {
			b.tell("leadership was not handed over", g.ID(), g.TransferLeadership(""))
		}
	}
}

// Snapshot takes snapshots of the replicas here.
func (b body) Snapshot(ctx context.Context, id *uint32) {
	for _, g := range b.chosen(id) {
		if ctx.Err() == nil {
			b.tell("no snapshot was taken", g.ID(), g.Snapshot())
		}
	}
}

func (b body) Campaign(id *uint32) (string, error) {
	return b.each(id, "an election has begun", (*group.Group).Campaign)
}

func (b body) Compact(id *uint32) (string, error) {
	return b.each(id, "the log is compacted", (*group.Group).Compact)
}

// each acts on the replicas that a fault is about. It fails only if it can act on none.
func (b body) each(id *uint32, done string, act func(*group.Group) error) (string, error) {
	var groups []string
	err := kv.Refused("node %s has no replica of that group", b.inj.Cluster.Self)
	for _, g := range b.chosen(id) {
		if failed := act(g); failed != nil {
			err = kv.Refused("group %d: %v", g.ID(), failed)
		} else {
			groups = append(groups, fmt.Sprint("group ", g.ID()))
		}
	}
	if groups == nil {
		return "", err
	}
	return done + " in " + strings.Join(groups, ", "), nil
}

// stormMigrations bounds how many migrations a storm lets be under way.
const stormMigrations = 4

// Migrate begins to move up to 64 slots from a group to another one.
func (b body) Migrate(ctx context.Context, chance *rand.Rand) {
	g := b.inj.Cluster.Group(shard.Controller)
	if g == nil || !g.Serving() {
		return
	}
	m := b.inj.Cluster.Map()
	var targets []uint32
	for _, t := range m.DataGroups() {
		if t.Founded {
			targets = append(targets, t.ID)
		}
	}
	if len(targets) < 2 || len(m.Migrations) >= stormMigrations {
		return
	}
	from := uint16(chance.IntN(shard.Slots))
	to := targets[chance.IntN(len(targets))]
	last := min(int(from)+chance.IntN(64), shard.Slots-1)
	var slots []shard.Range
	for slot := from; int(slot) <= last; slot++ {
		if m.Owner[slot] != to && m.Migrating(slot) == nil {
			slots = append(slots, shard.Range{slot, slot})
		}
	}
	if len(slots) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, calls.ChangeTimeout)
	defer cancel()
	_, err := b.inj.MoveSlots(ctx, shard.Normalize(slots), to, "migration-storm")
	b.tell("no migration was begun", shard.Controller, err)
}

func (b body) tell(what string, id uint32, err error) {
	if err != nil && b.inj.ctx.Err() == nil {
		b.inj.Log.Info(what, "topic", "fault", "group", id, "error", err)
	}
}

// lastWords is how long the log may take to tell of a process's end.
const lastWords = 200 * time.Millisecond

// Die ends the process as a loss of power does, but for the log, which tells why.
func (b body) Die() {
	told := make(chan struct{})
	go func() {
		b.inj.CloseLog()
		close(told)
	}()
	select {
	case <-told:
	case <-time.After(lastWords):
	}
	fmt.Fprintln(os.Stderr, logline.ConsoleInjected) // the log may be late, and tests must tell this exit from a crash
	err := syscall.Kill(os.Getpid(), syscall.SIGKILL)
	// macOS may give the signal to another thread, and let this one return
	time.Sleep(time.Second)
	b.inj.Fail(errors.Join(fmt.Errorf("process %d lives", os.Getpid()), err)) // it does not
}
