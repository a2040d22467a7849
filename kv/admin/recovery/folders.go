package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"raftkv/kv/cluster/datadir"
	"raftkv/kv/platform/diskfile"
)

// folders are the locked data folders of stopped nodes of one cluster.
type folders struct {
	ids   []*datadir.Identity
	locks []*os.File
}

func lockFolders(dirs []string) (*folders, error) {
	f := new(folders)
	for _, dir := range dirs {
		err := f.add(dir)
		if err == nil {
			if first, id := f.ids[0], f.ids[len(f.ids)-1]; id.Cluster != first.Cluster {
				err = fmt.Errorf("all data folders must be from the same cluster: %s is from cluster %s, but %s is from cluster %s",
					dirs[0], first.Cluster, dir, id.Cluster)
			}
		}
		if err != nil {
			f.Close()
			return nil, err
		}
	}
	return f, nil
}

func (f *folders) add(dir string) error {
	if _, err := os.Stat(datadir.IdentityPath(dir)); errors.Is(err, fs.ErrNotExist) {
		return notNodeFolderError(dir)
	}
	lock, err := datadir.Lock(dir)
	if err != nil {
		return err
	}
	f.locks = append(f.locks, lock)
	if _, err := datadir.FinishRecovery(dir); err != nil {
		return err
	}
	id, err := datadir.ReadIdentity(dir)
	switch {
	case err != nil:
		return err
	case id == nil:
		return notNodeFolderError(dir)
	case id.Cluster == "":
		return fmt.Errorf("nothing to recover in %s: the node has never been in a cluster", dir)
	}
	f.ids = append(f.ids, id)
	return nil
}

// notNodeFolderError reports that dir is not a node's folder, and suggests one if dir belongs to `raftkv up`.
func notNodeFolderError(dir string) error {
	nodes, _ := diskfile.Glob(dir, "*/node.json")
	for i := range nodes {
		nodes[i] = filepath.Dir(nodes[i])
	}
	if len(nodes) > 0 {
		return fmt.Errorf("%s is not a node's data folder: use one of its subfolders, %s", dir, strings.Join(nodes, " or "))
	}
	return fmt.Errorf("%s is not the data folder of a node: it has no node.json", dir)
}

// Close unlocks the folders.
func (f *folders) Close() {
	for _, lock := range f.locks {
		lock.Close()
	}
	f.locks = nil
}
