//go:build long

package powercut

import (
	"fmt"
	"math"
	"path/filepath"
	"regexp"
	"strings"
)

// The model of a disk:
//
//   - A write is durable once a flush of its file has ended that began after it.
//   - A name is durable once its folder is flushed. A rename is atomic, and needs a flush of the new folder.

const never = math.MaxInt

// ignored matches text logs, and an advisory file that is mapped into memory.
var ignored = regexp.MustCompile(`/(log/.*|console\.log|applying)$`)

// change is a write, a new size, or an atomic change of names.
type change struct {
	at, durable int
	offset      int // or the size, if there is no data
	data        string
	names       []name
}

type name struct {
	folder *inode
	base   string
	target *inode // nil: the name is removed
}

type inode struct {
	children  map[string]*inode // nil: a file
	size      int
	changes   []*change
	unflushed []*change
}

type flush struct {
	began, ended int
	path         string
	node         *inode
}

type openFile struct {
	node     *inode
	position int
}

// disk is the history of a folder that was empty at first.
type disk struct {
	path    string
	root    *inode
	renames []*change
	flushes []flush

	open      map[[2]int]*openFile
	submitted map[string]flush // asynchronous flushes
}

func newDisk(path string, calls []call) *disk {
	d := &disk{
		path: path, root: &inode{children: map[string]*inode{}}, open: map[[2]int]*openFile{}, submitted: map[string]flush{},
	}
	for i := range calls {
		d.apply(&calls[i])
	}
	return d
}

var (
	submittedPattern = regexp.MustCompile(`aio_data=(\w+)`)
	completedPattern = regexp.MustCompile(`\{data=(\w+), obj=\w+, res=0,`)
)

func (d *disk) apply(c *call) {
	if c.name == "io_getevents" {
		for _, event := range completedPattern.FindAllStringSubmatch(c.args, -1) {
			d.flush(d.submitted[fmt.Sprint(c.process, " ", event[1])], c.ended)
		}
		return
	}
	paths, fd := c.paths()
	if len(paths) == 0 || !strings.HasPrefix(paths[0]+"/", d.path+"/") || ignored.MatchString(paths[0]) {
		return
	}
	switch path := paths[0]; c.name {
	case "mkdirat":
		d.rename(c.ended, d.name(path, &inode{children: map[string]*inode{}}))
	case "openat":
		if d.find(path) == nil && strings.Contains(c.args, "O_CREAT") {
			d.rename(c.ended, d.name(path, new(inode)))
		}
		if strings.Contains(c.args, "O_TRUNC") {
			d.find(path).resize(c.ended, 0)
		}
		d.open[[2]int{c.process, c.result}] = &openFile{node: d.find(path)}
	case "unlinkat":
		d.rename(c.ended, d.name(path, nil))
	case "linkat":
		d.rename(c.ended, d.name(paths[1], d.find(path)))
	case "renameat", "renameat2":
		d.rename(c.ended, d.name(path, nil), d.name(paths[1], d.find(path)))
	case "truncate":
		d.find(path).resize(c.ended, c.number(0))
	default:
		d.applyToFile(c, path, d.open[[2]int{c.process, fd}])
	}
}

func (d *disk) applyToFile(c *call, path string, f *openFile) {
	switch c.name {
	case "write":
		f.node.write(c.ended, f.position, c.quoted[0][:c.result])
		f.position += c.result
	case "pwrite64", "pwritev":
		f.node.write(c.ended, c.number(0), strings.Join(c.quoted, "")[:c.result])
	case "ftruncate":
		f.node.resize(c.ended, c.number(0))
	case "fallocate":
		f.node.resize(c.ended, max(f.node.size, c.number(1)+c.number(0)))
	case "io_submit":
		d.submitted[fmt.Sprint(c.process, " ", submittedPattern.FindStringSubmatch(c.args)[1])] = flush{began: c.began, path: path, node: f.node}
	default:
		d.flush(flush{began: c.began, path: path, node: f.node}, c.ended)
	}
}

func (d *disk) find(path string) *inode {
	node := d.root
	for base := range strings.SplitSeq(strings.TrimPrefix(path, d.path), "/") {
		if base != "" && node != nil {
			node = node.children[base]
		}
	}
	return node
}

func (d *disk) name(path string, target *inode) name {
	return name{d.find(filepath.Dir(path)), filepath.Base(path), target}
}

func (d *disk) rename(at int, names ...name) {
	for _, n := range names {
		n.folder.children[n.base] = n.target
	}
	c, folder := &change{at: at, durable: never, names: names}, names[len(names)-1].folder
	d.renames, folder.unflushed = append(d.renames, c), append(folder.unflushed, c)
}

func (d *disk) flush(f flush, ended int) {
	f.ended = ended
	d.flushes = append(d.flushes, f)
	for len(f.node.unflushed) > 0 && f.node.unflushed[0].at < f.began {
		f.node.unflushed[0].durable, f.node.unflushed = ended, f.node.unflushed[1:]
	}
}

func (n *inode) resize(at, size int) {
	n.size = size
	n.record(&change{at: at, durable: never, offset: size})
}

func (n *inode) write(at, offset int, data string) {
	if offset+len(data) > n.size {
		n.resize(at, offset+len(data))
	}
	if data != "" {
		n.record(&change{at: at, durable: never, offset: offset, data: data})
	}
}

func (n *inode) record(c *change) {
	n.changes, n.unflushed = append(n.changes, c), append(n.unflushed, c)
}
