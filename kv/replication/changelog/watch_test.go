package changelog

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"raftkv/kv"
	"raftkv/kv/redis/store"
	"raftkv/shard"
)

// world is a node whose replicas lag behind their groups, each as far as chance wants.
type world struct {
	groups map[uint32]*lagging
	news   chan struct{}
	// mapLags is the number of times that MapEpoch still reports a map without the last group.
	mapLags int
}

// step is the effect of one entry on a replica.
type step struct {
	key, value string
	move       *Move
	came       bool
}

// lagging is a replica. It has applied the first steps of its group.
type lagging struct {
	log     Log
	remote  Log // of another replica, which has never installed a snapshot
	steps   []step
	applied int
	// barriers is how many entries without effect came behind the steps.
	barriers int
	serves   [4]bool // quarters of the slots
	gave     []Move
	quarter  map[uint64]int // by migration

	beforeSnapshot func()
}

func (w *world) Cluster() string          { return "c" }
func (w *world) Changed() <-chan struct{} { return w.news }
func (w *world) Done() <-chan struct{}    { return nil }
func (w *world) Group(id uint32) Group    { return w.groups[id] }

func (w *world) Groups() []uint32 {
	if w.mapLags > 0 {
		return []uint32{1, 2}
	}
	return []uint32{1, 2, 3}
}

func (w *world) MapEpoch() uint64 {
	if w.mapLags--; w.mapLags > 0 {
		return 0
	}
	return math.MaxUint64
}

func (w *world) Backfill(_ context.Context, id uint32, at Offset) error {
	g := w.groups[id]
	return g.log.Backfill(at, func(at Offset) (Page, error) { return g.remote.ReadPage(at, g.LastEffect()), nil })
}

func (g *lagging) ReadIndex(context.Context) error { return nil }
func (g *lagging) Log() *Log                       { return &g.log }
func (g *lagging) LastEffect() uint64              { return uint64(g.applied) }
func (g *lagging) Applied() uint64                 { return uint64(g.applied + g.barriers) }
func (g *lagging) MovedOut(m Move) bool {
	return slices.ContainsFunc(g.gave, func(o Move) bool { return o.Number == m.Number })
}

func (g *lagging) WatchSnapshot(context.Context, string, bool) (Snapshot, error) {
	if g.beforeSnapshot != nil {
		g.beforeSnapshot()
	}
	m := Snapshot{At: EndOf(uint64(g.applied)), Epoch: uint64(len(g.gave))}
	g.log.Enable(m.At)
	for q, serves := range g.serves {
		if serves {
			m.Slots = append(m.Slots, shard.Range{uint16(q * shard.Slots / 4), uint16((q+1)*shard.Slots/4 - 1)})
		}
	}
	return m, nil
}

// apply takes the next step, if there is one.
func (g *lagging) apply() {
	if g.applied == len(g.steps) {
		return
	}
	s := g.steps[g.applied]
	g.applied++
	index := uint64(g.applied)
	for _, log := range []*Log{&g.log, &g.remote} {
		switch {
		case s.move == nil:
			log.RecordSet(index, s.key, s.value, store.String, 0)
		case s.came:
			g.serves[g.quarter[s.move.Number]] = true
			log.RecordMoveIn(index, *s.move)
		default:
			g.serves[g.quarter[s.move.Number]] = false
			g.gave = append(g.gave, *s.move)
			log.RecordMoveOut(index, Move{Number: s.move.Number, Attempt: s.move.Attempt})
		}
	}
}

