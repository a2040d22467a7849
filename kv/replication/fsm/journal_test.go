package fsm

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"

	"raftkv/kv/redis/database"
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/shard/agreed"
)

// A journal is the log of a group as some release has executed it, with a hash of the state behind
// each entry. Replicas of all releases must come to the same states, so whoever fails here has
// changed what stored logs mean: users would lose what was acknowledged. Let entries do new things
// only from a new feature level on.
//
// testdata/journals has a file for each release. In it, compressed with gzip, there is for each journal
// the number of its group, 4 bytes, and its entries: the length, 4 bytes, the entry, and the hash, 8
// bytes. Length 0 ends a journal. Numbers are little endian.

// TestJournals replays what all releases have executed, with restarts from snapshots in between.
func TestJournals(t *testing.T) {
	files, err := filepath.Glob("testdata/journals/*.gz")
	if err != nil || len(files) < 2 {
		t.Fatalf("the journals are %q, %v", files, err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".gz"), func(t *testing.T) {
			t.Parallel()
			for n, j := range readJournals(t, file) {
				t.Run(fmt.Sprint(n), j.replay)
				t.Run(fmt.Sprint(n, " on several processors"), j.replayParallel)
			}
		})
	}
}

type journal struct {
	group   uint32
	entries [][]byte
	hashes  []uint64
}

func readJournals(t *testing.T, path string) (out []*journal) {
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	packed, err := gzip.NewReader(bufio.NewReader(f))
	if err != nil {
		t.Fatal(err)
	}
	in := bufio.NewReader(packed)
	number := func() (n uint32, err error) {
		err = binary.Read(in, binary.LittleEndian, &n)
		return n, err
	}
	for {
		group, err := number()
		if errors.Is(err, io.EOF) {
			return out
		}
		j := &journal{group: group}
		for {
			n, failed := number()
			if err = errors.Join(err, failed); n == 0 || err != nil {
				break
			}
			b := make([]byte, n+8)
			if _, err = io.ReadFull(in, b); err != nil {
				break
			}
			j.entries, j.hashes = append(j.entries, b[:n]), append(j.hashes, binary.LittleEndian.Uint64(b[n:]))
		}
		if err != nil {
			t.Fatal(path, err)
		}
		out = append(out, j)
	}
}

func (j *journal) log(i int) *raft.Log {
	return &raft.Log{Type: raft.LogCommand, Index: uint64(i + 1), Term: 1, Data: j.entries[i]}
}

func (j *journal) machine() *machine { return &machine{FSM: New(Options{Group: j.group})} }

// restored returns the machine that a node has which starts again from its snapshot.
func (j *journal) restored(t *testing.T, m *machine, index uint64) *machine {
	fresh := j.machine()
	fresh.index = index
	if err := fresh.Restore(io.NopCloser(bytes.NewReader(m.snapshot(t)))); err != nil {
		t.Fatal(err)
	}
	return fresh
}

func (j *journal) replay(t *testing.T) {
	t.Parallel()
	m, sums, rnd := j.machine(), newSums(), rand.New(rand.NewPCG(1, 1))
	for i := range j.entries {
		m.Apply(j.log(i))
		if got := m.state.hash(sums); got != j.hashes[i] {
			t.Fatalf("entry %d of %d leads to another state than it did: %.300q", i+1, len(j.entries), j.entries[i])
		}
		if rnd.IntN(300) == 0 || m.state.hasUnfinishedWork() && rnd.IntN(10) == 0 {
			m = j.restored(t, m, uint64(i+1))
		}
	}
}

// hasUnfinishedWork reports whether the state has short-lived parts, which a restart at a random entry would rarely meet.
func (s *state) hasUnfinishedWork() bool { return s.tx.Prepared != nil || s.store.Displaced() > 0 }

// replayParallel does what a node does that starts again.
func (j *journal) replayParallel(t *testing.T) {
	t.Parallel()
	m, sums := j.machine(), newSums()
	replay := m.NewReplay()
	replay.SetWorkers(3)
	for i := range j.entries {
		replay.Apply(j.log(i))
		if i%50 != 0 && i < len(j.entries)-1 {
			continue
		}
		replay.Flush()
		if got := m.state.hash(sums); got != j.hashes[i] {
			t.Fatalf("the entries up to %d of %d lead to another state than they did", i+1, len(j.entries))
		}
	}
}

const inDecisionSlot = "3560" // a tag

// journalTags are the tags of a journal's keys, so that they are in few slots.
var journalTags = []string{"a", "b", "c", inDecisionSlot}

func slotOfTag(tag string) uint16 { return shard.Slot([]byte("{" + tag + "}")) }

// sums are hashes of what changes seldom: of keys with all that is known of them, and of the shard map.
type sums struct {
	keys     map[string]keySum
	shardMap *shard.Map
	mapText  string
}

