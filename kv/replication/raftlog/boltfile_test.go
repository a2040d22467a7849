package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// boltImage is the content of a bbolt file, for tests to damage.
type boltImage struct {
	data     []byte
	pageSize int
	root     uint64 // the page that lists the buckets
	logs     uint64 // the root page of the entries
	txid     int
}

func readBoltImage(t *testing.T, path string) *boltImage {
	t.Helper()
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	m := &boltImage{pageSize: db.Info().PageSize}
	err = db.View(func(tx *bbolt.Tx) (err error) {
		m.root, m.txid = uint64(tx.Cursor().Bucket().Root()), tx.ID()
		if b := tx.Bucket([]byte("logs")); b != nil {
			m.logs = uint64(b.Root())
		}
		m.data, err = os.ReadFile(path)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *boltImage) page(id uint64) []byte { return m.data[int(id)*m.pageSize:][:m.pageSize] }

// leaf returns a child of the entries' root page; -1 is the last.
func (m *boltImage) leaf(i int) []byte {
	root := m.page(m.logs)
	return m.page(binary.NativeEndian.Uint64(root[16+16*((i+countOf(root))%countOf(root))+8:]))
}

func countOf(page []byte) int { return int(binary.NativeEndian.Uint16(page[10:])) }

func setCount(page []byte, n int) { binary.NativeEndian.PutUint16(page[10:], uint16(n)) }

func setOverflow(page []byte, n uint32) { binary.NativeEndian.PutUint32(page[12:], n) }

// keyOf returns a key of a page of entries.
func keyOf(page []byte, i int) []byte {
	element, pos := page[16+16*i:], 0
	if binary.NativeEndian.Uint16(page[8:]) == 2 { // a leaf
		pos = 4
	}
	return element[binary.NativeEndian.Uint32(element[pos:]):][:8]
}

const boltEntries = 40

// crashedBoltLog returns a folder whose log.db has several leaves under one branch page, and no record of its end.
func crashedBoltLog(t *testing.T) string {
	t.Helper()
	opts := Options{Dir: t.TempDir(), Store: BoltDB}
	l := open(t, opts, 0)
	var logs []*raft.Log
	for i := range uint64(boltEntries) {
		logs = append(logs, &raft.Log{Index: i + 1, Term: 1, Data: make([]byte, os.Getpagesize()/16)})
	}
	if err := errors.Join(l.StoreLogs(logs), l.Close(), crashed(opts)); err != nil {
		t.Fatal(err)
	}
	return opts.Dir
}

// damagedCopy copies a folder, and damages a bbolt file in it.
func damagedCopy(t *testing.T, from, file string, damage func(*boltImage)) string {
	t.Helper()
	dir := t.TempDir()
	m := readBoltImage(t, filepath.Join(from, file))
	damage(m)
	if err := errors.Join(os.CopyFS(dir, os.DirFS(from)), os.WriteFile(filepath.Join(dir, file), m.data, 0o600)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestDamagedBoltPages(t *testing.T) {
	rename := func(bucket string) func(*boltImage) {
		return func(m *boltImage) { m.page(m.root)[bytes.Index(m.page(m.root), []byte(bucket))+3] ^= 1 }
	}
	whole := crashedBoltLog(t)
	for _, c := range []struct {
		name, file string
		damage     func(*boltImage)
	}{
		{"overflow covers a live page", "log.db", func(m *boltImage) { setOverflow(m.leaf(0), 1) }},
		{"overflow beyond the file", "raft.db", func(m *boltImage) { setOverflow(m.page(m.root), 1<<16) }},
		{"raised first key of a branch", "log.db", func(m *boltImage) { keyOf(m.page(m.logs), 0)[7]++ }},
		{"lowered count of a branch", "log.db", func(m *boltImage) { setCount(m.page(m.logs), countOf(m.page(m.logs))-1) }},
		{"lowered count of a leaf", "log.db", func(m *boltImage) { setCount(m.leaf(-1), countOf(m.leaf(-1))-1) }},
		{"no buckets", "raft.db", func(m *boltImage) { setCount(m.page(m.root), 0) }},
		{"name of the entries' bucket", "log.db", rename("logs")},
		{"name of the votes' bucket", "raft.db", rename("conf")},
		{"name of the store", "raft.db", rename(BoltDB)},
	} {
		t.Run(c.name, func(t *testing.T) {
			wantDamage(t, Options{Dir: damagedCopy(t, whole, c.file, c.damage), Store: BoltDB})
		})
	}
}

// Only raft-wal's list of segments has a stored free list. bbolt would overwrite a live page that it names.
func TestDamagedFreeList(t *testing.T) {
	opts := Options{Dir: t.TempDir()}
	open(t, opts, 0).Close()
	wantDamage(t, Options{Dir: damagedCopy(t, opts.Dir, "wal/wal-meta.db", func(m *boltImage) {
		list := m.page(binary.NativeEndian.Uint64(m.page(uint64(m.txid % 2))[48:]))
		binary.NativeEndian.PutUint64(list[16:], m.root)
	})})
}

func TestSalvageOfDamagedBoltPages(t *testing.T) {
	whole := crashedBoltLog(t)
	erase := func(leaf []byte) (lost []uint64) {
		for i := range countOf(leaf) {
			lost = append(lost, binary.BigEndian.Uint64(keyOf(leaf, i)))
		}
		clear(leaf)
		return lost
	}
	for name, damage := range map[string]func(*boltImage) (lost []uint64){
		"first leaf":           func(m *boltImage) []uint64 { return erase(m.leaf(0)) },
		"last leaf":            func(m *boltImage) []uint64 { return erase(m.leaf(-1)) },
		"high bit in last key": func(m *boltImage) []uint64 { keyOf(m.leaf(-1), countOf(m.leaf(-1))-1)[0] ^= 1; return nil },
		"overflow":             func(m *boltImage) []uint64 { setOverflow(m.leaf(0), 1); return nil },
		"size of last value": func(m *boltImage) []uint64 {
			m.leaf(-1)[boltPageHeader+countOf(m.leaf(-1))*boltElementSize-1] = 0x7f
			return []uint64{boltEntries}
		},
	} {
		t.Run(name, func(t *testing.T) {
			var lost, want []uint64
			dir := damagedCopy(t, whole, "log.db", func(m *boltImage) { lost = damage(m) })
			for i := range uint64(boltEntries) {
				if !slices.Contains(lost, i+1) {
					want = append(want, i+1)
				}
			}
			done := make(chan []uint64, 1)
			go func() {
				var got []uint64
				for log := range IntactEntries(dir) {
					got = append(got, log.Index)
				}
				done <- got
			}()
			select {
			case got := <-done:
				if !slices.Equal(got, want) {
					t.Errorf("it yields %v, want %v", got, want)
				}
				if got := EndUnreadable(dir); got != slices.Contains(lost, boltEntries) {
					t.Errorf("EndUnreadable is %v without the entries %v", got, lost)
				}
			case <-time.After(10 * time.Second):
				t.Error("it does not end")
			}
		})
	}
}
