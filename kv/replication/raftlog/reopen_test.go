package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"raftkv/tests/seeded"
)

// After any sequence of Raft's calls a log has the entries, the term and the vote that were last written: while it is open, after
// Close, and after a crash. Every seed makes each kind of call directly before each kind of restart.
func TestReopenedLogHasTheLastWrites(t *testing.T) {
	eachStore(t, func(t *testing.T, store string) {
		m := &logModel{t: t, rnd: seeded.Rand(t), term: 1, numbers: map[string]uint64{}, values: map[string][]byte{}}
		m.opts = Options{Dir: t.TempDir(), Store: store, Early: func() bool { return m.rnd.IntN(2) == 0 }}
		m.start()
		calls := []func(){m.append, m.truncate, m.replace, m.compact, m.compactAll, m.install, m.newTerm, m.vote, m.voteAgain, m.set}
		for _, restart := range []func(){m.reopen, m.crash} {
			for _, last := range m.rnd.Perm(len(calls)) {
				for _, call := range []func(){calls[m.rnd.IntN(len(calls))], m.append, calls[last], restart} {
					call()
					m.checkEntries()
					m.checkStable()
				}
			}
		}
	})
}

// logModel makes each call on a log and on plain memory.
type logModel struct {
	t    *testing.T
	rnd  *rand.Rand
	opts Options
	log  *Log

	term     uint64
	snapshot uint64     // the index before the first entry
	entries  []raft.Log // the one at position i claims claims[i]
	claims   []uint64
	numbers  map[string]uint64
	values   map[string][]byte
}

func (m *logModel) end() uint64 { return m.snapshot + uint64(len(m.entries)) }

func (m *logModel) append() {
	for range 2 {
		var batch []*raft.Log
		for range 1 + m.rnd.IntN(4) {
			batch = append(batch, m.nextEntry())
		}
		m.t.Logf("append %d..%d", batch[0].Index, m.end())
		must(m.t, m.log.StoreLogs(batch))
	}
}

func (m *logModel) nextEntry() *raft.Log {
	sizes := []int{0, 0, 8, 100, 100, 4000, zeroCopyThreshold - 4, leastWindow}
	types := []raft.LogType{raft.LogCommand, raft.LogCommand, raft.LogCommand, raft.LogBarrier, raft.LogNoop, raft.LogConfiguration}
	m.term += m.rnd.Uint64N(5) / 4
	e, claim := raft.Log{Index: m.end() + 1, Term: m.term, Type: types[m.rnd.IntN(len(types))]}, uint64(0)
	e.Data = make([]byte, sizes[m.rnd.IntN(len(sizes))]+m.rnd.IntN(8))
	for i := range e.Data {
		e.Data[i] = byte(m.rnd.Uint32())
	}
	if m.rnd.IntN(4) > 0 {
		e.AppendedAt = time.Unix(0, 1+m.rnd.Int64N(1<<61))
	}
	if n := m.rnd.IntN(3); n < 2 {
		claim = m.rnd.Uint64N(e.Index)
		e.Extensions = []func(uint64) []byte{Claim, Traced}[n](claim)
	}
	m.entries, m.claims = append(m.entries, e), append(m.claims, claim)
	return &e
}

func (m *logModel) deleteRange(from, to uint64) {
	if from <= to {
		m.t.Logf("delete %d..%d", from, to)
		must(m.t, m.log.DeleteRange(from, to))
	}
}

// count returns how many entries to delete: often one, or all but one.
func (m *logModel) count() int {
	n := len(m.entries)
	return min(n, max(1, []int{1, n - 1, m.rnd.IntN(n + 1)}[m.rnd.IntN(3)]))
}

func (m *logModel) truncate() {
	keep := len(m.entries) - m.count()
	for i := range keep { // this reads ahead into the deleted entries
		m.checkRead(m.log.entries, i)
	}
	m.deleteRange(m.snapshot+uint64(keep)+1, m.end())
	m.entries, m.claims = m.entries[:keep], m.claims[:keep]
	m.term++
}

// replace resolves a conflict, and continues the reads of truncate.
func (m *logModel) replace() {
	m.truncate()
	next := len(m.entries)
	m.append()
	must(m.t, m.log.WaitAllDurable())
	m.checkRead(m.log.entries, next)
}

func (m *logModel) compact()    { m.dropFirst(m.count()) }
func (m *logModel) compactAll() { m.dropFirst(len(m.entries)) }

func (m *logModel) dropFirst(n int) {
	m.deleteRange(m.snapshot+1, m.snapshot+uint64(n))
	m.snapshot, m.entries, m.claims = m.snapshot+uint64(n), m.entries[n:], m.claims[n:]
}

// install replaces the log by a leader's snapshot, which may end before the log does.
func (m *logModel) install() {
	index := m.snapshot + 1 + m.rnd.Uint64N(uint64(2*len(m.entries)+3))
	m.compactAll()
	m.snapshot = index
}

func (m *logModel) setNumber(key string, n uint64) {
	m.t.Logf("set %s to %d", key, n)
	must(m.t, m.log.SetUint64([]byte(key), n))
	m.numbers[key] = n
}

func (m *logModel) setValue(key string, value []byte) {
	m.t.Logf("set %s to %q", key, value)
	must(m.t, m.log.Set([]byte(key), bytes.Clone(value)))
	m.values[key] = value
}