type keySum struct {
	changed, version uint64
	expireAt         int64
	sum              uint64
}

func (u *sums) key(key []byte, it store.Item) uint64 {
	is, known := u.keys[string(key)]
	if !known || is.changed != it.Changed || is.version != it.Version || is.expireAt != it.ExpireAt {
		is = keySum{it.Changed, it.Version, it.ExpireAt, 0}
		is.sum = xxhash.Sum64String(fmt.Sprintf("%q %d %d %d %x", key, is.changed, is.version, is.expireAt, xxhash.Sum64(it.Value)))
		u.keys[string(key)] = is
	}
	return is.sum
}

func newSums() *sums { return &sums{keys: make(map[string]keySum)} }

func (u *sums) ofMap(m *shard.Map) string {
	if u.shardMap != m {
		u.shardMap, u.mapText = m, canonicalJSON(m)
	}
	return u.mapText
}

// hash covers what later entries, clients and drivers of migrations can see. What a slot holds that
// is on its way out is nobody's business.
func (s *state) hash(known *sums) uint64 {
	h := xxhash.New()
	fmt.Fprintln(h, s.store.Clock(), s.exec.MaxValue, s.moves.ended, s.moves.floor)
	for _, m := range s.moves.active {
		fmt.Fprintln(h, m.Number, m.Phase, m.Slots, m.Peer, m.Attempt, m.Run, m.Chunk, m.Through)
	}
	s.store.Snapshot() // brings the records of tree nodes up to date
	for _, tag := range journalTags {
		slot := slotOfTag(tag)
		is := s.slots.state[slot]
		fmt.Fprintln(h, is)
		if is == Absent {
			continue
		}
		keys := uint64(0)
		for _, slot := range [2]uint16{slot, slot + store.TreeNodeSlots} {
			s.store.AscendSlot(slot, func(key []byte, it store.Item) bool {
				keys += known.key(key, it)
				return true
			})
		}
		fmt.Fprintln(h, s.slots.epoch[slot], s.store.ModRevision([]byte("{"+tag+"}missing")), keys)
		s.sessions.ascend(slot, func(x *session) bool {
			fmt.Fprintln(h, x.id, x.active, x.sum)
			return true
		})
	}
	fmt.Fprintln(h, s.level)
	if m := s.controller; m != nil {
		last := m.Notes(m.Map().Epoch-min(m.Map().Epoch, 1), 1)
		fmt.Fprintln(h, known.ofMap(m.Map()), canonicalJSON(last))
		fmt.Fprintln(h, s.scripts.generation, s.scripts.order, canonicalJSON(s.users), s.settings)
	}
	if s.level >= agreed.TransactionsLevel { // the hashes of earlier levels must stay as they are
		s.hashLevelEight(h, known)
	}
	if p := s.tx.Prepared; p != nil && s.level >= agreed.LatestTimeLevel {
		fmt.Fprintln(h, p.Latest)
	}
	return h.Sum64()
}

// hashLevelEight adds two-phase commit, displaced collections and the numbered databases.
func (s *state) hashLevelEight(h io.Writer, known *sums) {
	fmt.Fprintln(h, s.tx.Seen, s.tx.Committed.ID, s.tx.Committed.Time, s.store.Displaced())
	if p := s.tx.Prepared; p != nil {
		fmt.Fprintln(h, p.ID, p.Slots, p.Clock, p.MaxValue, xxhash.Sum64(p.Effects), s.locks.slots.ranges())
	}
	for _, group := range slices.Sorted(maps.Keys(s.tx.Decided)) {
		fmt.Fprintln(h, group, s.tx.Decided[group].ID, s.tx.Decided[group].Time)
	}
	keys := uint64(0)
	for db := 1; db < database.Count; db++ {
		for _, slot := range [2]uint16{database.Slot(db), database.Slot(db) + store.TreeNodeSlots} {
			s.store.AscendSlot(slot, func(key []byte, it store.Item) bool {
				keys += known.key(key, it)
				return true
			})
		}
	}
	fmt.Fprintln(h, keys)
}

// canonicalJSON is JSON without what is empty: so fields may be added.
func canonicalJSON(v any) string {
	b, err := json.Marshal(v)
	if err == nil {
		var plain any
		if err = json.Unmarshal(b, &plain); err == nil {
			b, err = json.Marshal(withoutEmpty(plain))
		}
	}
	if err != nil {
		panic(err)
	}
	return string(b)
}

func withoutEmpty(v any) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = withoutEmpty(v[i])
		}
	case map[string]any:
		for name, field := range v {
			list, _ := field.([]any)
			v[name] = withoutEmpty(field)
			if field == nil || field == "" || field == 0.0 || field == false || list != nil && len(list) == 0 {
				delete(v, name)
			}
		}
	}
	return v
}
