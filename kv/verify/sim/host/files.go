package host

import (
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"raftkv/kv/verify/sim/protocol"
)

// This file has WASI's calls for files and folders.

const (
	// rootFD is the first file descriptor after the standard ones. It is the preopened folder /.
	rootFD = 3
	// largestFile keeps a damaged offset from exhausting the host's memory.
	largestFile = 1 << 30
)

// File types and flags of WASI.
const (
	typeDevice, typeFolder, typeFile                    = 2, 3, 4
	openCreate, openFolder, openExclusive, openTruncate = 1, 2, 4, 8
	flagAppend, flagNonblock                            = 1, 4
)

type openFile struct {
	inode   *inode
	path    string // when it was opened
	offset  int
	appends bool
	listing []string // of a folder, as of the first fd_readdir
}

// onFile looks up the file descriptor in a call's first parameter.
func onFile(call func(*Process, *openFile, Args) Errno) func(*Process, Args) Errno {
	return func(p *Process, a Args) Errno {
		if f := p.files[a.u32(0)]; f != nil {
			return call(p, f, a)
		}
		return errBadFile
	}
}

// path returns the absolute path that parameters give as a folder's descriptor, and as the address and size of a name.
func (p *Process) path(a Args, folder, name int) string {
	base := "/"
	if f := p.files[a.u32(folder)]; f != nil {
		base = f.path
	}
	return path.Join(base, string(p.load(a.u32(name), a.u32(name+1))))
}

// changed follows each change of the disk, and cuts the power if protocol.CrashAfter says so.
func (p *Process) changed(name string) Errno {
	m := p.machine
	if m.crashAfter == 0 || !strings.Contains(name, m.crashPath) || strings.HasPrefix(name, protocol.LogDir) {
		return success
	}
	if m.crashAfter--; m.crashAfter == 0 {
		p.print(1, []byte("the power fails after a change of "+name+"\n"))
		p.world.control(m, protocol.Order{Op: protocol.PowerLoss})
	}
	return success
}

func (p *Process) fdPrestatGet(a Args) Errno {
	if a.u32(0) != rootFD {
		return errBadFile
	}
	return p.store(a.u32(1), []byte{0, 0, 0, 0, 1, 0, 0, 0}) // a folder whose name has one byte
}

func (p *Process) fdFdstatGet(a Args) Errno {
	var stat [24]byte
	switch f := p.files[a.u32(0)]; {
	case a.u32(0) == 0:
		stat[0], stat[2] = typeDevice, flagNonblock
	case a.u32(0) < rootFD:
		stat[0] = typeDevice
	case f == nil:
		return errBadFile
	default:
		stat[0] = f.inode.fileType()
	}
	return p.store(a.u32(1), stat[:])
}

func (n *inode) fileType() byte {
	if n.entries != nil {
		return typeFolder
	}
	return typeFile
}

// buffer returns the first buffer of an I/O vector. Go passes only one, and short reads and writes are legal.
func (p *Process) buffer(a Args) (address, size uint32) {
	vector := p.load(a.u32(1), 8)
	return le.Uint32(vector), le.Uint32(vector[4:])
}

func (p *Process) fdRead(a Args) Errno {
	f := p.files[a.u32(0)]
	switch {
	case a.u32(0) == 0 && !p.idle: // see pollOneoff
		return errAgain
	case a.u32(0) == 0:
		p.idle = false // the step may wait once more
		return p.storeNumber(a.u32(3), 4, 1)
	case f == nil:
		return errBadFile
	}
	n, errno := p.readAt(f, a, f.offset, a.u32(3))
	f.offset += n
	return errno
}

func (p *Process) fdPread(f *openFile, a Args) Errno {
	_, errno := p.readAt(f, a, int(min(a[3], largestFile)), a.u32(4))
	return errno
}

