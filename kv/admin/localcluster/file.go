package localcluster

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"raftkv/kv/platform/diskfile"
)

const (
	fileName   = "cluster.json"
	fileFormat = 1
)

// file is the content of cluster.json.
type file struct {
	Format  int      `json:"format"`
	Require []string `json:"require,omitempty"` // variables; see Cluster.Require
	Groups  int      `json:"groups,omitempty"`  // to begin with; see Spec
	Copies  int      `json:"copies,omitempty"`  // of each group, to begin with; 0: the usual number
	Page    *int     `json:"page,omitempty"`    // port of the page; nil: the usual one
	Down    bool     `json:"down,omitempty"`    // stopped on purpose, and nothing was started since
	Revival Revival  `json:"revival,omitempty"`
	Nodes   []Node   `json:"nodes"`
	Deaths  []Death  `json:"deaths,omitempty"`
}

// node returns the node itself, for changing it.
func (f *file) node(id string) (*Node, error) {
	var ids []string
	for i := range f.Nodes {
		if f.Nodes[i].ID == id {
			return &f.Nodes[i], nil
		}
		ids = append(ids, f.Nodes[i].ID)
	}
	return nil, fmt.Errorf("unknown node %q (nodes: %s)", id, strings.Join(ids, ", "))
}

func (f *file) begun() bool {
	for _, n := range f.Nodes {
		if n.hasData() || n.State() != Dead {
			return true
		}
	}
	return false
}

func (c *Cluster) read() (file, error) {
	b, err := os.ReadFile(filepath.Join(c.dir, fileName))
	if errors.Is(err, fs.ErrNotExist) && c.ofOneNode() {
		return file{}, fmt.Errorf("%w in %s, only the data of a single node; stop and start its `raftkv serve` process yourself",
			ErrNoCluster, c.dir)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return file{}, fmt.Errorf("%w in %s; start one with `raftkv up --data %s`", ErrNoCluster, c.dir, ShellQuote(c.dir))
	}
	if err != nil {
		return file{}, err
	}
	return c.parse(b)
}

// ofOneNode tells whether the folder is that of a node which `raftkv serve` has begun.
func (c *Cluster) ofOneNode() bool { return (&Node{Dir: c.dir}).hasData() }

// parse is read for the file's text.
func (c *Cluster) parse(b []byte) (f file, err error) {
	path := filepath.Join(c.dir, fileName)
	if err := json.Unmarshal(b, &f); err != nil {
		return f, fmt.Errorf("%s does not parse: %w", path, err)
	}
	if f.Format != fileFormat {
		return f, fmt.Errorf("%s has format %d, this program knows %d", path, f.Format, fileFormat)
	}
	for i := range f.Nodes {
		// A folder may be moved or copied: its nodes must not use the old one's data.
		n := &f.Nodes[i]
		n.Dir = filepath.Join(c.dir, n.ID)
		if n.State() == Dead {
			n.PID = cmp.Or(n.unrecordedPID(), n.PID)
		}
		if n.Faults != nil && n.State() == Running {
			n.Faults = nil
		}
	}
	return f, nil
}

// update changes the file, one process at a time. The change is whole or none.
func (c *Cluster) update(change func(*file) error) error {
	return c.withLock(func() error {
		f, err := c.read()
		if err != nil && !errors.Is(err, ErrNoCluster) {
			return err
		}
		f.Format = fileFormat
		if err := change(&f); err != nil {
			return err
		}
		return f.write(filepath.Join(c.dir, fileName))
	})
}

// withLock calls do while no other process or goroutine changes the file.
func (c *Cluster) withLock(do func() error) error {
	c.updating.Lock()
	defer c.updating.Unlock()
	lock, err := openOrCreate(filepath.Join(c.dir, fileName+".lock"))
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := awaitLock(lock); err != nil {
		return err
	}
	return do()
}

// awaitLock locks a file until it is closed. The wait is bounded, because the holder may be paused.
func awaitLock(f *os.File) error {
	err := diskfile.Lock(f, patience)
	if errors.Is(err, syscall.EAGAIN) {
		return fmt.Errorf("another process has locked %s for %v: resume or end it, and try again", f.Name(), patience)
	}
	return err
}

// write replaces the file by one that lies ready with its space: nodes must be stopped and started
// on a full disk, too.
func (f *file) write(path string) error {
	b, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return err
	}
	b = append(b, '\n')
	next := path + ".tmp"
	if err := overwrite(next, b); err != nil {
		return err
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	if err := diskfile.SyncDir(filepath.Dir(path)); err != nil {
		return err
	}
	// What the old file had is free now. Without that, the next change needs other space.
	if spare, err := openOrCreate(next); err == nil {
		_, _ = spare.Write(make([]byte, len(b)+growth))
		spare.Close()
	}
	return nil
}

// growth is more than one change adds to the file, in bytes.
const growth = 1 << 10

// overwrite writes a file into the space that it has.
func overwrite(path string, b []byte) error {
	file, err := openOrCreate(path)
	if err != nil {
		return err
	}
	_, err = file.Write(b)
	return errors.Join(err, file.Truncate(int64(len(b))), file.Sync(), file.Close())
}

// openOrCreate opens a file for writing. A new one belongs to the owner of its folder, even if root creates it.
func openOrCreate(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600) // O_EXCL follows no link to another user's file
	if errors.Is(err, fs.ErrExist) {
		return os.OpenFile(path, os.O_RDWR, 0)
	}
	if err == nil {
		giveToOwner(f)
	}
	return f, err
}
