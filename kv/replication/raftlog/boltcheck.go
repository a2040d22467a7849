//go:build !wasm

package raftlog

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
)

// The buckets of raft-boltdb.
const confBucket, logsBucket = "conf", "logs"

// checkBolt reads all of a bbolt file, if it is there. It must be called within withoutPanic, before the file is opened
// for writing: then bbolt reads it in a goroutine of its own, whose panic at a damaged page nobody can recover.
//
// The file must have exactly the given buckets, which are sorted, or none if it is new: raft-boltdb silently creates a
// bucket that it does not find.
func checkBolt(path string, buckets ...string) error {
	if _, err := os.Stat(path); err != nil {
		return nil // it will be made
	}
	f, err := openBoltFile(path)
	if err != nil {
		return err
	}
	defer f.Close()
	var found []string
	err = f.checkTree(f.root, nil, nil, func(e boltElement) error {
		found = append(found, string(e.key))
		return f.checkBucket(e)
	})
	if err != nil {
		return err
	}
	if len(found) > 0 && !slices.Equal(found, buckets) {
		return fmt.Errorf("%w BoltDB file: found buckets %.40q, expected %q", ErrDamaged, found, buckets)
	}
	return f.checkFreeList()
}

func (f *boltFile) checkBucket(e boltElement) error {
	root, inline, err := e.bucket()
	switch {
	case err != nil:
		return err
	case e.flags != boltBucketFlag:
		return fmt.Errorf("%w BoltDB file: top-level key %.40q is not a bucket", ErrDamaged, e.key)
	case inline != nil:
		return f.checkElements(inline, nil, nil, checkValue)
	}
	return f.checkTree(root, nil, nil, checkValue)
}

// checkValue touches each page of a value, so that an unreadable one faults now.
func checkValue(e boltElement) error {
	if e.flags != 0 { // bbolt would not find the key
		return fmt.Errorf("%w BoltDB file: key %.40q has unexpected flags", ErrDamaged, e.key)
	}
	touched := byte(0)
	for i := len(e.value) - 1; i >= 0; i -= 4096 {
		touched ^= e.value[i]
	}
	runtime.KeepAlive(touched)
	return nil
}

// checkedPage uses a page with its overflow pages, and returns exactly those.
func (f *boltFile) checkedPage(id uint64, kinds ...uint16) (boltPage, error) {
	p, err := f.page(id)
	if err != nil {
		return nil, err
	}
	if p.id() != id || !slices.Contains(kinds, p.kind()) {
		return nil, fmt.Errorf("%w BoltDB file: page %d has an invalid header (stored page number %d, type %#x)",
			ErrDamaged, id, p.id(), p.kind())
	}
	for i := range p.overflow() {
		if err := f.use(id + 1 + i); err != nil {
			return nil, err
		}
	}
	return p[:(1+p.overflow())*f.pageSize], nil
}

// checkTree checks the pages from id down, and calls leaf for the elements of the leaves. The keys must begin with
// first and lie below limit; nil is no condition.
func (f *boltFile) checkTree(id uint64, first, limit []byte, leaf func(boltElement) error) error {
	p, err := f.checkedPage(id, boltBranch, boltLeaf)
	if err != nil {
		return err
	}
	return f.checkElements(p, first, limit, leaf)
}

// checkElements is checkTree for a page that has been found. bbolt writes the data without gaps right behind the
// elements, and into zeroed pages. That reveals a lowered count, which would drop the end of the log.
func (f *boltFile) checkElements(p boltPage, first, limit []byte, leaf func(boltElement) error) error {
	if p.count() == 0 {
		if first != nil || p.kind() != boltLeaf || len(bytes.Trim(p[boltPageHeader:], "\x00")) > 0 {
			return fmt.Errorf("%w BoltDB file: page %d is unexpectedly empty", ErrDamaged, p.id())
		}
		return nil
	}
	end := boltPageHeader + p.count()*boltElementSize
	for i := range p.count() {
		e, err := p.element(i)
		if err != nil {
			return err
		}
		next := boltElement{key: limit}
		if i+1 < p.count() {
			if next, err = p.element(i + 1); err != nil {
				return err
			}
		}
		switch {
		case e.from != end:
			err = fmt.Errorf("%w BoltDB file: element %d of page %d has an invalid offset", ErrDamaged, i, p.id())
		case i == 0 && first != nil && !bytes.Equal(e.key, first), next.key != nil && bytes.Compare(e.key, next.key) >= 0:
			err = fmt.Errorf("%w BoltDB file: key %.40q is out of order", ErrDamaged, e.key)
		case p.kind() == boltBranch:
			err = f.checkTree(e.child, e.key, next.key, leaf)
		default:
			err = leaf(e)
		}
		if err != nil {
			return err
		}
		end = e.to
	}
	return nil
}

// checkFreeList checks that the stored free list, if there is one, names only pages without another use.
func (f *boltFile) checkFreeList() error {
	id := binary.NativeEndian.Uint64(f.data[f.meta*f.pageSize+boltFreeListAt:])
	if id == math.MaxUint64 {
		return nil
	}
	p, err := f.checkedPage(id, boltFreeList)
	if err != nil {
		return err
	}
	count, ids := p.count(), p[boltPageHeader:]
	if count == math.MaxUint16 { // a larger count takes the place of the first id
		count, ids = binary.NativeEndian.Uint64(ids), ids[8:]
	}
	if count > uint64(len(ids)/8) {
		return fmt.Errorf("%w BoltDB file: the free list declares %d pages but holds fewer", ErrDamaged, count)
	}
	for i := range count {
		if err := f.use(binary.NativeEndian.Uint64(ids[8*i:])); err != nil {
			return err
		}
	}
	return nil
}