// Whatever moves, and however far each replica is behind, a watch sees every number of every
// counter in order, also from a position in between. A replica may catch up by a snapshot, or be replaced by
// a mirror that has not started yet.
func TestOrderOverMoves(t *testing.T) {
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 1))
		w := &world{groups: make(map[uint32]*lagging), news: make(chan struct{})}
		quarter := make(map[uint64]int)
		owner := [4]uint32{1, 2, 3, 1}
		for id := uint32(1); id <= 3; id++ {
			g := &lagging{quarter: quarter}
			g.log.Enable(Offset{})
			g.remote.Enable(Offset{})
			for q, o := range owner {
				g.serves[q] = o == id
			}
			w.groups[id] = g
		}
		var counters [4]int
		for number := uint64(1); number < 300; number++ {
			q := random.IntN(4)
			from := w.groups[owner[q]]
			if random.IntN(8) > 0 {
				counters[q]++
				from.steps = append(from.steps, step{key: fmt.Sprint(q), value: fmt.Sprint(counters[q])})
				continue
			}
			to := uint32(1 + random.IntN(3))
			if to == owner[q] {
				continue
			}
			m := &Move{Number: number, Attempt: 1, From: owner[q]}
			quarter[number] = q
			from.steps = append(from.steps, step{move: m})
			w.groups[to].steps = append(w.groups[to].steps, step{move: m, came: true})
			owner[q] = to
		}
		watch, err := Begin(t.Context(), w, Options{})
		if err != nil {
			t.Fatal(err)
		}
		var seen [4]int
		position := ""
		read := func() {
			batch, err := watch.Next(t.Context(), time.Microsecond)
			if err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			for _, c := range batch.Changes {
				q, _ := strconv.Atoi(c.Key)
				if n, _ := strconv.Atoi(c.Value); c.Kind != kv.ChangeSet || n != seen[q]+1 {
					t.Fatalf("seed %d: %+v after %d", seed, c, seen[q])
				}
				seen[q]++
				position = c.Position
				if random.IntN(20) == 0 { // the watcher goes on elsewhere, before it has read the rest
					watch.Close()
					if watch, err = Begin(t.Context(), w, Options{Since: position}); err != nil {
						t.Fatalf("seed %d: %v", seed, err)
					}
					return
				}
			}
		}
		done := func() bool {
			for _, g := range w.groups {
				if g.applied < len(g.steps) {
					return false
				}
			}
			return true
		}
		for !done() {
			g := w.groups[uint32(1+random.IntN(3))]
			for range random.IntN(12) {
				g.apply()
			}
			switch random.IntN(16) {
			case 0, 1:
				g.log.Reset(EndOf(g.LastEffect()))
			case 2:
				g.log.Disable()
			}
			if random.IntN(3) == 0 {
				read()
			}
		}
		for range 300 {
			if seen == counters {
				break
			}
			read()
		}
		if seen != counters {
			t.Fatalf("seed %d: %v of %v are seen", seed, seen, counters)
		}
		watch.Close()
	}
}

// A slot that moves away and back between the snapshots of two groups must not lose the writes in between.
func TestSnapshotsAroundTwoMoves(t *testing.T) {
	away, back, quarter := &Move{Number: 1, Attempt: 1, From: 1}, &Move{Number: 2, Attempt: 1, From: 2}, map[uint64]int{}
	home := &lagging{steps: []step{{move: away}, {move: back, came: true}}, serves: [4]bool{true, true, true, true}, quarter: quarter}
	other := &lagging{steps: []step{{move: away, came: true}, {key: "a"}, {move: back}}, quarter: quarter}
	other.beforeSnapshot = func() {
		for range other.steps {
			home.apply()
			other.apply()
		}
	}
	watch, err := Begin(t.Context(), &world{groups: map[uint32]*lagging{1: home, 2: other, 3: {}}}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Close()
	if batch, err := watch.Next(t.Context(), time.Microsecond); err != nil || !strings.HasPrefix(batch.Position, "c,1:2,2:3") {
		t.Errorf("the watch begins at %q, want after both moves in both groups: %v", batch.Position, err)
	}
}

// A slot has moved to a new group and back before the node's map lists that group. Its changes there are old.
func TestBeginWithOldMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		away, back, quarter := &Move{Number: 1, Attempt: 1, From: 1}, &Move{Number: 2, Attempt: 1, From: 3}, map[uint64]int{}
		home := &lagging{serves: [4]bool{true, true, true, true}, quarter: quarter}
		home.steps = []step{{move: away}, {move: back, came: true}, {key: "a", value: "new"}}
		added := &lagging{steps: []step{{move: away, came: true}, {key: "a", value: "old"}, {move: back}}, quarter: quarter}
		home.log.Enable(Offset{})
		added.log.Enable(Offset{})
		for range 3 {
			home.apply()
			added.apply()
		}
		w := &world{groups: map[uint32]*lagging{1: home, 2: {}, 3: added}, mapLags: 5}
		watch, err := Begin(t.Context(), w, Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer watch.Close()
		w.mapLags = 0
		for range 2 {
			if batch, err := watch.Next(t.Context(), time.Second); err != nil || len(batch.Changes) > 0 {
				t.Errorf("changes from before the watch: %+v, %v", batch.Changes, err)
			}
		}
	})
}

// A position may name an entry without effect: a replica that restored a snapshot tells it so. Another one
// knows the entry, too, and the watch goes on there.
func TestResumeBehindBarrier(t *testing.T) {
	g := &lagging{steps: []step{{key: "a"}}, barriers: 1, serves: [4]bool{true, true, true, true}}
	w := &world{groups: map[uint32]*lagging{1: g, 2: {}, 3: {}}, news: make(chan struct{})}
	for _, g := range w.groups {
		g.log.Enable(Offset{})
	}
	g.apply()
	watch, err := Begin(t.Context(), w, Options{Since: "c,1:2"})
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Close()
	if batch, err := watch.Next(t.Context(), time.Microsecond); err != nil || len(batch.Changes) > 0 {
		t.Errorf("%+v, %v", batch, err)
	}
}