func (p *Process) readAt(f *openFile, a Args, offset int, result uint32) (int, Errno) {
	if f.inode.entries != nil {
		return 0, errIsDir
	}
	address, size := p.buffer(a)
	data := f.inode.data[min(offset, len(f.inode.data)):]
	data = data[:min(len(data), int(size))]
	p.store(address, data)
	return len(data), p.storeNumber(result, 4, int64(len(data)))
}

func (p *Process) fdWrite(a Args) Errno {
	data := p.load(p.buffer(a))
	p.storeNumber(a.u32(3), 4, int64(len(data)))
	f := p.files[a.u32(0)]
	switch {
	case a.u32(0) < rootFD:
		p.print(a.u32(0), data)
		return success
	case f == nil:
		return errBadFile
	case f.appends:
		f.offset = len(f.inode.data)
	}
	if folder, name := path.Split(f.path); folder == protocol.LogDir+"/" {
		p.machine.logs[name] = append(p.machine.logs[name], data...)
	}
	f.offset += len(data)
	return p.writeAt(f, data, f.offset-len(data))
}

func (p *Process) fdPwrite(f *openFile, a Args) Errno {
	data := p.load(p.buffer(a))
	p.storeNumber(a.u32(4), 4, int64(len(data)))
	return p.writeAt(f, data, int(min(a[3], largestFile)))
}

func (p *Process) writeAt(f *openFile, data []byte, offset int) Errno {
	switch {
	case f.inode.entries != nil:
		return errIsDir
	case offset+len(data) > largestFile:
		return errTooLarge
	}
	p.machine.disk.writeAt(f.inode, data, offset)
	f.inode.modified = p.world.now
	return p.changed(f.path)
}

func (p *Process) fdSetSize(f *openFile, a Args) Errno {
	if a[1] > largestFile {
		return errTooLarge
	}
	p.machine.disk.truncate(f.inode, int(min(a[1], largestFile)))
	return p.changed(f.path)
}

func (p *Process) fdSeek(f *openFile, a Args) Errno {
	origins := []int{0, f.offset, len(f.inode.data)}
	if int(a.u32(2)) >= len(origins) {
		return errInvalid
	}
	offset := origins[a.u32(2)] + int(a[1]) //nolint:gosec // a signed parameter
	if offset < 0 {
		return errInvalid
	}
	f.offset = offset
	return p.storeNumber(a.u32(3), 8, int64(offset))
}

func (p *Process) fdSync(f *openFile, _ Args) Errno {
	if m := p.machine; m.ignoreSync == "" || !strings.Contains(f.path, m.ignoreSync) {
		m.disk.sync(f.inode)
		if p.world.OnSync != nil {
			p.world.OnSync(m.name, f.path)
		}
	}
	return p.changed(f.path)
}

func (p *Process) fdClose(_ *openFile, a Args) Errno {
	delete(p.files, a.u32(0))
	return success
}

// fdReaddir fills a buffer with entries, from the position in the fourth parameter on. The last one may be incomplete.
func (p *Process) fdReaddir(f *openFile, a Args) Errno {
	if f.inode.entries == nil {
		return errNotDir
	}
	if a[3] == 0 {
		f.listing = slices.Sorted(maps.Keys(f.inode.entries))
	}
	var out []byte
	for next := a[3]; next < uint64(len(f.listing)) && len(out) < int(a.u32(2)); next++ {
		name := f.listing[next]
		if entry := f.inode.entries[name]; entry != nil {
			out = le.AppendUint32(le.AppendUint64(le.AppendUint64(out, next+1), entry.number), uint32(len(name))) //nolint:gosec // short
			out = append(append(out, entry.fileType(), 0, 0, 0), name...)
		}
	}
	out = out[:min(len(out), int(a.u32(2)))]
	p.store(a.u32(1), out)
	return p.storeNumber(a.u32(4), 4, int64(len(out)))
}

