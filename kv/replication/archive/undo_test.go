package archive

import (
	"bytes"
	crand "crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/kv/redis/resp"
	"raftkv/kv/redis/store"
	"raftkv/kv/replication/fsm"
	"raftkv/kv/replication/raftlog"
	"raftkv/shard"
	"raftkv/snapshot"
	"raftkv/tests/cluster"
	"raftkv/tests/seeded"
)

// replica is one whose log and snapshots go the way that raft lets them go.
type replica struct {
	t         *testing.T
	dir       string
	log       *raftlog.Log
	snapshots *snapshot.Store
	history   *History
	state     *fsm.FSM
	index     uint64
	clock     int64
}

var limits = Limits{Age: time.Hour, Bytes: 1 << 30}

func newReplica(t *testing.T) *replica {
	r := &replica{t: t, dir: t.TempDir(), state: fsm.New(fsm.Options{Group: 1}), clock: time.Now().Add(-time.Minute).UnixMilli()}
	r.open()
	t.Cleanup(func() { r.log.Close() })
	r.apply(append(fsm.AppendHeader(nil, fsm.Admin, r.clock), fsm.OwnSlots(1, shard.All)...))
	return r
}

// open opens the files, as a start does.
func (r *replica) open() {
	r.t.Helper()
	r.history = Open(filepath.Join(r.dir, "history"), true, slog.New(slog.DiscardHandler))
	var err error
	r.snapshots, err = snapshot.OpenStore(filepath.Join(r.dir, "snapshots"), snapshot.StoreOptions{
		Taken: func(dir string, info snapshot.Info) bool { return r.history.ArchiveSnapshot(dir, info, limits) },
	})
	if err == nil {
		r.log, err = raftlog.Open(raftlog.Options{Dir: r.dir, Keeper: r.history})
	}
	if err == nil {
		r.history.SetFiles(r)
		err = r.log.Check(r.snapshots.Newest().Index)
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *replica) Segments() []raftlog.Segment { return r.log.Segments() }

func (r *replica) Snapshots() []snapshot.Info {
	infos, err := snapshot.Infos(filepath.Join(r.dir, "snapshots"))
	if err != nil {
		r.t.Error(err)
	}
	return infos
}

func (r *replica) apply(data []byte) {
	r.t.Helper()
	r.index++
	log := &raft.Log{Index: r.index, Term: 1, Type: raft.LogCommand, Data: data, AppendedAt: time.UnixMilli(r.clock)}
	if err := r.log.StoreLog(log); err != nil {
		r.t.Fatal(err)
	}
	if err, failed := r.state.Apply(log).(error); failed {
		r.t.Fatal(err)
	}
}

func (r *replica) do(words ...string) {
	r.t.Helper()
	r.apply(resp.AppendCommand(fsm.AppendHeader(nil, fsm.Commands, r.clock), words...))
}

// compact takes a snapshot, and removes the log up to some entries before it.
func (r *replica) compact() {
	r.t.Helper()
	image, err := r.state.Snapshot()
	if err != nil {
		r.t.Fatal(err)
	}
	defer image.Release()
	sink, err := r.snapshots.Create(1, r.index, 1, raft.Configuration{}, 1, nil)
	if err == nil {
		err = image.Persist(sink)
	}
	if first, _ := r.log.Bounds(); err == nil && r.index > first+5 {
		err = r.log.DeleteRange(first, r.index-5)
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

// stream returns the stream for a moment.
func (r *replica) stream(moment Moment) ([]byte, error) {
	stream, err := r.history.Open(1, moment, r.index)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = stream.Write(&b)
	return b.Bytes(), err
}

// past returns the state at a moment.
func (r *replica) past(moment Moment) (*Replayer, error) {
	b, err := r.stream(moment)
	if err != nil {
		return nil, err
	}
	p, err := NewReplayer(bytes.NewReader(b), 1, "", false)
	if err == nil {
		err = p.Replay(moment.Excludes)
	}
	if err == nil && moment.Before == 0 {
		p.Advance(moment.AtMS)
	}
	return p, err
}

// value is a key's state in the model.
type value struct {
	text   string
	expire int64
}

// moment is the model's state at one time.
type moment struct {
	at    int64
	index uint64
	keys  map[string]value
}

func (m *moment) check(t *testing.T, p *Replayer, names int) {
	t.Helper()
	for i := range names {
		key := fmt.Sprint("key", i)
		want, exists := m.keys[key]
		exists = exists && (want.expire == 0 || want.expire > p.State.Clock())
		var got store.Item
		var found bool
		p.State.View(func(s *store.Store) { got, found = s.Get([]byte(key)) })
		if found != exists || exists && (string(got.Value) != want.text || got.ExpireAt != want.expire) {
			t.Errorf("at %d, behind entry %d: %s is %.40q, %v; want %.40q, %v", m.at, m.index, key, got.Value, found, want.text, exists)
		}
	}
}

// Whatever was written, the state of any moment is what a model had then: also after restarts, while
// files go from log and snapshots into the history, and as it gets shorter.
func TestStateAsItWas(t *testing.T) {
	const names = 20
	r, rnd := newReplica(t), seeded.Rand(t)
	model := make(map[string]value)
	var moments []*moment
	big := strings.Repeat("x", 1<<20)
	for i := range 400 {
		r.clock += 1 + rnd.Int64N(20)
		key := fmt.Sprint("key", rnd.IntN(names))
		switch rnd.IntN(20) {
		case 0:
			r.do("DEL", key)
			delete(model, key)
		case 1:
			ttl := 1 + rnd.Int64N(2000)
			r.do("SET", key, "soon", "PX", fmt.Sprint(ttl))
			model[key] = value{"soon", r.clock + ttl}
		case 2:
			r.do("SET", "key0", big) // segments have 16 MiB
			model["key0"] = value{big, 0}
		case 3:
			if rnd.IntN(5) == 0 {
				r.do("FLUSHALL")
				clear(model)
			}
		default:
			text := fmt.Sprint(i)
			r.do("SET", key, text)
			model[key] = value{text, 0}
		}
		if rnd.IntN(40) == 0 {
			moments = append(moments, &moment{r.clock, r.index, maps.Clone(model)})
		}
		if rnd.IntN(100) == 0 {
			r.compact()
		}
		if rnd.IntN(200) == 0 {
			if err := r.log.Close(); err != nil {
				t.Fatal(err)
			}
			r.open()
		}
	}
	r.compact()
	for _, m := range moments {
		at := Moment{AtMS: m.at}
		if rnd.IntN(2) == 0 {
			at = Moment{Before: m.index + 1}
		}
		p, err := r.past(at)
		if err != nil {
			t.Fatalf("%+v: %v", at, err)
		}
		m.check(t, p, names)
	}

	// Step by step it gets shorter, from its beginning.
	for bytes := int64(1); bytes > 0; {
		Trim([]*History{r.history}, Limits{time.Hour, max(r.history.Coverage().Bytes-1, 0)}, 0, time.Now())
		reach := r.history.Coverage()
		bytes = reach.Bytes
		for range min(2, len(moments)) {
			m := moments[rnd.IntN(len(moments))]
			p, err := r.past(Moment{Before: m.index + 1})
			if reachable := m.index >= reach.Index; reachable != (err == nil) || !reachable && !errors.Is(err, ErrTooOld) {
				t.Fatalf("entry %d, and the history begins behind %d: %v", m.index, reach.Index, err)
			}
			if err == nil {
				m.check(t, p, names)
			}
		}
	}
}

// A replica that has installed a snapshot has no earlier history, whether or not it had a log.
func TestGap(t *testing.T) {
	r := newReplica(t)
	for range 10 {
		r.do("SET", "key0", "1")
	}
	r.compact()
	r.do("SET", "key0", "last")
	if _, err := r.past(Moment{Before: 5}); err != nil {
		t.Fatal(err)
	}
	r.behindGap()
	r = &replica{t: t, dir: t.TempDir(), state: r.state, index: r.index, clock: r.clock}
	r.open()
	defer func() { r.log.Close() }()
	r.behindGap()
	if err := r.log.Close(); err != nil {
		t.Fatal(err)
	}
	r.open()
	r.tells()
}

// behindGap installs a snapshot of another replica.
func (r *replica) behindGap() {
	t := r.t
	t.Helper()
	first, last := r.log.Bounds()
	r.index += 100 // of which this replica knows nothing
	r.clock += 1000
	r.state.Apply(&raft.Log{Index: r.index, Term: 1, Type: raft.LogCommand, Data: fsm.AppendHeader(nil, fsm.Tick, r.clock)})
	image, err := r.state.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	sink, err := r.snapshots.Create(1, r.index, 1, raft.Configuration{}, 1, nil)
	if err == nil {
		err = image.Persist(sink)
	}
	if err == nil && last > 0 {
		err = r.log.DeleteRange(first, last)
	}
	if err != nil {
		t.Fatal(err)
	}
	r.tells()
	r.do("SET", "key1", "1")
	r.tells()
}

// tells checks that the history starts after the gap, and can be replayed from there.
func (r *replica) tells() {
	r.t.Helper()
	cluster.Eventually(r.t, "the files to be where they belong", func() error {
		slot := shard.Slot([]byte("key1"))
		_, err := r.past(Moment{Slot: &slot})
		return err
	})
	if _, err := r.past(Moment{Before: 5}); !errors.Is(err, ErrTooOld) {
		r.t.Errorf("behind the gap: %v", err)
	}
	if _, err := r.past(Moment{AtMS: r.clock}); err != nil {
		r.t.Error(err)
	}
	Trim([]*History{r.history}, limits, 0, time.Now())
	if reach := r.history.Coverage(); reach.Whole || reach.Index < 100 {
		r.t.Errorf("the history is said to go back to %+v", reach)
	}
}

// A stream that breaks off is no state.
func TestBrokenStream(t *testing.T) {
	r := newReplica(t)
	r.do("SET", "key0", "1")
	r.compact()
	r.do("SET", "key0", "2")
	b, err := r.stream(Moment{AtMS: r.clock})
	if err != nil {
		t.Fatal(err)
	}
	for size := seeded.Rand(t).IntN(50); size < len(b); size += 50 {
		p, err := NewReplayer(bytes.NewReader(b[:size]), 1, "", false)
		if err == nil {
			err = p.Replay(func(*raft.Log) bool { return false })
		}
		if !errors.Is(err, ErrBroken) {
			t.Fatalf("%d of %d bytes: %v", size, len(b), err)
		}
	}
}

// Whoever takes back a FLUSHALL looks for those of other groups just before it, so the stream must bring the
// entries, though a snapshot was taken in between.
func TestStreamBeginsBeforeFlush(t *testing.T) {
	r := newReplica(t)
	r.do("SET", "key0", "1")
	r.compact()
	r.do("FLUSHALL")
	flush := r.index
	r.compact()
	r.clock += 3000
	r.do("SET", "key0", "2")
	b, err := r.stream(Moment{AtMS: r.clock})
	if err != nil {
		t.Fatal(err)
	}
	if p, err := NewReplayer(bytes.NewReader(b), 1, "", false); err != nil || p.Index >= flush {
		t.Errorf("the stream begins behind entry %d, and FLUSHALL is entry %d: %v", p.Index, flush, err)
	}
}

// A snapshot that is being read is kept, though newer ones replace it that are hardly different: to remove a
// large one cuts it short first.
func TestReadSnapshotStays(t *testing.T) {
	r := newReplica(t)
	r.do("SET", "key0", strings.Repeat("x", 1<<20))
	r.compact()
	r.clock += 2 * lookback.Milliseconds()
	stream, err := r.history.Open(1, Moment{AtMS: r.clock}, r.index)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	read := stream.from.Index
	if read != r.index {
		t.Fatalf("the stream begins behind entry %d, not %d", read, r.index)
	}
	for range 3 {
		r.do("SET", "key1", "2")
		r.compact()
	}
	if !slices.ContainsFunc(r.history.snapshots, func(i snapshot.Info) bool { return i.Index == read }) {
		t.Error("the snapshot that is being read was removed")
	}
}

// A node dies while a snapshot of the history is being removed, which happens piece by piece.
func TestCrashWhileASnapshotGoes(t *testing.T) {
	r := newReplica(t)
	value := make([]byte, 4<<20)
	_, _ = crand.Read(value)
	r.do("SET", "k", string(value))
	r.compact()
	// As History.ArchiveSnapshot does it, by a rename.
	own, dir := filepath.Join(r.dir, "snapshots"), filepath.Join(r.dir, "history", "snapshots")
	names, err := os.ReadDir(own)
	if err == nil {
		err = os.CopyFS(dir, os.DirFS(own))
	}
	if infos, _ := snapshot.Infos(dir); err != nil || len(infos) == 0 {
		t.Fatalf("the history has no snapshot: %v", err)
	}
	state := ""
	files, _ := os.ReadDir(filepath.Join(dir, names[0].Name()))
	for _, f := range files {
		if info, err := f.Info(); err == nil && info.Size() > 1<<20 {
			state = filepath.Join(dir, names[0].Name(), f.Name())
		}
	}
	if err := os.Truncate(state, 1<<20); err != nil { // as snapshot.Remove does, 16 MiB at a time
		t.Fatal(err)
	}
	h := Open(filepath.Join(r.dir, "history"), true, slog.New(slog.DiscardHandler))
	h.SetFiles(r)
	for _, limits := range []Limits{limits, {Age: time.Nanosecond, Bytes: 1}, {}} {
		Trim([]*History{h}, limits, 1<<40, time.Now().Add(time.Hour))
	}
	if _, err := os.Stat(state); err == nil {
		t.Errorf("%s stays for ever: neither the limits nor a full disk remove it", state)
	}
}
