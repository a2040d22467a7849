//go:build long

package powercut

import (
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// loss says which changes survive a cut without being durable.
type loss string

const (
	losesNothing loss = "nothing"
	losesAll     loss = "all"
	losesBytes   loss = "bytes"      // names and sizes stay
	losesSome    loss = "some"       // each name, size and sector stays or not
	losesASector loss = "one sector" // of each write
)

var losses = []loss{losesAll, losesBytes, losesSome, losesASector}

const sector = 512

// cut is a loss of power just before a line of the trace.
type cut struct {
	at    int
	loses loss
	rnd   *rand.Rand
}

// keeps decides about a change of names or of a size.
func (c cut) keeps(ch *change) bool {
	return ch.at < c.at && (ch.durable < c.at || c.loses != losesAll && (c.loses != losesSome || c.rnd.IntN(2) == 0))
}

// build writes the files that the cut leaves into a new folder.
func (c cut) build(t *testing.T, d *disk) string {
	children, home := map[*inode]map[string]*inode{}, map[*inode]name{}
	for _, ch := range d.renames {
		if !c.keeps(ch) {
			continue
		}
		for _, n := range ch.names {
			if children[n.folder] == nil {
				children[n.folder] = map[string]*inode{}
			}
			children[n.folder][n.base], home[n.target] = n.target, n
		}
	}
	var fill func(folder *inode, dir string)
	fill = func(folder *inode, dir string) {
		for _, base := range slices.Sorted(maps.Keys(children[folder])) {
			switch child, path := children[folder][base], filepath.Join(dir, base); {
			case child == nil:
			case child.children == nil:
				c.buildFile(t, child, path)
			case home[child] == name{folder, base, child}: // a folder has one name
				must(t, os.Mkdir(path, 0o700))
				fill(child, path)
			}
		}
	}
	dir := t.TempDir()
	fill(d.root, dir)
	return dir
}

func (c cut) buildFile(t *testing.T, node *inode, path string) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	must(t, err)
	defer f.Close()
	size := int64(0)
	for _, ch := range node.changes {
		if ch.data != "" && ch.at < c.at {
			for _, part := range c.survivingParts(ch) {
				_, err := f.WriteAt([]byte(ch.data[part[0]:part[1]]), int64(ch.offset+part[0]))
				must(t, err)
			}
		} else if c.keeps(ch) {
			size = int64(ch.offset)
			must(t, f.Truncate(size))
		}
	}
	must(t, f.Truncate(size))
}

// survivingParts returns ranges of the data of a write.
func (c cut) survivingParts(write *change) (parts [][2]int) {
	if write.durable < c.at || c.loses == losesNothing {
		return [][2]int{{0, len(write.data)}}
	}
	hole := c.rnd.IntN(len(write.data))
	for from := -(write.offset % sector); from < len(write.data); from += sector {
		if c.loses == losesSome && c.rnd.IntN(2) == 0 || c.loses == losesASector && (hole < from || hole >= from+sector) {
			parts = append(parts, [2]int{max(from, 0), min(from+sector, len(write.data))})
		}
	}
	return parts
}
