package diskfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"raftkv/kv/platform/descriptor"
)

// Inode has the properties of a file that fs.FileInfo lacks.
type Inode struct {
	Number    uint64
	Changed   int64 // ctime, as Unix time in ns
	Allocated int64 // bytes on the disk
}

// partialSuffix marks a file that is still being written.
const partialSuffix = ".partial"

// File is a file that is written under a temporary name. Commit atomically replaces the target with it.
type File struct {
	*os.File
	path string
}

// Create starts a file that only its owner may read, and overwrites the remains of a crashed attempt. It fails while
// another process writes the same file. If path is a symbolic link, the link stays and its target is replaced.
func Create(path string) (*File, error) {
	if err := descriptor.Check(path); err != nil {
		return nil, err
	}
	path, err := followLinks(path)
	if err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path+partialSuffix, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	err = TryLock(f)
	mine, _ := f.Stat()
	// The previous holder of the lock may have committed this file since it was opened here. It must then not be
	// truncated.
	if now, _ := os.Stat(path + partialSuffix); err != nil || !os.SameFile(mine, now) {
		return nil, errors.Join(fmt.Errorf("%s is being written by another process: wait for it to finish, or use another file name", path),
			f.Close())
	}
	return &File{f, path}, f.Truncate(0)
}

// ErrNotRegular means that a name belongs to a pipe, a device or the like, which a rename would replace instead of writing to it.
var ErrNotRegular = errors.New("not a regular file")

// followLinks returns the name of the file that opening path would write. That file need not exist.
func followLinks(path string) (string, error) {
	for {
		// Stat also fails for a cycle of links, and for a link that the kernel forbids this user to follow.
		switch info, err := os.Stat(path); {
		case err == nil && info.Mode().IsRegular():
			return filepath.EvalSymlinks(path)
		case err == nil:
			return "", fmt.Errorf("%s is %w", path, ErrNotRegular)
		case !errors.Is(err, fs.ErrNotExist):
			return "", err
		}
		dir, name := filepath.Split(path)
		dir, err := filepath.EvalSymlinks(dir)
		if err != nil {
			return "", err
		}
		target, err := os.Readlink(path)
		if errors.Is(err, fs.ErrNotExist) {
			return filepath.Join(dir, name), nil
		}
		if err != nil {
			return "", err
		}
		path = target
		if !filepath.IsAbs(target) {
			path = dir + string(filepath.Separator) + target // Join would remove a link before ".."
		}
	}
}

// Commit makes the file durable under its name, and closes it.
func (f *File) Commit() error {
	if err := f.Sync(); err != nil {
		return errors.Join(err, f.Discard())
	}
	// Rename before releasing the lock, so that no other process can start writing the file.
	if err := os.Rename(f.Name(), f.path); err != nil {
		return errors.Join(err, f.Discard())
	}
	return errors.Join(f.Close(), SyncDir(filepath.Dir(f.path)))
}

// Discard removes what was written.
func (f *File) Discard() error { return errors.Join(os.Remove(f.Name()), f.Close()) }
