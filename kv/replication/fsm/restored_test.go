package fsm

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cespare/xxhash/v2"

	"raftkv/kv/redis/database"
	"raftkv/kv/redis/store"
	"raftkv/shard"
	"raftkv/shard/migrate"
	"raftkv/snapshot"
	"raftkv/tests/seeded"
)

// A replica that has restored a snapshot answers every query, and all later entries, as one that has applied the whole log. That holds
// whatever state it had before, and although the snapshot was written after its source had applied more entries.
func TestRestoredStateAnswersLikeTheLog(t *testing.T) {
	journals := []*journal{writeJournal(t, 1, 400), writeJournal(t, shard.Controller, 400)}
	for n, j := range append(journals, writeLevelEight(t, false)...) {
		t.Run(fmt.Sprint(n), func(t *testing.T) { j.compareWithRestored(t, seeded.Rand(t)) })
	}
}

func (j *journal) compareWithRestored(t *testing.T, rnd *rand.Rand) {
	applied, replica, lagging := j.machine(), j.machine(), j.machine()
	seen := map[string]bool{}
	for next := 0; next < len(j.entries); {
		// The replica is the source, so that the reference takes no part in snapshots.
		image, err := replica.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		from, want := next, answersOf(t, applied.FSM)
		compareAnswers(t, fmt.Sprint("after entry ", from), answersOf(t, replica.FSM), want)
		var replies []string
		for due := false; !due && next < len(j.entries); next++ {
			replies = append(replies, j.replies(applied, next))
			replica.Apply(j.log(next))
			parts := optionalParts(applied.state)
			due, seen[parts] = !seen[parts] || rnd.IntN(60) == 0, true
		}
		var sink memorySink
		if err := image.Persist(&sink); err != nil {
			t.Fatal(err)
		}
		image.Release()

		switch rnd.IntN(3) { // otherwise the replica has a later state than the snapshot
		case 0:
			replica = j.machine()
		case 1:
			replica, lagging = lagging, replica
		}
		if err := replica.Restore(io.NopCloser(&sink)); err != nil {
			t.Fatal(err)
		}
		compareAnswers(t, fmt.Sprint("restored at entry ", from), answersOf(t, replica.FSM), want)
		if got := replica.LastEffect(); got != uint64(from) { // the index for which followers' reads wait
			t.Fatalf("restored at entry %d, the last effect is at %d", from, got)
		}
		for i, want := range replies {
			if got := j.replies(replica, from+i); got != want {
				t.Fatalf("restored at entry %d, entry %d is answered with %.300q, want %.300q", from, from+i+1, got, want)
			}
		}
	}
	compareAnswers(t, "at the end", answersOf(t, replica.FSM), answersOf(t, applied.FSM))
}

// optionalParts names the short-lived parts of a state. Each combination gets a snapshot, whatever the seed.
func optionalParts(s *state) string {
	_, fields, displaced := s.store.IndexSizes()
	if len(s.moves.active) > 0 {
		m := s.moves.active[0]
		_, cleared := s.store.Trail(m.Number)
		return fmt.Sprint(m.Phase, m.Attempt > 1, m.Chunk > 0, cleared > 0, s.locks != nil)
	}
	return fmt.Sprint(s.level, s.store.Len() > 0, fields > 0, displaced > 0, s.sessions.len() > 0, s.locks != nil,
		len(s.tx.Decided) > 0, len(s.scripts.order) > 0, s.scripts.generation > 0, len(s.settings) > 0, s.users.Version > 0)
}

// replies applies an entry as its proposer does.
func (j *journal) replies(m *machine, i int) string {
	var out bytes.Buffer
	m.Want(j.entries[i])
	for _, r := range m.Apply(j.log(i)).(*Result).Replies {
		out.WriteString(text(r))
	}
	return out.String()
}

// answers has the result of each query by its name.
type answers map[string]string

func (a answers) add(name string, values ...any) { a[name] = fmt.Sprintln(values...) }

func compareAnswers(t *testing.T, when string, got, want answers) {
	t.Helper()
	all := maps.Clone(got)
	maps.Copy(all, want)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if got[name] != want[name] {
			t.Fatalf("%s, %q is\n%.600s\nwant\n%.600s", when, name, got[name], want[name])
		}
	}
}

