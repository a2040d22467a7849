//go:build !wasm

package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"
)

// bbolt has checksums only for its two meta pages, and trusts all others: a damaged one makes it panic, loop or exhaust
// the memory. So checks and salvage read the pages themselves. The layout, in the machine's byte order:
//
//	page            id (8 bytes), kind (2), count of elements (2), number of overflow pages (4), elements, their data
//	branch element  offset from the element to its key (4), size of the key (4), page of the child (8)
//	leaf element    flags (4), offset from the element to its key (4), size of the key (4), size of the value (4)
//	bucket's value  root page (8), sequence (8), and if the root page is 0, a leaf page inline
const (
	boltPageHeader   = 16
	boltElementSize  = 16
	boltBucketHeader = 16
	boltFreeListAt   = 48 // where a meta page has the id of the free list

	boltBranch   = 0x01
	boltLeaf     = 0x02
	boltFreeList = 0x10

	boltBucketFlag = 1
)

// boltFile is the last transaction of a bbolt file. Its bytes are mapped, and a part of them may be missing or unreadable:
// use it within withoutPanic.
type boltFile struct {
	db       *bbolt.DB // holds the lock
	data     []byte
	pageSize uint64
	meta     uint64 // the current meta page
	root     uint64 // the page that lists the buckets
	used     []bool // by page
}

func openBoltFile(path string) (_ *boltFile, err error) {
	options := boltOptions()
	options.ReadOnly = true // then bbolt reads only the meta pages
	f := new(boltFile)
	if f.db, err = bbolt.Open(path, 0o600, options); err != nil {
		return nil, err
	}
	err = f.db.View(func(tx *bbolt.Tx) error {
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		f.pageSize, f.meta, f.root = uint64(f.db.Info().PageSize), uint64(tx.ID()&1), uint64(tx.Cursor().Bucket().Root())
		f.data, err = unix.Mmap(int(file.Fd()), 0, int(tx.Size()), unix.PROT_READ, unix.MAP_SHARED)
		return err
	})
	if err != nil {
		return nil, errors.Join(err, f.db.Close())
	}
	f.used = make([]bool, uint64(len(f.data))/f.pageSize)
	return f, nil
}

func (f *boltFile) Close() error { return errors.Join(unix.Munmap(f.data), f.db.Close()) }

// use marks a page as used. No page has two uses, which also bounds every walk.
func (f *boltFile) use(id uint64) error {
	if id < 2 || id >= uint64(len(f.used)) {
		return fmt.Errorf("%w BoltDB file: page %d is out of range", ErrDamaged, id)
	}
	if f.used[id] {
		return fmt.Errorf("%w BoltDB file: page %d is referenced twice", ErrDamaged, id)
	}
	f.used[id] = true
	return nil
}

// page uses a page, and returns the file from there on.
func (f *boltFile) page(id uint64) (boltPage, error) {
	if err := f.use(id); err != nil {
		return nil, err
	}
	return f.data[id*f.pageSize:], nil
}

// boltPage has at least a page's header.
type boltPage []byte

func (p boltPage) id() uint64       { return binary.NativeEndian.Uint64(p) }
func (p boltPage) kind() uint16     { return binary.NativeEndian.Uint16(p[8:]) }
func (p boltPage) count() uint64    { return uint64(binary.NativeEndian.Uint16(p[10:])) }
func (p boltPage) overflow() uint64 { return uint64(binary.NativeEndian.Uint32(p[12:])) }

// boltElement is an element of a branch or leaf page.
type boltElement struct {
	key, value []byte
	child      uint64 // in a branch
	flags      uint64 // in a leaf
	from, to   uint64 // where key and value lie in the page
}

func (p boltPage) element(i uint64) (e boltElement, err error) {
	at := boltPageHeader + i*boltElementSize
	if at+boltElementSize > uint64(len(p)) {
		return e, fmt.Errorf("%w BoltDB file: page %d is too short to contain element %d", ErrDamaged, p.id(), i)
	}
	field := func(n uint64) uint64 { return uint64(binary.NativeEndian.Uint32(p[at+4*n:])) }
	var keySize, valueSize uint64
	switch p.kind() {
	case boltBranch:
		e.from, keySize, e.child = at+field(0), field(1), binary.NativeEndian.Uint64(p[at+8:])
	case boltLeaf:
		e.flags, e.from, keySize, valueSize = field(0), at+field(1), field(2), field(3)
	}
	e.to = e.from + keySize + valueSize
	if keySize == 0 {
		return e, fmt.Errorf("%w BoltDB file: element %d of page %d has an empty key", ErrDamaged, i, p.id())
	}
	if e.to > uint64(len(p)) {
		return e, fmt.Errorf("%w BoltDB file: element %d extends past the end of page %d", ErrDamaged, i, p.id())
	}
	e.key, e.value = p[e.from:e.from+keySize], p[e.from+keySize:e.to]
	return e, nil
}

// bucket decodes the value of a bucket: it has either a root page or an inline one.
func (e boltElement) bucket() (root uint64, inline boltPage, err error) {
	if len(e.value) >= boltBucketHeader {
		root, inline = binary.NativeEndian.Uint64(e.value), e.value[boltBucketHeader:]
	}
	if root != 0 && len(inline) == 0 {
		return root, nil, nil
	}
	if root == 0 && len(inline) >= boltPageHeader && inline.kind() == boltLeaf {
		return 0, inline, nil
	}
	return 0, nil, fmt.Errorf("%w BoltDB file: bucket %.40q has no root page", ErrDamaged, e.key)
}