func (m *logModel) newTerm() {
	m.term += 1 + m.rnd.Uint64N(2)<<33
	m.setNumber("CurrentTerm", m.term)
}

func (m *logModel) voteFor(candidate []byte) {
	m.newTerm()
	m.setNumber("LastVoteTerm", m.term)
	m.setValue("LastVoteCand", candidate)
}

func (m *logModel) vote() {
	m.voteFor(fmt.Appendf(nil, "host:%d\x00n%d.1", m.rnd.IntN(200), m.rnd.IntN(3)))
}

// voteAgain elects the same candidate in two terms.
func (m *logModel) voteAgain() {
	m.vote()
	m.voteFor(m.values["LastVoteCand"])
}

func (m *logModel) set() {
	m.setNumber("number", m.rnd.Uint64N(3))
	m.setValue("value", fmt.Append(nil, m.rnd.IntN(200)))
}

func (m *logModel) reopen() {
	m.t.Log("reopen")
	must(m.t, m.log.Close())
	m.start()
}

// crash continues with a copy of the open files, so that no write of Close counts.
func (m *logModel) crash() {
	m.t.Log("crash")
	must(m.t, m.log.WaitAllDurable())
	if s, ok := m.log.entries.(*walStore); ok { // the copy is not atomic
		s.settle()
		s.segments.settle()
	}
	old := m.opts.Dir
	m.opts.Dir = m.t.TempDir()
	must(m.t, os.CopyFS(m.opts.Dir, os.DirFS(old)))
	must(m.t, m.log.Close(), os.RemoveAll(old))
	m.start()
}

func (m *logModel) start() {
	m.log = open(m.t, m.opts, m.snapshot)
	if got, want := m.log.Committed(), slices.Max(append([]uint64{0}, m.claims...)); got != want {
		m.t.Fatalf("entries up to %d count as committed, want %d", got, want)
	}
	m.log.Starting(m.snapshot)
	for i := range m.entries {
		m.checkRead(m.log, i)
	}
	m.log.Started()
}

func (m *logModel) checkEntry(got *raft.Log, i int) {
	m.t.Helper()
	describe := func(e *raft.Log) string {
		return fmt.Sprint(e.Index, e.Term, e.Type, e.Extensions, e.AppendedAt.UTC(), len(e.Data), checksum(e.Data))
	}
	if got, want := describe(got), describe(&m.entries[i]); got != want {
		m.t.Fatalf("got entry %s, want %s", got, want)
	}
}

func (m *logModel) checkRead(from raft.LogStore, i int) {
	m.t.Helper()
	got := raft.Log{Data: []byte("stale"), Extensions: []byte("stale"), AppendedAt: time.Unix(1, 0)}
	must(m.t, from.GetLog(m.entries[i].Index, &got))
	m.checkEntry(&got, i)
}

// checkStore compares a store's bounds and entries, and returns its last index.
func (m *logModel) checkStore(s raft.LogStore) uint64 {
	var want [2]uint64
	if len(m.entries) > 0 {
		want = [2]uint64{m.snapshot + 1, m.end()}
	}
	first, err := s.FirstIndex()
	must(m.t, err)
	last, err := s.LastIndex()
	must(m.t, err)
	if got := [2]uint64{first, last}; got != want {
		m.t.Fatalf("%T has the bounds %v, want %v", s, got, want)
	}
	for _, i := range m.rnd.Perm(len(m.entries)) {
		m.checkRead(s, i)
	}
	return last
}

func (m *logModel) checkEntries() {
	last := m.checkStore(m.log)
	for _, index := range []uint64{0, m.snapshot, m.end() + 1} {
		if err := m.log.GetLog(index, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
			m.t.Fatalf("entry %d, outside the log: %v", index, err)
		}
	}
	must(m.t, m.log.WaitAllDurable())
	if got := m.log.Durable(); got != last {
		m.t.Fatalf("entries up to %d count as durable, want %d", got, last)
	}
	m.checkStore(m.log.entries) // the cache hides the files
	next := m.rnd.IntN(len(m.entries) + 1)
	must(m.t, m.log.Each(m.snapshot+1+uint64(next), m.end(), func(e *raft.Log) error {
		m.checkEntry(e, next)
		if at := m.log.AppendedAt(e.Index, e.Term); !at.Equal(e.AppendedAt) || !m.log.AppendedAt(e.Index, e.Term+1).IsZero() {
			m.t.Fatalf("entry %d has the time %v, or has one in another term", e.Index, at)
		}
		next++
		return nil
	}))
	if next != len(m.entries) {
		m.t.Fatalf("Each ends after %d of %d entries", next, len(m.entries))
	}
}

func (m *logModel) checkStable() {
	fits := func(err error, written bool) bool {
		return written && err == nil || !written && errors.Is(err, errKeyNotFound)
	}
	for _, key := range []string{"CurrentTerm", "LastVoteTerm", "number"} {
		want, written := m.numbers[key]
		if got, err := m.log.GetUint64([]byte(key)); got != want || !fits(err, written) {
			m.t.Fatalf("%s is %d (%v), want %d", key, got, err, want)
		}
	}
	for _, key := range []string{"LastVoteCand", "value"} {
		want, written := m.values[key]
		if got, err := m.log.Get([]byte(key)); !bytes.Equal(got, want) || !fits(err, written) {
			m.t.Fatalf("%s is %q (%v), want %q", key, got, err, want)
		}
	}
}