func answersOf(t *testing.T, f *FSM) answers {
	a := answers{}
	a.add("position", f.Applied(), f.AppliedTerm(), f.Clock(), f.Level(), f.Epoch(), f.MaxValue(), f.Err())
	a.add("counts", f.Keys(), f.Sessions(), f.Databases())
	a.add("hashes", f.LiveHashes())
	a.add("slots", fmt.Sprint(f.Ownership()), fmt.Sprint(f.ServedSlots()), f.Untouched([]shard.Range{shard.All}), f.Serves(shard.Several))
	a.add("restores", f.Decisions(), f.RestoreHeartbeats())
	a.add("transactions", f.LastCommit(), f.Decided(1), f.Decided(2), len(f.Commits()))
	a.add("settings", *f.Settings(), fmt.Sprint(f.Users()), f.ScriptGeneration())
	for _, sha := range f.state.scripts.order {
		script, found := f.Script(sha)
		a.add("script "+sha, xxhash.Sum64String(script), found)
	}
	earlier, err := f.MapAt(f.Map().Epoch / 2)
	a.add("maps", canonicalJSON(f.Map()), canonicalJSON(earlier), err, canonicalJSON(f.Notes(0, 5)))
	if locks := f.Locks(); locks != nil {
		a.add("locks", locks.ID, locks.slots.ranges())
	} else if len(f.Migrations()) == 0 { // otherwise a replica puts due deadlines aside when it first meets them
		a.add("deadlines", f.Expiring(), fmt.Sprint(f.NextDeadline()), f.Outdated(f.Clock()+500), f.LiveCounts())
	}
	for _, tag := range journalTags {
		a.add("serves "+tag, f.Serves(slotOfTag(tag)))
	}
	f.View(a.addKeys)
	f.WithView(func(v *store.View, _ []shard.Range) {
		for _, tag := range journalTags {
			a.add("history of "+tag, v.SlotLen(slotOfTag(tag)), v.MaxVersion(slotOfTag(tag)), v.Deleted(slotOfTag(tag)))
		}
	})
	a.add("bytes", f.state.store.Bytes()) // after WithView, which writes cached tree nodes back
	for _, m := range f.Migrations() {
		a.addMigration(t, f, m)
	}
	return a
}

func (a answers) addKeys(st *store.Store) {
	a.add("store", st.Len(), st.Collections(), st.Displaced(), st.VersionsEnabled())
	for db := 1; db < database.Count; db++ {
		a.add(fmt.Sprint("database ", db), fmt.Sprint(st.Database(db)))
	}
	st.Scan(0, 1<<30, func(key []byte, it store.Item) {
		a.add("key "+string(key), it.Kind, xxhash.Sum64(it.Value), it.ExpireAt, it.Changed, it.Version, st.ModRevision(key))
	})
}

// addMigration adds the data that a driver would send, in a first round and in later ones.
func (a answers) addMigration(t *testing.T, f *FSM, m migrate.Status) {
	name := fmt.Sprint("migration ", m.Migration)
	a.add(name, m)
	view, ok := f.Export(m.Migration)
	if !ok {
		return
	}
	a.add(name+" view", view.Index, view.Clock, view.Attempt, view.Frozen, view.Digest)
	base, _ := f.state.store.Trail(m.Migration)
	for _, since := range []uint64{0, base, (base + view.Index) / 2} {
		round := &exportedRound{answers: a, name: fmt.Sprint(name, " since ", since), sessions: since == 0}
		err := view.Parts(since, func(p migrate.Part) error {
			if p.Wipe {
				a.add(round.name, "wipe")
			}
			return snapshot.ReadChunk(p.Bytes, round)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// exportedRound adds the records of a round to the answers.
type exportedRound struct {
	answers
	name     string
	sessions bool // a restored replica may repeat unchanged ones in later rounds
}

func (*exportedRound) Slot(uint16, uint64, uint64) error { return nil }

func (r *exportedRound) Key(_ uint16, key, value []byte, kind uint8, expireAt int64, _, version uint64) error {
	r.add(r.name+" key "+string(key), xxhash.Sum64(value), kind, expireAt, version)
	return nil
}

func (r *exportedRound) Tombstone(_ uint16, key []byte, _, _ uint64) error {
	r.add(r.name+" key "+string(key), "deleted")
	return nil
}

func (r *exportedRound) Session(slot uint16, id []byte, seq uint64, active int64, reply []byte) error {
	if r.sessions {
		r.add(fmt.Sprintf("%s session %d %s", r.name, slot, id), seq, active, xxhash.Sum64(reply))
	}
	return nil
}

// fullSink fails at a write or, if that does not come, at Close.
type fullSink struct {
	memorySink
	writes           int
	closed, canceled bool
}

func (s *fullSink) Write(b []byte) (int, error) {
	s.writes--
	if s.writes == 0 {
		return 0, io.ErrShortWrite
	}
	return len(b), nil
}

func (s *fullSink) Close() error  { s.closed = true; return io.ErrShortWrite }
func (s *fullSink) Cancel() error { s.canceled = true; return nil }

// Raft compacts the log after a Persist without an error.
func TestPersistReportsEveryFailedWrite(t *testing.T) {
	m := newMachine()
	m.apply(Commands, 0, cmd("SET", "a", "1"), cmd("SET", "b", "2"))
	for n, sink := 1, new(fullSink); !sink.closed; n++ {
		image, err := m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		sink = &fullSink{writes: n}
		if err := image.Persist(sink); err == nil || sink.canceled != (sink.writes <= 0) || sink.closed == sink.canceled {
			t.Fatalf("write %d fails: %v, canceled %t, closed %t", n, err, sink.canceled, sink.closed)
		}
		image.Release()
	}
}
