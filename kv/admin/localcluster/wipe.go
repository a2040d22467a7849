package localcluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"raftkv/kv/platform/diskfile"
)

// ErrInUse: a process uses a node's folder that this cluster does not know.
var ErrInUse = errors.New("the data folder is in use by another process")

// Wipe ends a node's process and deletes its folder. Unless it is forced it fails with
// ErrInUse if another process uses the folder, which would go on without its files.
func (c *Cluster) Wipe(id string, force bool) error {
	n, err := c.Node(id)
	if err != nil {
		return err
	}
	if err := c.Kill(id); err != nil {
		return err
	}
	lock, err := n.lock()
	if err != nil && !force {
		return err
	}
	defer lock.Close() // no process starts to use the folder during the deletion
	err = c.update(func(f *file) error {
		f.recordDeath(&n)
		return nil
	})
	return errors.Join(err, os.RemoveAll(n.Dir))
}

// lock takes the lock on the node's folder. Every process that uses the folder holds it, so it proves liveness even
// where processes cannot be inspected. It returns nil if the folder does not exist.
func (n *Node) lock() (*os.File, error) {
	lock, err := os.OpenFile(n.lockPath(), os.O_CREATE|os.O_RDWR, 0o600)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := diskfile.Lock(lock, heldRetryDelay); err != nil { // an exiting process closes its files one by one
		lock.Close()
		if errors.Is(err, syscall.EAGAIN) {
			err = ErrInUse
		}
		return nil, fmt.Errorf("cannot lock %s: %w; stop the process that holds the lock first", n.Dir, err)
	}
	return lock, nil
}
