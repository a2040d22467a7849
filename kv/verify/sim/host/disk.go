package host

import (
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"time"
)

// disk is a file system in memory. Changes take effect at once, and are recorded in undo logs until an fsync makes them
// durable:
//
//   - A file's fsync covers its contents, but not its name.
//   - Changes of names become durable in order, as in a journal. A folder's fsync covers them up to its own last one.
//
// A loss of power keeps a random prefix of each undo log, and may tear the last write that it keeps.
type disk struct {
	root    *inode
	inodes  uint64
	renames []nameChange
	dirty   []*inode // files that may have unsynced writes

	restored bool // from a backup
}

type inode struct {
	number   uint64
	entries  map[string]*inode // nil: a file
	data     []byte
	modified time.Duration
	writes   []write // not synced
	listed   bool    // in disk.dirty
}

// write undoes a change of a file's contents.
type write struct {
	offset, length int    // of the change
	old            []byte // from offset on
	oldSize        int
}

// nameChange undoes one atomic change of folders.
type nameChange []struct {
	folder *inode
	name   string
	old    *inode
}

func newDisk() *disk {
	d := new(disk)
	d.root = d.newInode(true)
	return d
}

func (d *disk) newInode(folder bool) *inode {
	d.inodes++
	n := &inode{number: d.inodes}
	if folder {
		n.entries = make(map[string]*inode)
	}
	return n
}

// find returns the inode at an absolute path, or nil.
func (d *disk) find(name string) *inode {
	n := d.root
	for part := range strings.SplitSeq(path.Clean(name), "/") {
		if part != "" && n != nil {
			n = n.entries[part]
		}
	}
	return n
}

// durable returns the inode at an absolute path if no loss of power can change its contents or any name of its path.
func (d *disk) durable(name string) *inode {
	n := d.root
	for part := range strings.SplitSeq(strings.TrimPrefix(path.Clean(name), "/"), "/") {
		for _, undo := range d.renames {
			for _, change := range undo {
				if change.folder == n && change.name == part {
					return nil
				}
			}
		}
		if n = n.entries[part]; n == nil || len(n.writes) > 0 {
			return nil
		}
	}
	return n
}

// clone copies a file or a tree of folders. The copy is durable.
func (n *inode) clone() *inode {
	c := &inode{number: n.number, data: slices.Clone(n.data), modified: n.modified, entries: maps.Clone(n.entries)}
	for name, entry := range c.entries {
		c.entries[name] = entry.clone()
	}
	return c
}

// binding gives a name to an inode, or removes the name if the inode is nil. Its folder must exist.
type binding struct {
	path  string
	inode *inode
}

// bind changes names atomically.
func (d *disk) bind(bindings ...binding) {
	undo := make(nameChange, len(bindings))
	for i, b := range bindings {
		undo[i].folder, undo[i].name = d.find(path.Dir(b.path)), path.Base(b.path)
		undo[i].old = undo[i].folder.setEntry(undo[i].name, b.inode)
	}
	d.renames = append(d.renames, undo)
}

func (n *inode) setEntry(name string, to *inode) (old *inode) {
	old = n.entries[name]
	if n.entries[name] = to; to == nil {
		delete(n.entries, name)
	}
	return old
}

func (d *disk) writeAt(file *inode, data []byte, offset int) {
	d.record(file, offset, len(data))
	file.resize(max(len(file.data), offset+len(data)))
	copy(file.data[offset:], data)
}

func (d *disk) truncate(file *inode, size int) {
	d.record(file, size, max(len(file.data)-size, 0))
	file.resize(size)
}

// record must precede a change of a file's range.
func (d *disk) record(file *inode, offset, length int) {
	size := len(file.data)
	file.writes = append(file.writes, write{offset, length, slices.Clone(file.data[min(offset, size):min(offset+length, size)]), size})
	if !file.listed {
		file.listed, d.dirty = true, append(d.dirty, file)
	}
}

func (n *inode) resize(size int) {
	if size <= len(n.data) {
		n.data = n.data[:size]
		return
	}
	n.data = append(n.data, make([]byte, size-len(n.data))...)
}

func (d *disk) sync(n *inode) {
	n.writes = nil
	for i := len(d.renames) - 1; i >= 0 && n.entries != nil; i-- {
		for _, change := range d.renames[i] {
			if change.folder == n {
				d.renames = d.renames[i+1:]
				return
			}
		}
	}
}

// losePower undoes some of the changes that were not synced. The rest is durable afterwards.
func (d *disk) losePower(chance *rand.Rand) {
	for _, undo := range slices.Backward(d.renames[survivors(chance, len(d.renames)):]) {
		for _, change := range slices.Backward(undo) {
			change.folder.setEntry(change.name, change.old)
		}
	}
	for _, file := range d.dirty {
		kept := survivors(chance, len(file.writes))
		for i, w := range slices.Backward(file.writes[kept:]) {
			if i == 0 && w.length > 1 && w.offset+w.length <= len(file.data) && chance.IntN(2) == 0 { // torn
				w.keepFirst(1 + chance.IntN(w.length-1))
			}
			file.resize(w.oldSize)
			copy(file.data[min(w.offset, w.oldSize):], w.old)
		}
		file.writes, file.listed = nil, false
	}
	d.renames, d.dirty = nil, nil
}

// survivors chooses how many of n changes survive. None is the harshest case, so it is frequent.
func survivors(chance *rand.Rand, n int) int {
	if chance.IntN(3) == 0 {
		return 0
	}
	return chance.IntN(n + 1)
}

// keepFirst makes w undo all but the first n bytes.
func (w *write) keepFirst(n int) {
	w.offset += n
	w.old, w.oldSize = w.old[min(n, len(w.old)):], max(w.oldSize, w.offset)
}