func (p *Process) storeStat(n *inode, address uint32) Errno {
	modified := uint64(Epoch.Add(n.modified).UnixNano()) //nolint:gosec // after 1970
	var stat []byte
	for _, field := range []uint64{1, n.number, uint64(n.fileType()), 1, uint64(len(n.data)), modified, modified, modified} {
		stat = le.AppendUint64(stat, field)
	}
	return p.store(address, stat)
}

func (p *Process) pathFilestatGet(a Args) Errno {
	n := p.machine.disk.find(p.path(a, 0, 2))
	if n == nil {
		return errNoEntry
	}
	return p.storeStat(n, a.u32(4))
}

func (p *Process) pathSetTimes(a Args) Errno {
	n := p.machine.disk.find(p.path(a, 0, 2))
	if n == nil {
		return errNoEntry
	}
	n.modified = time.Unix(0, int64(a[5])).Sub(Epoch) //nolint:gosec // Go's own time
	return success
}

// create gives a name that must be new to an inode.
func (p *Process) create(name string, n *inode) Errno {
	d := p.machine.disk
	switch folder := d.find(path.Dir(name)); {
	case folder == nil:
		return errNoEntry
	case folder.entries == nil:
		return errNotDir
	case d.find(name) != nil:
		return errExists
	}
	d.bind(binding{name, n})
	return p.changed(name)
}

func (p *Process) newInode(folder bool) *inode {
	n := p.machine.disk.newInode(folder)
	n.modified = p.world.now
	return n
}

func (p *Process) pathOpen(a Args) Errno {
	name, flags := p.path(a, 0, 2), a.u32(4)
	n := p.machine.disk.find(name)
	switch {
	case flags&openCreate != 0 && (n == nil || flags&openExclusive != 0):
		n = p.newInode(false)
		if errno := p.create(name, n); errno != success {
			return errno
		}
	case n == nil:
		return errNoEntry
	case flags&openFolder != 0 && n.entries == nil:
		return errNotDir
	case flags&(openCreate|openTruncate) != 0 && n.entries != nil:
		return errIsDir
	case flags&openTruncate != 0:
		p.machine.disk.truncate(n, 0)
		p.changed(name)
	}
	p.lastFile++
	p.files[p.lastFile] = &openFile{inode: n, path: name, appends: a.u32(7)&flagAppend != 0}
	return p.storeNumber(a.u32(8), 4, int64(p.lastFile))
}

func (p *Process) pathCreateDirectory(a Args) Errno {
	return p.create(p.path(a, 0, 1), p.newInode(true))
}

func (p *Process) pathLink(a Args) Errno {
	n := p.machine.disk.find(p.path(a, 0, 2))
	if n == nil {
		return errNoEntry
	}
	return p.create(p.path(a, 4, 5), n)
}

// checkRemovable returns why an inode cannot be removed, or replaced, by a call that is meant for a folder or for a file.
func checkRemovable(n *inode, folder bool) Errno {
	switch {
	case n == nil:
		return errNoEntry
	case folder && n.entries == nil:
		return errNotDir
	case !folder && n.entries != nil:
		return errIsDir
	case len(n.entries) > 0:
		return errNotEmpty
	}
	return success
}

func (p *Process) remove(name string, folder bool) Errno {
	if errno := checkRemovable(p.machine.disk.find(name), folder); errno != success {
		return errno
	}
	p.machine.disk.bind(binding{name, nil})
	return p.changed(name)
}

func (p *Process) pathRename(a Args) Errno {
	d, from, to := p.machine.disk, p.path(a, 0, 1), p.path(a, 3, 4)
	n, folder := d.find(from), d.find(path.Dir(to))
	switch {
	case n == nil || folder == nil:
		return errNoEntry
	case folder.entries == nil:
		return errNotDir
	case from == to:
		return success
	case strings.HasPrefix(to, from+"/"):
		return errInvalid
	}
	if errno := checkRemovable(d.find(to), n.entries != nil); errno != success && errno != errNoEntry {
		return errno
	}
	d.bind(binding{from, nil}, binding{to, n})
	return p.changed(to)
}
