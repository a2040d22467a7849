package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"raftkv/kv/platform/diskfile"
)

// A recovery writes its files to recovery-TIME.tmp. The rename to recovery-TIME is the commit point: from then on the
// next process that opens the folder completes the recovery. The old files move to before-recovery-TIME and stay there.
const (
	newPrefix = "recovery-"
	oldPrefix = "before-recovery-"
	tmpSuffix = ".tmp"

	recoveryTimeLayout = "20060102T150405.000"
)

// recoveredNames are the files that a recovery replaces. The order makes sure that the new cluster's node.json never
// appears beside the old cluster's groups.
var recoveredNames = []string{"groups", "secret.json", "node.json"}

// groupPrefix begins the name under which a recovery writes the folder of a single group, and under
// which it keeps the old one.
const groupPrefix = "group-"

// RecoveredGroup returns where a recovery that replaces only one group's folder writes it.
func RecoveredGroup(written string, group uint32) string {
	return filepath.Join(written, fmt.Sprint(groupPrefix, group))
}

// BeginRecovery makes the folder in which the new files are to be written.
func BeginRecovery(dir string) (string, error) {
	path := filepath.Join(dir, newPrefix+time.Now().UTC().Format(recoveryTimeLayout)+tmpSuffix)
	return path, os.Mkdir(path, 0o700)
}

// CommitRecovery makes the folder written, from BeginRecovery, durable and commits the recovery.
func CommitRecovery(dir, written string) error {
	if err := syncFolders(written); err != nil {
		return err
	}
	if err := os.Rename(written, strings.TrimSuffix(written, tmpSuffix)); err != nil {
		return err
	}
	return diskfile.SyncDir(dir)
}

func syncFolders(root string) error {
	return filepath.WalkDir(root, func(path string, e os.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		return diskfile.SyncDir(path)
	})
}

// FinishRecovery completes a committed recovery and discards an uncommitted one. The caller must hold the folder's
// lock. It returns the folder with the old files, or "" if there was nothing to complete.
func FinishRecovery(dir string) (aside string, err error) {
	found, err := diskfile.Glob(dir, newPrefix+"*")
	if err != nil {
		return "", err
	}
	for _, path := range found {
		if ours, err := isRecovery(path); err != nil {
			return "", err
		} else if !ours {
			continue
		}
		if strings.HasSuffix(path, tmpSuffix) {
			if err := os.RemoveAll(path); err != nil {
				return "", err
			}
			continue
		}
		aside = filepath.Join(dir, oldPrefix+strings.TrimPrefix(filepath.Base(path), newPrefix))
		if err := installRecovered(dir, path, aside); err != nil {
			return "", fmt.Errorf("cannot finish the recovery of %s: %w", dir, err)
		}
	}
	return aside, nil
}

// isRecovery reports whether a path comes from BeginRecovery. An operator's files may have names with the same prefix.
func isRecovery(path string) (bool, error) {
	stamp := strings.TrimSuffix(strings.TrimPrefix(filepath.Base(path), newPrefix), tmpSuffix)
	if _, err := time.Parse(recoveryTimeLayout, stamp); err != nil {
		return false, nil
	}
	info, err := os.Lstat(path)
	return err == nil && info.IsDir(), err
}

// installRecovered moves the new files into place and the old ones to aside. It is idempotent, so it can be repeated
// after a crash: a file that is still in from has not been installed.
func installRecovered(dir, from, aside string) error {
	if err := diskfile.MkdirAll(aside); err != nil {
		return err
	}
	groups, err := fs.Glob(os.DirFS(from), groupPrefix+"*")
	if err != nil {
		return err
	}
	for _, name := range append(groups, recoveredNames...) {
		next, now, old := filepath.Join(from, name), filepath.Join(dir, name), filepath.Join(aside, name)
		if id, ok := strings.CutPrefix(name, groupPrefix); ok {
			now = filepath.Join(dir, "groups", id)
		}
		info, err := os.Lstat(next)
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if info.IsDir() {
			err = os.Rename(now, old)
		} else if err = os.Link(now, old); errors.Is(err, os.ErrExist) { // a link, so that the file always exists
			err = nil
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
		if err := diskfile.SyncDir(aside); err != nil {
			return err
		}
		if err := errors.Join(os.Rename(next, now), diskfile.SyncDir(filepath.Dir(now))); err != nil {
			return err
		}
	}
	return errors.Join(os.Remove(from), diskfile.SyncDir(dir))
}
